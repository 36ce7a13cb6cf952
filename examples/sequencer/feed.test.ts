import { createGroupKey, lanTimings } from "mosaik";
import { createTestCluster } from "mosaik/testing";
import { expect, onTestFinished, test } from "vitest";
import { Deltas, readDeltas, streamDeltas } from "./feed.ts";
import { Sequencer } from "./sequencer.ts";

const oneWayMs = 40;

/** Starts three members and a reader. A leader builds a delta every 50 ms, which holds the time of its making. */
async function setUpFeed() {
  const cluster = await createTestCluster({ dataNodes: 1, latencyMs: [oneWayMs, oneWayMs] });
  onTestFinished(() => cluster.close());
  const options = { key: createGroupKey(), founders: 3, timings: lanTimings };
  const addMember = async () => {
    const node = await cluster.addNode({ hasDisk: true });
    const group = await node.groups.join(Sequencer, options);
    void streamDeltas(node, group, async function* (signal) {
      for (let count = 0; ; await node.sleep(50, signal)) yield `${count++} ${cluster.now()}`;
    });
    return { node, group };
  };
  const members = [await addMember(), await addMember(), await addMember()];
  const reader = await cluster.addNode();
  const received: { token: number; count: number; ageMs: number }[] = [];
  const read = async () => {
    for await (const { token, delta } of readDeltas(reader, reader.closing)) {
      const [count = NaN, madeAt = NaN] = delta.split(" ").map(Number);
      received.push({ token, count, ageMs: Math.round(cluster.now() - madeAt) });
    }
  };
  void read();
  await cluster.advance(8_000);
  const leader = members.find(({ group }) => group.when.isLeader().met);
  if (leader === undefined) throw new Error("the group has no leader");
  return { cluster, leader: leader.node, term: leader.group.status.value.term, reader, received };
}

test("the first delta of a successor arrives without a dial", async () => {
  const { cluster, leader, term, received } = await setUpFeed();
  cluster.crash(leader);
  await cluster.advance(5_000);
  const first = received.find(({ token }) => token > term);
  expect(first?.count).toBe(0);
  expect(first?.ageMs).toBeLessThan(2 * oneWayMs);
});

test("a reader skips the deltas of a former leader that arrive after those of its successor", {
  tags: "slow",
}, async () => {
  const { cluster, leader, term, reader, received } = await setUpFeed();
  const arrived: number[] = [];
  const readAll = async () => {
    for await (const { token } of reader.streams.consume(Deltas)) arrived.push(token);
  };
  void readAll();
  await cluster.advance(1_000);
  cluster.partition([leader]);
  await cluster.advanceUntil(() => received.some(({ token }) => token > term));
  cluster.heal();
  await cluster.advance(3_000);

  const inOrder = (tokens: number[]) => tokens.toSorted((a, b) => a - b);
  expect(arrived).not.toEqual(inOrder(arrived));
  const tokens = received.map(({ token }) => token);
  expect(tokens).toEqual(inOrder(tokens));
});
