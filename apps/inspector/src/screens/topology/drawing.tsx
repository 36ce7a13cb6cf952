import { useSignal } from "@preact/signals";
import { useId, useLayoutEffect, useMemo } from "preact/hooks";
import { tagLengthMax } from "../../model/identity.ts";
import { sanitize } from "../../model/sanitize.ts";
import { formatRate } from "../../parts/format.ts";
import { Link } from "../../parts/peer.tsx";
import { type Arrow, type Box, type Diagram, endsIn } from "./diagram.ts";
import type { End } from "./flows.ts";
import { layOut, type Outline, type Size } from "./layout.ts";
import { type Lines, linesOf, shortenerOf } from "./lines.ts";
import { MarkLink, markOf } from "./marks.tsx";
import { isMissing } from "./missing.ts";
import { Viewer } from "./viewer.tsx";

/** The height of a line in a box, and the most width of a box, in pixels. */
const lineHeight = 18;
const boxWidthMax = 440;
/** The room for the mark of a problem. It lies on the upper edge of its box, so that nothing moves when it appears. */
const markSize = { width: 124, height: 20 };

/** A diagram as a drawing. It runs from left to right, or from top to bottom if it is clearly larger that way. */
export function Drawing(props: {
  readonly diagram: Diagram;
  readonly label: string;
  /** Changes whenever the user chooses to see something else. */
  readonly selection: string;
  /** Called with the key of a folded box that was clicked. */
  readonly onUnfold: (key: string) => void;
}) {
  const { diagram, label, selection, onUnfold } = props;
  const room = useSignal(measureRoom());
  useLayoutEffect(() => {
    const measure = (): void => {
      room.value = measureRoom();
    };
    addEventListener("resize", measure);
    return () => removeEventListener("resize", measure);
  }, []);
  const shorten = shortenerOf(diagram.boxes);
  const boxes = diagram.boxes.map((box) => {
    const lines = linesOf(box, shorten);
    return { box, lines, ...sizeOf(lines) };
  });
  const outline = {
    boxes: boxes.map(({ box, width, height }) => ({ key: box.key, width, height })),
    arrows: diagram.arrows.map(({ key, from, to, verb }) => ({
      key,
      from,
      to,
      ...labelSizeOf(verb),
    })),
  } satisfies Omit<Outline, "direction">;
  const layouts = useMemo(
    () =>
      [layOut({ ...outline, direction: "LR" }), layOut({ ...outline, direction: "TB" })] as const,
    [JSON.stringify(outline)],
  );
  const [across, down] = layouts;
  const scaleOf = ({ width, height }: Size): number =>
    Math.min(1, room.value.width / width, room.value.height / height);
  const layout = scaleOf(down) > 1.15 * scaleOf(across) ? down : across;
  const pointed = useSignal("");
  const toneOf = ({ from, to }: Arrow): string => {
    if (!layout.boxes.has(pointed.value)) return "";
    return from === pointed.value || to === pointed.value ? "near" : "far";
  };
  // The arrow into a consumer group has no rate of its own. It carries what the group's workers take.
  const isBusy = ({ to, verb, perSecond, isUncertain }: Arrow): boolean =>
    verb === "" && !isUncertain
      ? diagram.arrows.some((next) => next.from === to && next.perSecond)
      : !!perSecond;
  const head = useId();
  return (
    <Viewer width={layout.width} height={layout.height} label={label} selection={selection}>
      <marker
        id={head}
        viewBox="0 0 8 8"
        refX="8"
        refY="4"
        markerWidth="8"
        markerHeight="8"
        markerUnits="userSpaceOnUse"
        orient="auto"
      >
        <path d="M0,0.5 8,4 0,7.5z" />
      </marker>
      {diagram.arrows.map((arrow) => (
        <path
          key={arrow.key}
          class={`arrow ${arrow.isUncertain ? "uncertain" : ""} ${arrow.isBroken ? "broken" : ""} ${isBusy(arrow) ? "busy" : ""} ${toneOf(arrow)}`}
          d={layout.arrows.get(arrow.key)?.path}
          marker-end={`url(#${head})`}
        />
      ))}
      {diagram.arrows.map((arrow) => {
        const { x = 0, y = 0 } = layout.arrows.get(arrow.key)?.label ?? {};
        const { width, height } = labelSizeOf(arrow.verb);
        return (
          arrow.verb !== "" && (
            <g
              key={arrow.key}
              class={`caption ${toneOf(arrow)}`}
              transform={`translate(${x},${y})`}
              aria-hidden="true"
            >
              <rect x={-width / 2} y={-height / 2} width={width} height={height} rx="4" />
              <text y={arrow.perSecond === undefined && !arrow.isBroken ? 4 : -3}>
                {arrow.verb}
              </text>
              {arrow.isBroken && (
                <text class="broken" y="11">
                  broken
                </text>
              )}
              {arrow.perSecond !== undefined && (
                <text class="rate" y="11">
                  {formatRate(arrow.perSecond)}
                </text>
              )}
            </g>
          )
        );
      })}
      {boxes.map(({ box, lines, width, height }) => {
        const { x = 0, y = 0 } = layout.boxes.get(box.key) ?? {};
        const point = (key: string) => () => {
          pointed.value = key;
        };
        return (
          <foreignObject
            key={box.key}
            x={x - width / 2}
            y={y - height / 2}
            width={width}
            height={height}
            onPointerEnter={point(box.key)}
            onPointerLeave={point("")}
          >
            {"folded" in box ? (
              <FoldedBox box={box} lines={lines} onClick={() => onUnfold(box.key)} />
            ) : (
              <BoxContent box={box} lines={lines} />
            )}
          </foreignObject>
        );
      })}
      {boxes.map(({ box, width, height }) => {
        const { x = 0, y = 0 } = layout.boxes.get(box.key) ?? {};
        const mark = markOf(endsIn(box));
        return (
          mark && (
            <foreignObject
              key={box.key}
              class="marked"
              x={x + width / 2 + 8 - markSize.width}
              y={y - height / 2 - 13}
              {...markSize}
            >
              <MarkLink mark={mark} />
            </foreignObject>
          )
        );
      })}
    </Viewer>
  );
}

