// What the recorded log contains. Only `pnpm record-log` runs it, so a change to a client never fails the replay.

import assert from "node:assert/strict";
import { PermanentError } from "@mosaik/primitives";
import { z } from "zod";
import type { KeyspaceCommand } from "../../src/engine/commands.ts";
import { createCollection, inventoryCollection } from "../../src/engine/common-operations.ts";
import { encodeKey } from "../../src/engine/encoding/key-format.ts";
import { Values } from "../../src/engine/encoding/values.ts";
import { deleteEntry, putEntry } from "../../src/engine/entry-operations.ts";
import { revokeLease } from "../../src/engine/lock/ending-operations.ts";
import { abandonLease, leasesCollection } from "../../src/engine/lock/lease-operations.ts";
import { call } from "../../src/engine/operation.ts";
import { attachedName, namesCollection } from "../../src/engine/spaces/names.ts";
import { recordAffinity } from "../../src/engine/transaction/operations.ts";
import {
  endReservation,
  reserveKeys,
} from "../../src/engine/transaction/reservation-operations.ts";
import {
  defineList,
  defineMap,
  definePriorityQueue,
  defineSet,
  type Leadership,
} from "../../src/index.ts";
import { defineQueue, defineSignal, failureNoticeSchema } from "../../src/jobs/index.ts";
import { sweepSchedules } from "../../src/jobs/schedule/firing-operations.ts";
import { schedulesCollection } from "../../src/jobs/schedule/record-operations.ts";
import { receiptsName, storeReceipt } from "../../src/outbox/receipt-operations.ts";
import { createGroup } from "../../src/replay/consumer-groups/operations/group-operations.ts";
import { groupRef } from "../../src/replay/event-log/group-names.ts";
import { defineEventLog, type EventLog } from "../../src/replay/event-log/index.ts";
import {
  recordEvents,
  recordRound,
} from "../../src/replay/event-log/operations/record-operations.ts";
import type { KeyspaceMember } from "../../src/server/data-node/member.ts";
import { latestLevel } from "../../src/server/kinds.ts";
import { moveData } from "../../src/server/mover/mover.ts";
import {
  beginSeek,
  callOffMove,
  discardSet,
  movesCollection,
  reportProgress,
} from "../../src/server/mover/operations.ts";
import { forgetMove, repairRecord } from "../../src/server/names/operations.ts";
import type { Client, Cluster } from "../cluster.ts";
import { hang } from "../jobs/setup.ts";

const schema = z.number();
const value = Uint8Array.of(1);
const Stock = defineMap("stock", { schema: schema.min(0) });

/** A network with one data node and one client, in which nothing has happened yet. */
interface Stage {
  readonly cluster: Cluster;
  readonly node: Client;
  /** Proposes the latest frame of the log again, as if its answer had been lost. */
  repeatLastFrame(): Promise<void>;
  /** Applies the following commands by the rules of a level, so that a scene can store what a lower level has stored. */
  useLevel(level: number): void;
}

/**
 * Together, the scenes use every write operation: through the public API where that is short, and otherwise by a direct
 * call. One more call shifts the times and versions of all later commands, so each scene is short and has its own network.
 */
export const scenes: Readonly<Record<string, (stage: Stage) => Promise<void>>> = {
  refusals: repeatRefusal,
  collections: useCollections,
  transactions: useTransactions,
  locks: useLocks,
  spreading: useSpreading,
  queues: useQueues,
  workflows: useWorkflows,
  retries: failBesideBusyWorker,
  "lost-worker": loseWorker,
  "event-logs": useEventLogs,
  schedules: useSchedules,
  moves: moveCollections,
  "abandoned-move": abandonMove,
  "incomplete-recording": handleIncompleteRecording,
  "blocked-keys": blockKeys,
};

/** Starts the nodes of a scene. */
export async function createStage(
  cluster: Cluster,
  lastFrame: () => KeyspaceCommand | undefined,
  useLevel: Stage["useLevel"],
): Promise<Stage> {
  const { dataNode } = await cluster.dataNode({
    founders: "this-node",
    space: ["default", "other"],
  });
  await cluster.until(() => dataNode.settled);
  const repeatLastFrame = async (): Promise<void> => {
    const frame = lastFrame();
    assert(frame?.kind === "frame");
    const member = dataNode.spaces.get("default") as unknown as KeyspaceMember; // the public type hides `propose`
    await member.group.propose(frame);
  };
  return { cluster, node: await cluster.client(), repeatLastFrame, useLevel };
}

async function repeatRefusal({ node, repeatLastFrame }: Stage): Promise<void> {
  const stock = await node.open(Stock);
  await stock.increment("nail", 2);
  await assert.rejects(stock.increment("nail", -3));
  await repeatLastFrame();
}

