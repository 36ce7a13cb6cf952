import { defineMap } from "@mosaik/collections";
import { z } from "zod";

/** Numbers as ordered ranges that include both ends and do not touch. */
export type Ranges = readonly (readonly [from: number, to: number])[];

/** Adds a number to ranges. Throws if they contain it: then a write was applied twice. */
export function withNumber(ranges: Ranges, added: number): Ranges {
  const before = ranges.filter(([, to]) => to < added);
  const after = ranges.filter(([from]) => from > added);
  if (before.length + after.length < ranges.length) throw new Error(`${added} was written twice`);
  const left = before.at(-1);
  const right = after[0];
  const from = left?.[1] === added - 1 ? left[0] : added;
  const to = right?.[0] === added + 1 ? right[1] : added;
  return [
    ...(from === added ? before : before.slice(0, -1)),
    [from, to],
    ...(to === added ? after : after.slice(1)),
  ];
}

/** Counts the numbers that are in some ranges and not in others. */
export function countMissing(numbers: Ranges, present: Ranges): number {
  const size = ([from, to]: readonly [number, number]): number => Math.max(0, to - from + 1);
  const shared = numbers.flatMap(([from, to]) =>
    present.map(([first, last]) => size([Math.max(from, first), Math.min(to, last)])),
  );
  const sum = (counts: readonly number[]): number => counts.reduce((total, one) => total + one, 0);
  return sum(numbers.map(size)) - sum(shared);
}

const ranges = z.array(z.tuple([z.number(), z.number()]).readonly()).readonly();
export const updates = {
  add: (written: Ranges = [], added: number): Ranges => withNumber(written, added),
};

/** The numbers that each process wrote, on the disks of its writers. */
export const Durable = defineMap("durable", {
  durability: "fsync",
  schema: ranges,
  updates,
});

/** The same in memory. */
export const Volatile = defineMap("volatile", {
  durability: "memory",
  schema: ranges,
  updates,
});

/** Names of the two collections. */
export const collectionNames = ["durable", "volatile"] as const;
export type CollectionName = (typeof collectionNames)[number];
