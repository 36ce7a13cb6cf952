// A catalog entry lists at most 64 streams, and has another form for a node with more.
import { deepStrictEqual } from "node:assert";
import { defineStream } from "mosaik";
import { z } from "zod";
import type { ProgramContext } from "../actor.ts";
import type { Cast, Stage } from "../stage.ts";

const streams = Array.from({ length: 70 }, (_, index) =>
  defineStream(`stream-${index}`, { schema: z.number() }),
);

export function title({ one, other }: Cast): string {
  return `a node of ${one.name} produces ${streams.length} streams, and a node of ${other.name} consumes them`;
}

export async function play(stage: Stage, { one, other }: Cast): Promise<void> {
  const producer = await stage.start(one);
  await producer.run(produceAll);
  const consumer = await stage.start(other);
  const items = await consumer.run(consumeAll);
  deepStrictEqual(items, [...streams.keys()]);
}

/** Sends one item on each stream, which is the index of that stream. */
export async function produceAll({ node }: ProgramContext): Promise<void> {
  for (const [index, stream] of streams.entries())
    await node.streams.produce(stream, { recent: { items: 1 } }).send(index);
}

/** Returns the first item of each stream. The consumers stay open, so that this node has many streams too. */
export function consumeAll({ node, signal }: ProgramContext): Promise<number[]> {
  return Promise.all(
    streams.map(async (stream) => {
      const consumer = node.streams.consume(stream, { start: "first" });
      signal.addEventListener("abort", () => consumer.close());
      const first = await consumer[Symbol.asyncIterator]().next();
      if (first.done) throw new Error(`no item of ${stream.name} has arrived`);
      return first.value;
    }),
  );
}
