// Finds the planted bugs of the packages, and a seed for each in which a model catches it.
import { globSync } from "node:fs";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { problemsOf, simulateAndForget } from "./campaign.ts";
import { scenarios } from "./scenarios.ts";
import { planSeed } from "./simulate.ts";
import type { PlantedBug, Workload } from "./workload.ts";

/** A planted bug, and where to look for it. */
export interface ListedBug {
  readonly bug: PlantedBug;
  /** The path of the `planted-bugs.ts` that lists it. */
  readonly file: string;
  /** The name of the first scenario that has its workload. */
  readonly scenario: string;
  readonly workloads: readonly Workload[];
}

/**
 * Reads every `planted-bugs.ts` in the packages of a folder, or in the one package that it is.
 *
 * @throws `Error` if no scenario has one of the bugs.
 */
export async function listBugs(folder: string): Promise<ListedBug[]> {
  const listed: ListedBug[] = [];
  const paths = globSync("{,*/}test/**/planted-bugs.ts", { cwd: folder });
  for (const file of paths.sort().map((path) => join(folder, path))) {
    const lists: Record<string, readonly PlantedBug[]> = await import(pathToFileURL(file).href);
    for (const bug of Object.values(lists).flat()) listed.push({ bug, file, ...scenarioOf(bug) });
  }
  return listed;
}

function scenarioOf(bug: PlantedBug): Pick<ListedBug, "scenario" | "workloads"> {
  for (const [scenario, workloads] of scenarios) {
    if (workloads.some(({ plantedBugs }) => plantedBugs.includes(bug)))
      return { scenario, workloads };
  }
  throw new Error(`no workload in scenarios.ts has "${bug.name}" among its plantedBugs`);
}

/** Runs a seed with a bug, and returns its first violation. An error would not show that the model works. */
export async function violationWith(
  { bug, workloads }: ListedBug,
  seed: number,
): Promise<string | undefined> {
  globalThis.plantedBug = bug.name;
  try {
    return (await simulateAndForget(workloads, seed)).violations[0];
  } finally {
    globalThis.plantedBug = undefined;
  }
}

const cleanRuns = new Map<string, readonly string[]>();

/** What goes wrong in a seed without any bug. The bugs that share a seed share this run. */
export async function problemsWithout(
  { scenario, workloads }: ListedBug,
  seed: number,
): Promise<readonly string[]> {
  const key = `${scenario} ${seed}`;
  const problems = cleanRuns.get(key) ?? problemsOf(await simulateAndForget(workloads, seed));
  cleanRuns.set(key, problems);
  return problems;
}

/**
 * Tries up to `seedsMax` seeds, and returns whether one has a violation with the bug and passes without it. If that is
 * not the bug's own seed, it is written into the bug's list.
 */
export async function hunt(
  listed: ListedBug,
  seedsMax: number,
  note: (line: string) => void,
): Promise<boolean> {
  const { bug, scenario } = listed;
  for (const seed of seedsToTry(listed, seedsMax)) {
    const violation = await violationWith(listed, seed);
    if (violation === undefined) continue;
    const [problem] = await problemsWithout(listed, seed);
    if (problem !== undefined) {
      note(`seed ${seed} of ${scenario} FAILS even without ${bug.name}: ${problem}`);
      return false;
    }
    note(`${scenario} catches ${bug.name} in seed ${seed}: ${violation.slice(0, 160)}`);
    if (seed !== bug.seed) await writeSeed(listed, seed);
    return true;
  }
  note(`${scenario} has MISSED ${bug.name} in ${seedsMax} seeds: ${bug.bug}`);
  return false;
}

/** The bug's own seed comes first. Those of the workload's other bugs follow, because sharing one saves a run. */
function* seedsToTry({ bug, workloads }: ListedBug, count: number): Generator<number> {
  const owner = workloads.findIndex(({ plantedBugs }) => plantedBugs.includes(bug));
  const shared = workloads.flatMap(({ plantedBugs }) => plantedBugs.map(({ seed }) => seed));
  const tried = new Set([bug.seed]);
  yield bug.seed;
  for (let next = 1; tried.size < count; ) {
    const seed = shared.shift() ?? next++;
    const { plans, conditions } = planSeed(workloads, seed);
    if (tried.has(seed) || bug.needs?.(plans[owner], conditions) === false) continue;
    tried.add(seed);
    yield seed;
  }
}

async function writeSeed({ bug, file }: ListedBug, seed: number): Promise<void> {
  const text = await readFile(file, "utf8");
  const entry = new RegExp(`(?<=name: "${bug.name}",(?:(?!name: ").)*\\bseed: )[\\d_]+`, "s");
  if (!entry.test(text))
    throw new Error(`write "seed: ${seed}" after the name "${bug.name}" in ${file}`);
  await writeFile(file, text.replace(entry, String(seed)));
}
