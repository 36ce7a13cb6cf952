// A simulated cluster with a distant worker.
import { defineEventLog, defineStream, type Node, silentLogger } from "mosaik";
import { createTestCluster } from "mosaik/testing";
import { z } from "zod";
import type { Answers } from "../processes/calls.ts";
import { serveCalls } from "../processes/serve.ts";
import type { Calls } from "./calls.ts";

const schema = z.object({ key: z.string(), text: z.string() });
type Item = z.infer<typeof schema>;
const Items = defineStream("stream", { schema, partitionBy: ({ key }) => key });
const Events = defineEventLog("log", { schema });

const concurrency = 8;
const handlerMs = 5;
/** A worker that is too slow for its backlog is judged by what it has finished in this virtual time. */
const maxWorkMs = 30_000;
const eventsPerAppend = 250;

function createItems(length: number, keys: number, bytes: number): Item[] {
  return Array.from({ length }, (_, n) => ({ key: `key-${n % keys}`, text: "x".repeat(bytes) }));
}

async function fillLog(node: Pick<Node, "open">, items: readonly Item[]): Promise<void> {
  const log = await node.open(Events);
  const events = items.map((value) => ({ key: value.key, value }));
  for (let at = 0; at < events.length; at += eventsPerAppend)
    await log.appendMany(events.slice(at, at + eventsPerAppend));
}

const answers: Answers<Calls> = {
  async work({ source, items, keys, roundTripMs }) {
    await using cluster = await createTestCluster({
      dataNodes: 1,
      latencyMs: [roundTripMs / 2, roundTripMs / 2],
      patienceMs: 60_000,
      log: silentLogger,
    });
    const [sender, worker] = [await cluster.addNode(), await cluster.addNode()];
    await cluster.advance(5_000); // until all are connected
    let finished = 0;
    const handle = async (): Promise<void> => {
      await worker.sleep(handlerMs);
      finished++;
    };
    const backlog = createItems(items, keys, 100);
    if (source === "stream") {
      const producer = sender.streams.produce(Items, { requiredGroups: ["workers"] });
      for (const item of backlog) await producer.send(item, { until: "queued" });
      worker.streams.work(Items, "workers", handle, { concurrency });
    } else {
      const log = await worker.open(Events);
      await fillLog(sender, backlog);
      log.work("workers", handle, { concurrency, start: "first" });
    }
    const beginMs = cluster.now();
    await cluster.advanceUntil(() => finished >= items || cluster.now() - beginMs >= maxWorkMs);
    return (1_000 * finished) / (cluster.now() - beginMs);
  },
};

serveCalls<Calls>(async () => answers, []);
