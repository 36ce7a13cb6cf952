import { PermanentError } from "@mosaik/primitives";
import { describe, expect, it, vi } from "vitest";
import { z } from "zod";
import { budgets } from "../../src/config.ts";
import { encodeKey } from "../../src/engine/encoding/key-format.ts";
import { Values } from "../../src/engine/encoding/values.ts";
import { KeyspaceMachine } from "../../src/engine/machine.ts";
import { call } from "../../src/engine/operation.ts";
import { defineQueue } from "../../src/jobs/index.ts";
import { registerWorker } from "../../src/jobs/queue/operations/transitions/registering.ts";
import { groupRef } from "../../src/replay/event-log/group-names.ts";
import { defineEventLog, type EventLog, type EventRun } from "../../src/replay/event-log/index.ts";
import { logLimits } from "../../src/replay/event-log/operations/limits.ts";
import { appendEvents } from "../../src/replay/event-log/operations/log-operations.ts";
import { type Client, type Cluster, inCluster } from "../cluster.ts";
import { hang } from "../jobs/setup.ts";
import { lowerLimits } from "../lower-limits.ts";
import { append, numbers, range, untilDone, withLog } from "./setup.ts";

const Texts = defineEventLog("texts", { schema: z.string() });
const texts = (count: number, bytes: number, key?: string) =>
  range(0, count).map(() => ({ value: "x".repeat(bytes), key }));

/** Runs a test with a log of texts in a key space of 1 MB. */
function inSmallSpace(
  test: (log: EventLog<string>, cluster: Cluster, node: Client) => Promise<void>,
) {
  return inCluster(async (cluster) => {
    await cluster.dataNode({ founders: 1, quotaBytes: 1_000_000 });
    const node = await cluster.client();
    await test(await node.open(Texts), cluster, node);
  });
}

/** Adds a job to another queue that is due in ten seconds, and returns a function that waits for it. */
async function addLaterJob(node: Client): Promise<() => Promise<unknown>> {
  const queue = await node.open(defineQueue("jobs", { schema: z.number() }));
  queue.work(() => {});
  const job = await queue.add(1, { delayMs: 10_000 });
  return () => queue.waitFor(job);
}

describe("a group in a small key space", () => {
  it("works off a log that has filled it", { tags: "slow" }, () =>
    inSmallSpace(async (log, cluster) => {
      const fill = async () => {
        for (;;) await log.append("x".repeat(20_000), { key: "k" });
      };
      await expect(fill()).rejects.toMatchObject({ code: "QUOTA_EXCEEDED" });
      log.work("g", () => {}, { concurrency: 8 });
      await cluster.within(10_000, untilDone(log, cluster));
    }),
  );

  it("works off a log that has filled it, although an event fails for good", { tags: "slow" }, () =>
    inSmallSpace(async (log, cluster) => {
      let appended = 0;
      while (await log.append("x".repeat(3_000)).catch(() => false)) appended++;
      let handled = 0;
      log.work("g", (_, { offset }) => {
        if (offset === 5) throw new PermanentError("no such customer");
        handled++;
      });
      await cluster.within(10_000, untilDone(log, cluster));
      expect(handled).toBe(appended - 1);
    }),
  );

  it("outlasts an outage of its handler, and holds up no queue meanwhile", { tags: "slow" }, () =>
    inSmallSpace(async (log, cluster, node) => {
      const untilJobRan = await addLaterJob(node);
      await log.appendMany(texts(300, 3_000));
      let isDown = true;
      const handler = () => isDown && Promise.reject(new Error("down"));
      log.work("g", handler, { concurrency: 16, retry: { backoffMs: 500, maxBackoffMs: 500 } });
      await cluster.within(11_000, untilJobRan());
      isDown = false;
      await cluster.within(10_000, untilDone(log, cluster));
    }),
  );

  it("does not spend the reserve of the queues on dead letters", { tags: "slow" }, () =>
    inSmallSpace(async (log, cluster, node) => {
      const untilJobRan = await addLaterJob(node);
      await log.appendMany(texts(40, 20_000));
      log.work("g", () => Promise.reject(new PermanentError("no")));
      await cluster.within(11_000, untilJobRan());
    }),
  );

  it("does not make an append pay for its copies", { tags: "slow" }, () =>
    inSmallSpace(async (log, cluster) => {
      const groups = ["a", "b", "c", "d", "e"];
      for (const group of groups) log.work(group, () => {});
      await cluster.sleep(500);
      await log.append("x".repeat(100_000));
      for (const group of groups) await cluster.within(5_000, untilDone(log, cluster, group));
    }),
  );
});

