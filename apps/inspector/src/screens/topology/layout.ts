import {
  type EdgeLabel,
  Graph,
  type GraphLabel,
  layout,
  type NodeLabel,
  type Point,
} from "@dagrejs/dagre";

/** A rectangle, in pixels. */
export interface Size {
  readonly width: number;
  readonly height: number;
}

/** What a layout depends on. It leaves out the rates, so that nothing moves while they change. */
export interface Outline {
  readonly direction: "LR" | "TB";
  /** A cycle is drawn from whichever of its boxes comes first in this list. */
  readonly boxes: readonly (Size & { readonly key: string })[];
  /** The size of an arrow is that of its label. */
  readonly arrows: readonly (Size & {
    readonly key: string;
    readonly from: string;
    readonly to: string;
  })[];
}

/** The centres of the boxes, and the SVG paths of the arrows with the centres of their labels, by key. */
export interface Layout extends Size {
  readonly boxes: ReadonlyMap<string, Point>;
  readonly arrows: ReadonlyMap<string, { readonly path: string; readonly label: Point }>;
}

/** Arranges boxes in layers, so that arrows point in one direction unless they close a cycle. */
export function layOut({ direction, boxes, arrows }: Outline): Layout {
  const graph = new Graph<GraphLabel, NodeLabel, EdgeLabel>();
  graph.setGraph({
    rankdir: direction,
    nodesep: 20,
    edgesep: 14,
    // The demo's six layers must stay readable on a laptop, also in a wide font such as DejaVu Sans.
    ranksep: direction === "LR" ? 32 : 44,
    marginx: 16,
    marginy: 16,
  });
  // Peers choose the keys, and the library keeps them in plain objects.
  const ids = new Map<string, string>();
  for (const { key, width, height } of boxes) {
    const id = `box ${ids.size}`;
    ids.set(key, id);
    graph.setNode(id, { width, height });
  }
  const idOf = (key: string): string => ids.get(key) ?? "";
  for (const { from, to, width, height } of arrows)
    graph.setEdge(idOf(from), idOf(to), { width, height, labelpos: "c" });
  layout(graph);

  const { width = 0, height = 0 } = graph.graph();
  const centre = ({ x = 0, y = 0 }: Partial<Point>): Point => ({ x, y });
  const placed = arrows.map(({ key, from, to }) => {
    const edge = graph.edge(idOf(from), idOf(to));
    return [key, { path: smoothPath(edge.points ?? []), label: centre(edge) }] as const;
  });
  return {
    width,
    height,
    boxes: new Map(boxes.map(({ key }) => [key, centre(graph.node(idOf(key)))])),
    arrows: new Map(placed),
  };
}

/** A line through points, with rounded corners. */
function smoothPath(points: readonly Point[]): string {
  const text = ({ x, y }: Point): string => `${x.toFixed(1)},${y.toFixed(1)}`;
  const parts = points.map((point, at) => {
    const [before, after] = [points[at - 1], points[at + 1]];
    if (before === undefined) return `M${text(point)}`;
    if (after === undefined) return `L${text(point)}`;
    return `L${text(towards(point, before))}Q${text(point)} ${text(towards(point, after))}`;
  });
  return parts.join("");
}

const cornerRadius = 32;

function towards(from: Point, to: Point): Point {
  const share = Math.min(0.5, cornerRadius / Math.hypot(to.x - from.x, to.y - from.y));
  return { x: from.x + (to.x - from.x) * share, y: from.y + (to.y - from.y) * share };
}
