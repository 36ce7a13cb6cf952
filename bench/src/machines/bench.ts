import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { createGroupKey, formatGroupKey } from "@mosaik/groups";
import { buildPackages, commitOf, root } from "../build.ts";
import { compareSamples, compareSides } from "../compare-sides.ts";
import type { BenchOptions } from "../options.ts";
import { callTimeoutMs } from "../processes/calls.ts";
import type { BenchCase, Figures, Seats } from "../run-cases.ts";
import { selectSides } from "../select.ts";
import { turnFlags } from "../speed/measure.ts";
import { Site } from "../speed/systems.ts";
import { inTurns } from "../turns.ts";
import { type BankCase, bankCases } from "./bank-cases.ts";
import type { BankCalls, Calls, Form, MeasureRate } from "./calls.ts";
import { buildHashicorp, startHashicorp } from "./hashicorp.ts";

const worker = join(import.meta.dirname, "worker.ts");
const bankWorker = join(import.meta.dirname, "bank-worker.ts");
const sideNames = ["ours", "handWritten", "hashicorp", "baseline"];

/** The cases, in the order in which they run. */
export const benchCases: readonly BenchCase[] = [
  { name: "commands", run: measureCommands },
  { name: "large-state", run: measureLargeState },
  ...Object.entries(bankCases).map(([name, measure]) => ({ name, run: onEachCheckout(measure) })),
];

function onEachCheckout(measure: BankCase): BenchCase["run"] {
  return async (options, seats) => {
    const sides = prepareSides(options).filter(({ form }) => form === "usual");
    const found = await inTurns(sides, options.rounds ?? 1, async ({ name, checkout }) => {
      await using site = await Site.create<BankCalls>(name, checkout, seats, bankWorker);
      return await measure(site, options.quick ? 0.02 : 1);
    });
    const samples = found.map((rounds) => {
      const byFigure: Record<string, number[]> = {};
      for (const [figure, value] of rounds.flatMap((round) => Object.entries(round)))
        byFigure[figure] = [...(byFigure[figure] ?? []), value];
      return byFigure;
    });
    return compareSamples(
      sides.map(({ name }) => name),
      samples,
    );
  };
}

async function measureCommands(options: BenchOptions, seats: Seats): Promise<Figures> {
  const { quick, met, rounds = quick ? 3 : 7 } = options;
  const [warmUpCount, ms] = quick ? [10_000, 300] : [100_000, 1_000];
  const entries = 1_000;
  await using sites = new AsyncDisposableStack();
  const sides = new Map<string, MeasureRate>();
  for (const side of prepareSides(options)) {
    const { caller } = await startGroup(side, entries, seats, sites);
    sides.set(side.name, (load) => caller.call("rate", load));
  }
  if (selectSides(sideNames, options.sides).includes("hashicorp") && buildHashicorp(met)) {
    const site = sites.use(await Site.create<Calls>("hashicorp", root, seats, worker));
    sides.set("hashicorp", await startHashicorp(site, entries));
  }
  const rates = [...sides.values()];
  await inTurns(rates, 1, (rate) => rate({ entries, ms: callTimeoutMs, countMax: warmUpCount }));
  const found = await inTurns(rates, rounds, (rate) => rate({ entries, ms }));
  return compareSamples(
    [...sides.keys()],
    found.map((perSecond) => ({ perSecond })),
  );
}

async function measureLargeState(options: BenchOptions, seats: Seats): Promise<Figures> {
  // The first snapshot is due at position 10,000. A million of these entries are hashed at multiples of 1,048,576.
  const [entries, position] = options.quick ? [10_000, 17_000] : [1_000_000, 1_060_000];
  const sides = prepareSides(options);
  const found = await inTurns(sides, options.rounds ?? 1, async (side) => {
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

/** Builds our packages, and returns the chosen sides that run on mosaik. */
function prepareSides({ baseline, sides, met }: BenchOptions): Side[] {
  const wanted = selectSides(sideNames, sides);
  const all: Side[] = [
    { name: "ours", form: "usual", checkout: root },
    { name: "handWritten", form: "handWritten", checkout: root },
  ];
  if (baseline !== undefined) {
    met(`mosaik at commit ${commitOf(baseline)} as the baseline`);
    all.push({ name: "baseline", form: "usual", checkout: baseline });
  }
  const chosen = all.filter(({ name }) => wanted.includes(name));
  if (chosen.some(({ checkout }) => checkout === root)) buildPackages();
  return chosen;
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
