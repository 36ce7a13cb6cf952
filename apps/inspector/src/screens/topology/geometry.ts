/** A position in the graph. */
export interface Place {
  readonly x: number;
  readonly y: number;
}

/** A rectangle whose sides are parallel to the axes. */
export interface Box {
  readonly left: number;
  readonly top: number;
  readonly right: number;
  readonly bottom: number;
}

/** A quadratic Bézier curve. That of a straight edge has its control point in the middle. */
export interface Curve {
  readonly start: Place;
  readonly control: Place;
  readonly end: Place;
  readonly isStraight: boolean;
  /** A box that contains the curve. */
  readonly bounds: Box;
}

/** A part of a curve, by its parameters from 0 to 1. */
export type Stretch = readonly [from: number, to: number];

/** Edges end this far from the centre of a node. */
const nodeRadius = 15;
/** A bent curve is treated as this many straight pieces, which deviate from it by less than a label's padding. */
const pieces = 8;

/** The curve of an edge between two nodes, whose control point is `bend` to the side of the straight line. */
export function curveOf(from: Place, to: Place, bend: number): Curve {
  const length = Math.max(1, Math.hypot(to.x - from.x, to.y - from.y));
  const [ux, uy] = [(to.x - from.x) / length, (to.y - from.y) / length];
  const start = { x: from.x + ux * nodeRadius, y: from.y + uy * nodeRadius };
  const end = { x: to.x - ux * nodeRadius, y: to.y - uy * nodeRadius };
  const control = { x: (from.x + to.x) / 2 - bend * uy, y: (from.y + to.y) / 2 + bend * ux };
  return { start, control, end, isStraight: bend === 0, bounds: boundsOf(start, control, end) };
}

/** The smallest box that contains three points. */
export function boundsOf(a: Place, b: Place, c: Place): Box {
  return {
    left: Math.min(a.x, b.x, c.x),
    top: Math.min(a.y, b.y, c.y),
    right: Math.max(a.x, b.x, c.x),
    bottom: Math.max(a.y, b.y, c.y),
  };
}

/** The point of a curve at `s`. With another `t`, the control point of the part between `s` and `t`. */
export function pointOf({ start, control, end }: Curve, s: number, t = s): Place {
  const [first, middle, last] = [(1 - s) * (1 - t), s + t - 2 * s * t, s * t];
  return {
    x: first * start.x + middle * control.x + last * end.x,
    y: first * start.y + middle * control.y + last * end.y,
  };
}

/** True if two boxes share a point. */
export function overlap(a: Box, b: Box): boolean {
  return a.left <= b.right && b.left <= a.right && a.top <= b.bottom && b.top <= a.bottom;
}

/** The stretch from where a curve first enters a box to where it last leaves it, if it does. */
export function stretchInside(curve: Curve, box: Box): Stretch | undefined {
  if (!overlap(curve.bounds, box)) return undefined;
  const count = curve.isStraight ? 1 : pieces;
  let found: Stretch | undefined;
  for (let piece = 0; piece < count; piece++) {
    const [a, b] = [pointOf(curve, piece / count), pointOf(curve, (piece + 1) / count)];
    const [fromX, toX] = between(a.x, b.x, box.left, box.right);
    const [fromY, toY] = between(a.y, b.y, box.top, box.bottom);
    const [from, to] = [Math.max(0, fromX, fromY), Math.min(1, toX, toY)];
    if (from < to) found = [found?.[0] ?? (piece + from) / count, (piece + to) / count];
  }
  return found;
}

/** The parameters for which a value that goes from `a` at 0 to `b` at 1 lies between two limits. */
function between(a: number, b: number, low: number, high: number): Stretch {
  if (a === b) return a >= low && a <= high ? [0, 1] : [1, 0];
  const [one, two] = [(low - a) / (b - a), (high - a) / (b - a)];
  return one < two ? [one, two] : [two, one];
}

/** The stretches of a curve that lie outside of all boxes, in order. */
export function stretchesOutside(curve: Curve, boxes: readonly Box[]): Stretch[] {
  const inside: Stretch[] = [];
  for (const box of boxes) {
    const stretch = stretchInside(curve, box);
    if (stretch !== undefined) inside.push(stretch);
  }
  const outside: Stretch[] = [];
  let reached = 0;
  for (const [from, to] of inside.sort((a, b) => a[0] - b[0])) {
    if (from > reached) outside.push([reached, from]);
    reached = Math.max(reached, to);
  }
  if (reached < 1) outside.push([reached, 1]);
  return outside;
}
