import { useSignal } from "@preact/signals";
import { useId, useLayoutEffect, useMemo } from "preact/hooks";
import { sanitize } from "../../model/sanitize.ts";
import { formatRate } from "../../parts/format.ts";
import { Link } from "../../parts/peer.tsx";
import { type Arrow, type Box, type Diagram, endsIn } from "./diagram.ts";
import type { End, Note } from "./flows.ts";
import { layOut, type Outline, type Size } from "./layout.ts";
import { MarkLink, markOf } from "./marks.tsx";
import { isMissing } from "./missing.ts";
import { Viewer } from "./viewer.tsx";

/** The most nodes that a box names. */
const namesMax = 4;
/** The most characters of a name. A longer name loses its middle, because similar names mostly differ at the end. */
const nameMax = 40;
/** The height of a line in a box, and the most width of a box, in pixels. */
const lineHeight = 18;
const boxWidthMax = 440;
/** The room for the mark of a problem. It lies on the upper edge of its box, so that nothing moves when it appears. */
const markSize = { width: 110, height: 20 };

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
  const boxes = diagram.boxes.map((box) => ({ box, ...sizeOf(box) }));
  const outline = {
    boxes: boxes.map(({ box, ...size }) => ({ key: box.key, ...size })),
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
      {boxes.map(({ box, width, height }) => {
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
              <FoldedBox box={box} onClick={() => onUnfold(box.key)} />
            ) : (
              <BoxContent box={box} />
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

/** The lines of a box: what it is, its title, and the nodes in it if there are several. */
function linesOf(box: Box) {
  if ("channel" in box)
    return { kind: box.channel.kind, title: shorten(box.channel.name), named: [], more: 0 };
  if ("folded" in box) {
    const [{ kind, name }] = box.folded;
    const title = `${box.folded.length} ${kind}s`;
    return { kind: `${shorten(name)} and others`, title: `${title} ▸`, named: [], more: 0 };
  }
  const { nodes } = box;
  const [{ part, name, program }] = nodes;
  const unseen = nodes.filter(({ state }) => state === "unseen").length;
  const hidden = unseen === nodes.length ? "not inspected" : `${unseen} not inspected`;
  const kind = [part, unseen > 0 ? hidden : undefined].filter(Boolean).join(", ");
  if (nodes.length === 1) return { kind, title: shorten(name), named: [], more: 0 };
  const missingFirst = nodes.toSorted((a, b) => Number(isMissing(b)) - Number(isMissing(a)));
  const named = nodes.length > namesMax ? missingFirst.slice(0, namesMax - 1) : nodes;
  return {
    kind,
    title: `${shorten(program)} × ${nodes.length}`,
    named,
    more: nodes.length - named.length,
  };
}

function shorten(name: string): string {
  const letters = [...sanitize(name)];
  if (letters.length > nameMax) letters.splice(20, letters.length - nameMax + 1, "…");
  return letters.join("");
}

function notesIn(box: Box): readonly Note[] {
  return "channel" in box ? (box.channel.notes ?? []) : [];
}

type Folded = Extract<Box, { folded: unknown }>;

function FoldedBox({ box, onClick }: { readonly box: Folded; readonly onClick: () => void }) {
  const { kind, title } = linesOf(box);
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

function BoxContent({ box }: { readonly box: Exclude<Box, Folded> }) {
  const { kind, title, named, more } = linesOf(box);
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
        title={first.kind === "node" && named.length > 0 ? first.program : sanitize(first.name)}
      >
        {named.length === 0 ? <EndLink end={first} text={title} /> : <bdi>{title}</bdi>}
      </strong>
      {notesIn(box).map(({ text, isBad }) => (
        <span key={text} class={isBad ? "bad" : undefined}>
          {text}
        </span>
      ))}
      {named.map((node) => (
        <span key={node.id} title={node.name} class={isMissing(node) ? "missing" : undefined}>
          <EndLink end={node} text={shorten(node.name)} />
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
  const name = <bdi>{text ?? sanitize(end.name, 60)}</bdi>;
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
  return { width: width - 42, height: Math.max(240, innerHeight - 300) };
}

function sizeOf(box: Box): Size {
  const { kind, title, named, more } = linesOf(box);
  const small = [
    kind,
    // A figure always gets the same room, so that nothing moves when it changes.
    ...notesIn(box).map(({ text }) => text.replace(/^\d\S*/, "000,000")),
    ...named.map(({ name }) => shorten(name)),
    more > 0 ? `and ${more} more` : "",
  ].filter(Boolean);
  // Which nodes are named depends on which are missing, and the width must not.
  const longest =
    "nodes" in box
      ? box.nodes
          .map(({ name }) => shorten(name))
          .toSorted((a, b) => b.length - a.length)
          .slice(0, namesMax)
      : [];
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
