import { PermanentError } from "@mosaik/primitives";
import { describe, expect, it } from "vitest";
import { z } from "zod";
import { defineMap } from "../../src/index.ts";
import { reportRuns } from "../../src/jobs/worker/operations.ts";
import {
  defineEventLog,
  type EventGap,
  type EventLog,
  type EventRun,
} from "../../src/replay/event-log/index.ts";
import { logLimits } from "../../src/replay/event-log/operations/limits.ts";
import { type Client, type Cluster, inCluster } from "../cluster.ts";
import { collect, hang } from "../jobs/setup.ts";
import { lowerLimits } from "../lower-limits.ts";
import { append, numbers, range, untilDone, withLog } from "./setup.ts";

const oneKey = () => "k";
const steadily = { retry: { attempts: 1_000, backoffMs: 500, maxBackoffMs: 500 } };

async function bytesOfGroup(node: Client): Promise<number | undefined> {
  return (await node.data.list()).find(({ name }) => name === "events#g")?.bytes;
}

/** Starts a worker that fails at the event 0 until the result is called. */
function failAtFirst(log: EventLog<number>, seen: (number | EventGap)[]): () => void {
  let isDown = true;
  const handler = (value: number) => {
    if (value === 0 && isDown) throw new Error("the bank is down");
    seen.push(value);
  };
  log.work("g", handler, { ...steadily, onGap: (gap) => seen.push(gap) });
  return () => {
    isDown = false;
  };
}

/** Starts a worker in a process of its own. Its handler gets a function that kills that process. */
async function workUntilKilled(
  cluster: Cluster,
  handler: (value: number, run: EventRun, kill: () => Promise<unknown>) => unknown,
): Promise<void> {
  const node = await cluster.client();
  const kill = () => {
    cluster.kill(node);
    return hang();
  };
  (await node.open(numbers())).work("g", (value, run) => handler(value, run, kill));
}

