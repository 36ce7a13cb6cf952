import { setTimeout as sleep } from "node:timers/promises";
import { folderMegabytes, processCpuMs } from "../size/measure.ts";
import type { Samples } from "../speed/workloads.ts";
import { sum } from "../statistics.ts";
import { inTurns } from "../turns.ts";
import type { QuoteSize } from "./quotes.ts";
import type { System } from "./systems.ts";

/** How long a case measures. */
interface Effort {
  readonly rounds: number;
  /** Multiplies the numbers of items, and the duration of a round of recording. */
  readonly scale: number;
}

/** Measures the sides of a case, and returns their samples in the same order. */
export type Measure = (systems: readonly System[], effort: Effort) => Promise<Samples[]>;

/** A side that is ready for its turns. */
interface Contender {
  /** The processes whose CPU time counts. */
  readonly pids: readonly number[];
  /** Does the work of a round, and returns the number of its items. */
  round(): Promise<number>;
}

const fullRoundMs = 700;
/** V8 optimises a function after a number of calls, so all sides warm up with the same number of items. */
const warmUpCounts = { small: 100_000, large: 20_000 };
const warmUpRounds = 4;
/** The files of a data node's journal, which holds only its latest writes. */
const journalFiles = /\/log-\d+$/;

/** Records items in rounds, and then reads the log to check that it has each of them once and in order. */
export function recording(size: QuoteSize): Measure {
  return async (systems, { rounds, scale }) => {
    const sides = [];
    for (const system of systems) sides.push(await startRecording(system, size, scale));
    const samples = await takeTurns(sides, rounds);
    for (const { check } of sides) await check();
    return samples;
  };
}

/** The sides' rates are too far apart for one number of items, so each round is sized by the rate of the round before. */
async function startRecording(system: System, size: QuoteSize, scale: number) {
  const { source, confirmer } = await system.startWriter();
  let stored = 0;
  let nextCount = 0;
  async function record(count: number): Promise<number> {
    const beganMs = performance.now();
    await source.call("send", { first: stored, count, size });
    stored += count;
    await confirmer.call("waitForEvents", stored);
    nextCount = Math.ceil((count * fullRoundMs * scale) / (performance.now() - beganMs));
    return count;
  }

  for (let round = 0; round < warmUpRounds; round++)
    await record(Math.ceil((warmUpCounts[size] * scale) / warmUpRounds));
  return {
    pids: [...new Set([...system.serverPids, source.pid, confirmer.pid])],
    round: () => record(nextCount),
    check: () => system.nearby.call("replay", { count: stored, size }),
  };
}

/** Reads a recording of `fullCount` items from its start in each round. */
export function replaying(size: QuoteSize, fullCount: number): Measure {
  return async (systems, { rounds, scale }) => {
    const count = Math.ceil(fullCount * scale);
    const sides: Contender[] = [];
    for (const system of systems) {
      await system.fill(count, size);
      const reader = await system.startReader();
      const round = () => reader.call("replay", { count, size }).then(() => count);
      await round(); // the warm-up
      sides.push({ pids: [...system.serverPids, reader.pid], round });
    }
    return takeTurns(sides, rounds);
  };
}

/** The disk space of a server that holds a recording of `fullCount` items. */
export function diskSpace(size: QuoteSize, fullCount: number): Measure {
  return async (systems, { scale }) => {
    const count = Math.ceil(fullCount * scale);
    const samples: Samples[] = [];
    for (const { fill, nearby, folder } of systems) {
      await fill(count, size);
      await nearby.call("replay", { count, size });
      await nearby.call("close", null); // A data node then moves the end of its journal into its database.
      samples.push({
        eventBytes: [(1e6 * (await folderMegabytes(folder, journalFiles))) / count],
        folderBytes: [(1e6 * (await folderMegabytes(folder))) / count],
      });
    }
    return samples;
  };
}

async function takeTurns(sides: readonly Contender[], rounds: number): Promise<Samples[]> {
  const found = await inTurns(sides, rounds, async ({ pids, round }) => {
    const cpuMs = async () => sum(await Promise.all(pids.map(processCpuMs)));
    const cpuBeforeMs = await cpuMs();
    const beganMs = performance.now();
    const count = await round();
    const perSecond = (1e3 * count) / (performance.now() - beganMs);
    // Work that a side has put off counts as its processor time, and must not disturb the next side.
    await sleep(100);
    return { perSecond, cpuUs: (1e3 * ((await cpuMs()) - cpuBeforeMs)) / count };
  });
  return found.map((turns) => ({
    itemsPerSecond: turns.map(({ perSecond }) => perSecond),
    pipelineCpuUs: turns.map(({ cpuUs }) => cpuUs),
  }));
}
