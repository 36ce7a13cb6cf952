import { outside } from "@mosaik/primitives/internal";
import { describe, expect, test, vi } from "vitest";
import { z } from "zod";
import type { Transaction } from "../../src/client/transaction/transaction.ts";
import { defineCell } from "../../src/collections/map/cell.ts";
import { defineMap, type SharedMap, type TransactionMap } from "../../src/collections/map/map.ts";
import { type Client, type Cluster, inCluster } from "../cluster.ts";

const Orders = defineMap("orders", { schema: z.string() });
const Counts = defineMap("counts", { schema: z.number().min(0), limit: { entries: 3 } });
const Digits = defineMap("digits", { schema: z.number().refine((value) => value < 10) });

function withNode(
  run: (node: Client, counts: SharedMap<string, number>, cluster: Cluster) => Promise<void>,
) {
  return inCluster(async (cluster) => {
    await cluster.dataNodes(1);
    const node = await cluster.client();
    await run(node, await node.open(Counts), cluster);
  });
}

describe("incrementAtCommit", () => {
  test("reads nothing, so fifty transactions on one counter need one attempt each", () =>
    withNode(async (node, counts) => {
      const Revenue = defineCell("revenue", { schema: z.number() });
      const reads = vi.spyOn(node.data.client, "read");
      const callback = vi.fn(async (tx: Transaction) => {
        await tx.open(Counts).incrementAtCommit("orders");
        await tx.open(Counts).set("other", 1);
        await tx.open(Revenue).incrementAtCommit(2);
      });
      await Promise.all(Array.from({ length: 50 }, () => node.transaction(callback)));
      expect([callback.mock.calls.length, reads.mock.calls.length]).toEqual([50, 0]);
      expect([await counts.get("orders"), await (await node.open(Revenue)).get()]).toEqual([
        50, 100,
      ]);
    }));

  type Calls = (counts: TransactionMap<string, number>) => Promise<unknown>[];
  // "a" is 10 at the start, and another client adds 100 during the first attempt.
  test.each<[string, Calls, unknown, number | undefined]>([
    ["a read of the key", (c) => [c.incrementAtCommit("a"), c.get("a")], 111, 111],
    [
      "a read of a range",
      (c) => [c.incrementAtCommit("a"), c.values().next()],
      { value: 111, done: false },
      111,
    ],
    ["the size", (c) => [c.incrementAtCommit("b"), c.size()], 2, 110],
    [
      "an increment",
      (c) => [c.incrementAtCommit("a"), c.incrementAtCommit("a"), c.increment("a")],
      113,
      113,
    ],
    ["a set", (c) => [c.incrementAtCommit("a"), c.set("a", 5)], undefined, 5],
    ["a delete", (c) => [c.incrementAtCommit("a"), c.delete("a")], true, undefined],
    ["a clear", (c) => [c.incrementAtCommit("a"), c.clear()], undefined, undefined],
    ["an earlier set", (c) => [c.set("a", 5), c.incrementAtCommit("a"), c.get("a")], 6, 6],
    ["an earlier clear", (c) => [c.clear(), c.incrementAtCommit("a"), c.get("a")], 1, 1],
    ["an earlier read", (c) => [c.get("a"), c.incrementAtCommit("a")], undefined, 111],
  ])("keeps its order with %s", (_what, calls, seen, stored) =>
    withNode(async (node, counts) => {
      await counts.set("a", 10);
      let attempts = 0;
      const results = await node.transaction(async (tx) => {
        const results = await Promise.all(calls(tx.open(Counts)));
        if (++attempts === 1) await outside(() => counts.increment("a", 100));
        return results;
      });
      expect([results.at(-1), await counts.get("a")]).toEqual([seen, stored]);
    }),
  );

  test.each([
    ["text", 1, { code: "REJECTED", data: { reason: "not-a-number" } }],
    ["huge", 1, { code: "REJECTED", data: { reason: "out-of-range" } }],
    ["small", -2, { code: "REJECTED", data: { reason: "out-of-range" } }],
    ["new", 1, { code: "QUOTA_EXCEEDED" }],
  ])("fails the whole transaction if it cannot add to %s", { tags: "slow" }, (key, by, error) =>
    withNode(async (node) => {
      const anything = await node.open(defineMap("counts", { schema: z.unknown() }));
      await anything.setMany(
        Object.entries({ text: "one", huge: Number.MAX_SAFE_INTEGER, small: 1 }),
      );
      for (const readsAgain of [false, true]) {
        const ordering = node.transaction(async (tx) => {
          await tx.open(Orders).set("A-1", "paid");
          await tx.open(Counts).incrementAtCommit(key, by);
          if (readsAgain) await tx.open(Counts).has(key);
        });
        await expect(ordering).rejects.toMatchObject(error);
      }
      expect(await (await node.open(Orders)).size()).toBe(0);
    }),
  );

  test("fails the whole transaction if a refinement refuses the result, even if the callback catches errors", () =>
    withNode(async (node) => {
      const order = (id: string) =>
        node.transaction(async (tx) => {
          await tx.open(Orders).set(id, "paid");
          await Promise.allSettled([tx.open(Digits).incrementAtCommit("a", 6)]);
        });
      await order("A-1");
      await expect(order("A-2")).rejects.toMatchObject({
        code: "REJECTED",
        data: { collection: "digits", reason: "out-of-range" },
      });
      expect(await (await node.open(Digits)).get("a")).toBe(6);
      expect(await (await node.open(Orders)).size()).toBe(1);
    }));

  test("names bounds as the remedy if a refinement has made it conflict", () =>
    withNode(async (node, _counts, cluster) => {
      const digits = await (await cluster.client()).open(Digits);
      const losing = node.transaction(
        async (tx) => {
          await tx.open(Digits).incrementAtCommit("a");
          await tx.open(Digits).get("b");
          await digits.increment("a", -1);
        },
        { timeoutMs: 1_000 },
      );
      await expect(losing).rejects.toThrow(/schema of "digits": state that rule as bounds/);
    }));

  test("logs an error if it has added to a fraction that another schema has stored", () =>
    withNode(async (node, counts) => {
      await counts.set("a", 0.5);
      const Integers = defineMap("counts", { schema: z.int() });
      const logged = vi.spyOn(node.data.client.context.log, "error").mockImplementation(() => {});
      await node.transaction((tx) => tx.open(Integers).incrementAtCommit("a"));
      expect(logged.mock.calls).toMatchObject([
        [expect.any(String), { error: { data: { key: "a", result: 1.5 } } }],
      ]);
    }));

  test.each([
    ["a", true],
    ["b", false],
  ])("is named by a conflict over %s, if increment has read a: %s", (key, isNamed) =>
    withNode(async (node, counts) => {
      const losing = node.transaction(
        async (tx) => {
          await Promise.all([tx.open(Counts).increment("a"), tx.open(Counts).get("b")]);
          await outside(() => counts.increment(key));
        },
        { timeoutMs: 1_000 },
      );
      const { code, message } = await losing.catch((error) => error);
      expect([code, message.includes("incrementAtCommit()")]).toEqual(["CONFLICT", isNamed]);
    }),
  );
});