describe("the events of one key", () => {
  it.each([
    { keyBatchSize: undefined, least: 1, most: 30 },
    { keyBatchSize: 1, least: 300, most: 300 },
  ])(
    "need $least to $most round trips with a keyBatchSize of $keyBatchSize",
    { tags: "slow" },
    ({ keyBatchSize, least, most }) =>
      withLog({}, async (log, cluster) => {
        await append(log, range(0, 300), oneKey);
        const seen: number[] = [];
        // Only a round trip lets the virtual time advance.
        const times = new Set<number>();
        log.work("g", (value) => seen.push(value) && times.add(cluster.world.clock().now()), {
          keyBatchSize,
          concurrency: 4,
        });
        await untilDone(log, cluster);
        expect(seen).toEqual(range(0, 300));
        expect(times.size).toBeGreaterThanOrEqual(least);
        expect(times.size).toBeLessThanOrEqual(most);
      }),
  );

  it(
    "stop at a failure, and those behind it lose no attempt and get no copy",
    { tags: "slow" },
    () =>
      withLog({}, async (log, cluster, node) => {
        await append(log, range(0, 600), oneKey);
        const seen: string[] = [];
        log.work("g", (value, { attempt }) => {
          seen.push(`${value}/${attempt}`);
          if (value === 300 && attempt === 1) throw new Error("not yet");
        });
        await cluster.until(() => seen.length > 300);
        await cluster.sleep(100);
        expect(await log.consumerGroup("g").status()).toMatchObject({ running: 0, pending: 300 });
        expect(await bytesOfGroup(node)).toBeLessThan(4_000);
        await untilDone(log, cluster);
        expect(seen).toEqual(
          range(0, 600)
            .map((value) => `${value}/1`)
            .toSpliced(301, 0, "300/2"),
        );
      }),
  );

  it(
    "are repeated in order after a crash, which counts against none of them",
    { tags: "slow" },
    () =>
      withLog({}, async (log, cluster) => {
        await append(log, range(0, 400), oneKey);
        const seen: number[] = [];
        for (let started = 0; started < 7; started++) {
          await workUntilKilled(
            cluster,
            (value, _, kill) => seen.push(value) && value === 300 && kill(),
          );
          await cluster.sleep(60_000);
        }
        const repeated = seen[301] ?? 300;
        expect(repeated).toBeLessThan(300);
        // From the second crash on, only the guilty event is repeated.
        expect(seen).toEqual([
          ...range(0, 301),
          ...range(repeated, 300),
          ...Array(5).fill(300),
          ...range(301, 400),
        ]);
        expect(await collect(log.consumerGroup("g").deadLetters())).toMatchObject([
          { offset: 300, attempts: 6 },
        ]);
      }),
  );

  it("are not repeated up to one that a transaction has acknowledged", { tags: "slow" }, () =>
    withLog({}, async (log, cluster) => {
      const Marks = defineMap("marks", { schema: z.number() });
      await append(log, range(0, 400), oneKey);
      const node = await cluster.client();
      const { client } = node.data;
      const send = client.run.bind(client);
      (await node.open(numbers())).work("g", async (value, run) => {
        // From here on, the reports of the worker are held up, so that the commit overtakes them.
        if (value === 290)
          client.run = (request, options) =>
            request.operation.name === reportRuns.name
              ? new Promise(() => {})
              : send(request, options);
        if (value !== 300) return;
        await run.acknowledge((tx) => tx.open(Marks).set("last", value));
        cluster.kill(node);
        await hang();
      });
      await cluster.sleep(5_000);
      const seen: number[] = [];
      log.work("g", (value) => seen.push(value));
      await untilDone(log, cluster);
      expect(seen).toEqual(range(301, 400));
    }),
  );

  it("are not repeated when their worker closes in the middle of a batch", { tags: "slow" }, () =>
    withLog({}, async (log, cluster) => {
      await append(log, range(0, 600), oneKey);
      const seen: number[] = [];
      while (seen.length < 600) {
        const worker = log.work("g", (value, { attempt }) => {
          if (seen.push(attempt === 1 ? value : -1) % 200 === 0) void worker.close();
        });
        await collect(worker.events());
      }
      await untilDone(log, cluster);
      expect(seen).toEqual(range(0, 600));
    }),
  );

  it("give back their slots if a handler before them hangs", { tags: "slow" }, () =>
    withLog({}, async (log, cluster) => {
      await append(log, range(0, 600), oneKey);
      log.work("g", (value) => value === 300 && hang(), { concurrency: 2 });
      await cluster.sleep(2_000);
      expect(await log.consumerGroup("g").status()).toMatchObject({ running: 1, pending: 299 });
    }),
  );
});