async function useCollections({ node }: Stage): Promise<void> {
  const map = await node.open(defineMap("map", { schema, limit: { entries: 2 } }));
  await node.open(defineMap("map", { schema, limit: { entries: 3 } }));
  await map.configure({ limit: { entries: 4 } });
  const set = await node.open(defineSet("set", { schema }));
  const list = await node.open(defineList("list", { schema }));
  const ranks = await node.open(definePriorityQueue("ranks", { schema }));
  await Promise.all([
    map.set("a", 1),
    map.setIfAbsent("b", 2),
    map.expire("b", 50),
    map.set("c", 3),
    map.deleteMany(["c", "d"]),
    set.addMany([1, 2]),
    set.delete(1),
    set.clear(),
  ]);
  await map.compareAndSet("a", 1, 2);
  await Promise.all([
    list.pushMany([1, 2, 3, 4]),
    list.insert(1, 5),
    list.set(0, 6),
    list.swap(0, 1),
    list.expire(0, 50),
    list.remove(2),
    list.truncate(3),
  ]);
  await Promise.all([
    ranks.setMany([1, 2, 3, 4].map((priority) => ({ key: `${priority}`, value: 0, priority }))),
    ranks.setPriority("1", 9),
    ranks.popMin(),
    ranks.delete("3"),
    ranks.deleteRange({ atLeast: 5 }),
  ]);
  await node.data.drop("set");
}

async function useTransactions({ node }: Stage): Promise<void> {
  await (await node.open(Stock)).set("nail", 2);
  await node.transaction(async (tx) => {
    const stock = tx.open(Stock);
    await stock.set("screw", (await stock.get("nail")) ?? 0);
  });
  const raw = { name: "raw", kind: "map", codec: "raw", space: "default" };
  const { client } = node.data;
  await client.run(call(raw, createCollection, null));
  await client.run(call(raw, putEntry, { key: "a", value }));
  await client.run(
    call({ ...inventoryCollection, space: "default" }, reserveKeys, {
      id: 1,
      collections: [{ name: "raw", spans: [["a", null]] }],
    }),
  );
  await client.run(call({ ...inventoryCollection, space: "default" }, endReservation, 1));
  await client.run(call(raw, deleteEntry, "a"));
  await client.run(call(raw, recordAffinity, null));
  await client.run(
    call({ ...raw, name: attachedName("raw", receiptsName) }, storeReceipt, { key: "a", value }),
  );
}

async function useLocks({ node }: Stage): Promise<void> {
  const first = await node.lock("door");
  const waiting = node.lock("door");
  await first.release();
  await using second = await waiting;
  const { id } = second.lease;
  await node.data.client.run(
    call({ ...leasesCollection, space: "default" }, revokeLease, {
      id,
      reason: "stuck",
      force: false,
    }),
  );
  await node.data.client.run(call({ ...leasesCollection, space: "default" }, abandonLease, id));
}

/** Whichever of the two nodes has the better rank for a name gets it, once it is ready. */
async function useSpreading({ node, cluster }: Stage): Promise<void> {
  const stop = new AbortController();
  let terms = 0;
  const lead = ({ signal }: Leadership) => {
    terms++;
    return new Promise((resolve) => signal.addEventListener("abort", resolve));
  };
  const other = await cluster.client();
  const elections = [node, other].flatMap((candidate) =>
    ["a", "b", "c"].map((name) =>
      candidate.lead(name, lead, { spread: true, leaseMs: 600_000, signal: stop.signal }),
    ),
  );
  await cluster.until(() => terms > 3, 30_000);
  stop.abort();
  await Promise.allSettled(elections);
  await other.close();
}

async function useQueues({ node, cluster }: Stage): Promise<void> {
  const queue = await node.open(defineQueue("jobs", { schema }));
  await queue.sendFailuresTo(defineQueue("failures", { schema: failureNoticeSchema }));
  await queue.pause();
  await queue.addMany([
    { value: 1, key: "ann" },
    { value: 2, key: "ann" },
    { value: 3, priority: 2 },
    { value: 4, id: "delayed", delayMs: 60_000 },
    { value: 5, id: "unwanted" },
    { value: 6, totalTimeoutMs: 1 },
    { value: -1, id: "failing" },
  ]);
  await queue.add(7, { id: "delayed" });
  await Promise.all([queue.promote("delayed"), queue.cancel("unwanted"), queue.resume()]);
  await using _worker = queue.work((job) => {
    if (job < 0) throw new PermanentError("negative");
    return job;
  });
  await cluster.sleep(200);
  await queue.retry("failing");
  await cluster.sleep(200);
  await queue.remove("failing");
}

