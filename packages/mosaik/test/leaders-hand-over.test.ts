// What a planned hand-over waits for, with both kinds of leader.
import { createLogger } from "@mosaik/primitives";
import { onAbort } from "@mosaik/primitives/internal";
import { describe, expect, test } from "vitest";
import { z } from "zod";
import {
  createGroupKey,
  defineFunction,
  defineMachine,
  defineQueue,
  itemsOf,
} from "../src/index.ts";
import { createTestCluster, type TestNode } from "../src/testing.ts";

const Idle = defineMachine("idle", { initial: () => ({}), apply: { save: () => {} } });
const Feed = defineFunction("feed", { output: itemsOf(z.number()) });
const Price = defineFunction("price", { output: z.number() });
const Exports = defineQueue("exports", { schema: z.number() });

const aborted = (signal: AbortSignal) => new Promise((resolve) => onAbort(signal, resolve));

type Run = (leadership: { signal: AbortSignal }) => unknown;

/** Starts a leader that does nothing yet, and a successor that notes when it starts. */
async function start(kind: "group" | "election") {
  const warnings: string[] = [];
  const log = createLogger((level, _name, text) => {
    if (level === "warn" && text.includes("hand-over")) warnings.push(text);
  });
  const cluster = await createTestCluster({ dataNodes: 1, latencyMs: [1, 2], log });
  const addNode = () => cluster.addNode({ hasDisk: true });
  const [node, other] = [await addNode(), await addNode()];
  const options = { key: createGroupKey(), founders: 2 };
  const join = (member: TestNode) =>
    kind === "group" ? member.groups.join(Idle, options) : undefined;
  const [group, otherGroup] = [await join(node), await join(other)];
  await group?.when.settled();
  await group?.transferLeadership(node.peer);
  const withdrawal = new AbortController();
  const lead = (run: Run, signal = withdrawal.signal): Promise<unknown> =>
    group ? group.lead(run, { signal }) : node.lead("main", run, { signal, leaseMs: 5_000 });
  const successor: { startMs?: number } = {};
  return {
    cluster,
    node,
    other,
    group,
    warnings,
    lead,
    /** Lets the node lead with a function, and the other node wait for its turn. */
    async leadWith(run: Run, signal?: AbortSignal) {
      void lead(run, signal);
      await cluster.advance(500);
      const succeed = () => (successor.startMs ??= cluster.now());
      void (otherGroup ? otherGroup.lead(succeed) : other.lead("main", succeed));
      await cluster.advance(500);
    },
    /** Returns how long it takes until the successor starts. */
    async handOver(
      begin = (): unknown => (group ? group.transferLeadership() : withdrawal.abort()),
    ) {
      const startMs = cluster.now();
      void begin();
      await cluster.advanceUntil(() => successor.startMs !== undefined);
      return (successor.startMs ?? Number.NaN) - startMs;
    },
    [Symbol.asyncDispose]: () => cluster.close({ timeoutMs: 0 }),
  };
}

