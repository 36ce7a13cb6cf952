import { parseArgs } from "node:util";
import { plant } from "@mosaik/simulator/plant";
import { mutants } from "./mutants.ts";
import type { SimPlan } from "./simulation.ts";

/*
 * The simulator's command line:
 *
 *   pnpm sim raft --seeds 2000 [--from 1] [--json]    many seeds
 *   pnpm sim raft --seed 7 [--trace] [--shrink]       repeats one seed
 *   pnpm sim raft --plan '{"seed":7,"injections":["3"]}' one seed, reduced
 *   pnpm sim raft --mutants [--seeds 1000] [--only X,Y] planted bugs, up to N seeds each
 *   pnpm sim raft --planted X --seed 7 [--trace]      one seed with a planted bug
 *   pnpm sim raft --planted X --seeds 50 --tally      the number of seeds that find it
 *
 * Fails if there was a violation, if 2,000 seeds or more did not reach every goal, or if a planted
 * bug was not found. Progress goes to stderr; the last line of stdout is the result.
 */

const { values } = parseArgs({
  allowPositionals: true,
  options: {
    seeds: { type: "string" },
    from: { type: "string", default: "1" },
    seed: { type: "string" },
    plan: { type: "string" },
    only: { type: "string" },
    planted: { type: "string" },
    mutants: { type: "boolean", default: false },
    tally: { type: "boolean", default: false },
    trace: { type: "boolean", default: false },
    shrink: { type: "boolean", default: false },
    json: { type: "boolean", default: false },
  },
});

const progressEveryMs = 5_000;

const say = (line: string): boolean => process.stdout.write(`${line}\n`);
const note = (line: string): boolean => process.stderr.write(`${line}\n`);
const nowMs = (): number => Number(process.hrtime.bigint() / 1_000_000n);

const planted = mutants.find(({ name }) => name === values.planted);
if (values.planted !== undefined && planted === undefined) {
  throw new RangeError(`unknown planted bug "${values.planted}": see mutants.ts`);
}
const checkPlanted = plant(planted?.patches ?? []);
// Modules that are loaded from here on contain the bug.
const { Simulation } = await import("./simulation.ts");
const { hunt, search, tally } = await import("./hunt.ts");
const { runCampaign } = await import("./campaign.ts");
const { seedsForGoals } = await import("./goals.ts");
const { shrink } = await import("./shrink.ts");
const { failureReport } = await import("./failure-report.ts");
await import("../../src/member/index.ts"); // a node would load it only when it joins a group
checkPlanted();

async function replay(plan: SimPlan): Promise<boolean> {
  const more = planted?.swarm ? { swarm: planted.swarm } : {};
  const simulation = new Simulation({ ...plan, ...more, ...(values.trace && { onTrace: say }) });
  const result = await simulation.run();
  for (const node of simulation.nodes) say(node.describe());
  if (values.shrink && result.violation !== undefined) {
    const shrunk = await shrink(plan, result, more);
    for (const line of await failureReport({ ...shrunk.plan, ...more })) say(line);
  }
  const { goals, injections, ...rest } = result;
  say(JSON.stringify({ ...rest, injections: injections.length, goals: [...goals] }));
  return result.violation === undefined;
}

async function huntAll(seedsMax: number): Promise<boolean> {
  const kills = [];
  const only = values.only?.split(",");
  for (const mutant of mutants) {
    if (only?.includes(mutant.name) === false) continue;
    const kill = await hunt(mutant, seedsMax);
    kills.push(kill);
    const { killed, seeds, name, bug, violation } = kill;
    note(`${killed ? `caught at ${seeds}` : "MISSED"}: ${name}: ${bug} (${violation})`);
  }
  const killed = kills.filter((kill) => kill.killed).length;
  const counts = kills.map((kill) => kill.seeds).sort((a, b) => a - b);
  const [medianSeeds, worstSeeds] = [counts[counts.length >> 1], counts.at(-1)];
  say(JSON.stringify({ killed, total: kills.length, medianSeeds, worstSeeds, mutants: kills }));
  return killed === kills.length;
}

async function runMany(from: number, seeds: number): Promise<boolean> {
  let saidMs = nowMs();
  const result = await runCampaign({
    from,
    seeds,
    shrinks: values.shrink,
    nowMs,
    onProgress: (done, violations) => {
      if (nowMs() - saidMs < progressEveryMs) return;
      saidMs = nowMs();
      const megabytes = Math.round(process.memoryUsage().rss / 2 ** 20);
      note(`${done}/${seeds} seeds, ${violations} violations, ${megabytes} MiB`);
    },
    onFinding: async ({ plan, seed, violation }) => {
      if (values.shrink) for (const line of await failureReport(plan)) note(line);
      else note(`seed ${seed}: ${violation}`);
    },
  });
  const enough = seeds < seedsForGoals || result.missedGoals.length === 0;
  if (!enough) note(`never reached: ${result.missedGoals.join(", ")}`);
  if (!values.json) say(`${seeds} seeds, ${result.violations} violations`);
  say(JSON.stringify(result));
  return result.violations === 0 && enough;
}

async function main(): Promise<boolean> {
  if (values.plan !== undefined) return replay(JSON.parse(values.plan));
  if (values.seed !== undefined) return replay({ seed: Number(values.seed) });
  if (planted) {
    const look = values.tally ? tally : search;
    const found = await look(planted, Number(values.seeds ?? 200), Number(values.from));
    return say(JSON.stringify(found));
  }
  if (values.mutants) return huntAll(Number(values.seeds ?? 1_000));
  return runMany(Number(values.from), Number(values.seeds ?? 200));
}

process.exitCode = (await main()) ? 0 : 1;
