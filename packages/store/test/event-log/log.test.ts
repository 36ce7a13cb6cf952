import { outside } from "@mosaik/primitives/internal";
import { describe, expect, it } from "vitest";
import { z } from "zod";
import { defineMap } from "../../src/index.ts";
import { defineQueue } from "../../src/jobs/index.ts";
import {
  defineEventLog,
  type EventGap,
  type EventLog,
  type EventStart,
} from "../../src/replay/event-log/index.ts";
import { predictingLog } from "../../src/replay/event-log/predicting-log.ts";
import { inCluster, leaderOf } from "../cluster.ts";
import { collect } from "../jobs/setup.ts";
import { append, numbers, range, withLog } from "./setup.ts";

async function valuesOf(log: EventLog<number>, start?: EventStart): Promise<number[]> {
  return (await collect(log.read({ start, follow: false }))).map(({ value }) => value);
}

describe("appending", () => {
  it("numbers the events of a node in the order of its calls", () =>
    withLog({}, async (log) => {
      const { signal } = new AbortController();
      const calls = [log.append(0), log.append(1, { signal }), log.append(2, { id: "a" })];
      const many = append(log, range(3, 1_000));
      const outcomes = [...(await Promise.all([...calls, log.append(1_000)])), ...(await many)];
      expect(outcomes.map(({ offset }) => offset)).toEqual([0, 1, 2, 1_000, ...range(3, 1_000)]);
      expect(await valuesOf(log)).toEqual(range(0, 1_001));
    }));

  it(
    "leaves out each duplicate, and answers with the first offset until the window ends",
    { tags: "slow" },
    () =>
      withLog({ duplicateWindowMs: 60_000 }, async (log, cluster) => {
        await log.append(0, { id: "a" });
        const events = ["b", "a", "b", "c"].map((id, at) => ({ id, value: at + 1 }));
        expect(await log.appendMany(events)).toEqual([
          { offset: 1, isNew: true },
          { offset: 0, isNew: false, hasOtherValue: true },
          { offset: 1, isNew: false, hasOtherValue: true },
          { offset: 2, isNew: true },
        ]);
        await cluster.sleep(61_000);
        expect(await log.append(5, { id: "a" })).toEqual({ offset: 3, isNew: true });
        expect(await valuesOf(log)).toEqual([0, 1, 4, 5]);
      }),
  );

  it.each([
    [
      60_000,
      [
        [true, true, false],
        [false, true, false],
      ],
    ],
    [0, [[true, true, true]]],
  ])(
    "predicts the duplicates of a transaction under a window of %i ms, and again if an id is taken meanwhile",
    (duplicateWindowMs, expected) =>
      withLog({ duplicateWindowMs }, async (log, _cluster, node) => {
        const Predicting = predictingLog(numbers({ duplicateWindowMs }));
        const predictions: boolean[][] = [];
        await node.transaction(async (tx) => {
          const outcomes = await tx
            .open(Predicting)
            .appendMany(["a", "b", "b"].map((id) => ({ id, value: 1 })));
          predictions.push(outcomes.map(({ isNew }) => isNew));
          await outside(() => log.append(1, { id: "a" }));
        });
        expect(predictions).toEqual(expected);
      }),
  );

  it("appends if and only if a transaction commits, also inside a step", () =>
    withLog({}, async (log, _cluster, node) => {
      const Counts = defineMap("counts", { schema: z.number() });
      const failing = node.transaction(async (tx) => {
        await tx.open(numbers()).append(-1);
        throw new Error("no");
      });
      await expect(failing).rejects.toThrow("no");
      const queue = await node.open(defineQueue("jobs", { schema: z.number() }));
      queue.work(
        async (value, run) => {
          await run.step("pay", (step) =>
            step.transaction(async (tx) => {
              await tx.open(Counts).increment("paid", 1);
              await tx.open(numbers()).append(value);
            }),
          );
          await run.step("ship", () => {});
        },
        { steps: ["pay", "ship"], replayEveryStep: true },
      );
      await queue.waitFor(await queue.add(7));
      expect(await valuesOf(log)).toEqual([7]);
    }));

  it("is refused by a full key space, which has dropped nothing", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      await cluster.dataNode({ founders: 1, quotaBytes: 100_000 });
      const Texts = defineEventLog("texts", { schema: z.string() });
      const log = await (await cluster.client()).open(Texts);
      for (let count = 0; count < 3; count++) await log.append("x".repeat(30_000));
      await expect(log.append("x".repeat(30_000))).rejects.toMatchObject({
        code: "QUOTA_EXCEEDED",
      });
      expect(await log.status()).toMatchObject({ firstOffset: 0, nextOffset: 3 });
    }),
  );

  it("refuses bad input with a clear error", () =>
    withLog({}, async (log) => {
      await expect(log.appendMany([1] as never)).rejects.toThrow("wrapped as { value: event }");
      await expect(log.append("1" as never)).rejects.toMatchObject({ code: "INVALID_VALUE" });
      await expect(log.append(1, { key: "" })).rejects.toThrow("the key of an event");
      expect(() => log.read({ start: { since: new Date(3_600_000) } })).toThrow(
        "Date.now() - 3600000",
      );
      expect(() => log.read({ start: { since: 1e12 as never } })).toThrow(
        "start.since must be a Date, got a number",
      );
      expect(() => log.read({ start: { since: new Date("never") } })).toThrow("a valid Date");
      expect(() => log.read({ start: 5 as never })).toThrow('"first", "latest"');
      expect(() => log.work("a#b", () => {})).toThrow('must not contain "#"');
      expect(() => defineQueue("events#g", { schema: z.number() })).toThrow('must not contain "#"');
    }));
});

