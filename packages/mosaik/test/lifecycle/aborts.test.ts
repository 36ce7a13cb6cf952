import { isIgnoredRejection } from "@mosaik/primitives/internal";
import { expect, it } from "vitest";
import { z } from "zod";
import {
  createGroupKey,
  defineEventLog,
  defineFunction,
  defineMachine,
  defineQueue,
  defineStream,
  silentLogger,
} from "../../src/index.ts";
import { createTestCluster, type TestNode } from "../../src/testing.ts";

const schema = z.int();
const Items = defineStream("items", { schema });
const Jobs = defineQueue("jobs", { schema });
const Events = defineEventLog("events", { schema });
const Wait = defineFunction("wait", { input: schema, output: z.void() });
const Idle = defineMachine("idle", { initial: () => ({}), apply: {}, query: {} });

type Handler = (run: { readonly signal: AbortSignal }) => Promise<void>;

/** Each way in which an application gets a signal. `signal` is the application's own. */
const starts: Record<string, (node: TestNode, handle: Handler, signal: AbortSignal) => unknown> = {
  item: (node, handle) => {
    node.streams.work(Items, "group", (_, run) => handle(run));
    return node.streams.produce(Items, { requiredGroups: ["group"] }).send(1, { until: "queued" });
  },
  batch: (node, handle) => {
    node.streams.workBatches(Items, "group", (_, run) => handle(run));
    return node.streams
      .produce(Items, { requiredGroups: ["group"] })
      .sendMany([1, 2], { until: "queued" });
  },
  call: (node, handle) => {
    node.functions.serve(Wait, (_, call) => handle(call));
    node.functions.call(Wait, 1).catch(() => {});
  },
  job: async (node, handle) => {
    const jobs = await node.open(Jobs);
    await jobs.add(1);
    jobs.work((_, run) => handle(run), { steps: ["*"] });
  },
  step: async (node, handle) => {
    const jobs = await node.open(Jobs);
    await jobs.add(1);
    jobs.work((_, run) => run.step("wait", handle, { timeoutMs: 10 }), { steps: ["wait"] });
  },
  event: async (node, handle) => {
    const events = await node.open(Events);
    events.work("group", (_, run) => handle(run));
    await events.append(1);
  },
  election: (node, handle, signal) => void node.lead("leader", handle, { signal }),
  schedule: (node, handle, signal) => void node.schedule("tick", "* * * * *", handle, { signal }),
  leader: async (node, handle, signal) => {
    const group = await node.groups.join(Idle, {
      key: createGroupKey(),
      founders: [node.peer],
      storage: "memory",
    });
    void group.lead(handle, { signal });
  },
  lock: async (node, handle) => void handle(await node.lock("lock")),
  node: (node, handle) => void handle({ signal: node.closing }),
  hook: (node, handle) => {
    node.beforeClose((signal) => handle({ signal }));
    void node.close({ timeoutMs: 100 });
  },
};

it.each(Object.entries(starts))(
  "a rejection by the signal of any %s is ignored, but not an error of the application",
  async (_, start) => {
    await using cluster = await createTestCluster({ dataNodes: 1, log: silentLogger });
    const node = await cluster.addNode();
    const own = new AbortController();
    let given: AbortSignal | undefined;
    const handle: Handler = ({ signal }) => {
      given ??= signal;
      return node.sleep(60_000, signal).catch(() => {});
    };
    await start(node, handle, own.signal);
    await cluster.advanceUntil(() => given !== undefined, { withinMs: 120_000 });
    await cluster.advance(20);
    own.abort(new Error("a bug"));
    await cluster.advanceUntil(node.close({ timeoutMs: 100 }));
    expect([given?.reason, own.signal.reason].map(isIgnoredRejection)).toEqual([true, false]);
  },
);
