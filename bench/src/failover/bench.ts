import { mkdir, mkdtemp, rm } from "node:fs/promises";
import { join } from "node:path";
import { createProcessReaper } from "@mosaik/testing/internal/processes";
import { bundleProgram } from "../build.ts";
import { prefixed } from "../compare-sides.ts";
import { hasEtcd } from "../etcd/members.ts";
import type { BenchOptions } from "../options.ts";
import type { BenchCase, Figures, Seats } from "../run-cases.ts";
import { selectSides } from "../select.ts";
import { median } from "../statistics.ts";
import { type Calls, capMs, sideNames } from "./calls.ts";
import { type Fault, faults } from "./faults.ts";
import { isolate } from "./hosts.ts";

const cache = join(import.meta.dirname, "../../node_modules/.cache/failover");
let program: string | undefined;

/** The cases, in the order in which they run. */
export const benchCases: readonly BenchCase[] = faults.map((fault) => ({
  name: fault,
  run: (options, seats) => compare(fault, options, seats),
}));

async function compare(fault: Fault, options: BenchOptions, seats: Seats): Promise<Figures> {
  await mkdir(cache, { recursive: true });
  program ??= bundleProgram(join(import.meta.dirname, "data-node.ts"), join(cache, "bundle")).href;
  const site = { program, folder: await mkdtemp(join(cache, "data-")) };
  const sides = selectSides(sideNames, options.sides)
    .filter((side) => side === "ours" || hasEtcd(options.met))
    .map((side) => ({
      side,
      worker: seats.startUnder<Calls>(isolate, new URL("./worker.ts", import.meta.url), side),
      trials: [] as (number | "capped")[],
    }));
  const reaper = createProcessReaper("bench failover", site.folder);
  try {
    for (let round = 0; round < (options.quick ? 2 : 10); round++) {
      // No cluster is used twice, because our timeouts adapt to earlier elections and pauses.
      await Promise.all(sides.map(({ side, worker }) => worker.call("start", { side, ...site })));
      for (const { side, worker, trials } of round % 2 === 0 ? sides : sides.toReversed()) {
        const gap = await worker.call("trial", fault);
        console.error(`${fault}, ${side}: ${gap === "capped" ? gap : `${Math.round(gap)} ms`}`);
        trials.push(gap);
      }
      await rm(site.folder, { recursive: true });
    }
  } finally {
    await seats.stop();
    await reaper.close();
  }
  const figures: Record<string, number> = {};
  for (const { side, trials } of sides) {
    const gaps = trials.map((gap) => (gap === "capped" ? capMs : Math.round(gap)));
    figures[prefixed(side, "gapMs")] = median(gaps);
    figures[prefixed(side, "bestGapMs")] = Math.min(...gaps);
    figures[prefixed(side, "worstGapMs")] = Math.max(...gaps);
    figures[prefixed(side, "cappedTrials")] = trials.filter((gap) => gap === "capped").length;
  }
  return figures;
}