type Folded = Extract<Box, { folded: unknown }>;

function FoldedBox(props: {
  readonly box: Folded;
  readonly lines: Lines;
  readonly onClick: () => void;
}) {
  const { box, lines, onClick } = props;
  const { kind, title } = lines;
  return (
    <button
      type="button"
      class={`box channel folded is-${box.folded[0].kind.replace(" ", "-")}`}
      data-severity={markOf(box.folded)?.severity}
      title="Unfold"
      onClick={({ currentTarget }) => {
        currentTarget.closest<HTMLElement>(".drawing")?.focus(); // this button is about to vanish
        onClick();
      }}
    >
      <strong>{title}</strong>
      <small>
        <bdi>{kind}</bdi>
      </small>
    </button>
  );
}

function BoxContent({ box, lines }: { readonly box: Exclude<Box, Folded>; readonly lines: Lines }) {
  const { kind, title, notes, named, more } = lines;
  const first = "channel" in box ? box.channel : box.nodes[0];
  const ends = endsIn(box);
  const tone = ends.every(isMissing) ? "missing" : first.kind.replace(" ", "-");
  const severity = markOf(ends)?.severity;
  return (
    <div
      class={`box ${first.kind === "node" ? "nodes" : "channel"} is-${tone}`}
      data-severity={severity}
    >
      {kind !== "" && <small>{kind}</small>}
      <strong
        title={
          first.kind === "node" && named.length > 0
            ? first.program
            : sanitize(first.name, tagLengthMax)
        }
      >
        {named.length === 0 ? <EndLink end={first} text={title} /> : <bdi>{title}</bdi>}
      </strong>
      {notes.map(({ text, isBad }) => (
        <span key={text} class={isBad ? "bad" : undefined}>
          {text}
        </span>
      ))}
      {named.map(({ node, text }) => (
        <span key={node.id} title={node.name} class={isMissing(node) ? "missing" : undefined}>
          <EndLink end={node} text={text} />
        </span>
      ))}
      {more > 0 && first.kind === "node" && (
        <span>
          <Link screen="node" to={{ query: first.program }}>
            and {more} more
          </Link>
        </span>
      )}
    </div>
  );
}

/** The name of a node or a channel, as a link to its screen if it has one. */
export function EndLink({ end, text }: { readonly end: End; readonly text?: string }) {
  const name = <bdi>{text ?? sanitize(end.name, tagLengthMax)}</bdi>;
  const address = end.kind === "node" ? { screen: "node", selected: end.id } : end.address;
  if (address === undefined) return name;
  const screenState = "group" in address && address.group ? { group: address.group } : {};
  return (
    <Link screen={address.screen} to={{ selected: address.selected, screenState }}>
      {name}
    </Link>
  );
}

// The sizes and fonts below are those of topology.css.

/** The most room that the page has for a drawing. It leaves out the scrollbar, which depends on the drawing. */
function measureRoom(): Size {
  const width = document.getElementById("main")?.offsetWidth ?? innerWidth;
  const height = innerWidth < 820 ? Number.POSITIVE_INFINITY : Math.max(240, innerHeight - 300);
  return { width: width - 42, height };
}

function sizeOf({ kind, title, notes, named, more, longest }: Lines): Size {
  const small = [
    kind,
    // A figure always gets the same room, so that nothing moves when it changes.
    ...notes.map(({ text }) => text.replace(/^\d\S*/, "000,000")),
    ...named.map(({ text }) => text),
    more > 0 ? `and ${more} more` : "",
  ].filter(Boolean);
  const widest = Math.max(
    widthOf(title, "600 14px"),
    ...[...small, ...longest].map((line) => widthOf(line, "12px")),
  );
  return {
    width: Math.min(boxWidthMax, widest + 26),
    height: (1 + small.length) * lineHeight + 16,
  };
}

function labelSizeOf(verb: string): Size {
  if (verb === "") return { width: 1, height: 1 };
  return { width: Math.max(widthOf(verb, "11px"), widthOf("000.0K/s", "11px")) + 4, height: 30 };
}

const ruler = document.createElement("canvas").getContext("2d");
const fontFamily = getComputedStyle(document.body).fontFamily;

function widthOf(text: string, font: string): number {
  if (ruler === null) return boxWidthMax;
  ruler.font = `${font} ${fontFamily}`;
  return Math.ceil(ruler.measureText(text).width);
}
