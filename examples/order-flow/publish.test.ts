import { createGroupKey, type Node } from "mosaik";
import { createTestNode } from "mosaik/testing";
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
    await chain.execute("submit", { account, nonce: 0, amount: 1, fee: 1 });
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
