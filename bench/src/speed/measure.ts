import { setTimeout as sleep } from "node:timers/promises";
import { callTimeoutMs } from "../processes/calls.ts";
import { processCpuMs, residentMegabytes, threadsCpuMs } from "../size/measure.ts";
import { quantile, sum } from "../statistics.ts";
import { inTurns } from "../turns.ts";
import { usualWarmUpCount } from "../warm-up.ts";
import { connectMany, type Site, type StartSystem } from "./systems.ts";
import { type Samples, unlimited, type Workload } from "./workloads.ts";

/** A side of a case, which has not started yet. */
export interface Side {
  readonly createSite: () => Promise<Site>;
  readonly start: StartSystem;
  /** Replaces the workload of the case. */
  readonly workload?: Workload;
}

/** Measures the sides of a case, and returns their samples in the same order. */
export type Measure = (
  sides: readonly Side[],
  quick: boolean,
  rounds?: number,
) => Promise<Samples[]>;

/** The cold rate is that of this many operations, with which the warm-up begins. */
const coldCount = 2_000;

/** V8 would take a process that waits for its turn for an idle one, and give up speed to save memory. */
export const turnFlags: readonly string[] = ["--no-memory-reducer"];

/** Warms each side up with `warmUpCount` operations, and then lets the sides take turns. */
export function inRounds(
  workload: Workload,
  warmUpCount: number = usualWarmUpCount,
  { hasColdRate = false } = {},
): Measure {
  return async (sides, quick, rounds = quick ? 3 : 5) => {
    const [ms, scale] = quick ? [300, 0.1] : [1_000, 1];
    await using sites = new AsyncDisposableStack();
    const ready = await Promise.all(
      (await startAll(sides, sites, turnFlags)).map(async ({ side, site, system }) => ({
        ...(await (side.workload ?? workload)(system, scale)),
        serverPids: system.serverPids,
        pids: [...system.serverPids, ...site.clientPids],
      })),
    );

    const firstCount = hasColdRate ? coldCount * scale : 0;
    const coldRates = await inTurns(ready, hasColdRate ? 1 : 0, async ({ round }) => {
      const beganMs = performance.now();
      const { count } = await round({ ms: callTimeoutMs, countMax: firstCount }, true);
      return (count * 1e3) / (performance.now() - beganMs);
    });
    await Promise.all(
      ready.map(async ({ refill, round }) => {
        for (let left = warmUpCount * scale - firstCount; left > 0; ) {
          await refill?.();
          left -= (await round({ ms, countMax: left }, true)).count;
        }
      }),
    );

    const found = await inTurns(ready, rounds, async ({ refill, round, pids, serverPids }) => {
      await refill?.();
      const cpuBeforeMs = await total(pids, processCpuMs);
      const beganMs = performance.now();
      const { count, timesUs } = await round({ ms, countMax: unlimited }, false);
      const perSecond = (count * 1e3) / (performance.now() - beganMs);
      // Work that a side has put off counts as its processor time, and must not disturb the next side.
      await sleep(100);
      const cpuMs = (await total(pids, processCpuMs)) - cpuBeforeMs;
      const megabytes = Math.max(...(await Promise.all(serverPids.map(residentMegabytes))));
      return { count, timesUs, perSecond, cpuMs, megabytes };
    });

    const samples: Samples[] = [];
    for (const [index, runs] of found.entries()) {
      const timed = runs.filter(({ timesUs }) => timesUs.length > 0);
      const operations = sum(runs.map(({ count }) => count));
      samples.push({
        perSecond: runs.map(({ perSecond }) => perSecond),
        p50us: timed.map(({ timesUs }) => quantile(timesUs, 0.5)),
        p99us: timed.map(({ timesUs }) => quantile(timesUs, 0.99)),
        ...(ready[index]?.serverPids.length !== 0 && {
          allCpuUs: [(sum(runs.map(({ cpuMs }) => cpuMs)) * 1e3) / operations],
          serverMegabytes: [Math.max(...runs.map(({ megabytes }) => megabytes))],
        }),
        ...(await ready[index]?.finish?.()),
        coldPerSecond: coldRates[index] ?? [],
        ...(index === 0 && { warmUpCount: [warmUpCount * scale] }),
      });
    }
    return samples;
  };
}

