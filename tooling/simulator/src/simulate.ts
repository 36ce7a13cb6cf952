import { getEventListeners } from "node:events";
import { isWatchedRejection } from "@mosaik/primitives/internal";
import { World } from "@mosaik/testing";
import { type Conditions, combineConditions } from "./conditions.ts";
import { Dice } from "./dice.ts";
import { Simulation } from "./simulation.ts";
import { readClusterSettings, SimulatedCluster } from "./test-kit.ts";
import type { Workload, WorkloadRun } from "./workload.ts";

/** What a seed does. */
export interface SeedPlan {
  /** The plan of each workload, in the order of the workloads. */
  readonly plans: readonly unknown[];
  readonly conditions: Conditions;
}

/** The result of a seed. It has passed if it has neither violations nor errors. */
export interface Outcome {
  /** The broken promises that the models have found. */
  readonly violations: readonly string[];
  /** What was thrown and not caught, by mosaik, a workload or a fault. */
  readonly errors: readonly string[];
  /** How often each thing happened. */
  readonly counts: Readonly<Record<string, number>>;
  /** A hash of the trace and of all frames on the network, which is the same whenever the seed is run. */
  readonly hash: number;
}

/** A run that takes longer than this hangs, in virtual milliseconds. */
const runMsMax = 1_800_000;

/** Draws the plans of a seed. A workload has the same plan whether it runs alone or beside others. */
export function planSeed(workloads: readonly Workload[], seed: number): SeedPlan {
  const world = new World({ seed });
  const dice = (concern: string): Dice => new Dice(world.random(concern));
  const plans = workloads.map((workload) => workload.plan(dice(`plan of ${workload.name}`), seed));
  const wishes = workloads.map((workload, at) => workload.conditions(plans[at]));
  const excluded = workloads.flatMap(({ excludedFaults = [] }) => excludedFaults);
  return { plans, conditions: combineConditions(wishes, excluded, dice("conditions")) };
}

/**
 * Runs workloads together on one cluster, under the faults of a seed.
 *
 * @param print - gets each line of the trace.
 * @param stackFrames - the frames in the stack of an error. A failed job stores its stack, so with any frames, a seed
 * may take another course in another folder, or after a line of code has moved.
 */
export async function simulate(
  workloads: readonly Workload[],
  seed: number,
  print?: (line: string) => void,
  stackFrames = 0,
): Promise<Outcome> {
  using _signals = trackCombinedSignals();
  using _stacks = limitStacks(stackFrames);
  const { plans, conditions } = planSeed(workloads, seed);
  using _limits = lowerLimits(workloads, plans);
  const settings = readClusterSettings({
    seed,
    latencyMs: [1, conditions.latencyMsMax],
    bytesPerSecond: conditions.bytesPerSecond,
    patienceMs: 3_600_000, // nothing here waits for the real world, so a slow machine is no reason for a warning
  });
  await using cluster = new SimulatedCluster({
    ...settings,
    skipsIdleTime: false,
    tracesFrames: true,
  });
  const sim = new Simulation(cluster, conditions, print);
  sim.trace(JSON.stringify({ plans, conditions }));
  const runs = workloads.map((workload, at) =>
    workload.create(sim, plans[at], sim.dice(`workload ${workload.name}`)),
  );

  // A rejection that nobody handles would end a real process. An error in a timer arrives in the same way.
  const fail = (error: unknown): void => void sim.errors.push(error);
  // A worker provokes the rejections that it watches, and fails their jobs instead.
  const onUnhandled = (error: unknown): void => {
    if (!isWatchedRejection(error)) fail(error);
  };
  process.on("unhandledRejection", onUnhandled);
  let isOver = false;
  void play(sim, runs)
    .catch(fail)
    .finally(() => {
      isOver = true;
    });
  const hasEnded = (): boolean => isOver || sim.violations.length + sim.errors.length > 0;
  await cluster.advanceUntil(hasEnded, { withinMs: runMsMax }).catch(fail);
  process.off("unhandledRejection", onUnhandled);

  sim.count("virtualSeconds", Math.round(sim.now / 1_000));
  const found = runs.flatMap((run) => [...run.check()]);
  return {
    violations: [...sim.violations, ...found],
    errors: sim.errors.map((error) => String(error instanceof Error ? error.stack : error)),
    counts: { ...sim.counts },
    hash: sim.hash,
  };
}

function lowerLimits(workloads: readonly Workload[], plans: readonly unknown[]): Disposable {
  const changes = workloads
    .flatMap((workload, at) => workload.limits?.(plans[at], workloads.length === 1) ?? [])
    .map(([limits, lowered]) => ({ limits, lowered, usual: { ...limits } }));
  for (const { limits, lowered } of changes) Object.assign(limits, lowered);
  return {
    [Symbol.dispose]() {
      for (const { limits, usual } of changes) Object.assign(limits, usual);
    },
  };
}

function limitStacks(frames: number): Disposable {
  const usual = Error.stackTraceLimit;
  Error.stackTraceLimit = frames;
  return {
    [Symbol.dispose]() {
      Error.stackTraceLimit = usual;
    },
  };
}

async function play(sim: Simulation, runs: readonly WorkloadRun[]): Promise<void> {
  await Promise.all([...sim.dataNodes, ...runs].map((one) => one.start()));
  await sim.untilSettled();

  await Promise.all([sim.nemesis.storm(), ...runs.map((run) => run.act?.())]);

  for (const run of runs) {
    await sim.nemesis.healed();
    await sim.untilSettled();
    await run.settle();
  }
}

/**
 * A seed leaves its nodes running, and Node.js keeps a combined signal alive for as long as it has a listener. That would
 * keep every seed in memory, so disposing of the result removes the listeners.
 */
function trackCombinedSignals(): Disposable {
  const combined: AbortSignal[] = [];
  const { any } = AbortSignal;
  AbortSignal.any = (signals) => {
    const signal = any.call(AbortSignal, signals);
    combined.push(signal);
    return signal;
  };
  return {
    [Symbol.dispose]() {
      AbortSignal.any = any;
      for (const signal of combined) {
        for (const listener of getEventListeners(signal, "abort"))
          signal.removeEventListener("abort", listener as () => void);
      }
    },
  };
}