async function useWorkflows({ node, cluster }: Stage): Promise<void> {
  const Orders = defineQueue("orders", { schema });
  const Paid = defineSignal("paid", { schema });
  await node.open(Stock);
  const orders = await node.open(Orders);
  const worker = orders.work(
    async (items, run) => {
      if (items === 0) return;
      await run.step(
        "reserve",
        (step) => step.transaction((tx) => tx.open(Stock).set("reserved", items)),
        { compensate: () => {} },
      );
      await run.waitForChild(await run.startChild("label", Orders, 0));
      await run.waitForSignal(Paid, { name: "deposit" });
      await run.waitForSignal(Paid, { name: "rest" });
      throw new PermanentError("sold out");
    },
    { steps: ["reserve", "label", "deposit", "rest"] },
  );
  await orders.signalOrAdd("order", Paid, 1, { value: 1 });
  await cluster.sleep(300);
  await orders.signal("order", Paid, 2);
  await assert.rejects(orders.waitFor("order"), /sold out/);
  await worker.close();
  await orders.restart("order");
}

/**
 * Beside a busy worker, the last attempts of a job and a step run at once, and after more failures they wait in vain. A
 * circuit then opens, and a trial closes it.
 */
async function failBesideBusyWorker({ node, cluster }: Stage): Promise<void> {
  const retry = { attempts: 2, backoffMs: 10 };
  const queue = await node.open(defineQueue("retries", { schema, retry }));
  const refuse = () => Promise.reject("refused");
  await using _busy = queue.work(() => cluster.sleep(3_000));
  await queue.add(0);
  await cluster.sleep(100);
  await using _failing = queue.work(
    (job, run) => {
      if (job === 0) return;
      return job === 1 ? refuse() : run.step("charge", refuse);
    },
    { steps: ["charge"], concurrency: 16 },
  );
  for (const waitMs of [100, 600]) {
    await queue.addMany([1, 2].map((value) => ({ value, totalTimeoutMs: 600 })));
    await cluster.sleep(waitMs);
  }
  const bad = { value: 1, retry: { attempts: 1 } };
  await queue.addMany(Array.from({ length: 12 }, () => bad));
  await cluster.sleep(200);
  await queue.addMany([bad, { value: 0 }]);
  await cluster.sleep(2_500);
}

/** The job earns a longer lease, to which its next worker changes. */
async function loseWorker({ cluster }: Stage): Promise<void> {
  const Slow = defineQueue("slow", { schema });
  const [lost, next] = [await cluster.client(), await cluster.client()];
  (await lost.open(Slow)).work(hang, { leaseMs: 1_000 });
  const queue = await next.open(Slow);
  const job = await queue.add(1);
  await cluster.sleep(500);
  cluster.memory.partition([lost.peer]);
  await cluster.sleep(2_000);
  await using _worker = queue.work(() => {}, { leaseMs: 1_000 });
  await queue.waitFor(job);
}

async function useEventLogs({ node, cluster }: Stage): Promise<void> {
  await node.open(Stock);
  const log = await node.open(defineEventLog("events", { schema }));
  await log.appendMany([
    { value: 1, key: "ann", id: "a" },
    { value: 2, key: "ann" },
  ]);
  await log.append(1, { id: "a" });
  const worker = log.work("billing", (event, run) =>
    run.acknowledge((tx) => tx.open(Stock).set("billed", event)),
  );
  await cluster.sleep(300);
  await worker.close();
  await log.consumerGroup("billing").seek("first");
  await log.consumerGroup("billing").delete();
  await discardKey(log, cluster);
  const recorded = { name: "recorded", kind: "event-log", codec: "raw", space: "default" };
  await node.data.client.run(
    call(recorded, recordEvents, { source: encodeKey("a"), sequence: 0, events: [{ value }] }),
  );
  // The first round adopts that mark, the second waits for the first recorder, and the third has given up.
  const others = [{ peer: node.peer, recordsAll: true }];
  for (const [slot, sequence, givesUpAt] of [
    [0, 1],
    [1, 4],
    [1, 4, 2],
  ] as const) {
    const runs = [{ name: "a", lacks: [{ from: 0, to: sequence }], givesUpAt }];
    const series = [{ run: 0, sequence, events: [{ value }] }];
    await node.data.client.run(
      call(recorded, recordRound, { stream: "5", slot, number: sequence, others, runs, series }),
    );
  }
  await node.data.client.run(
    call(recorded, recordEvents, { source: encodeKey("a"), sequence: 7, events: [{ value }] }),
  );
  await node.data.client.run(call(groupRef(recorded, "audit"), createGroup, { kind: "first" }));
}

/** Removes a job, a waiting event and an event ahead of the group, which the next worker passes over. */
async function discardKey(log: EventLog<number>, cluster: Stage["cluster"]): Promise<void> {
  const noAnswer = Object.assign(new Error("no answer"), { stack: "no answer" });
  const retry = { backoffMs: 60_000, maxBackoffMs: 60_000 };
  const failing = log.work("hooks", () => Promise.reject(noAnswer), { retry });
  await cluster.sleep(300);
  await failing.close();
  await log.appendMany(["ann", "bob"].map((key) => ({ value: 3, key })));
  await log.consumerGroup("hooks").discardKey("ann");
  const worker = log.work("hooks", () => {});
  await cluster.sleep(300);
  await worker.close();
  await log.consumerGroup("hooks").delete();
}

