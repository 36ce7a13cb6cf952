import { createGroupKey, type Group, lanTimings } from "mosaik";
import { createTestCluster, createTestNode, type TestNode } from "mosaik/testing";
import { expect, test } from "vitest";
import { follow, ingest, Payments, Sequencer } from "./sequencer.ts";

test.each([1, 2])(
  "a reader gets each payment once and in order while leaders change (seed %i)",
  { tags: "slow" },
  async (seed) => {
    await using cluster = await createTestCluster({ dataNodes: 1, seed, latencyMs: [5, 30] });
    const options = { key: createGroupKey(), founders: 3, timings: lanTimings };
    const members = new Map<TestNode, Group<typeof Sequencer>>();
    const join = async (node: TestNode) => {
      const group = await node.groups.join(Sequencer, options);
      members.set(node, group);
      void ingest(node, group);
    };
    for (let n = 0; n < 3; n++) await join(await cluster.addNode({ hasDisk: true }));
    const web = await cluster.addNode();
    const observer = await web.groups.join(Sequencer, options);
    await observer.when.online();

    const producer = web.streams.produce(Payments, { recent: { items: 1_000 } });
    const sent: number[] = [];
    const sendForAWhile = async () => {
      for (let n = 0; n < 30; n++) {
        await cluster.advance(150);
        await producer.send({ account: "ann", amount: sent.length });
        sent.push(sent.length);
      }
      await cluster.advance(35); // the next fault meets a command on its way
    };
    const blocks = follow(observer, 0, web.closing);
    const read: number[] = [];
    const leaders = () => [...members].filter(([, group]) => group.when.isLeader().met);

    for (const fault of ["crash", "pause", "partition", "deploy"] as const) {
      await sendForAWhile();
      const leader = leaders()[0]?.[0];
      if (leader === undefined) throw new Error("the group has no leader");
      if (fault === "crash" || fault === "deploy") members.delete(leader);
      if (fault === "deploy") await leader.close();
      else if (fault === "partition") cluster.partition([leader]);
      else cluster[fault](leader);
      await sendForAWhile();
      expect(
        leaders().some(([node]) => node !== leader),
        fault,
      ).toBe(true);
      if (fault === "pause") cluster.resume(leader);
      else if (fault === "partition") cluster.heal();
      else {
        await cluster.restart(leader);
        await join(leader);
      }
      while (read.at(-1) !== sent.at(-1)) {
        const { value: block } = await cluster.advanceUntil(blocks.next(), { withinMs: 30_000 });
        if (!block) throw new Error("the reader has ended");
        read.push(...block.payments.map(({ amount }) => amount));
      }
      expect(read, fault).toEqual(sent);
    }
  },
);

const emptyBlock = (height: number) => ({ height, payments: [], position: new Map() });

test("a block is rejected if an earlier run has added one at its height", () => {
  const state = Sequencer.initial();
  Sequencer.apply.add(state, emptyBlock(1));
  expect(() => Sequencer.apply.add(state, emptyBlock(1))).toThrow("does not continue");
});

test("a reader that is too far behind gets an error instead of a gap", {
  tags: "slow",
}, async () => {
  await using node = await createTestNode();
  const group = await node.groups.join(Sequencer, { key: createGroupKey(), founders: [node.peer] });
  await Promise.all(Array.from({ length: 301 }, (_, n) => group.execute("add", emptyBlock(n + 1))));
  await expect(follow(group, 0, node.closing).next()).rejects.toThrow("1 is no longer kept");
  expect((await follow(group, 1, node.closing).next()).value).toMatchObject({ height: 2 });
});
