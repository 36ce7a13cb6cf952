import { execFileSync } from "node:child_process";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { arch, cpus, platform, totalmem } from "node:os";
import { join } from "node:path";
import { root } from "../build.ts";
import type { Figures } from "../run-cases.ts";

/** The figures of a case in each run, or `null` for a run in which the case failed. */
export type Runs = readonly (Figures | null)[];

/** The published cases of a benchmark, with the conditions that they all share. */
export interface Results {
  /** The day of the measurement, such as `2026-12-27`. */
  readonly date: string;
  /** The last commit that changed mosaik's packages. */
  readonly commit: string;
  readonly machine: string;
  readonly quick: boolean;
  /** The value of `--rounds`, if it was given. */
  readonly rounds?: number | undefined;
  /** The programs that mosaik was compared with, and their versions. */
  readonly peers: readonly string[];
  readonly cases: Readonly<Record<string, Runs>>;
}

const bench = join(import.meta.dirname, "../..");
const pathOf = (name: string): string => join(bench, "results", `${name}.json`);

/** Reads the published results of a benchmark. */
export function readResults(name: string): Results | undefined {
  return existsSync(pathOf(name)) ? JSON.parse(readFileSync(pathOf(name), "utf8")) : undefined;
}

/** Replaces the published results of a benchmark. */
export function writeResults(name: string, results: Results): void {
  writeFileSync(pathOf(name), `${JSON.stringify(results, null, 2)}\n`);
}

/** Results without any case, for a measurement that begins now on this machine. */
export function newResults({ quick, rounds }: Pick<Results, "quick" | "rounds">): Results {
  const date = new Date().toISOString().slice(0, 10);
  return {
    date,
    commit: thisCommit(),
    machine: thisMachine(),
    quick,
    rounds,
    peers: [],
    cases: {},
  };
}

/**
 * The published results, of which some cases are about to be measured again.
 *
 * @throws `RangeError` if they were measured under other conditions, because a report would then mix the two.
 */
export function resumeResults(name: string, now: Results): Results {
  const stored = readResults(name) ?? now;
  const conditions = ["date", "commit", "machine", "quick", "rounds"] as const;
  const changed = conditions.filter((condition) => stored[condition] !== now[condition]);
  if (changed.length === 0) return stored;
  throw new RangeError(
    `the published results differ in their ${changed.join(", ")}, so run --page without --case`,
  );
}

function thisMachine(): string {
  const gibibytes = Math.round(totalmem() / 2 ** 30);
  return `${cpus().length} cores of ${cpus()[0]?.model.trim()}, ${gibibytes} GiB, ${platform()} ${arch()}, Node.js ${process.versions.node}`;
}

function thisCommit(): string {
  const git = (...args: string[]): string =>
    execFileSync("git", args, { cwd: root, encoding: "utf8" }).trim();
  const isClean = git("status", "--porcelain", "packages", "bench/src") === "";
  return git("log", "-1", "--format=%h", "packages") + (isClean ? "" : " with uncommitted changes");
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