describe("the limits of a group", () => {
  it("leave the rest of a blocked backlog in the log", () => {
    // Each event counts with its value and its overhead, so the 19th reaches the limit.
    lowerLimits(logLimits, { heldBytes: 1_000_000 });
    return inCluster(async (cluster) => {
      await cluster.dataNodes(1);
      const log = await (await cluster.client()).open(Texts);
      await log.appendMany(texts(30, 50_000));
      log.work("g", hang, { concurrency: 30 });
      await cluster.sleep(5_000);
      expect(await log.consumerGroup("g").status()).toMatchObject({ lag: 30, nextOffset: 19 });
    });
  });

  it("let the other keys pass a failing key that has more events than the group may hold", {
    tags: "slow",
  }, () => {
    lowerLimits(logLimits, { heldBytes: 1_000_000 });
    return inCluster(async (cluster) => {
      await cluster.dataNodes(1);
      const log = await (await cluster.client()).open(Texts);
      await log.appendMany(texts(20, 100_000, "broken"));
      for (const at of range(0, 10)) await log.append("hello", { key: `customer ${at}` });
      let delivered = 0;
      const handler = (_: string, { key }: EventRun) => {
        if (key === "broken") throw new Error("connection refused");
        delivered++;
      };
      log.work("g", handler, { concurrency: 10 });
      await cluster.sleep(5_000);
      expect(delivered).toBe(10);
    });
  });

  it(
    "let it deliver events with the longest ids and keys that a data node accepts",
    { tags: "slow" },
    () =>
      withLog({}, async (log, cluster, node) => {
        const value = new Values("events", z.number()).encode(1);
        for (const from of [0, 128]) {
          const names = range(from, from + 128).map((at) => encodeKey(`${at}`.padEnd(1_020, "x")));
          const events = names.map((name) => ({ id: name, key: name, value }));
          await node.data.client.run(call(numbers(), appendEvents, events));
        }
        log.work("g", () => {}, { concurrency: 1_000 });
        await cluster.within(5_000, untilDone(log, cluster));
      }),
  );

  it("keep each write within its budget when large events are discarded", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      await cluster.dataNodes(1);
      const log = await (await cluster.client()).open(Texts);
      await log.appendMany(texts(49, 500_000, "k"));
      log.work("g", hang, { concurrency: 2 });
      await cluster.sleep(2_000);
      using apply = vi.spyOn(KeyspaceMachine.prototype, "apply");
      expect(await log.consumerGroup("g").discard(range(1, 49))).toEqual(range(1, 49));
      const costs = apply.mock.results.map(({ value }) => value.cost);
      expect(Math.max(...costs)).toBeLessThan(budgets.request);
    }),
  );

  it("cannot be changed by a worker", () =>
    withLog({}, async (log, cluster, node) => {
      log.work("g", () => Promise.reject(new PermanentError("no")));
      await append(log, range(0, 3));
      await untilDone(log, cluster);
      const collection = { ...groupRef(numbers(), "g"), bounds: { "retainFailed.jobs": 0 } };
      const state = {
        slots: 0,
        stuck: 0,
        longStuck: 0,
        startWithinMs: 0,
        quantumJobs: 1,
        receivedToken: 0,
      };
      await node.data.client
        .inSpace()
        .leases.grant({ leaseMs: 5_000, collection, key: "", isExclusive: false }, (lease) =>
          call(collection, registerWorker, { lease, state, rules: {}, isNew: true }),
        );
      expect((await log.consumerGroup("g").status())?.deadLetters).toBe(3);
    }));
});
