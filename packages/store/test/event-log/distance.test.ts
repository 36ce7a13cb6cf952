import { expect, test } from "vitest";
import { z } from "zod";
import { defineEventLog, type EventLog } from "../../src/replay/event-log/index.ts";
import { type Cluster, inCluster } from "../cluster.ts";
import { collect } from "../jobs/setup.ts";
import { range } from "./setup.ts";

const Texts = defineEventLog("texts", { schema: z.string() });
const megabit = 125_000;

interface Backlog {
  readonly events: number;
  readonly bytes?: number;
  readonly key?: string;
}

/** Runs a test with a client that is a round trip of 150 ms away from a log. */
function farFrom(
  { events, bytes = 1, key }: Backlog,
  run: (log: EventLog<string>, cluster: Cluster) => Promise<void>,
  bytesPerSecond = Number.POSITIVE_INFINITY,
): Promise<void> {
  return inCluster(
    async (cluster) => {
      const server = await cluster.dataNode({ founders: 1 });
      const near = await server.open(Texts);
      await near.appendMany(range(0, events).map(() => ({ key, value: "x".repeat(bytes) })));
      const node = await cluster.client();
      await run(await node.open(Texts), cluster);
    },
    { latencyMs: [75, 75], bytesPerSecond },
  );
}

/** The longest time that a small request takes during the next twenty seconds. */
async function longestWaitMs(log: EventLog<string>, { world }: Cluster): Promise<number> {
  let longestMs = 0;
  for (const endMs = world.elapsedMs + 20_000; world.elapsedMs < endMs; ) {
    const sentMs = world.elapsedMs;
    await log.append("");
    longestMs = Math.max(longestMs, world.elapsedMs - sentMs);
  }
  return longestMs;
}

test("a distant worker prefetches, so that its handler does not wait a round trip for each event", () =>
  farFrom({ events: 60 }, async (log, cluster) => {
    let handled = 0;
    log.work("g", () => cluster.sleep(20).then(() => void handled++), { concurrency: 1 });
    await cluster.sleep(4_000); // 60 round trips would take 9 seconds
    expect(handled).toBe(60);
  }));

test.each([
  { what: "events without keys", events: 4_000, perSecond: 800 },
  { what: "events of one key", events: 1_000, key: "one", perSecond: 54 },
])("a distant worker finishes $perSecond $what a second", { tags: "slow" }, (backlog) =>
  farFrom(backlog, async (log, cluster) => {
    let handled = 0;
    log.work("g", () => cluster.sleep(5).then(() => void handled++), { concurrency: 8 });
    await cluster.sleep((1_000 * backlog.events) / backlog.perSecond);
    expect(handled).toBe(backlog.events);
  }),
);

test.each([200, 5_000])(
  "a distant worker whose handlers slow down to %i ms gives back what it holds",
  { tags: "slow" },
  (slowMs) =>
    farFrom({ events: 1_500 }, async (log, cluster) => {
      const other = await (await cluster.client()).open(Texts);
      let started = 0;
      log.work("g", () => cluster.sleep(++started > 1_000 ? slowMs : 5), { concurrency: 8 });
      await cluster.until(() => started > 1_000, 20_000);
      other.work("g", () => void started++, { concurrency: 256 });
      await cluster.sleep(2_500);
      expect(started).toBe(1_500);
    }),
);

test("a distant worker does not flood a slow link with prefetched events", { tags: "slow" }, () =>
  farFrom(
    { events: 2_500, bytes: 1_000 },
    async (log, cluster) => {
      log.work("g", () => cluster.sleep(5), { concurrency: 8 });
      expect(await longestWaitMs(log, cluster)).toBeLessThan(750);
    },
    megabit,
  ),
);

test.each([false, true])(
  "a distant reader does not wait a round trip for each page (follow: %s)",
  { tags: "slow" },
  (follow) =>
    farFrom({ events: 10_000, bytes: 1_000 }, async (log, { world }) => {
      const arrivalsMs: number[] = [];
      for await (const { offset } of log.read({ follow })) {
        expect(offset).toBe(arrivalsMs.length);
        if (arrivalsMs.push(world.elapsedMs) === 10_000) break;
      }
      // Its 39 pages would take 5,850 ms, one after the other.
      expect(world.elapsedMs - (arrivalsMs[0] ?? 0)).toBeLessThan(2_000);
    }),
);

test("on a slow link, a request waits behind no more than one usual page", { tags: "slow" }, () =>
  farFrom(
    { events: 2_000, bytes: 1_000 },
    async (log, cluster) => {
      const reading = collect(log.read({ follow: false }));
      expect(await longestWaitMs(log, cluster)).toBeLessThan(3_000);
      expect((await reading).length).toBeGreaterThanOrEqual(2_000);
    },
    megabit,
  ),
);
