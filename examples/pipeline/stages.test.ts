import { createTestCluster, type TestCluster } from "mosaik/testing";
import { expect, onTestFinished, test } from "vitest";
import {
  Cursor,
  followFeed,
  followLog,
  PaymentLog,
  startConverter,
  startLedger,
  startSource,
} from "./stages.ts";

const ids = Array.from({ length: 300 }, (_, id) => id);
const paymentOf = (id: number) => ({ id, version: 1, account: "ann", dollarCents: 100 });

/** Adds a ledger that takes a second for each batch. Returns the ids that it books, including repetitions. */
async function addSlowLedger(cluster: TestCluster): Promise<number[]> {
  const booked: number[] = [];
  const node = await cluster.addNode();
  startLedger(node, {
    async book(entries) {
      await node.sleep(1_000);
      for (const { id } of entries) booked.push(id);
    },
    reject: () => expect.unreachable(),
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
  await payments.sendMany(ids.map(paymentOf), { until: "queued" });
  const converter = await cluster.addNode({ setup: startConverter });
  return { cluster, source, payments, converter };
}

test("a crash of one of three converters loses no payment", async () => {
  const cluster = await createTestCluster();
  onTestFinished(() => cluster.close());
  const converter = await cluster.addNode({ setup: startConverter });
  await cluster.addNode({ setup: startConverter });
  await cluster.addNode({ setup: startConverter });
  const ledger = await cluster.addNode();
  const booked = new Set<number>();
  startLedger(ledger, {
    async book(entries) {
      await ledger.sleep(1_000); // the database is slow
      for (const { id } of entries) booked.add(id);
    },
    reject: () => expect.unreachable(),
  });
  const payments = startSource(await cluster.addNode());
  await payments.when.subscribed({ atLeast: 3 });
  const accountOf = (id: number) => `account-${id % 6}`;
  const sent = Array.from({ length: 1_200 }, (_, id) => id);
  const pay = (id: number) => ({ id, version: 1, account: accountOf(id), dollarCents: 100 });
  await payments.sendMany(sent.map(pay), { until: "queued" });

  await cluster.advance(500); // all converters now wait for the ledger
  cluster.crash(converter);
  await cluster.restart(converter);

  await payments.flush();
  expect(Map.groupBy(booked, accountOf)).toEqual(Map.groupBy(sent, accountOf));
});

test("the entries of several converters share the ledger's batches", { tags: "slow" }, async () => {
  const cluster = await createTestCluster();
  onTestFinished(() => cluster.close());
  for (let count = 0; count < 4; count++) await cluster.addNode({ setup: startConverter });
  const ledger = await cluster.addNode();
  let batches = 0;
  startLedger(ledger, {
    async book() {
      batches++;
      await ledger.sleep(1_000);
    },
    reject: () => expect.unreachable(),
  });
  const payments = startSource(await cluster.addNode());
  await cluster.advance(5_000);
  await payments.sendMany(
    ids.map((id) => ({ ...paymentOf(id), account: `account-${id}` })),
    { until: "queued" },
  );
  await payments.flush();
  // The first entries to arrive start a batch, and all others fit into the next.
  expect(batches).toBeLessThanOrEqual(2);
});

test("a deploy of the converter neither loses nor repeats a payment", {
  tags: "slow",
}, async () => {
  const { cluster, payments, converter } = await setUpBacklog();
  const booked = await addSlowLedger(cluster);
  await untilPartlyBooked(cluster, booked);
  await cluster.restart(converter);
  await payments.flush();
  expect(booked).toEqual(ids);
});

test("a source that closes first waits until its backlog is booked", { tags: "slow" }, async () => {
  const { cluster, source } = await setUpBacklog();
  const booked = await addSlowLedger(cluster);
  await source.close();
  expect(booked).toEqual(ids);
});

test("a test cluster closes while payments wait for a missing ledger", {
  tags: "slow",
}, async () => {
  const { cluster } = await setUpBacklog();
  await cluster.advance(5_000);
  await expect(cluster.close()).resolves.toBeUndefined();
});

test("a node with all three stages books its backlog if it flushes before it closes", async () => {
  const cluster = await createTestCluster();
  onTestFinished(() => cluster.close());
  const node = await cluster.addNode({ setup: startConverter });
  const booked: number[] = [];
  startLedger(node, {
    async book(entries) {
      await node.sleep(1_000);
      for (const { id } of entries) booked.push(id);
    },
    reject: () => expect.unreachable(),
  });
  const payments = startSource(node);
  node.beforeClose((signal) => payments.flush({ signal }));
  await payments.sendMany(ids.map(paymentOf), { until: "queued" });
  await node.close();
  expect(booked).toEqual(ids);
});

test("a crash of a source that reads an event log loses no payment", { tags: "slow" }, async () => {
  const cluster = await createTestCluster();
  onTestFinished(() => cluster.close());
  const log = await (await cluster.addNode()).open(PaymentLog);
  await log.appendMany(ids.map((id) => ({ value: paymentOf(id) })));
  const booked = await addSlowLedger(cluster);
  await cluster.addNode({ setup: startConverter });
  const source = await cluster.addNode({ setup: followLog });

  await untilPartlyBooked(cluster, booked);
  cluster.crash(source);
  await cluster.restart(source);

  await cluster.advanceUntil(() => new Set(booked).size === ids.length);
  expect([...new Set(booked)]).toEqual(ids);
});

test("a source that has reached the end of its log passes on a single new payment", {
  tags: "slow",
}, async () => {
  const cluster = await createTestCluster();
  onTestFinished(() => cluster.close());
  const booked = await addSlowLedger(cluster);
  await cluster.addNode({ setup: startConverter });
  const log = await (await cluster.addNode({ setup: followLog })).open(PaymentLog);
  for (const id of [0, 1]) {
    await cluster.advance(2_000);
    await log.append(paymentOf(id));
    await cluster.advanceUntil(() => booked.includes(id));
  }
  expect(booked).toEqual([0, 1]);
});

test("a standby continues a feed at the cursor, and repeats at most one range", {
  tags: "slow",
}, async () => {
  const cluster = await createTestCluster();
  onTestFinished(() => cluster.close());
  const booked = await addSlowLedger(cluster);
  await cluster.addNode({ setup: startConverter });
  const rangeLength = 10;
  const feed = async (position: number) =>
    ids.slice(position, position + rangeLength).map(paymentOf);
  const [leader, standby] = [await cluster.addNode(), await cluster.addNode()];
  await followFeed(leader, feed);
  await cluster.advanceUntil(() => booked.length >= 3 * rangeLength);
  await followFeed(standby, feed);

  cluster.crash(leader);
  expect(booked).not.toContain(99);
  await cluster.advanceUntil(() => booked.includes(99));

  const firstDeliveries = [...new Set(booked)];
  expect(firstDeliveries).toEqual(ids.slice(0, firstDeliveries.length));
  expect(booked.length - firstDeliveries.length).toBeLessThanOrEqual(rangeLength);
});

test("the second of two redundant sources completes what the first has begun", async () => {
  const { cluster, source } = await setUpBacklog();
  const second = startSource(await cluster.addNode());
  await second.sendMany(ids.map(paymentOf), { until: "queued" });
  const booked = await addSlowLedger(cluster);
  await untilPartlyBooked(cluster, booked);
  cluster.crash(source);
  await second.flush();
  expect([...new Set(booked)]).toEqual(ids);
});

test("a running source follows a cursor that an operator sets back", async () => {
  const cluster = await createTestCluster();
  onTestFinished(() => cluster.close());
  const booked = await addSlowLedger(cluster);
  await cluster.addNode({ setup: startConverter });
  const source = await cluster.addNode();
  await followFeed(source, async (position) => [paymentOf(position)], 10);
  await cluster.advanceUntil(() => booked.includes(11));
  await cluster.advance(500);
  await (await source.open(Cursor)).set(0);
  await cluster.advanceUntil(() => booked.length === 5);
  expect(booked).toEqual([10, 11, 12, 0, 1]);
});
