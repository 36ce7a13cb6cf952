import { parseArgs } from "node:util";
import { healthySummary, watchHealthy } from "./plant.ts";
import { playTrial } from "./trial.ts";

/*
 * Watches plants without a fault for five minutes each, in virtual time. Any problem that the verdict
 * reports is a false alarm:
 *
 *   pnpm sim false-alarms [--from 1] [--seeds 10]
 *
 * Prints a line for each seed with a false alarm, and their number.
 *
 *   pnpm sim false-alarms --trials 1 [--from 1]
 *
 * Prints the first screen of a plant that does not process all orders, for you to find out why. Each
 * seed hides one of eight faults. The last line says which, and whether following the screen cured it.
 */

const { values } = parseArgs({
  allowPositionals: true,
  options: {
    from: { type: "string", default: "1" },
    seeds: { type: "string", default: "10" },
    trials: { type: "string", default: "0" },
  },
});
const from = Number(values.from);
const trials = Number(values.trials);
const seeds = trials > 0 ? 0 : Number(values.seeds);
for (let seed = from; seed < from + trials; seed++) {
  const { fault, screen, done, rates } = await playTrial(seed);
  const [[before = 0, written = 0] = [], , [after = 0, rewritten = 0] = []] = rates;
  const isCured = after > 0.9 * before && rewritten > 0.9 * written;
  process.stdout.write(`trial ${seed}\n\n${screen}\n\n`);
  process.stdout.write(`${fault}; ${isCured ? "cured" : "NOT CURED"} by: ${done.join("; ")}\n\n`);
  if (!isCured) process.exitCode = 1;
}
let failed = 0;
for (let seed = from; seed < from + seeds; seed++) {
  const { summary, problems } = await watchHealthy(seed, 300_000);
  if (problems.length === 0 && summary === healthySummary) continue;
  failed++;
  process.stdout.write(`seed ${seed}: ${problems.join("; ") || summary}\n`);
}
if (seeds > 0) process.stdout.write(`${seeds} seeds, ${failed} with a false alarm\n`);
if (failed > 0) process.exitCode = 1;