/** The servers and ten connected clients do nothing. All sides are measured at the same time. */
export const idle: Measure = async (sides, quick) => {
  const [settleMs, ms] = quick ? [3_000, 3_000] : [15_000, 12_000];
  await using sites = new AsyncDisposableStack();
  const started = await startAll(sides, sites);
  await Promise.all(started.map(({ system }) => connectMany(system, 10)));
  await sleep(settleMs);
  const percentOfCore = async (pids: readonly number[]): Promise<number> => {
    const beforeMs = await total(pids, threadsCpuMs);
    await sleep(ms);
    return (100 * ((await total(pids, threadsCpuMs)) - beforeMs)) / ms;
  };
  return await Promise.all(
    started.map(async ({ system: { serverPids }, site: { clientPids } }) => {
      const [servers, clients] = await Promise.all([
        percentOfCore(serverPids),
        percentOfCore(clientPids),
      ]);
      return {
        corePercent: [servers + clients],
        serversCorePercent: [servers],
        serverMegabytes: [(await total(serverPids, residentMegabytes)) / serverPids.length],
        clientMegabytes: [(await total(clientPids, residentMegabytes)) / clientPids.length],
      };
    }),
  );
};

/** Fills a log with 5 MB and then with 5 GB, and replays it beside a client that appends one event at a time. */
export const largeLog: Measure = async (sides, quick) => {
  const [small, large] = [5_000, quick ? 200_000 : 5_000_000];
  const timeoutMs = 3_600_000;
  const found = await inTurns(sides, 1, async ({ createSite, start }): Promise<Samples> => {
    await using site = await createSite();
    const system = await start(site);
    const [bulk, polite] = [await system.connect(), await system.connect()];
    const write = () => polite.call("load", { operation: "add", pending: 1, ms: 1_000 });
    const megabytes = () => total(system.serverPids, residentMegabytes);
    await bulk.call("fillLog", { events: small });
    await write();
    const coldMegabytes = [await megabytes()];
    // Any load lets the heap and the caches grow. This figure tells that from the cost of the data.
    await bulk.call("passEvents", { events: large / 10 }, timeoutMs);
    const beforeMegabytes = [await megabytes()];
    await bulk.call("fillLog", { events: large - small }, timeoutMs);
    const filledMegabytes = [await megabytes()];
    const alone = await write();
    const beganMs = performance.now();
    let isReplaying = true;
    const replaying = bulk.call("replayLog", null, timeoutMs).finally(() => {
      isReplaying = false;
    });
    const besideUs: number[] = [];
    while (isReplaying) besideUs.push(...(await write()).timesUs);
    const perSecond = ((await replaying) * 1e3) / (performance.now() - beganMs);
    const [aloneUs, slowedUs] = [quantile(alone.timesUs, 0.5), quantile(besideUs, 0.5)];
    return {
      replayedPerSecond: [perSecond],
      coldMegabytes,
      beforeMegabytes,
      filledMegabytes,
      afterMegabytes: [await megabytes()],
      writeAloneP50us: [aloneUs],
      writeBesideP50us: [slowedUs],
      writeSlowdown: [slowedUs / aloneUs],
    };
  });
  return found.flat();
};

async function startAll(
  sides: readonly Side[],
  sites: AsyncDisposableStack,
  flags: readonly string[] = [],
) {
  const started = [];
  for (const side of sides) {
    const site = sites.use(await side.createSite());
    site.flags = flags;
    started.push({ side, site, system: await side.start(site) });
  }
  return started;
}

async function total(
  pids: readonly number[],
  read: (pid: number) => Promise<number>,
): Promise<number> {
  return sum(await Promise.all(pids.map(read)));
}
