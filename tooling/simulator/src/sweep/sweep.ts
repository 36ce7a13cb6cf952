import type { SeedRequest, SeedResult } from "./seed-process.ts";

/** A scenario, as a sweep sees it. */
export interface SweepTarget {
  readonly name: string;
  /** The kinds of faults that its harness knows. */
  readonly faults: readonly string[];
  replayCommand(seed: number): string;
}

interface SweepOptions {
  readonly targets: readonly SweepTarget[];
  /** The first seed of each scenario. */
  readonly from: number;
  /** For how long seeds begin, in milliseconds. Those that have begun are run to their end. */
  readonly ms: number;
  /** They work side by side, and each runs one seed at a time. */
  readonly runners: readonly ((request: SeedRequest) => Promise<SeedResult>)[];
  nowMs(): number;
  onFailure(command: string, problem: string): void;
}

interface SweepReport {
  /** How many seeds of each scenario have run. */
  readonly seeds: Readonly<Record<string, number>>;
  /** The commands that replay the failed seeds. */
  readonly failures: readonly string[];
  readonly missedFaults: readonly string[];
}

/** Runs seeds until the time is up. Every scenario gets the same time, so a cheap one runs more seeds than a costly one. */
export async function sweep(options: SweepOptions): Promise<SweepReport> {
  const { targets, from, ms, runners, nowMs, onFailure } = options;
  const endMs = nowMs() + ms;
  const shares = targets.map((target) => ({ target, seeds: 0, running: 0, spentMs: 0 }));
  const missedFaults = new Set(targets.flatMap(({ faults }) => faults));
  const failures: string[] = [];
  const working = runners.map(async (run) => {
    while (nowMs() < endMs) {
      // The cost of a running seed is not known yet, so its scenario comes last.
      const [share] = shares.toSorted((a, b) => a.running - b.running || a.spentMs - b.spentMs);
      if (share === undefined) return;
      const seed = from + share.seeds++;
      const beganMs = nowMs();
      share.running++;
      const { problem, faults } = await run({ name: share.target.name, seed });
      share.running--;
      share.spentMs += nowMs() - beganMs;
      for (const fault of faults) missedFaults.delete(fault);
      if (problem === undefined) continue;
      const command = share.target.replayCommand(seed);
      failures.push(command);
      onFailure(command, problem);
    }
  });
  await Promise.all(working);
  const seeds = Object.fromEntries(shares.map(({ target, seeds }) => [target.name, seeds]));
  return { seeds, failures, missedFaults: [...missedFaults] };
}
