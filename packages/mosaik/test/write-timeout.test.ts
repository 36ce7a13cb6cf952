import { defineEventLog, defineMap, defineQueue, isMosaikError } from "mosaik";
import { createTestCluster, createTestNode } from "mosaik/testing";
import { expect, onTestFinished, test } from "vitest";
import { z } from "zod";

const Counts = defineMap("counts", { schema: z.number() });
const Logins = defineEventLog("logins", { schema: z.string() });
const Mails = defineQueue("mails", { schema: z.string() });

/** Crashes the only data node. `outcomes` gets the result or the error code of each tracked call when it ends. */
async function beginOutage(writeTimeoutMs: number) {
  const cluster = await createTestCluster({ dataNodes: 1 });
  onTestFinished(() => cluster.close());
  const node = await cluster.addNode({ writeTimeoutMs });
  const [counts, mails] = [await node.open(Counts), await node.open(Mails)];
  await node.open(Logins);
  const dataNode = await cluster.leader();
  cluster.crash(dataNode);
  await cluster.advance(6_000);
  const outcomes: unknown[] = [];
  const track = (call: Promise<unknown>): void =>
    void call.then(
      (result) => outcomes.push(result),
      (error: unknown) => outcomes.push(isMosaikError(error) ? error.code : error),
    );
  return { cluster, node, dataNode, counts, mails, outcomes, track };
}

test("plain writes wait out a reboot in order, while reads and locks fail after ten seconds", async () => {
  const { cluster, node, dataNode, counts, mails, outcomes, track } = await beginOutage(120_000);
  track(counts.increment("visits"));
  track(counts.get("visits"));
  track(node.lock("report"));
  track(counts.increment("visits"));
  track(mails.add("ann", { id: "invoice" }));
  await cluster.advance(12_000);
  expect(outcomes.splice(0)).toEqual(Array(2).fill("UNAVAILABLE"));
  await cluster.advance(60_000);
  await cluster.restart(dataNode);
  await cluster.advance(5_000);
  expect(outcomes).toMatchObject([1, 2, { id: "invoice" }]);
});

test("open, update and transactions wait out an outage of ten minutes", {
  tags: "slow",
}, async () => {
  const { cluster, node, dataNode, counts, outcomes, track } = await beginOutage(900_000);
  const Unopened = defineQueue("unopened", { schema: z.string() });
  track(counts.set("visits", 1));
  track(counts.update("visits", (count) => count + 1));
  track(counts.update("other", (count) => count + 1, { initial: 2 }));
  track(node.transaction((tx) => tx.open(Counts).set("blind", 1)).then(() => 4));
  track(node.transaction((tx) => tx.open(Unopened).add("ann")).then(() => 5));
  track(node.open(Counts).then((opened) => opened.increment("opened", 6)));
  await cluster.advance(600_000);
  expect(outcomes).toEqual([]);
  await cluster.restart(dataNode);
  await cluster.advance(3_000);
  expect(outcomes.sort()).toEqual([2, 3, 4, 5, 6, undefined]);
});

test("writes that read first wait out a reboot", { tags: "slow" }, async () => {
  const { cluster, node, dataNode, mails, outcomes, track } = await beginOutage(120_000);
  for (const call of [
    node.transaction((tx) => tx.open(Mails).add("ann", { id: "ann" })),
    node.transaction((tx) => tx.open(Mails).add("bob", { unique: "bob" })),
    node.data.drop("logins"),
    mails.removeMany({ state: "failed" }),
    mails.retryMany({ state: "failed" }),
    mails.cancelMany({ state: "delayed" }),
  ])
    track(call.then(() => "done"));
  await cluster.advance(60_000);
  await cluster.restart(dataNode);
  await cluster.advance(5_000);
  expect(outcomes).toEqual(Array(6).fill("done"));
});

test("a transaction keeps its own timeout, and otherwise fails with the cause, as open does", {
  tags: "slow",
}, async () => {
  const { cluster, node, dataNode, counts, outcomes, track } = await beginOutage(40_000);
  const options = { timeoutMs: 15_000 };
  track(node.transaction((tx) => tx.open(Counts).set("blind", 1), options));
  track(node.transaction((tx) => tx.open(Counts).increment("read"), options));
  track(node.transaction((tx) => tx.open(Counts).increment("read")));
  track(node.open(Counts));
  await cluster.advance(16_000);
  expect(outcomes.splice(0).sort()).toEqual(["TIMEOUT", "UNAVAILABLE"]);
  await cluster.advance(35_000);
  expect(outcomes).toEqual(["UNAVAILABLE", "UNAVAILABLE"]);
  await cluster.restart(dataNode);
  expect(await counts.size()).toBe(0);
});

test.each([3_000, 30_000])(
  "a write fails after %i ms, and is never applied",
  { tags: "slow" },
  async (ms) => {
    const { cluster, dataNode, counts, outcomes, track } = await beginOutage(ms);
    track(counts.set("visits", 1));
    await cluster.advance(ms - 1_000);
    expect(outcomes).toEqual([]);
    await cluster.advance(2_000);
    expect(outcomes).toEqual(["UNAVAILABLE"]);
    await cluster.restart(dataNode);
    expect(await counts.get("visits")).toBeUndefined();
  },
);

test("waiting writes are bounded, aborted ones make room, and closing fails the rest", {
  tags: "slow",
}, async () => {
  const { cluster, node, mails, outcomes, track } = await beginOutage(120_000);
  const mail = "x".repeat(480_000);
  const caller = new AbortController();
  for (let count = 0; count < 140; count++) track(mails.add(mail, { signal: caller.signal }));
  await cluster.advance(1_000);
  expect(outcomes).toEqual(["OVERLOADED"]);
  caller.abort();
  await cluster.advance(1_000);
  outcomes.length = 0;
  track(mails.add(mail));
  track(node.open(Counts));
  await node.close();
  expect(outcomes).toEqual(["CLOSED", "CLOSED"]);
});

test("virtual time advances until an awaited write has timed out", async () => {
  const { counts } = await beginOutage(150_000);
  await expect(counts.set("visits", 1)).rejects.toMatchObject({ code: "UNAVAILABLE" });
});

test("a timeout below a second is refused", async () => {
  await expect(createTestNode({ writeTimeoutMs: 0 })).rejects.toThrow(
    "writeTimeoutMs must be an integer of at least 1000, got 0",
  );
});
