import { join } from "node:path";
import { buildPackages, commitOf, root } from "../build.ts";
import { compareSamples } from "../compare-sides.ts";
import type { BenchOptions } from "../options.ts";
import type { BenchCase, Figures, Seats } from "../run-cases.ts";
import { selectSides } from "../select.ts";
import { turnFlags } from "../speed/measure.ts";
import { Site } from "../speed/systems.ts";
import type { Samples } from "../speed/workloads.ts";
import { inTurns } from "../turns.ts";
import type { Calls } from "./calls.ts";
import {
  backup,
  commandsOnLargeState,
  machineBackup,
  restore,
  writesBesideBackup,
} from "./large-data.ts";
import {
  outboxCommits,
  outboxLatency,
  sleepLoop,
  stream,
  transactionMisses,
  type Workload,
} from "./workloads.ts";

type CreateSite = () => Promise<Site<Calls>>;

/** Measures the builds, and returns the rounds of each. */
type Measure = (
  builds: readonly CreateSite[],
  rounds: number,
  options: BenchOptions,
) => Promise<Figures[][]>;

const worker = join(import.meta.dirname, "worker.ts");
const busy = { pending: 32 };

/** The cases, in the order in which they run. A guard shows whether the remedy for a cliff harms a similar load. */
export const benchCases: readonly BenchCase[] = [
  compare("failing-steps", inVirtualTime("failingSteps", null)),
  compare("busy-transactions", inVirtualTime("invoices", busy)),
  compare("busy-transactions-4-clients", inVirtualTime("invoices", { ...busy, clients: 4 })),
  compare(
    "busy-transactions-with-check",
    inVirtualTime("invoices", { ...busy, checksFirst: true }),
  ),
  compare("busy-acknowledge", inVirtualTime("acknowledge", null)),
  compare("outbox-commits", inSameProcesses(outboxCommits(1))),
  compare("outbox-commits-16-processes", inSameProcesses(outboxCommits(16))),
  compare("sleep-loop", inNewProcesses(sleepLoop)),
  compare("rich-stream", inSameProcesses(stream("rich"))),
  compare("transaction-misses", inNewProcesses(transactionMisses)),
  compare("backup", inNewProcesses(backup)),
  compare("restore", inNewProcesses(restore)),
  compare("machine-backup", inNewProcesses(machineBackup)),
  compare("commands-large-state", inNewProcesses(commandsOnLargeState)),
  compare(
    "log-readers",
    inNewProcesses((site) => site.start("client").call("followers", null)),
  ),
  compare("guard-lone-transactions", inVirtualTime("invoices", { pending: 1 })),
  compare("guard-spread-transactions", inVirtualTime("invoices", { ...busy, counters: 200 })),
  compare("guard-outbox-latency", inSameProcesses(outboxLatency)),
  compare("guard-plain-stream", inSameProcesses(stream("plain"))),
  compare("guard-writes-beside-backup", inNewProcesses(writesBesideBackup)),
];

/** The result does not depend on the machine, so the builds run once, and at the same time. */
function inVirtualTime<Name extends "invoices" | "acknowledge" | "failingSteps">(
  name: Name,
  load: Calls[Name]["ask"],
): Measure {
  return (builds) =>
    Promise.all(
      builds.map(async (createSite) => {
        await using site = await createSite();
        return [await site.start("client").call(name, load)];
      }),
    );
}

/** Starts each round afresh, because the data that it leaves would change the next round. */
function inNewProcesses(round: (site: Site<Calls>, scale: number) => Promise<Figures>): Measure {
  return (builds, rounds, { quick }) =>
    inTurns(builds, rounds, async (createSite) => {
      await using site = await createSite();
      return await round(site, quick ? 0.1 : 1);
    });
}

function inSameProcesses(workload: Workload): Measure {
  return async (builds, rounds, options) => {
    await using sites = new AsyncDisposableStack();
    const ready = [];
    for (const createSite of builds) {
      const site = sites.use(await createSite());
      site.flags = turnFlags;
      ready.push(await workload(site, options));
    }
    return await inTurns(ready, rounds, (round) => round());
  };
}

/** A case that runs the same program on our build, and on the baseline if there is one. */
function compare(name: string, measure: Measure): BenchCase {
  const run = async (options: BenchOptions, seats: Seats): Promise<Figures> => {
    const { baseline, met, quick, rounds = quick ? 3 : 5 } = options;
    buildPackages();
    if (baseline !== undefined) met(`mosaik at commit ${commitOf(baseline)} as the baseline`);
    const checkouts = { ours: root, ...(baseline !== undefined && { baseline }) };
    const sides = selectSides(Object.keys(checkouts), options.sides);
    const builds = Object.entries(checkouts)
      .filter(([side]) => sides.includes(side))
      .map(
        ([side, checkout]) =>
          () =>
            Site.create<Calls>(side, checkout, seats, worker),
      );
    return compareSamples(sides, (await measure(builds, rounds, options)).map(samplesOf));
  };
  return { name, run };
}

function samplesOf(rounds: readonly Figures[]): Samples {
  const names = Object.keys(rounds[0] ?? {});
  return Object.fromEntries(names.map((name) => [name, rounds.flatMap((one) => one[name] ?? [])]));
}
