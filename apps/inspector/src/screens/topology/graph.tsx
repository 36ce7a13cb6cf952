import { useEffect, useLayoutEffect, useMemo, useRef } from "preact/hooks";
import type { Edge } from "../../model/edges.ts";
import { roleStyle } from "../../model/identity.ts";
import { outlineOf } from "../../parts/peer.tsx";
import { Camera } from "./camera.ts";
import { EdgePaths } from "./edge-paths.ts";
import type { Box, Place } from "./geometry.ts";
import { boxOf, type Label, labelBelow, placeLabels } from "./labels.ts";
import { Layout } from "./layout.ts";
import type { Mark } from "./marks.ts";

const radius = 12;

/** A node of the graph with the style of its role, its name, and a crown if it is a leader. */
function MarkNode(props: {
  readonly mark: Mark;
  readonly style: ReturnType<typeof roleStyle>;
  /** The state of the selection; `dim` if it is not related to the selected node. */
  readonly state: "selected" | "other" | "dim" | "";
  readonly isInTabOrder: boolean;
  readonly onSelect: (id: string, isOther: boolean) => void;
  readonly onKey: (event: KeyboardEvent) => void;
}) {
  const { mark, style, state, isInTabOrder, onSelect, onKey } = props;
  const { id, role, name, leads, isUnreachable } = mark;
  const { shape, letter, color } = style;
  const says = [name, role, leads ? "leader" : "", isUnreachable ? "cannot be inspected" : ""];
  return (
    <g
      class={`node ${state} ${isUnreachable ? "lost" : ""}`}
      data-id={id}
      role="button"
      tabIndex={isInTabOrder ? 0 : -1}
      aria-label={`${letter} ${says.filter((each) => each !== "").join(", ")}`}
      aria-pressed={state === "selected"}
      onClick={(event) => onSelect(id, event.shiftKey)}
      onKeyDown={onKey}
    >
      <circle class="halo" r={radius + 6} />
      <path class={`role-${color}`} d={outlineOf(shape, radius)} />
      <text class="letter" y={shape === "triangle" ? 6 : 4} text-anchor="middle">
        {letter}
      </text>{" "}
      {leads && <path class="crown" d="M-6,-15l2.5,3.2L0,-17l3.5,5.2L6,-15v6H-6Z" />}
      <text class="label" y={4} text-anchor="middle">
        {name}
      </text>
    </g>
  );
}

/** Time per frame for computing the layout while it is hidden, ms. */
const sliceMs = 10;
/** A node is drawn again once it has moved this far, pixels. */
const moveMin = 0.25;
const none: ReadonlySet<string> = new Set();

/** The properties of the graph. */
export interface GraphProps {
  readonly marks: readonly Mark[];
  readonly edges: readonly Edge[];
  readonly selected: string;
  readonly other: string;
  readonly onSelect: (id: string, isOther: boolean) => void;
}

