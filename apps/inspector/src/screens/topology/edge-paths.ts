import type { Edge } from "../../model/edges.ts";
import {
  type Box,
  boundsOf,
  type Curve,
  curveOf,
  overlap,
  type Place,
  pointOf,
  stretchesOutside,
} from "./geometry.ts";

/** The SVG path of a few edges with the same style. */
export interface EdgePath {
  readonly key: string;
  readonly class: string;
}

interface DrawnPath extends EdgePath {
  readonly edges: CurvedEdge[];
  readonly isHot: boolean;
  readonly hasHeads: boolean;
  isStale: boolean;
}

/** An edge with its curvature, so that several edges of a pair do not overlap. */
interface CurvedEdge {
  readonly from: string;
  readonly to: string;
  readonly bend: number;
}

const bendStep = 16;
/** Paths per style: few enough to draw fast, and enough that a change redraws few other edges. */
const pathsPerStyle = 32;

/** The edges of the graph as paths. Only those with a changed edge, or one that moved, are drawn again. */
export class EdgePaths {
  #paths = new Map<string, DrawnPath>();
  #all: readonly EdgePath[] = [];
  #hasHeads = true;
  /** The boxes of the labels at the last drawing, as a text that is cheap to compare. */
  #labels = "[]";

  /** The paths in the order in which they are drawn. The same array while there are no others. */
  get all(): readonly EdgePath[] {
    return this.#all;
  }

  /**
   * Sets the edges. Those with `isHot` are highlighted, and the others dimmed if `anyHot` is set. Returns
   * true if any of them changed.
   */
  set(edges: readonly Edge[], isHot: (edge: Edge) => boolean, anyHot: boolean): boolean {
    const paths = new Map<string, DrawnPath>();
    const count = new Map<string, number>();
    for (const edge of edges) {
      const { from, to, kind, relayed, inferred } = edge;
      const pair = from < to ? `${from} ${to}` : `${to} ${from}`;
      const place = count.get(pair) ?? 0;
      count.set(pair, place + 1);
      const side = from < to ? 1 : -1;
      const bend = side * (place % 2 === 0 ? 1 : -1) * Math.ceil(place / 2) * bendStep;
      const hot = isHot(edge);
      const look = hot ? "hot" : anyHot ? "dim" : "calm";
      const style = `edge ${kind} ${relayed ? "relayed" : inferred ? "inferred" : ""} ${look}`;
      const key = `${style} ${partOf(from)}`;
      const path = paths.get(key) ?? {
        key,
        class: style,
        edges: [],
        isHot: hot,
        hasHeads: kind === "stream",
        isStale: true,
      };
      path.edges.push({ from, to, bend });
      paths.set(key, path);
    }
    let isSame = paths.size === this.#paths.size;
    let hasChanged = !isSame;
    for (const [key, { edges: now }] of paths) {
      const before = this.#paths.get(key);
      if (before === undefined) isSame = false;
      else if (areEqual(before.edges, now)) {
        paths.set(key, before);
        continue;
      }
      hasChanged = true;
    }
    this.#paths = paths;
    if (isSame) return hasChanged;
    const byHeat = (a: DrawnPath, b: DrawnPath): number => Number(a.isHot) - Number(b.isHot);
    this.#all = [...paths.values()].sort(byHeat).map(({ key, class: style }) => {
      return { key, class: style };
    });
    return true;
  }

  /** The curves of all edges whose nodes have a place. */
  curves(placed: ReadonlyMap<string, Place>): Curve[] {
    return [...this.#paths.values()].flatMap((path) => curvesOf(path, placed));
  }

  /**
   * Draws the paths that changed: lines, with arrowheads for streams if `hasHeads` is set.
   *
   * @param moved - the nodes that have another place than at the last call.
   * @param labels - the boxes of the visible labels. An edge that would cross one has a gap there.
   */
  draw(
    placed: ReadonlyMap<string, Place>,
    moved: ReadonlySet<string>,
    hasHeads: boolean,
    labels: readonly Box[] = [],
  ): Map<string, string> {
    const drawn = new Map<string, string>();
    const isOther = hasHeads !== this.#hasHeads;
    this.#hasHeads = hasHeads;
    const before = this.#labels;
    this.#labels = JSON.stringify(labels);
    const haveLabelsMoved = this.#labels !== before;
    for (const path of this.#paths.values()) {
      const isStale =
        path.isStale ||
        haveLabelsMoved ||
        (isOther && path.hasHeads) ||
        (moved.size > 0 && path.edges.some(({ from, to }) => moved.has(from) || moved.has(to)));
      if (!isStale) continue;
      path.isStale = false;
      const lines = curvesOf(path, placed).map((curve) => {
        return lineOf(curve, labels) + (hasHeads && path.hasHeads ? headOf(curve, labels) : "");
      });
      drawn.set(path.key, lines.join(""));
    }
    return drawn;
  }
}

/** The number of an edge's path among those of its style, which never changes. */
function partOf(from: string): number {
  const [last, other] = [from.charCodeAt(from.length - 1), from.charCodeAt(from.length - 2)];
  return (16 * (other || 0) + last) % pathsPerStyle;
}

function areEqual(some: readonly CurvedEdge[], others: readonly CurvedEdge[]): boolean {
  return (
    some.length === others.length &&
    some.every(({ from, to, bend }, at) => {
      const other = others[at];
      return other?.from === from && other.to === to && other.bend === bend;
    })
  );
}

function curvesOf({ edges }: DrawnPath, placed: ReadonlyMap<string, Place>): Curve[] {
  const curves: Curve[] = [];
  for (const { from, to, bend } of edges) {
    const [start, end] = [placed.get(from), placed.get(to)];
    if (start !== undefined && end !== undefined) curves.push(curveOf(start, end, bend));
  }
  return curves;
}

function lineOf(curve: Curve, labels: readonly Box[]): string {
  let line = "";
  for (const [from, to] of stretchesOutside(curve, labels)) {
    const way = curve.isStraight ? "L" : `Q${format(pointOf(curve, from, to))} `;
    line += `M${format(pointOf(curve, from))}${way}${format(pointOf(curve, to))}`;
  }
  return line;
}

/** The arrowhead at the end of a curve, unless it would touch a label. */
function headOf({ control, end }: Curve, labels: readonly Box[]): string {
  const reach = Math.max(1, Math.hypot(end.x - control.x, end.y - control.y));
  const [vx, vy] = [(end.x - control.x) / reach, (end.y - control.y) / reach];
  const wing = (side: number): Place => ({
    x: end.x - 6 * vx - side * 3.2 * vy,
    y: end.y - 6 * vy + side * 3.2 * vx,
  });
  const [left, right] = [wing(1), wing(-1)];
  const bounds = boundsOf(left, end, right);
  if (labels.some((label) => overlap(label, bounds))) return "";
  return `M${format(left)}L${format(end)}L${format(right)}`;
}

function format({ x, y }: Place): string {
  return `${round(x)},${round(y)}`;
}

function round(value: number): number {
  return Math.round(value * 10) / 10;
}
