import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { arch, cpus, platform, totalmem } from "node:os";
import { join } from "node:path";
import type { Figures } from "../run-cases.ts";

/** The figures of a case in each run, or `null` for a run in which the case failed. */
export type Runs = readonly (Figures | null)[];

/** The published runs of a benchmark, from which its report and its rows in docs/compare.md are generated. */
export interface Results {
  /** The day of the run, such as `2026-12-27`. If cases were measured again later, it lists all days. */
  readonly date: string;
  readonly machine: string;
  readonly quick: boolean;
  /** The programs that mosaik was compared with, and their versions. */
  readonly peers: string;
  readonly cases: Readonly<Record<string, Runs>>;
}

const bench = join(import.meta.dirname, "../..");
const folder = join(bench, "results");

/** Reads the published run of a benchmark, if it has been run. */
export function readResults(name: string): Results | undefined {
  const path = join(folder, `${name}.json`);
  return existsSync(path) ? JSON.parse(readFileSync(path, "utf8")) : undefined;
}

/**
 * Reads the published run to which single cases are about to be added.
 *
 * @throws `RangeError` if it had another machine or length, because its report states them for all cases.
 */
export function resultsToExtend(name: string, quick: boolean): Results | undefined {
  const results = readResults(name);
  if (results === undefined || (results.quick === quick && results.machine === thisMachine()))
    return results;
  throw new RangeError(
    `the published results are from a ${results.quick ? "quick" : "full"} run on ${results.machine}: add cases in the same way, or replace them all by leaving out --case`,
  );
}

function thisMachine(): string {
  const gibibytes = Math.round(totalmem() / 2 ** 30);
  return `${cpus().length} cores of ${cpus()[0]?.model.trim()}, ${gibibytes} GiB, ${platform()} ${arch()}, Node.js ${process.versions.node}`;
}

/** Stores a run on this machine in place of the published run. The other cases of `earlier` are kept. */
export function writeResults(
  name: string,
  run: Pick<Results, "quick" | "cases"> & { readonly peers: readonly string[] },
  earlier: Results | undefined,
): void {
  const extended = (list: string | undefined, items: readonly string[]): string =>
    [...new Set([...(list ? list.split(", ") : []), ...items])].join(", ");
  const results: Results = {
    date: extended(earlier?.date, [new Date().toISOString().slice(0, 10)]),
    machine: thisMachine(),
    quick: run.quick,
    peers: extended(earlier?.peers, run.peers),
    cases: { ...earlier?.cases, ...run.cases },
  };
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, `${name}.json`), `${JSON.stringify(results, null, 2)}\n`);
}

/** The name of a dependency of the benchmarks, followed by its version. */
export function withVersion(dependency: string): string {
  const { dependencies } = JSON.parse(readFileSync(join(bench, "package.json"), "utf8"));
  return `\`${dependency}\` ${dependencies[dependency]}`;
}

/** The values that the runs found for a figure, in ascending order. */
export function valuesOf(runs: Runs, figure: string): number[] {
  return runs
    .map((run) => run?.[figure])
    .filter((value): value is number => Number.isFinite(value))
    .sort((a, b) => a - b);
}