describe.each(["group", "election"] as const)("the hand-over of the leader of any %s", (kind) => {
  test.each([
    ["does not wait for a streamed output without a deadline", {}, 0],
    ["waits for a streamed output with a deadline", { timeoutMs: 60_000 }, 2_000],
  ])("%s, and lets it finish", async (_, options, waitMs) => {
    await using scene = await start(kind);
    const { cluster, node, other, warnings } = scene;
    await scene.leadWith(() =>
      node.functions.serve(Feed, async function* () {
        for (const item of [1, 2]) yield await node.sleep(1_000).then(() => item);
      }),
    );
    const feed = await other.functions.call(Feed, undefined, options);
    const items: number[] = [];
    const reading = (async () => {
      for await (const item of feed) items.push(item);
    })();
    expect(Math.abs((await scene.handOver()) - waitMs)).toBeLessThan(200);
    await cluster.advanceUntil(reading);
    expect([items, warnings]).toEqual([[1, 2], []]);
  });

  test("does not wait for a function that awaits node.close(), which resolves when the node has closed", async () => {
    await using scene = await start(kind);
    const { cluster, node, warnings } = scene;
    const fault = Promise.withResolvers<void>();
    const events: string[] = [];
    node.beforeClose(() => node.sleep(50).then(() => events.push("hook")));
    await scene.leadWith(async () => {
      await fault.promise;
      await node.close();
      events.push("closed");
    });
    expect(await scene.handOver(fault.resolve)).toBeLessThan(500);
    await cluster.advanceUntil(() => events.includes("closed"));
    expect([events, warnings]).toEqual([["hook", "closed"], []]);
  });

  test("lets a function save that has called node.close() without awaiting it", async () => {
    await using scene = await start(kind);
    const { node, group } = scene;
    const exports = await node.open(Exports);
    const fault = Promise.withResolvers<void>();
    let isSaved = false;
    await scene.leadWith(async ({ signal }) => {
      await fault.promise;
      void node.close();
      await aborted(signal);
      await node.sleep(100);
      await (group ? group.execute("save") : exports.add(1));
      isSaved = true;
    });
    await scene.handOver(fault.resolve);
    expect(isSaved).toBe(true);
  });

  test("waits for a function that has closed another node", async () => {
    await using scene = await start(kind);
    const stranger = await scene.cluster.addNode();
    await scene.leadWith(async ({ signal }) => {
      await stranger.close();
      await aborted(signal);
      await scene.node.sleep(2_000);
    });
    expect(await scene.handOver()).toBeGreaterThanOrEqual(2_000);
  });

  test.each([
    ["its own time", undefined, 5_000],
    ["the time of its closing node", 2_000, 1_600],
  ])("names what it has waited for when %s is up", async (_, timeoutMs, waitMs) => {
    await using scene = await start(kind);
    const { cluster, node, other, warnings } = scene;
    const hang = () => new Promise<never>(() => {});
    await scene.leadWith(() => {
      node.functions.serve(Price, hang);
      return hang();
    });
    for (const _ of [1, 2]) other.functions.call(Price).catch(() => {});
    await cluster.advance(100);
    const close = timeoutMs === undefined ? undefined : () => node.close({ timeoutMs });
    expect(Math.abs((await scene.handOver(close)) - waitMs)).toBeLessThan(200);
    const names = warnings
      .join()
      .match(/the function of|a handler of the served function "price"/g);
    expect(names?.sort()).toEqual(['a handler of the served function "price"', "the function of"]);
  });

  test("begins with the shutdown if the call has the signal node.closing", async () => {
    await using scene = await start(kind);
    const { node } = scene;
    node.beforeClose(() => node.sleep(3_000));
    await scene.leadWith(() => {}, node.closing);
    expect(await scene.handOver(() => node.close())).toBeLessThan(500);
  });

  test("does not begin for a call that is stopped during beforeClose, so later calls run", async () => {
    await using scene = await start(kind);
    const { cluster, node, lead } = scene;
    const runs: string[] = [];
    node.beforeClose(async () => {
      for (const name of ["flush", "report"]) {
        const done = new AbortController();
        const run = () => {
          runs.push(name);
          done.abort();
        };
        await lead(run, done.signal).catch(() => {});
        await node.sleep(500);
      }
    });
    await cluster.advanceUntil(node.close());
    expect(runs).toEqual(["flush", "report"]);
  });
});

test("a call of beforeClose that follows one with the signal node.closing still leads its group", async () => {
  await using scene = await start("group");
  const { cluster, node, lead } = scene;
  const first = lead(() => {}, node.closing).catch(() => {});
  let isStillLeading = false;
  node.beforeClose(async () => {
    await first;
    void lead(async ({ signal }) => {
      await node.sleep(500);
      isStillLeading = !signal.aborted;
    });
    await node.sleep(1_000);
  });
  await cluster.advance(100);
  await cluster.advanceUntil(node.close());
  expect(isStillLeading).toBe(true);
});
