// A stream loses its connection, and its producer then closes beside a slow loop and a slow worker. No item may be lost.
import { ok, strictEqual } from "node:assert";
import { setTimeout as sleep } from "node:timers/promises";
import { defineStream, type Producer } from "mosaik";
import { z } from "zod";
import type { ProgramContext } from "../actor.ts";
import type { Cast, Stage } from "../stage.ts";

const Row = z.object({ number: z.number(), padding: z.string() });
const Rows = defineStream("rows", { schema: Row });

/** The items of each of the three parts: before, during and after the outage. They fill the window several times. */
const itemsPerPart = 20;
const windowBytes = 4_096;

export function title({ one, other }: Cast): string {
  return `a producer of ${one.name} loses its connection to a consumer of ${other.name}, and closes`;
}

export async function play(stage: Stage, { one, other }: Cast): Promise<void> {
  const feed = await stage.start(one);
  const trader = await stage.start(other);
  await trader.run(startReading);
  await feed.run(startProducing);
  await feed.run(sendPart);
  await trader.run(untilRead, itemsPerPart);

  const frozen = trader.run(freeze, 9_000);
  await feed.run(untilConsumers, 0);
  await feed.run(sendPart);
  await frozen;
  await feed.run(untilConsumers, 1);

  await trader.run(startWorking);
  await feed.run(untilConsumers, 2);
  await feed.run(sendPart);
  await feed.run(closeProducer);
  strictEqual(await trader.run(untilRead, 3 * itemsPerPart), itemsPerPart, "the worker's items");
}

let producer: Producer<z.infer<typeof Row>>;
const seen = { next: 0, handled: 0 };

export async function startProducing(context: ProgramContext): Promise<void> {
  producer = context.node.streams.produce(Rows, { onlineWhen: { atLeast: 0 } });
  await untilConsumers(context, 1);
}

export async function untilConsumers({ signal }: ProgramContext, count: number): Promise<void> {
  while (producer.consumers.length !== count) await sleep(50, undefined, { signal });
}

export async function sendPart(): Promise<void> {
  for (let count = 0; count < itemsPerPart; count++)
    await producer.send({ number: producer.position.sequence, padding: "x".repeat(1_000) });
}

export function closeProducer(): Promise<void> {
  return producer.close();
}

/** Reads slowly enough to report its work to a closing producer. */
export function startReading({ node }: ProgramContext): void {
  const read = async (): Promise<void> => {
    const consumer = node.streams.consume(Rows, { tuning: { windowBytes } });
    for await (const delivery of consumer.deliveries()) {
      ok(delivery.kind === "item", `items are missing from the item ${seen.next} on`);
      strictEqual(delivery.item.number, seen.next++);
      await sleep(50);
    }
  };
  void read(); // an error ends the process, and thereby the scene
}

export function startWorking({ node }: ProgramContext): void {
  node.streams.work(Rows, "archive", () => sleep(50).then(() => seen.handled++));
}

/** Blocks the process for longer than its peers wait for a silent connection. */
export function freeze(_: ProgramContext, ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

/** Returns once the loop has read so many items. The result is the number of items that the worker has handled. */
export async function untilRead({ signal }: ProgramContext, items: number): Promise<number> {
  while (seen.next < items) await sleep(50, undefined, { signal });
  return seen.handled;
}