/** The network as a graph. The same data is available as tables. */
export function Graph(props: GraphProps) {
  const { marks, edges, selected, other, onSelect } = props;
  const svg = useRef<SVGSVGElement>(null);
  const world = useRef<SVGGElement>(null);
  const layout = useMemo(() => new Layout(), []);
  const camera = useMemo(() => new Camera(), []);
  const anyHot = selected !== "";
  const isHot = ({ from, to }: Edge): boolean => anyHot && (from === selected || to === selected);
  const paths = useMemo(() => new EdgePaths(), []);
  const hasOtherEdges = paths.set(edges, isHot, anyHot);
  const near = new Set(edges.filter(isHot).flatMap(({ from, to }) => [from, to]));
  const frame = useRef(0);
  /** The displayed positions, which lag behind the layout while it is computed. */
  const places = useMemo(() => new Map<string, Place>(), []);
  /** The elements of nodes by id, and of paths by key. */
  const elements = useMemo(() => new Map<string, SVGElement>(), []);

  const labels = useRef(new Map<string, Label>());

  /** Moves the labels out of the way of the edges, and returns the boxes of those that are visible. */
  const arrangeLabels = (): Box[] => {
    if (camera.isFar) return [];
    // While the nodes move, labels stay on their side, or they would jump in every frame.
    if (layout.isAtRest) labels.current = placeLabels(labels.current, places, paths.curves(places));
    return [...labels.current].flatMap(([id, label]) => {
      put(elements.get(id)?.querySelector(".label"), label.offset);
      const place = places.get(id);
      return place === undefined ? [] : [boxOf(place, label)];
    });
  };

  const drawEdges = (moved: ReadonlySet<string>): void => {
    for (const [key, line] of paths.draw(places, moved, !camera.isFar, arrangeLabels()))
      elements.get(key)?.setAttribute("d", line);
  };

  const show = (): void => {
    const least = layout.isAtRest ? 0 : moveMin * camera.pixel;
    const moved = new Set<string>();
    for (const [id, { x, y }] of layout.placed) {
      const before = places.get(id);
      if (before && Math.abs(x - before.x) <= least && Math.abs(y - before.y) <= least) continue;
      places.set(id, { x, y });
      moved.add(id);
      put(elements.get(id), { x, y });
    }
    drawEdges(moved);
  };

  const settle = (): void => {
    const isHidden = camera.isFresh || matchMedia("(prefers-reduced-motion: reduce)").matches;
    const until = performance.now() + sliceMs;
    do layout.tick();
    while (isHidden && !layout.isAtRest && performance.now() < until);
    if (!isHidden || layout.isAtRest) {
      camera.fit(layout);
      show();
    }
    if (!layout.isAtRest) frame.current = requestAnimationFrame(settle);
  };

  const restart = (): void => {
    cancelAnimationFrame(frame.current);
    settle();
  };

  useEffect(() => {
    if (svg.current === null || world.current === null) return;
    return camera.attach(svg.current, world.current, layout, { draw: show, settle: restart });
  }, []);
  useEffect(() => () => cancelAnimationFrame(frame.current), []);

  const stateOf = (id: string): "selected" | "other" | "dim" | "" => {
    if (id === selected) return "selected";
    if (id === other) return "other";
    return anyHot && !near.has(id) ? "dim" : "";
  };
  const styled = marks.map((mark) => ({ ...mark, state: stateOf(mark.id) }));
  const key = styled
    .map(({ id, role, name, isUnreachable, leads, state }) =>
      [id, role, name, isUnreachable, leads, state].join(),
    )
    .join();
  const nodes = useMemo(() => {
    const inTabOrder = selected || styled[0]?.id;
    return styled.map(({ state, ...mark }) => (
      <MarkNode
        key={mark.id}
        mark={mark}
        style={roleStyle(mark.role)}
        state={state}
        isInTabOrder={mark.id === inTabOrder}
        onSelect={onSelect}
        onKey={(event) => onKey(event, mark.id, layout, onSelect)}
      />
    ));
  }, [key]);
  const lines = useMemo(
    () =>
      paths.all.map(({ key: id, class: style }) => <path key={id} data-id={id} class={style} />),
    [paths.all],
  );
  useLayoutEffect(() => {
    elements.clear();
    for (const element of world.current?.querySelectorAll<SVGElement>("[data-id]") ?? []) {
      const id = element.dataset["id"] ?? "";
      elements.set(id, element);
      put(element, places.get(id));
    }
  }, [nodes, lines]);
  useLayoutEffect(() => {
    const widthOf = measureLabels(world.current);
    const before = labels.current;
    labels.current = new Map();
    for (const { id, name } of marks) {
      const [width, known] = [widthOf(name), before.get(id)];
      const label = known?.width === width ? known : labelBelow(width);
      labels.current.set(id, label);
      put(elements.get(id)?.querySelector(".label"), label.offset);
    }
  }, [nodes]);
  const laidOut = useRef<typeof nodes | undefined>(undefined);
  useEffect(() => {
    const hasOtherNodes = laidOut.current !== nodes;
    laidOut.current = nodes;
    if (!hasOtherEdges && !hasOtherNodes) return;
    if (!layout.set(marks, edges)) return drawEdges(none);
    for (const id of places.keys()) if (!layout.placed.has(id)) places.delete(id);
    show();
    restart();
  });
  return (
    <svg
      ref={svg}
      class="graph"
      role="group"
      aria-label="The network as a graph. Press t for tables."
    >
      <g ref={world} class="world">
        <g aria-hidden="true">{lines}</g>
        {nodes}
      </g>
    </svg>
  );
}

/** Returns a function that measures a name in the font of the labels. The labels themselves may be hidden. */
function measureLabels(world: Element | null): (name: string) => number {
  const label = world?.querySelector(".label");
  const context = document.createElement("canvas").getContext("2d");
  if (!label || context === null) return () => 0;
  const { fontSize, fontFamily } = getComputedStyle(label);
  context.font = `${fontSize} ${fontFamily}`;
  return (name) => context.measureText(name).width;
}

/** Moves an element to its place. */
function put(element: Element | null | undefined, place: Place | undefined): void {
  if (place === undefined) return;
  element?.setAttribute("transform", `translate(${place.x.toFixed(1)},${place.y.toFixed(1)})`);
}

const ways: Readonly<Record<string, readonly [number, number]>> = {
  ArrowLeft: [-1, 0],
  ArrowRight: [1, 0],
  ArrowUp: [0, -1],
  ArrowDown: [0, 1],
};

/**
 * Handles keys on a node: arrows go to the nearest node in that direction, Enter selects,
 * Shift+Enter compares, p pins.
 */
function onKey(
  event: KeyboardEvent,
  id: string,
  layout: Layout,
  onSelect: GraphProps["onSelect"],
): void {
  const here = layout.placed.get(id);
  if (here === undefined) return;
  if (event.key === "Enter" || event.key === " ") {
    event.preventDefault();
    return onSelect(id, event.shiftKey);
  }
  if (event.key === "p")
    return layout.pin(id, layout.isPinned(id) ? undefined : { x: here.x, y: here.y });
  const way = ways[event.key];
  if (way === undefined) return;
  event.preventDefault();
  const scored = [...layout.placed.values()].flatMap((there) => {
    const [dx, dy] = [there.x - here.x, there.y - here.y];
    const along = dx * way[0] + dy * way[1];
    const aside = Math.abs(dx * way[1]) + Math.abs(dy * way[0]);
    return along <= 0 ? [] : [{ id: there.id, score: along + 2 * aside }];
  });
  const [best] = scored.sort((a, b) => a.score - b.score);
  const svg = event.currentTarget instanceof Element ? event.currentTarget.closest("svg") : null;
  for (const element of svg?.querySelectorAll<SVGGElement>("g.node") ?? []) {
    if (element.dataset["id"] === best?.id) element.focus();
  }
}
