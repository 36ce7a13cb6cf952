import { createGroupKey, type Node } from "mosaik";
import { createTestCluster, createTestNode } from "mosaik/testing";
import { expect, test } from "vitest";
import { Chain, type ChainGroup } from "./chain.ts";
import { Blocks, publish, Tip } from "./publish.ts";

/** Starts a new group, whose outbox has a block for each account. */
async function chainOf(node: Node, accounts: readonly string[]): Promise<ChainGroup> {
  const chain = await node.groups.join(Chain, {
    key: createGroupKey(),
    founders: [node.peer],
  });
  for (const account of accounts) {
    await chain.execute("submit", [{ account, nonce: 0, amount: 1, fee: 1 }]);
    await chain.execute("seal");
  }
  return chain;
}

test("a block is not appended again long after the log has forgotten it", async () => {
  await using node = await createTestNode();
  const log = await node.open(Blocks);
  await log.configure({ retain: { forMs: 60_000 } });
  const before = await chainOf(node, ["ann"]);
  await publish(node, before);
  await before.close();
  await node.advance(365 * 86_400_000);

  // This is the state of a group whose leader died before it could report the first block.
  await publish(node, await chainOf(node, ["ann", "bob"]));
  expect(await log.status()).toMatchObject({ firstOffset: 1, nextOffset: 2 });
});

test("blocks that do not continue the log stay in the outbox until somebody sets the tip", async () => {
  await using node = await createTestNode();
  const log = await node.open(Blocks);
  await publish(node, await chainOf(node, ["ann"]));

  const restarted = await chainOf(node, ["bob", "eve"]);
  await expect(publish(node, restarted)).rejects.toThrow("the log ends with");
  expect(await log.status()).toMatchObject({ nextOffset: 1 });

  await (await node.open(Tip)).set("");
  await publish(node, restarted);
  expect(await log.status()).toMatchObject({ nextOffset: 3 });
});

test("an order that would not fit into an event is rejected, and full blocks are published", {
  tags: "slow",
}, async () => {
  await using node = await createTestNode();
  const order = { account: "€".repeat(100_000), nonce: 0, amount: 1, fee: 1 };
  expect(() => Chain.apply.submit(Chain.initial(), [order])).toThrow("does not fit");

  const chain = await chainOf(node, []);
  const account = "\0".repeat(64); // JSON needs six bytes for each of these
  for (let block = 0; block < 3; block++) {
    const orders = Array.from({ length: 650 }, (_, n) => ({
      ...order,
      account,
      nonce: 650 * block + n,
    }));
    const outcomes = await Promise.allSettled(orders.map((one) => chain.execute("submit", [one])));
    expect(outcomes.at(-1)).toMatchObject({ reason: { code: "REJECTED" } });
    await chain.execute("seal");
  }
  await publish(node, chain);
  expect(await (await node.open(Blocks)).status()).toMatchObject({ nextOffset: 3 });
});

test("more than 100 blocks a second reach the log at a round trip of 60 ms", {
  tags: "slow",
}, async () => {
  await using cluster = await createTestCluster({ latencyMs: [30, 30] });
  const options = { key: createGroupKey(), founders: 3 };
  const members: { node: Node; chain: ChainGroup }[] = [];
  for (let n = 0; n < 3; n++) {
    const node = await cluster.addNode({ hasDisk: true });
    members.push({ node, chain: await node.groups.join(Chain, options) });
  }
  const { node, chain } = await cluster.advanceUntil(
    Promise.any(members.map((member) => member.chain.when.isLeader().then(() => member))),
  );
  const log = await node.open(Blocks);
  await node.open(Tip);
  void chain.lead(async ({ signal }) => {
    for await (const _ of chain.watch("status", undefined, { signal })) await publish(node, chain);
  });

  let startMs = 0;
  const clock = await cluster.addNode({
    setup: (pacer) => {
      startMs = pacer.now();
      void (async () => {
        for (let nonce = 0; nonce < 500; nonce++) {
          void chain.execute("submit", [{ account: "ann", nonce, amount: 1, fee: 1 }]);
          void chain.execute("seal");
          if (nonce % 5 === 4) await pacer.sleep(40);
        }
      })();
    },
  });
  for await (const { offset, value: block } of log.read()) {
    expect(block.height).toBe(offset);
    expect(clock.now() - startMs).toBeLessThan(5_000);
    if (offset === 499) return;
  }
  expect.unreachable("the log ended before its last block");
});

test("a batch that repeats some orders adds only the new orders", () => {
  const state = Chain.initial();
  const orders = [0, 1, 2].map((nonce) => ({ account: "ann", nonce, amount: 1, fee: 1 }));
  Chain.apply.submit(state, orders.slice(0, 2));
  Chain.apply.submit(state, orders.slice(1));
  expect(state.next.orders).toEqual(orders);
});
