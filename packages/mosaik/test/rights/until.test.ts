import { expect, test } from "vitest";
import {
  createGroupKey,
  defineMachine,
  type GroupRule,
  type NodeOptions,
  type PeerId,
  silentLogger,
} from "../../src/index.ts";
import { healthHandler, type ProbedNode } from "../../src/operations/serve/health.ts";
import { createTestCluster } from "../../src/testing.ts";
import { Scene } from "./scene.ts";

const minuteMs = 60_000;
const step = /`\{ until \}`.*own store needs a distant `until` for the data nodes$/;

async function healthOf(node: ProbedNode) {
  const { ok } = await healthHandler(node).fetch(new Request("http://localhost/readyz"));
  const problems = node.status.value.problems.filter(({ name }) => name === "rule.lacks-until");
  return { isReady: ok, problems: problems.map(({ message }) => message) };
}

function counterBehind(read: GroupRule) {
  return defineMachine("counter", {
    initial: () => ({ count: 0 }),
    apply: { add: (state) => ++state.count },
    query: { count: ({ count }) => count },
    allow: { read },
  });
}

test("an asynchronous admit that answers true refuses the peer, and its node is not ready until it admits another", {
  tags: "slow",
}, async () => {
  const scene = new Scene();
  const { world } = scene;
  let hasUntil = false;
  const options: Partial<NodeOptions> = {
    // @ts-expect-error: an asynchronous yes needs an until
    admit: async (_, now) => (hasUntil ? { until: new Date(now + minuteMs) } : true),
  };
  const node = await world.settle(scene.start(options));
  const joining = world.settle(scene.visit([], { joinTimeoutMs: 10_000 }));
  await expect(joining).rejects.toMatchObject({ code: "NOT_ALLOWED" });
  await world.run(6 * minuteMs);
  const problems = [expect.stringMatching(step)];
  expect(await healthOf(node)).toEqual({ isReady: false, problems });

  hasUntil = true;
  await world.settle(scene.visit([], { joinTimeoutMs: 10_000 }));
  expect(await healthOf(node)).toEqual({ isReady: true, problems });
  await world.run(6 * minuteMs);
  expect(await healthOf(node)).toEqual({ isReady: true, problems: [] });
});

test("a node whose admit refuses its seed for a bare true fails to join, with the step that mends it", async () => {
  const scene = new Scene();
  await scene.world.settle(scene.start());
  // @ts-expect-error: an asynchronous yes needs an until
  const starting = scene.start({ admit: async () => true, joinTimeoutMs: 10_000 });
  await expect(scene.world.settle(starting)).rejects.toThrow("instead of `{ until }`");
});

test("a synchronous admit may answer true", async () => {
  const scene = new Scene();
  const node = await scene.world.settle(scene.start({ admit: () => true }));
  await scene.world.settle(scene.visit([], { joinTimeoutMs: 10_000 }));
  expect(await healthOf(node)).toEqual({ isReady: true, problems: [] });
});

test("a node cannot join a group whose asynchronous rule answers true, and is not ready", async () => {
  await using cluster = await createTestCluster({ dataNodes: 1, log: silentLogger });
  const node = await cluster.addNode({ hasDisk: true });
  // @ts-expect-error: an asynchronous yes needs an until
  const Counter = counterBehind(async () => true);
  const joining = node.groups.join(Counter, { key: createGroupKey(), founders: [node.peer] });
  await expect(joining).rejects.toThrow(step);
  expect(await healthOf(node)).toEqual({ isReady: false, problems: [expect.stringMatching(step)] });
});

test("a peer that the rule of a group refuses by throwing stays up to its until", async () => {
  await using cluster = await createTestCluster({ dataNodes: 1, log: silentLogger });
  const [host, guest] = [await cluster.addNode({ hasDisk: true }), await cluster.addNode()];
  const rows = new Set<PeerId>([host.peer, guest.peer]);
  const Counter = counterBehind(async ({ peer }, now) => {
    if (!rows.has(peer)) throw new Error("no such row");
    return { until: new Date(now + minuteMs) };
  });
  const key = createGroupKey();
  const counter = await host.groups.join(Counter, { key, founders: [host.peer] });
  const copy = await guest.groups.join(Counter, { key });
  await copy.execute("add");
  rows.delete(guest.peer);
  await cluster.advance(30_000);
  expect(await copy.execute("add")).toBe(2);
  await cluster.advance(31_000);
  expect(await counter.execute("add")).toBe(3);
  await expect(copy.execute("add")).rejects.toMatchObject({ code: "NO_QUORUM" });
  expect(await copy.query("count")).toMatchObject({ value: 2 });
});
