import { parseArgs } from "node:util";
import { plant } from "@mosaik/simulator/plant";
import { type Hunted, hunt } from "./hunt.ts";
import { mutants } from "./mutants.ts";
import { longPlans, plans } from "./plans.ts";
import type { WorldPlan } from "./world.ts";

/*
 * Explores all states of small worlds of the Raft core:
 *
 *   pnpm verify [--only WORLD] [--states N]          every world, up to N states each
 *   pnpm verify --long                               the largest worlds: about an hour
 *   pnpm verify --mutants [--only BUG] [--states N]  planted bugs, each in a world that shows it
 *   pnpm verify --planted BUG                        a planted bug, in this process
 *
 * Fails if there was a violation, if a world did not reach the situation it tests, or if a planted bug
 * was not found. The last line is the result.
 */

const { values } = parseArgs({
  allowPositionals: true,
  options: {
    states: { type: "string" },
    only: { type: "string" },
    planted: { type: "string" },
    mutants: { type: "boolean", default: false },
    long: { type: "boolean", default: false },
    json: { type: "boolean", default: false },
  },
});

const note = (line: string): boolean => process.stderr.write(`${line}\n`);
const say = (result: unknown): boolean => process.stdout.write(`${JSON.stringify(result)}\n`);
const statesMax = values.states === undefined ? undefined : Number(values.states);

const planted = mutants.find(({ name }) => name === values.planted);
if (values.planted !== undefined && planted === undefined) {
  throw new RangeError(`unknown planted bug "${values.planted}": see mutants.ts`);
}
const checkPlanted = plant(planted?.patches ?? []);
// Modules that are loaded from here on contain the bug.
const { explore } = await import("./explore.ts");
checkPlanted();

function run(plan: WorldPlan) {
  const startMs = performance.now();
  const world = explore(statesMax === undefined ? plan : { ...plan, statesMax });
  return { ...world, seconds: Math.round(performance.now() - startMs) / 1_000 };
}

function exploreAll(): boolean {
  const chosen = (values.long ? longPlans : plans).filter(
    ({ name }) => values.only === undefined || name === values.only,
  );
  const worlds = chosen.map((plan) => {
    const { path, ...world } = run(plan);
    const end = world.exhausted ? "all" : "not all";
    note(`${world.name}: ${world.states} states, ${end}; ${world.seconds} s`);
    if (world.violation !== undefined) note([world.violation, ...path].join("\n  "));
    return world;
  });
  const states = worlds.reduce((sum, world) => sum + world.states, 0);
  const violations = worlds.filter((world) => world.violation !== undefined).length;
  say({ states, violations, worlds });
  return violations === 0;
}

async function huntAll(): Promise<boolean> {
  const found: Hunted[] = [];
  for (const { name, bug } of mutants) {
    if (values.only !== undefined && name !== values.only) continue;
    const hunted = await hunt(name, statesMax);
    const { violation, states, seconds, path } = hunted;
    const result = violation === undefined ? "MISSED" : "caught";
    note(`${result} at ${states} states, ${seconds} s: ${name}: ${bug} (${violation})`);
    if (values.only !== undefined) note(path.map((line) => `  ${line}`).join("\n"));
    found.push(hunted);
  }
  const killed = found.filter(({ violation }) => violation !== undefined).length;
  say({
    killed,
    total: found.length,
    mutants: found.map(({ path, ...one }) => ({ ...one, steps: path.length })),
  });
  return killed === found.length;
}

if (planted) {
  const { name, bug, plan } = planted;
  const { violation, path, states, seconds } = run(plan);
  say({ name, bug, violation, path, states, seconds } satisfies Hunted);
} else process.exitCode = (values.mutants ? await huntAll() : exploreAll()) ? 0 : 1;
