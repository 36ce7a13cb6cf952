import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { createGroupKey, formatGroupKey } from "@mosaik/groups";
import { buildPackages, commitOf, root } from "../build.ts";
import { compareSamples, compareSides } from "../compare-sides.ts";
import type { BenchOptions } from "../options.ts";
import type { BenchCase, Figures, Seats } from "../run-cases.ts";
import { selectSides } from "../select.ts";
import { turnFlags } from "../speed/measure.ts";
import { Site } from "../speed/systems.ts";
import { inTurns } from "../turns.ts";
import type { Calls, Form } from "./calls.ts";

const worker = join(import.meta.dirname, "worker.ts");

/** The cases, in the order in which they run. */
export const benchCases: readonly BenchCase[] = [
  { name: "commands", run: measureCommands },
  { name: "large-state", run: measureLargeState },
];

async function measureCommands(options: BenchOptions, seats: Seats): Promise<Figures> {
  const [warmUpMs, rounds, ms] = options.quick ? [500, 3, 300] : [5_000, 7, 1_000];
  const entries = 1_000;
  const sides = prepareSides(options);
  await using sites = new AsyncDisposableStack();
  const groups = await Promise.all(sides.map((side) => startGroup(side, entries, seats, sites)));
  await inTurns(groups, 1, ({ caller }) => caller.call("rate", { entries, ms: warmUpMs }));
  const found = await inTurns(groups, rounds, ({ caller }) => caller.call("rate", { entries, ms }));
  return compareSamples(
    sides.map(({ name }) => name),
    found.map((perSecond) => ({ perSecond })),
  );
}

async function measureLargeState(options: BenchOptions, seats: Seats): Promise<Figures> {
  // The first snapshot is due at position 10,000. A million of these entries are hashed at multiples of 1,048,576.
  const [entries, position] = options.quick ? [10_000, 17_000] : [1_000_000, 1_060_000];
  const sides = prepareSides(options);
  const found = await inTurns(sides, 1, async (side) => {
    await using sites = new AsyncDisposableStack();
    const { caller, members, firstTerm } = await startGroup(side, entries, seats, sites);
    const { pauseMs, failedCalls } = await caller.call("runTo", { entries, position });
    const reports = await Promise.all(members.map((member) => member.call("inspect", null)));
    if (reports.some((report) => report.entries !== entries))
      throw new Error(`a member of ${side.name} has lost entries`);
    const elections = Math.max(...reports.map(({ term }) => term)) - firstTerm;
    return { pauseMs, elections, failedCalls, entries };
  });
  return compareSides(
    sides.map(({ name }) => name),
    found,
  );
}

interface Side {
  readonly name: string;
  readonly form: Form;
  readonly checkout: string;
}

/** Builds our packages, and returns the chosen sides. */
function prepareSides({ baseline, sides, met }: BenchOptions): Side[] {
  const wanted: readonly string[] = selectSides(["ours", "handWritten", "baseline"], sides);
  buildPackages();
  const all: Side[] = [
    { name: "ours", form: "usual", checkout: root },
    { name: "handWritten", form: "handWritten", checkout: root },
  ];
  if (baseline !== undefined) {
    met(`mosaik at commit ${commitOf(baseline)} as the baseline`);
    all.push({ name: "baseline", form: "handWritten", checkout: baseline });
  }
  return all.filter(({ name }) => wanted.includes(name));
}

/** Starts three members and fills their state. The leader is the caller, so that commands take the same path on all sides. */
async function startGroup(
  { name, form, checkout }: Side,
  entries: number,
  seats: Seats,
  sites: AsyncDisposableStack,
) {
  const site = sites.use(await Site.create<Calls>(name, checkout, seats, worker));
  site.flags = turnFlags;
  const members = Array.from({ length: 3 }, () => site.start("member"));
  const seeds: string[] = [];
  const key = formatGroupKey(createGroupKey());
  const common = { network: `machines-${randomUUID()}`, seeds, key, form };
  for (const [number, member] of members.entries())
    seeds.push(await member.call("join", { ...common, dir: join(site.folder, String(number)) }));
  const reports = await Promise.all(members.map((member) => member.call("inspect", null)));
  const caller = members[reports.findIndex(({ isLeader }) => isLeader)];
  if (caller === undefined) throw new Error(`the group of ${name} has no leader`);
  await caller.call("fill", { entries });
  return { caller, members, firstTerm: Math.max(...reports.map(({ term }) => term)) };
}
