// A program of `restart-seeds.ts`: node restart-seeds-host.ts NAME OPTIONS
// It answers a list of names once it has called each of them, read from their streams, and written to a map.
import { setTimeout as sleep } from "node:timers/promises";
import { z } from "zod";
import {
  createNode,
  defineFunction,
  defineMap,
  defineStream,
  isMosaikError,
  silentLogger,
} from "../../src/index.ts";

const Rounds = defineMap("rounds", { schema: z.number() });
const echoOf = (name: string) => defineFunction<number, number>(`echo-${name}`);
const clockOf = (name: string) => defineStream<number>(`clock-${name}`);

const [name = "", options = "{}"] = process.argv.slice(2);
const node = await createNode({
  network: "restarts",
  secret: "d7a2ae7e412253728c0c5f8440269682",
  closeOnSignals: true,
  log: silentLogger,
  ...JSON.parse(options),
});
node.functions.serve(echoOf(name), (value) => value);
const producer = node.streams.produce(clockOf(name));
const ticking = setInterval(() => void producer.trySend(Date.now()), 200);
node.beforeClose(async () => clearInterval(ticking));

/** When the latest item of each other program was sent. One consumer has to outlast all restarts. */
const sentAt = new Map<string, number>();

async function follow(other: string): Promise<void> {
  sentAt.set(other, 0);
  for await (const time of node.streams.consume(clockOf(other))) sentAt.set(other, time);
}

async function receiveNewItem(other: string): Promise<void> {
  const since = Date.now();
  if (!sentAt.has(other)) void follow(other);
  while ((sentAt.get(other) ?? 0) < since) await sleep(100);
}

async function untilItWorks(attempt: () => Promise<unknown>): Promise<void> {
  for (;;) {
    try {
      await attempt();
      return;
    } catch (error) {
      if (!isMosaikError(error)) throw error;
      await sleep(100);
    }
  }
}

process.on("message", async (names: readonly string[]) => {
  const others = names.filter((other) => other !== name);
  await Promise.all([
    ...others.map((other) =>
      untilItWorks(() => node.functions.call(echoOf(other), 1, { timeoutMs: 5_000 })),
    ),
    ...others.map(receiveNewItem),
    untilItWorks(async () => (await node.open(Rounds)).set(name, Date.now())),
  ]);
  process.send?.("works");
});
process.on("disconnect", () => process.exit());
process.send?.("started");
