import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { arch, cpus, platform, totalmem } from "node:os";
import { join } from "node:path";
import type { Figures } from "../run-cases.ts";

/** The published run of a benchmark, from which its report and its rows in docs/compare.md are generated. */
export interface Results {
  /** The day of the run, such as `2026-12-27`. */
  readonly date: string;
  readonly machine: string;
  readonly quick: boolean;
  /** The programs that mosaik was compared with, and their versions. */
  readonly peers: string;
  /** The figures by case, or `null` for a case that failed. */
  readonly cases: Readonly<Record<string, Figures | null>>;
}

const bench = join(import.meta.dirname, "../..");
const folder = join(bench, "results");

/** Reads the published run of a benchmark, if it has been run. */
export function readResults(name: string): Results | undefined {
  const path = join(folder, `${name}.json`);
  return existsSync(path) ? JSON.parse(readFileSync(path, "utf8")) : undefined;
}

/** Stores a run that has just ended on this machine, in place of the previous run. */
export function writeResults(name: string, run: Omit<Results, "date" | "machine">): void {
  const gibibytes = Math.round(totalmem() / 2 ** 30);
  const results: Results = {
    date: new Date().toISOString().slice(0, 10),
    machine: `${cpus().length} cores of ${cpus()[0]?.model.trim()}, ${gibibytes} GiB, ${platform()} ${arch()}, Node.js ${process.versions.node}`,
    ...run,
  };
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, `${name}.json`), `${JSON.stringify(results, null, 2)}\n`);
}

/** The name of a dependency of the benchmarks, followed by its version. */
export function withVersion(dependency: string): string {
  const { dependencies } = JSON.parse(readFileSync(join(bench, "package.json"), "utf8"));
  return `\`${dependency}\` ${dependencies[dependency]}`;
}
