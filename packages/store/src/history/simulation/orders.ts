import { hashText } from "@mosaik/primitives";
import { defineView } from "@mosaik/store/history";
import { defineStream, type StreamFilter } from "@mosaik/streams";
import { z } from "zod";

/**
 * An item of the simulated stream. Everything in it follows from its run and its number, so whoever receives it can tell
 * whether it is intact and in the right place.
 */
export interface Order {
  /** The incarnation of the producer's run. */
  readonly run: string;
  /** The sequence in that run. */
  readonly n: number;
  readonly customer: number;
  /** Missing, null, a number or a bigint, because filters treat these differently. */
  readonly coupon?: number | bigint | null;
  /** Starts with a mark that can be found in the bytes of a disk. */
  readonly text: string;
}

/** The items of a run from the first number up to the second, which is exclusive. */
export type Range = readonly [from: number, to: number];

/** What a process says about an item that it has received. */
export interface Sighting {
  readonly run: string;
  readonly n: number;
  readonly isIntact: boolean;
}

const customers = 6;
const partitionBy = ({ customer }: Order): number => customer;

export const Orders = defineStream<Order>("orders", { partitionBy });

/** The stream as an outdated program defines it: its schema refuses some items. */
export const OutdatedOrders = defineStream("orders", {
  schema: z.custom<Order>((order) => chanceOf("new field", order as Order) > 0.03),
  partitionBy,
});

/** A number from 0 to 1 that every process computes alike for an item. */
export function chanceOf(what: string, { run, n }: Pick<Order, "run" | "n">): number {
  return (Math.imul(hashText(`${n}${what}${run}`), 0x9e3779b1) >>> 0) / 2 ** 32;
}

export function customerOf(run: string, n: number): number {
  return Math.floor(chanceOf("customer", { run, n }) * customers);
}

/** True for the items on which every handler throws. */
export function isPoison(item: Pick<Order, "run" | "n">): boolean {
  return chanceOf("poison", item) < 0.02;
}

const coupons = [undefined, null, 7, undefined, null, 5n, 7n];

/** A filter that also names fields which cannot be read: one is inherited and throws, the other is inside `null`. */
export const couponFilter: StreamFilter = {
  $and: [
    { $or: [{ coupon: null }, { coupon: 5 }] },
    { "toString.caller": { $exists: false }, "coupon.code": { $exists: false } },
  ],
};

/** True for the items that {@link couponFilter} matches in MongoDB. */
export function matchesFilter(n: number): boolean {
  return n % 7 !== 2 && n % 7 !== 6;
}

export function orderOf(run: string, n: number): Order {
  const text = `<${run}#${n}>`.padEnd(chanceOf("size", { run, n }) ** 4 * 3_000, `${n} `);
  const order = { run, n, customer: customerOf(run, n), text };
  const coupon = coupons[n % coupons.length];
  return coupon === undefined ? order : { ...order, coupon };
}

/** Compares an item with the item that was sent at the position where it arrived. */
export function sight(item: Order, run: string, n: number): Sighting {
  const sent = orderOf(run, n);
  const fields = ["run", "n", "customer", "coupon", "text"] as const;
  return { run, n, isIntact: fields.every((field) => item[field] === sent[field]) };
}

/** The items whose marks are in the bytes of a file. */
export function marksIn(bytes: Uint8Array): { run: string; n: number }[] {
  const text = new TextDecoder("latin1").decode(bytes);
  return [...text.matchAll(/<(\w+)#(\d+)>/g)].map(([, run = "", n]) => ({ run, n: Number(n) }));
}

/** The entry of the view for one run. */
export interface Tally {
  /** The items that were folded, in the order in which that happened. */
  readonly ranges: readonly Range[];
  /** The number of those that were not intact. */
  readonly wrong: number;
}

function talliesOf(from: typeof Orders) {
  return defineView<Order, Tally>("tallies", {
    from,
    key: (_, { incarnation }) => incarnation,
    initial: () => ({ ranges: [], wrong: 0 }),
    reduce: ({ ranges, wrong }, item, { incarnation, sequence }) => {
      const last = ranges.at(-1);
      return {
        ranges:
          last?.[1] === sequence
            ? [...ranges.slice(0, -1), [last[0], sequence + 1]]
            : [...ranges, [sequence, sequence + 1]],
        wrong: wrong + (sight(item, incarnation, sequence).isIntact ? 0 : 1),
      };
    },
  });
}

export const Tallies = talliesOf(Orders);
