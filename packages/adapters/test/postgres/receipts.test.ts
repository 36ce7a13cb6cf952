import { silentLogger, superjsonCodec } from "@mosaik/primitives";
import {
  call,
  decodeOutboxEntry,
  encodeKey,
  encodeValue,
  prepareEvent,
  storeReceipt,
} from "@mosaik/store/internal";
import { defineEventLog, defineMap } from "mosaik";
import { createTestNode } from "mosaik/testing";
import { expect, it, onTestFinished } from "vitest";
import { z } from "zod";
import { Receipts, receiptMapOf } from "../../src/postgres/receipts.ts";

const Orders = defineEventLog("orders", { schema: z.string() });
const [firstRow, secondRow] = ["1".repeat(36), "2".repeat(36)];

async function start() {
  const node = await createTestNode({ log: silentLogger });
  onTestFinished(() => node.close());
  const { client } = node.data;
  const orders = await node.open(Orders);
  const decoded = decodeOutboxEntry(prepareEvent(client, Orders, "paid", undefined).bytes, 0);
  const entry = decoded.ok ? decoded.value : expect.unreachable(decoded.error);

  /** Claims the log, as a new relay of an outbox does. */
  async function claim(outbox = "shop") {
    const init = { client, map: receiptMapOf(Orders), outbox, signal: client.context.signal };
    const { receipts, added } = await node.advanceUntil(Receipts.claim(init));
    return {
      added,
      add: (...rows: string[]) =>
        node.advanceUntil(
          receipts.add(
            rows,
            rows.map(() => entry),
          ),
        ),
      prune: (...undeleted: string[]) =>
        node.advanceUntil(receipts.remove(receipts.obsolete(undeleted))),
    };
  }
  return { node, claim, countEvents: async () => (await orders.status()).nextOffset };
}

it("a replaced relay cannot add a row that it had read", async () => {
  const { claim, countEvents } = await start();
  const [replaced, current] = [await claim(), await claim()];
  await expect(replaced.add(firstRow)).rejects.toMatchObject({ code: "CONFLICT" });
  await current.add(firstRow);
  expect(await countEvents()).toBe(1);
});

it("a replaced relay cannot remove a receipt", async () => {
  const { claim } = await start();
  const replaced = await claim();
  await replaced.add(firstRow);
  await claim();
  await expect(replaced.prune()).rejects.toMatchObject({ code: "CONFLICT" });
  expect((await claim()).added).toEqual([firstRow]);
});

it("a receipt stays until all of its rows are deleted, and the claim outlasts it", async () => {
  const { claim } = await start();
  const first = await claim();
  await first.add(firstRow, secondRow);
  await first.prune(secondRow);
  const second = await claim();
  expect(second.added).toEqual([firstRow, secondRow]);
  await second.prune();
  const nextRow = "3".repeat(36);
  await second.add(nextRow);
  expect((await claim()).added).toEqual([nextRow]);
});

it("a relay sees the receipts of another outbox, but neither removes them nor fences its relay", async () => {
  const { claim } = await start();
  const shop = await claim("shop");
  await shop.add(firstRow);
  const blog = await claim("blog");
  expect(blog.added).toEqual([firstRow]);
  await blog.prune();
  await shop.add(secondRow);
  expect((await claim("shop")).added).toEqual([firstRow, secondRow]);
});

it("a forged receipt cannot pass SQL off as the id of a row", { tags: "slow" }, async () => {
  const { node, claim } = await start();
  const value = encodeValue(superjsonCodec, [`${firstRow}}'); DROP TABLE users; --`]);
  const forging = call(receiptMapOf(Orders), storeReceipt, {
    key: encodeKey(["shop", firstRow]),
    value,
  });
  await node.advanceUntil(node.data.client.run(forging));
  await expect(claim()).rejects.toMatchObject({ code: "UNREADABLE_VALUE" });
});

it("an ordinary map cannot exceed the quota by storing its values as receipts", {
  tags: "slow",
}, async () => {
  const { node } = await start();
  const Notes = defineMap("notes", { schema: z.string() });
  const storing = call(Notes, storeReceipt, {
    key: encodeKey("a"),
    value: encodeValue(superjsonCodec, "a"),
  });
  await expect(node.advanceUntil(node.data.client.run(storing))).rejects.toThrow(
    /does not hold the receipts/,
  );
});