describe("reading", () => {
  it("begins at an offset, at a time or after an event", () =>
    withLog({}, async (log, cluster) => {
      await append(log, range(0, 5));
      await cluster.sleep(1_000);
      await append(log, range(5, 8));
      const events = await collect(log.read({ follow: false }));
      const [third, sixth] = [events[2], events[5]] as [(typeof events)[0], (typeof events)[0]];
      expect(await valuesOf(log, { offset: 6 })).toEqual([6, 7]);
      expect(await valuesOf(log, { since: new Date(third.at.getTime() + 1) })).toEqual([5, 6, 7]);
      expect(await valuesOf(log, { since: new Date(sixth.at.getTime() + 1) })).toEqual([]);
      expect(await valuesOf(log, { after: third })).toEqual(range(3, 8));
      await expect(valuesOf(log, { offset: 9 })).rejects.toMatchObject({ code: "NOT_FOUND" });
    }));

  it(
    "begins a reader of the latest events between what was confirmed and what its node appends next",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const servers = await cluster.dataNodes();
        const leader = leaderOf(servers);
        const lagging = servers.find((server) => server !== leader) ?? leader;
        const [ahead, behind] = [await leader.open(numbers()), await lagging.open(numbers())];
        const others = servers.filter((server) => server !== lagging).map(({ peer }) => peer);
        const partition = cluster.memory.partitionOneWay(others, [lagging.peer]);
        await ahead.append(0);
        const reader = behind.read({ start: "latest" });
        const appending = behind.append(1);
        await cluster.sleep(50);
        partition[Symbol.dispose]();
        await appending;
        await ahead.append(2);
        expect((await reader.next()).value).toMatchObject({ value: 1 });
        await reader.return?.();
      }),
  );

  it("yields an event that is appended right after a reader of the latest events was made", () =>
    withLog({}, async (log) => {
      await log.append(0);
      const reader = log.read({ start: "latest" });
      await log.append(1, { id: "a", key: "k" });
      expect((await reader.next()).value).toMatchObject({ offset: 1, value: 1, id: "a", key: "k" });
      const waiting = reader.next();
      await reader.return?.();
      expect((await waiting).done).toBe(true);
    }));

  it("goes from the past into the present, across the loss of the leader", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const servers = await cluster.dataNodes(3);
      const log = await (await cluster.client()).open(numbers());
      await append(log, range(0, 600));
      const seen: number[] = [];
      for await (const { value } of log.read()) {
        if (seen.push(value) === 700) break;
        if (value === 620) cluster.kill(leaderOf(servers));
        if (value >= 599) await log.append(value + 1);
      }
      expect(seen).toEqual(range(0, 700));
    }),
  );

  it("does not take a log that was dropped and filled again for the log of its position", () =>
    withLog({}, async (log, _cluster, node) => {
      await append(log, [1, 2]);
      const [, after] = await collect(log.read({ follow: false }));
      await node.data.drop("events");
      await append(log, [7, 8, 9]);
      await expect(valuesOf(log, after && { after })).rejects.toMatchObject({ code: "DATA_LOST" });
    }));
});

