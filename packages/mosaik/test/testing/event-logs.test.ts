import { expect, test } from "vitest";
import { z } from "zod";
import { all } from "../../../store/test/clients.ts";
import { defineEventLog, defineMap } from "../../src/index.ts";
import { createTestCluster, createTestNode } from "../../src/testing.ts";

const dayMs = 86_400_000;
const Payments = defineEventLog("payments", { schema: z.number(), retain: { forMs: 7 * dayMs } });
const Totals = defineMap("totals", { schema: z.number() });

test("retries, dead letters and the retention of a log happen in virtual time", async () => {
  await using node = await createTestNode();
  const payments = await node.open(Payments);
  const retry = { attempts: 3, backoffMs: 3_600_000 };
  payments.work("bank", () => Promise.reject(new Error("closed")), { retry });
  await payments.append(5);
  await node.advance(6 * dayMs);
  expect(await all(payments.read({ follow: false }))).toMatchObject([{ value: 5 }]);
  await node.advance(2 * dayMs);
  expect(await all(payments.read({ follow: false }))).toEqual([]);
  const deadLetters = await all(payments.consumerGroup("bank").deadLetters());
  expect(deadLetters).toMatchObject([{ value: 5, attempts: 3 }]);
});

test("the calls of a group and a reader advance time through an election", {
  tags: "slow",
}, async () => {
  await using cluster = await createTestCluster();
  const payments = await (await cluster.addNode()).open(Payments);
  payments.work("bank", () => {});
  const reader = payments.read();
  await payments.append(5);
  expect((await reader.next()).value).toMatchObject({ value: 5 });
  await cluster.advance(1_000);
  cluster.crash(await cluster.leader());
  expect(await payments.consumerGroup("bank").status()).toMatchObject({ lag: 0 });
  await payments.append(6);
  expect((await reader.next()).value).toMatchObject({ value: 6 });
});

test("a handler can read and write in the transaction that acknowledges its event, while the leader is away", {
  tags: "slow",
}, async () => {
  await using cluster = await createTestCluster();
  const node = await cluster.addNode();
  const [payments, totals] = [await node.open(Payments), await node.open(Totals)];
  const leader = await cluster.leader();
  payments.work("sum", (cents, run) =>
    run.acknowledge(async (tx) => {
      if (cents === 5) cluster.pause(leader);
      await tx.open(Totals).set("all", ((await tx.open(Totals).get("all")) ?? 0) + cents);
    }),
  );
  await payments.appendMany([{ value: 5 }, { value: 6 }]);
  await cluster.advance(30_000);
  expect(await totals.get("all")).toBe(11);
});