describe("a blocked key", () => {
  it("costs no more with a longer backlog, and holds up no other key", { tags: "slow" }, () => {
    lowerLimits(logLimits, { heldBytes: 100_000, scannedEvents: 50 });
    return withLog({}, async (log, cluster, node) => {
      const seen: number[] = [];
      const fix = failAtFirst(log, seen);
      await append(log, range(0, 2_000), (value) => (value % 100 === 99 ? `${value}` : "k"));
      await cluster.sleep(2_000);
      expect(seen).toEqual(range(0, 20).map((at) => 100 * at + 99));
      expect(await log.consumerGroup("g").status()).toMatchObject({
        lag: 1_980,
        nextOffset: 2_000,
      });
      expect(await bytesOfGroup(node)).toBeLessThan(2_500);
      fix();
      await untilDone(log, cluster);
      expect(seen.slice(20)).toEqual(range(0, 2_000).filter((value) => value % 100 !== 99));
      expect(await bytesOfGroup(node)).toBeLessThan(1_000);
    });
  });

  it("takes turns with the log while it catches up", { tags: "slow" }, () =>
    withLog({}, async (log, cluster) => {
      const seen: number[] = [];
      const fix = failAtFirst(log, seen);
      await append(log, range(0, 3_000), oneKey);
      await cluster.sleep(2_000);
      fix();
      await cluster.until(() => seen.length > 0);
      await log.append(-1);
      await untilDone(log, cluster);
      expect(seen.indexOf(-1)).toBeLessThan(2_000);
    }),
  );

  it.each([
    { limits: { cursors: 3 }, nextOffset: 8 },
    { limits: { cursorOffsets: 1, cursorOverflows: 2, pageRuns: 1 }, nextOffset: 40 },
  ])(
    "lets the group come to $nextOffset with $limits",
    { tags: "slow" },
    ({ limits, nextOffset }) => {
      lowerLimits(logLimits, limits);
      return withLog({}, async (log, cluster) => {
        let isDown = true;
        log.work("g", () => isDown && Promise.reject(new Error("down")), steadily);
        await append(log, range(0, 40), (value) => `${value % 5}`);
        await cluster.sleep(2_000);
        expect(await log.consumerGroup("g").status()).toMatchObject({ lag: 40, nextOffset });
        isDown = false;
        await untilDone(log, cluster);
      });
    },
  );

  it("lets its waiting events be discarded, skipped and moved back over", () => {
    lowerLimits(logLimits, { pageRuns: 1, scannedEvents: 8 });
    return withLog({}, async (log, cluster) => {
      const seen: number[] = [];
      const fix = failAtFirst(log, seen);
      await append(log, range(0, 40), oneKey);
      await cluster.sleep(1_000);
      const group = log.consumerGroup("g");
      expect(await group.discard([2, 10, 10, 30, 39, 40])).toEqual([2, 10, 30, 39]);
      expect(await group.seek({ offset: 20 })).toEqual({ from: 40, to: 20, discarded: 0 });
      await cluster.sleep(1_000);
      expect(await group.status()).toMatchObject({ lag: 38, nextOffset: 40 });
      fix();
      await untilDone(log, cluster);
      expect(seen.splice(0)).toEqual(range(0, 40).filter((value) => value !== 2 && value !== 10));

      await group.seek("first");
      await untilDone(log, cluster);
      expect(seen).toEqual(range(0, 40));
    });
  });

  it("loses its waiting events in a move forward, which counts them", () =>
    withLog({}, async (log, cluster, node) => {
      const seen: number[] = [];
      failAtFirst(log, seen);
      await append(log, range(0, 700), oneKey);
      await cluster.sleep(1_000);
      expect(await log.consumerGroup("g").seek("latest")).toMatchObject({ discarded: 700 });
      await log.append(700, { key: "k" });
      await untilDone(log, cluster);
      expect(seen).toEqual([700]);
      expect(await bytesOfGroup(node)).toBeLessThan(1_000);
    }));
});

