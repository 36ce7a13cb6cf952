import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { createGroupKey, formatGroupKey } from "mosaik";
import { bundleProgram, root } from "../build.ts";
import type { BenchOptions } from "../options.ts";
import type { Child } from "../processes/child.ts";
import { endWithSignals } from "../processes/signals.ts";
import { type Figures, type OnOutcome, Seats } from "../run-cases.ts";
import { selectNamed } from "../select.ts";
import { sum } from "../statistics.ts";
import { type Calls, capacity, type Phase, type Tally, targets } from "./calls.ts";

/** One case for each target and number of calling nodes, and a slight overload. `overload` is a multiple of the capacity. */
export const benchCases = [
  ...targets.flatMap((target) =>
    [1, 20].map((nodes) => ({ name: `${target}-${nodes}`, target, nodes, overload: 3 })),
  ),
  { name: "awaiting-slight", target: "awaiting", nodes: 1, overload: 1.2 } as const,
];

const phasesOf = (overload: number): readonly Phase[] => [
  { load: overload, seconds: 15 },
  { load: 0.7, seconds: 30 },
  { load: 0.7, seconds: 10 },
  { load: 0.7, seconds: 32 }, // until the last tries of the phase before have ended
  { load: overload, seconds: 60 },
  { load: overload, seconds: 60 },
];
const offerTimeoutMs = 300_000;

/** Measures the chosen cases side by side, because they take minutes and mostly wait. Returns `false` if one failed. */
export async function benchOverload(options: BenchOptions, onOutcome: OnOutcome): Promise<boolean> {
  endWithSignals();
  const folder = join(root, "node_modules/.cache/overload");
  const program = bundleProgram(join(import.meta.dirname, "worker.ts"), folder);
  const seats = new Seats(options.profile);
  const runs = selectNamed(benchCases, options.cases).map(async (one) => {
    try {
      onOutcome({ case: one.name, figures: await measure(one, program, seats) });
      return true;
    } catch (error) {
      console.error(`${one.name} failed:`, error);
      return false;
    }
  });
  const passed = await Promise.all(runs);
  await seats.stop();
  return passed.every(Boolean);
}

async function measure(
  { name, target, nodes, overload }: (typeof benchCases)[number],
  program: URL,
  seats: Seats,
): Promise<Figures> {
  const server = seats.start<Calls>(program, `${name}-server`);
  const setup = {
    target,
    secret: randomBytes(32).toString("hex"),
    groupKey: formatGroupKey(createGroupKey()),
  };
  const seeds = [await server.call("serve", { ...setup, seeds: [] })];
  const callers: Child<Calls>[] = [];
  for (let added = 0; added < nodes; added++) {
    // Every observer applies every command, so observers that shared a process would block each other.
    if (added === 0 || target === "group")
      callers.push(seats.start<Calls>(program, `${name}-callers-${added}`));
    await callers.at(-1)?.call("addCaller", { ...setup, seeds });
  }
  const shares = phasesOf(overload).map(({ load, seconds }) => ({
    load: load / callers.length,
    seconds,
  }));
  const tallies = await Promise.all(
    callers.map((one) => one.call("offer", shares, offerTimeoutMs)),
  );
  const total = (phase: number, count: keyof Tally): number =>
    sum(tallies.map((byPhase) => byPhase[phase]?.[count] ?? Number.NaN));
  const [spike, after, lasting] = [0, 2, 5];
  return {
    recoveredShare: total(after, "succeeded") / total(after, "begun"),
    goodputShare: total(lasting, "answered") / 60 / capacity,
    spikeUnknown: total(spike, "unknown"),
    lastingUnknown: total(lasting, "unknown"),
  };
}
