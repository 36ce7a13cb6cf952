import { expect, it } from "vitest";
import { z } from "zod";
import { defineEventLog, defineQueue, defineStream, silentLogger } from "../../src/index.ts";
import { createTestCluster, type TestNode } from "../../src/testing.ts";

const retry = { attempts: 1 };
const Raw = defineStream("raw", { schema: z.int() });
const Jobs = defineQueue("jobs", { schema: z.int(), retry });
const Events = defineEventLog("events", { schema: z.int() });

type Forward = (item: number, run: { readonly signal: AbortSignal }) => Promise<void>;

const sources: Record<string, (node: TestNode, forward: Forward) => Promise<unknown>> = {
  job: async (node, forward) => (await node.open(Jobs)).work(forward),
  step: async (node, forward) =>
    (await node.open(Jobs)).work(
      (item, run) => run.step("send", (step) => forward(item, step), { retry }),
      { steps: ["send"] },
    ),
  event: async (node, forward) => (await node.open(Events)).work("source", forward, { retry }),
};

/** Deploys a source while it waits for a stage that is away, and returns what that stage gets later. */
async function deploySource(kind: string, interrupted: "retry" | "fail"): Promise<number[]> {
  await using cluster = await createTestCluster({ dataNodes: 1, log: silentLogger });
  let hasBegun = false;
  const source = await cluster.addNode({
    async setup(node) {
      const out = node.streams.produce(Raw, { requiredGroups: ["sink"] });
      await sources[kind]?.(node, (item, { signal }) => {
        hasBegun = true;
        return out.send(item, { until: "handled", signal });
      });
    },
  });
  const other = await cluster.addNode();
  await (await other.open(Jobs)).add(7, { interrupted });
  await (await other.open(Events)).append(7);
  await cluster.advanceUntil(() => hasBegun);
  await cluster.restart(source);
  const items: number[] = [];
  other.streams.work(Raw, "sink", (item) => items.push(item));
  await cluster.advance(5_000);
  return items;
}

it.each(Object.keys(sources))(
  "a closing node that rejects the send of a handler costs its %s no attempt",
  { tags: "slow" },
  async (kind) => expect(await deploySource(kind, "retry")).toEqual([7]),
);

it("a job that must never start twice is not repeated after such a rejection", {
  tags: "slow",
}, async () => {
  expect(await deploySource("job", "fail")).toEqual([]);
});

it("a test cluster closes although a required group has items and no worker", async () => {
  const cluster = await createTestCluster({ dataNodes: 1, log: silentLogger });
  const node = await cluster.addNode();
  await node.streams.produce(Raw, { requiredGroups: ["sink"] }).send(7, { until: "queued" });
  await cluster.advance(600_000);
  await expect(cluster.close()).resolves.toBeUndefined();
});