describe("a blocked key that the retention overtakes", () => {
  const retain = { forMs: 5_000 };

  it("keeps its waiting events", { tags: "slow" }, () =>
    withLog({ retain }, async (log, cluster) => {
      const seen: number[] = [];
      const fix = failAtFirst(log, seen);
      await append(log, range(0, 600), oneKey);
      await cluster.sleep(10_000);
      expect((await log.status()).firstOffset).toBe(600);
      await log.append(600, { key: "k" });
      fix();
      await untilDone(log, cluster);
      expect(seen).toEqual(range(0, 601));
    }),
  );

  it("goes on after all of its waiting events were discarded", { tags: "slow" }, () => {
    return withLog({ retain }, async (log, cluster) => {
      const seen: number[] = [];
      const fix = failAtFirst(log, seen);
      await append(log, range(0, 10), oneKey);
      await cluster.sleep(1_000);
      await log.consumerGroup("g").discard(range(1, 10));
      await cluster.sleep(10_000);
      fix();
      await log.append(10, { key: "k" });
      await untilDone(log, cluster);
      expect(seen).toEqual([0, 10]);
    });
  });

  it("does not fill the key space with its copies", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      await cluster.dataNode({ founders: 1, quotaBytes: 1_000_000 });
      const Texts = defineEventLog("texts", { schema: z.string(), retain });
      const log = await (await cluster.client()).open(Texts);
      log.work("g", () => Promise.reject(new Error("the bank is down")), steadily);
      for (const _ of range(0, 40)) {
        await log.append("x".repeat(50_000), { key: "k" });
        await cluster.sleep(2_000);
      }
      expect((await log.consumerGroup("g").status())?.missed).toBeGreaterThan(20);
    }),
  );

  it("gets one exact gap for those beyond the limit, while the other keys go on", {
    tags: "slow",
  }, () => {
    lowerLimits(logLimits, { savedBytes: 3 * logLimits.overheadBytes });
    return withLog({ retain }, async (log, cluster) => {
      const seen: (number | EventGap)[] = [];
      const fix = failAtFirst(log, seen);
      for (const from of [0, 10, 20]) {
        await append(log, range(from, from + 10), (value) => (value % 2 === 0 ? "k" : "other"));
        await cluster.sleep(10_000);
      }
      expect(seen.splice(0)).toEqual(range(0, 15).map((half) => 2 * half + 1));
      await log.append(30, { key: "k" });
      expect(await log.consumerGroup("g").status()).toMatchObject({ missed: 11, lag: 6 });
      fix();
      await untilDone(log, cluster);
      expect(seen).toEqual([0, 2, 4, 6, { from: 8, to: 29, key: "k" }, 30]);
    });
  });

  it("gets no gap for the events that a move back finds still in the log", () => {
    // The retention then needs a write for each waiting event, and removes nothing before the last.
    lowerLimits(logLimits, { savedBytes: 0, scannedEvents: 1 });
    return withLog({}, async (log, cluster) => {
      const seen: (number | EventGap)[] = [];
      const fix = failAtFirst(log, seen);
      const group = log.consumerGroup("g");
      await append(log, range(0, 100), oneKey);
      while ((await group.status())?.nextOffset !== 100) await cluster.sleep(50);
      await log.configure({ retain });
      while (((await group.status())?.missed ?? 0) < 10) await cluster.sleep(5);
      await log.configure({ retain: { forMs: Number.POSITIVE_INFINITY } });
      await group.seek({ offset: 5 });
      fix();
      await untilDone(log, cluster);
      expect(seen).toEqual([0, { from: 1, to: 5, key: "k" }, ...range(5, 100)]);
    });
  });

  it("gets a dead letter for that gap if it has no onGap", { tags: "slow" }, () => {
    lowerLimits(logLimits, { savedBytes: 0 });
    return withLog({ retain }, async (log, cluster) => {
      log.work(
        "g",
        () => cluster.sleep(10_000).then(() => Promise.reject(new PermanentError("no"))),
        { concurrency: 2 },
      );
      await append(log, [0, 1, 2], oneKey);
      await untilDone(log, cluster);
      expect((await collect(log.consumerGroup("g").deadLetters())).at(-1)).toMatchObject({
        gap: { from: 1, to: 3, key: "k" },
        error: expect.stringContaining('the events with the key "k" from offset 1 to 2'),
      });
    });
  });

  it("works off its copies without making more, so that it gets back to the log", {
    tags: "slow",
  }, () => {
    lowerLimits(logLimits, { savedBytes: 5 * logLimits.overheadBytes });
    return withLog({ retain }, async (log, cluster) => {
      const seen: (number | EventGap)[] = [];
      const handler = (value: number) =>
        cluster.sleep(value === 0 ? 20_000 : 2_000).then(() => seen.push(value));
      log.work("g", handler, { concurrency: 2, onGap: (gap) => seen.push(gap) });
      for (const value of range(0, 28)) {
        await log.append(value, { key: "k" });
        await cluster.sleep(1_000);
      }
      await cluster.until(() => seen.length > 6);
      expect(seen.slice(0, 7)).toEqual([
        ...range(0, 6),
        { from: 6, to: expect.toSatisfy((to) => to > 22), key: "k" },
      ]);
    });
  });
});
