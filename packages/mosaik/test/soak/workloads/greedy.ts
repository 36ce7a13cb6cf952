import { defineMap, isMosaikError, type Node } from "mosaik";
import { z } from "zod";
import type { FloodName, Line } from "../messages.ts";

const Rows = defineMap("greedy-rows", { schema: z.string() });
const Counts = defineMap("greedy-counts", { schema: z.number() });
const rows = Array.from({ length: 1_000 }, (_, at) => [`row-${at}`, "x"] as const);

/** A call that a greedy client makes again and again, and how many of them it keeps pending. */
interface Flood {
  readonly pending: number;
  call(number: number): Promise<unknown>;
}

const floods: Record<FloodName, (node: Node) => Promise<Flood>> = {
  /** However the frames of a flood are cut, its writes are applied in order. */
  async "small-writes"(node) {
    const counts = await node.open(Counts);
    let latest = { number: -1, count: 0 };
    const call = async (number: number): Promise<void> => {
      const count = await counts.increment("count", 1);
      if (number > latest.number !== count > latest.count)
        throw new Error(`increment ${number} gave ${count}, but ${JSON.stringify(latest)}`);
      latest = { number, count };
    };
    return { pending: 2_048, call };
  },
  async "bulk-writes"(node) {
    const map = await node.open(Rows);
    return { pending: 32, call: () => map.setMany(rows) };
  },
  /** These fill segments of the journal, so that a data node that is away needs a snapshot. */
  async "large-writes"(node) {
    const map = await node.open(Rows);
    const value = "x".repeat(400_000);
    return { pending: 16, call: (number) => map.set(`large-${number % 16}`, value) };
  },
  async "bulk-reads"(node) {
    const map = await node.open(Rows);
    const keys = rows.map(([key]) => key);
    return { pending: 64, call: () => map.getMany(keys) };
  },
};

/** Floods the data nodes until the process is killed. */
export async function flood(
  node: Node,
  name: FloodName,
  report: (line: Line) => void,
): Promise<void> {
  let prepared: Flood | undefined;
  while (prepared === undefined) prepared = await floods[name](node).catch(backOff);
  const { pending, call } = prepared;
  let [begun, answered] = [0, 0];
  setInterval(() => {
    report({ kind: "count", what: "greedy calls", times: answered });
    answered = 0;
  }, 250);
  const callForEver = async (): Promise<void> => {
    for (;;) await call(begun++).then(() => answered++, backOff);
  };
  await Promise.all(Array.from({ length: pending }, callForEver));
}

async function backOff(error: unknown): Promise<undefined> {
  if (!isMosaikError(error)) throw error;
  await new Promise((resolve) => setTimeout(resolve, 100));
}
