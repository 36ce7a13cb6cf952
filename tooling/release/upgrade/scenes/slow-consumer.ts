// Several producers share the window of a consumer. Only a consumer that is slower than they are makes them run out of credit.
import { fail, strictEqual } from "node:assert";
import { setTimeout as sleep } from "node:timers/promises";
import { defineStream } from "mosaik";
import { z } from "zod";
import type { ProgramContext } from "../actor.ts";
import type { Cast, Stage } from "../stage.ts";

const Busy = defineStream("busy", {
  schema: z.object({ number: z.number(), padding: z.string() }),
});

const producerCount = 3;
const windowBytes = 2 ** 20;
const itemBytes = 10_000;
/** So many items of each producer fill the whole window five times. */
const itemsPerProducer = Math.ceil((5 * windowBytes) / itemBytes);

export function title({ one, other }: Cast): string {
  return `${producerCount} producers of ${one.name} wait for a slow consumer of ${other.name}`;
}

export async function play(stage: Stage, { one, other }: Cast): Promise<void> {
  for (let index = 0; index < producerCount; index++) {
    const producer = await stage.start(one);
    await producer.run(startFlood);
  }
  const consumer = await stage.start(other);
  await consumer.run(consumeSlowly);
}

/** Sends numbered items for ever, as fast as the consumer takes them. */
export function startFlood({ node }: ProgramContext): void {
  const producer = node.streams.produce(Busy, { lag: { policy: "wait" } });
  const flood = async (): Promise<void> => {
    const padding = "x".repeat(itemBytes);
    for (let number = 0; ; number++) await producer.send({ number, padding });
  };
  void flood(); // an error ends the process, and thereby the scene
}

/** Returns once enough items of each producer have arrived, in order and without a gap. */
export async function consumeSlowly({ node, signal }: ProgramContext): Promise<void> {
  const consumer = node.streams.consume(Busy, { tuning: { windowBytes } });
  signal.addEventListener("abort", () => consumer.close());
  const received = new Map<string, { readonly first: number; count: number }>();
  const counts = (): number[] => Array.from(received.values(), ({ count }) => count);
  for await (const delivery of consumer.deliveries()) {
    if (delivery.kind === "gap") fail(`items were lost: ${JSON.stringify(delivery)}`);
    if (delivery.kind !== "item") continue;
    const { producer, item } = delivery;
    const series = received.get(producer) ?? { first: item.number, count: 0 };
    received.set(producer, series);
    strictEqual(item.number, series.first + series.count++);
    if (counts().filter((count) => count >= itemsPerProducer).length === producerCount) return;
    await sleep(1); // the work that makes this consumer slow
  }
  fail(`the stream has stalled after [${counts()}] of ${itemsPerProducer} items of each producer`);
}