/** The count of missing items goes into the mail of a first run, the job of a retry, and a dead letter. */
async function handleIncompleteRecording({ node, cluster }: Stage): Promise<void> {
  const Recorded = defineEventLog("recorded", { schema });
  const log = await node.open(Recorded);
  const events = [{ value: new Values("recorded", schema, undefined).encode(1) }];
  const { name, kind, codec } = Recorded;
  for (const sequence of [0, 3])
    await node.data.client.run(
      call({ name, kind, codec, space: "default" }, recordEvents, {
        source: encodeKey("a"),
        sequence,
        events,
      }),
    );
  const counts: number[] = [];
  await using _worker = log.work(
    "audit",
    (_, { missingBefore }) => {
      counts.push(missingBefore);
      if (missingBefore > 0) throw new Error("incomplete");
    },
    { retry: { attempts: 2, backoffMs: 10 } },
  );
  await cluster.sleep(300);
  assert.deepEqual(counts, [0, 2, 2]);
}

/** A cursor overflows at level 2 and is converted. It then gains and loses pages, beside a cursor that is new. */
async function blockKeys({ node, cluster, useLevel }: Stage): Promise<void> {
  useLevel(2);
  const log = await node.open(defineEventLog("hooks", { schema }));
  const group = log.consumerGroup("send");
  const append = async (count: number, keyOf: (at: number) => string): Promise<void> => {
    await log.appendMany(Array.from({ length: count }, (_, at) => ({ value: 0, key: keyOf(at) })));
    await cluster.sleep(300);
  };
  let isDown = true;
  await using _worker = log.work("send", () => assert(!isDown, "down"), {
    retry: { attempts: 2, backoffMs: 60_000 },
  });
  await append(530, () => "ann");
  await group.discard([3, 520]);
  useLevel(latestLevel);
  await append(400, (at) => (at % 2 === 0 ? "ann" : "bob"));
  await group.discard([700]);
  await group.seek({ offset: 720 });
  await cluster.sleep(300);
  isDown = false;
  await group.discard([0, 531]);
  await cluster.sleep(1_000);
  assert.equal((await group.status())?.lag, 0);
}

async function useSchedules({ node, cluster }: Stage): Promise<void> {
  const queue = await node.open(defineQueue("ticks", { schema }));
  await queue.schedule("often", { everyMs: 1_000 }, 1);
  await queue.schedule("yearly", "0 0 1 7 *", 1);
  const stop = new AbortController();
  const running = node.schedule("report", { everyMs: 1_000 }, () => {}, { signal: stop.signal });
  await cluster.sleep(1_500);
  stop.abort();
  await running;
  await queue.unschedule("often");
  await node.data.client.run(
    call({ ...schedulesCollection, space: "default" }, sweepSchedules, null),
  );
}

async function moveCollections({ node }: Stage): Promise<void> {
  const queue = await node.open(defineQueue("ticks", { schema }));
  await queue.schedule("yearly", "0 0 1 7 *", 1);
  await queue.add(1);
  const map = await node.open(defineMap("map", { schema, limit: { entries: 4 } }));
  await map.set("a", 1);
  await (await node.open(defineMap("elsewhere", { schema, space: "other" }))).set("a", 1);
  await moveData(node.data.client, { to: "other", collections: ["ticks", "map"] });

  const after = Number.MAX_SAFE_INTEGER;
  const subject = { sort: "collection", name: "map" } as const;
  await node.data.client.run(
    call({ ...namesCollection, space: "default" }, forgetMove, { subject, after }),
  );
  await node.data.client.run(
    call({ ...namesCollection, space: "default" }, repairRecord, {
      subject,
      space: "other",
      after,
    }),
  );
}

async function abandonMove({ node }: Stage): Promise<void> {
  const { client } = node.data;
  await (await node.open(defineList("list", { schema }))).push(1);
  const after = Number.MAX_SAFE_INTEGER;
  const set = { collections: ["list"], locks: [], elections: [], schedules: [] };
  const { version: id } = await client.write([
    call({ ...movesCollection, space: "default" }, beginSeek, {
      from: "default",
      to: "other",
      set,
      after,
    }),
  ]);
  await client.run(call({ ...movesCollection, space: "default" }, reportProgress, id));
  await client.run(call({ ...movesCollection, space: "default" }, callOffMove, id));
  await client.run(
    call({ ...movesCollection, space: "other" }, discardSet, { id, from: "default" }),
  );
}
