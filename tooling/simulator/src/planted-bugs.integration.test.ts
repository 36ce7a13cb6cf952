import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { problemsOf } from "./campaign.ts";
import { type Detection, scenarioOf } from "./hunt.ts";
import { withSources } from "./plant.ts";
import { listBugs } from "./planted-bugs.ts";
import { simulate } from "./simulate.ts";

/** A change of timing gives the listed seed another course, so the search may go on to the next few. */
const seedsMax = 12;

/** Searches in a new process, because this one has loaded the sources without the bug. It rejects if the bug is missed. */
async function detect(name: string, signal: AbortSignal): Promise<Detection> {
  const flags = ["--conditions=mosaik-source"];
  const program = join(import.meta.dirname, "main.ts");
  const args = [...flags, program, "planted", "--bug", name, "--seeds", `${seedsMax}`];
  const { stdout } = await promisify(execFile)(process.execPath, args, {
    env: withSources(),
    signal,
  });
  return JSON.parse(stdout);
}

/** These show on every change that planting works. The others test the models rather than the product, at night. */
const alwaysPlanted = ["stale-read", "unsynced-journal", "throw-acknowledges"];

for (const bug of await listBugs()) {
  const tags = alwaysPlanted.includes(bug.name) ? [] : ["nightly"];
  const { scenario, workloads } = scenarioOf(bug);
  test(`${scenario} catches ${bug.name} in a seed that passes without it`, { tags }, async ({
    signal,
  }) => {
    const { seed, violation } = await detect(bug.name, signal);
    expect(violation).toMatch(bug.violation);
    expect(
      problemsOf(await simulate(workloads, seed)),
      `the seed fails without the bug: replay it with \`pnpm sim ${scenario} --seed ${seed} --trace\``,
    ).toEqual([]);
  });
}
