import { join } from "node:path";
import { buildPackages, commitOf, root } from "../build.ts";
import { compareSamples } from "../compare-sides.ts";
import type { BenchOptions } from "../options.ts";
import type { BenchCase, Figures, Seats } from "../run-cases.ts";
import { selectSides } from "../select.ts";
import { Site } from "../speed/systems.ts";
import type { Samples } from "../speed/workloads.ts";
import { inTurns } from "../turns.ts";
import type { Calls } from "./calls.ts";
import { besideFailingKeys } from "./failing-keys.ts";
import {
  backup,
  commandsOnLargeState,
  machineBackup,
  restore,
  writesBesideBackup,
} from "./large-data.ts";

/** Measures one round. The amount of data is multiplied by `scale`. */
type Round = (site: Site<Calls>, scale: number) => Promise<Figures>;

const worker = join(import.meta.dirname, "worker.ts");

/** The cases, in the order in which they run. A guard shows whether the remedy for a cliff harms a similar load. */
export const benchCases: readonly BenchCase[] = [
  compare("backup", backup),
  compare("restore", restore),
  compare("machine-backup", machineBackup),
  compare("commands-large-state", commandsOnLargeState),
  compare("guard-writes-beside-backup", writesBesideBackup),
  compare("failing-keys-0", besideFailingKeys(0, 0)),
  compare("failing-keys-100", besideFailingKeys(100, 1_000)),
  compare("failing-keys-10000", besideFailingKeys(10_000, 100)),
];

/** A case that runs the same program on our build, and on the baseline if there is one. */
function compare(name: string, round: Round): BenchCase {
  const run = async (options: BenchOptions, seats: Seats): Promise<Figures> => {
    const { baseline, met, quick, rounds = quick ? 3 : 5 } = options;
    buildPackages();
    if (baseline !== undefined) met(`mosaik at commit ${commitOf(baseline)} as the baseline`);
    const checkouts = { ours: root, ...(baseline !== undefined && { baseline }) };
    const sides = selectSides(Object.keys(checkouts), options.sides);
    const builds = Object.entries(checkouts).filter(([side]) => sides.includes(side));
    // Each round starts afresh, because the data that it leaves would change the next round.
    const figures = await inTurns(builds, rounds, async ([side, checkout]) => {
      await using site = await Site.create<Calls>(side, checkout, seats, worker);
      return await round(site, quick ? 0.1 : 1);
    });
    return compareSamples(sides, figures.map(samplesOf));
  };
  return { name, run };
}

function samplesOf(rounds: readonly Figures[]): Samples {
  const names = Object.keys(rounds[0] ?? {});
  return Object.fromEntries(names.map((name) => [name, rounds.flatMap((one) => one[name] ?? [])]));
}
