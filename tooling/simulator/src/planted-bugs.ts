import { globSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { packagesFolder } from "./plant.ts";
import type { PlantedBug } from "./workload.ts";

/** Reads every `planted-bugs.ts` in the tests of the packages, without loading the product. */
export async function listBugs(): Promise<PlantedBug[]> {
  const bugs: PlantedBug[] = [];
  for (const path of globSync("*/test/**/planted-bugs.ts", { cwd: packagesFolder }).sort()) {
    const { href } = pathToFileURL(join(packagesFolder, path));
    const lists: Record<string, readonly PlantedBug[]> = await import(href);
    bugs.push(...Object.values(lists).flat());
  }
  return bugs;
}

/** @throws `RangeError` if no planted bug has this name. */
export async function findBug(name: string): Promise<PlantedBug> {
  const bugs = await listBugs();
  const found = bugs.find((bug) => bug.name === name);
  if (found !== undefined) return found;
  throw new RangeError(`"${name}" is none of the bugs ${bugs.map((bug) => bug.name).join(", ")}`);
}
