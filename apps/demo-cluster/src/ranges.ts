import { z } from "zod";

/** A set of whole numbers, as ascending ranges that do not touch each other. Both ends are included. */
export const Ranges = z
  .array(z.tuple([z.number().int().positive(), z.number().int().positive()]))
  .max(10_000);
/** See {@link Ranges}. */
export type Ranges = z.infer<typeof Ranges>;

/** Adds a number. Returns `undefined` unless it is higher than every number in the set. */
export function add(ranges: Ranges, number: number): Ranges | undefined {
  const last = ranges.at(-1);
  if (last === undefined || number > last[1] + 1) return [...ranges, [number, number]];
  return number === last[1] + 1 ? [...ranges.slice(0, -1), [last[0], number]] : undefined;
}

/** Counts the numbers in a set, or only those that are also in `among`. */
export function count(ranges: Ranges, among?: Ranges): number {
  let sum = 0;
  for (const [from, to] of ranges) {
    for (const [first, last] of among ?? [[from, to]]) {
      sum += Math.max(0, Math.min(to, last) - Math.max(from, first) + 1);
    }
  }
  return sum;
}
