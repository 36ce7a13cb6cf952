import { ProblemsSection } from "@mosaik/transport/internal";
import { createGroupKey, defineMachine, silentLogger } from "mosaik";
import { createTestCluster, createTestNode } from "mosaik/testing";
import { expect, it } from "vitest";

const Ticks = defineMachine("ticks", {
  initial: () => ({ count: 0 }),
  apply: { add: (state, count: number) => (state.count += count) },
  query: { count: (state) => state.count },
});

// Vitest fails the run if a rejection is unhandled.
it("closes a test node without an unhandled rejection if the promise of lead is ignored", async () => {
  await using node = await createTestNode();
  const ticks = await node.groups.join(Ticks, { key: createGroupKey(), founders: [node.peer] });
  await ticks.when.isLeader();
  void ticks.lead(async ({ signal }) => {
    while (!signal.aborted) {
      await ticks.execute("add", 1, { signal });
      await node.sleep(10_000, signal);
    }
  });

  await node.advance(25_000);

  expect((await ticks.query("count")).value).toBe(3);
});

it("advances time while the function of a leader is still running", async () => {
  await using node = await createTestNode({ patienceMs: 3_600_000 });
  const ticks = await node.groups.join(Ticks, { key: createGroupKey(), founders: [node.peer] });
  await ticks.when.isLeader();
  void ticks.lead(async ({ signal }) => {
    await ticks.execute("add", 1);
    await new Promise((ended) => signal.addEventListener("abort", ended));
  });
  await node.advance(25_000);
  expect((await ticks.query("count")).value).toBe(1);
});

it("does not skip the retries of a leader that keeps failing", async () => {
  await using node = await createTestNode({ log: silentLogger });
  const ticks = await node.groups.join(Ticks, { key: createGroupKey(), founders: [node.peer] });
  await ticks.when.isLeader();
  void ticks.lead(() => Promise.reject(new Error("down")));
  await node.advance(60_000);
  expect(node.status.value.problems).toMatchObject([{ name: "handler.failing" }]);
});

it("tells the operator of a leader that keeps failing what a throw means", async () => {
  await using node = await createTestNode({ log: silentLogger });
  const ticks = await node.groups.join(Ticks, { key: createGroupKey(), founders: [node.peer] });
  await ticks.when.isLeader();
  void ticks.lead(() => Promise.reject(new Error("down")));
  await node.advance(60_000);
  await using inspection = await node.diagnostics.inspect(node.peer);
  expect(JSON.stringify(await inspection.read(ProblemsSection))).toMatch(
    /"remedy":"[^"]*cannot lead, so catch[^"]*a timeout/,
  );
});

it("does not skip the wait after which a leader with a hung run gives way", async () => {
  await using cluster = await createTestCluster({ dataNodes: 1, log: silentLogger });
  const nodes = await Promise.all([1, 2, 3].map(() => cluster.addNode({ hasDisk: true })));
  const options = { key: createGroupKey(), founders: nodes.map(({ peer }) => peer) };
  const members = await Promise.all(nodes.map((node) => node.groups.join(Ticks, options)));
  const runs: number[] = [];
  for (const [at, node] of nodes.entries())
    void members[at]?.lead(() => runs.push(at) === 1 && node.sleep(3_600_000));
  await cluster.advanceUntil(() => runs.length === 1);
  const hung = members.find((_, at) => at === runs[0]) ?? expect.unreachable();
  await hung.transferLeadership();
  await cluster.advance(10_000);
  await hung.transferLeadership(options.founders[members.indexOf(hung)]);
  expect(runs).toHaveLength(2);
  await cluster.advance(60_000);
  expect(runs).toHaveLength(3);
});