describe("the retention", () => {
  it("removes old events, and tells a reader exactly what it has missed", () =>
    withLog({ retain: { forMs: 10_000 } }, async (log, cluster) => {
      await append(log, range(0, 5));
      await cluster.sleep(6_000);
      await append(log, range(5, 8));
      await cluster.sleep(6_000);
      expect(await valuesOf(log)).toEqual([5, 6, 7]);
      await expect(valuesOf(log, { offset: 2 })).rejects.toMatchObject({
        code: "EVENTS_MISSED",
        data: { from: 2, to: 5 },
      });
      const gaps: EventGap[] = [];
      const onGap = (gap: EventGap) => void gaps.push(gap);
      const events = await collect(log.read({ start: { offset: 2 }, follow: false, onGap }));
      expect([gaps, events.length]).toEqual([[{ from: 2, to: 5 }], 3]);
      await cluster.sleep(6_000);
      expect(await log.status()).toMatchObject({ firstOffset: 8, nextOffset: 8, bytes: 0 });
    }));

  it("tells a reader of the latest events exactly, even if its loop begins late", () =>
    withLog({ retain: { forMs: 5_000 } }, async (log, cluster) => {
      await append(log, range(0, 100));
      const reader = log.read({ start: "latest" });
      await log.append(100);
      await cluster.sleep(10_000);
      await expect(reader.next()).rejects.toMatchObject({ data: { from: 100, to: 101 } });
    }));

  it("comes back with a log that an append creates again, and is not taken for a gap", () =>
    withLog({ retain: { forMs: 5_000 } }, async (log, cluster, node) => {
      await append(log, [1, 2]);
      const [, after] = await collect(log.read({ follow: false }));
      await node.data.drop("events");
      await append(log, [7, 8, 9]);
      await cluster.sleep(10_000);
      expect(await valuesOf(log)).toEqual([]);
      await expect(valuesOf(log, after && { after })).rejects.toMatchObject({ code: "DATA_LOST" });
    }));

  it("keeps the newest bytes", { tags: "slow" }, () =>
    withLog({ retain: { bytes: 1_000 } }, async (log) => {
      for (const value of range(0, 200)) await log.append(value);
      const { bytes, firstOffset } = await log.status();
      expect(bytes).toBeGreaterThanOrEqual(1_000);
      expect(bytes).toBeLessThan(1_050);
      expect(await valuesOf(log)).toEqual(range(firstOffset, 200));
    }),
  );

  it("is set by a first transaction", () =>
    withLog({}, async (_log, cluster, node) => {
      const Other = defineEventLog("other", { schema: z.number(), retain: { forMs: 5_000 } });
      await node.transaction((tx) => tx.open(Other).append(1));
      await cluster.sleep(10_000);
      expect(await valuesOf(Other.createHandle(node.data.client))).toEqual([]);
    }));
});

describe("a definition that differs from the log", () => {
  it("ends a read at an event that its schema refuses", () =>
    withLog({}, async (log, _cluster, node) => {
      await append(log, [1, 2]);
      const strict = await node.open(defineEventLog("events", { schema: z.number().max(1) }));
      await expect(valuesOf(strict)).rejects.toMatchObject({ code: "UNREADABLE_VALUE" });
    }));
});
