import { createTestCluster, type TestCluster } from "mosaik/testing";
import { expect, onTestFinished, test } from "vitest";
import {
  PaymentLog,
  startConverter,
  startDurableSource,
  startLedger,
  startSource,
} from "./stages.ts";

const ids = Array.from({ length: 20 }, (_, id) => id);
const paymentOf = (id: number) => ({ id, account: "ann", dollarCents: 100 });

/** Adds a ledger that takes 100 ms for each entry. Returns the ids that it books, including repetitions. */
async function addSlowLedger(cluster: TestCluster): Promise<number[]> {
  const booked: number[] = [];
  const node = await cluster.addNode();
  startLedger(node, async ({ id }) => {
    await node.sleep(100);
    booked.push(id);
  });
  return booked;
}

async function untilPartlyBooked(cluster: TestCluster, booked: readonly number[]): Promise<void> {
  await cluster.advanceUntil(() => booked.length >= 2);
  expect(booked.length).toBeLessThan(ids.length);
}

/** Starts a source that has sent all payments, and a converter. */
async function setUpBacklog() {
  const cluster = await createTestCluster();
  onTestFinished(() => cluster.close());
  const source = await cluster.addNode();
  const payments = startSource(source);
  for (const id of ids) await payments.send(paymentOf(id));
  const converter = await cluster.addNode({ setup: startConverter });
  return { cluster, source, payments, converter };
}

test("a crash of the converter loses no payment", async () => {
  const cluster = await createTestCluster();
  onTestFinished(() => cluster.close());
  const payments = startSource(await cluster.addNode());
  const converter = await cluster.addNode({ setup: startConverter });
  const ledger = await cluster.addNode();
  const booked = new Set<number>();
  startLedger(ledger, async ({ id }) => {
    await ledger.sleep(1_000); // the database is slow
    booked.add(id);
  });
  for (const id of [1, 2, 3, 4, 5]) await payments.send({ id, account: "ann", dollarCents: 100 });

  await cluster.advanceUntil(() => booked.size >= 2);
  cluster.crash(converter);
  await cluster.restart(converter);

  await payments.flush();
  expect([...booked]).toEqual([1, 2, 3, 4, 5]);
});

test("a deploy of the converter neither loses nor repeats a payment", async () => {
  const { cluster, payments, converter } = await setUpBacklog();
  const booked = await addSlowLedger(cluster);
  await untilPartlyBooked(cluster, booked);
  await cluster.restart(converter);
  await payments.flush();
  expect(booked).toEqual(ids);
});

test("a source that closes first waits until its backlog is booked", async () => {
  const { cluster, source } = await setUpBacklog();
  const booked = await addSlowLedger(cluster);
  await source.close();
  expect(booked).toEqual(ids);
});

test("a test cluster closes while payments wait for a missing ledger", async () => {
  const { cluster } = await setUpBacklog();
  await cluster.advance(5_000);
  await expect(cluster.close()).resolves.toBeUndefined();
});

test("a node with all three stages books its backlog if it flushes before it closes", async () => {
  const cluster = await createTestCluster();
  onTestFinished(() => cluster.close());
  const node = await cluster.addNode({ setup: startConverter });
  const booked: number[] = [];
  startLedger(node, async ({ id }) => {
    await node.sleep(100);
    booked.push(id);
  });
  const payments = startSource(node);
  node.beforeClose((signal) => payments.flush({ signal }));
  for (const id of ids) await payments.send(paymentOf(id));
  await node.close();
  expect(booked).toEqual(ids);
});

test("a crash of a source that reads an event log loses no payment", async () => {
  const cluster = await createTestCluster();
  onTestFinished(() => cluster.close());
  const log = await (await cluster.addNode()).open(PaymentLog);
  for (const id of ids) await log.append(paymentOf(id), { key: "ann" });
  const booked = await addSlowLedger(cluster);
  await cluster.addNode({ setup: startConverter });
  const source = await cluster.addNode({ setup: startDurableSource });

  await untilPartlyBooked(cluster, booked);
  cluster.crash(source);
  await cluster.restart(source);

  await cluster.advanceUntil(() => new Set(booked).size === ids.length);
  expect([...new Set(booked)]).toEqual(ids);
});

test("the second of two redundant sources completes what the first has begun", async () => {
  const { cluster, source } = await setUpBacklog();
  const second = startSource(await cluster.addNode());
  for (const id of ids) await second.send(paymentOf(id));
  const booked = await addSlowLedger(cluster);
  await untilPartlyBooked(cluster, booked);
  cluster.crash(source);
  await second.flush();
  expect([...new Set(booked)]).toEqual(ids);
});
