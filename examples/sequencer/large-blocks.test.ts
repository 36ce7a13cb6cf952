import { createGroupKey, lanTimings } from "mosaik";
import { createTestCluster } from "mosaik/testing";
import { expect, test } from "vitest";
import { commit, LargeBlocks } from "./large-blocks.ts";

const blockBytes = 1_200_000;

test("a block of 1.2 MB is whole, although its first leader was paused between two parts", {
  tags: "slow",
}, async () => {
  await using cluster = await createTestCluster({ dataNodes: 1, latencyMs: [10, 10] });
  const options = { key: createGroupKey(), founders: 3, timings: lanTimings };
  const tokens: number[] = [];
  const committed = Promise.withResolvers<void>();
  const addMember = async () => {
    const node = await cluster.addNode({ hasDisk: true });
    const group = await node.groups.join(LargeBlocks, options);
    void group.lead(async ({ token }) => {
      if (tokens.push(token) === 1) void node.sleep(50).then(() => cluster.pause(node));
      await commit(group, 1, new Uint8Array(blockBytes).fill(token));
      committed.resolve();
    });
    return { node, group };
  };
  const members = [await addMember(), await addMember(), await addMember()];
  await cluster.advanceUntil(() => tokens.length === 2);
  const paused = members.find(({ group }) => group.status.value.term === tokens[0]);
  if (paused === undefined) throw new Error("no member was paused");
  cluster.resume(paused.node);
  await cluster.advanceUntil(committed.promise);

  const { value } = await paused.group.query("latest", undefined, { consistency: "strong" });
  expect(value.height).toBe(1);
  expect(Buffer.concat(value.parts).equals(Buffer.alloc(blockBytes, tokens[1]))).toBe(true);
});

test("a block stays invisible until its last part, and a part out of turn is rejected", () => {
  const state = LargeBlocks.initial();
  const add = (index: number, byte: number) =>
    LargeBlocks.apply.addPart(state, { height: 1, index, count: 3, bytes: Uint8Array.of(byte) });
  add(0, 1);
  add(1, 1);
  expect(LargeBlocks.query.latest(state)).toEqual({ height: 0, parts: [] });
  add(0, 2);
  expect(() => add(2, 2)).toThrow("does not continue");
  add(1, 2);
  add(2, 2);
  expect([...Buffer.concat(LargeBlocks.query.latest(state).parts)]).toEqual([2, 2, 2]);
  expect(() => add(0, 3)).toThrow("does not continue");
});
