import { parseArgs } from "node:util";
import { simulateQueue } from "./simulation.ts";

/*
 * Runs job queues under faults, in virtual time:
 *
 *   pnpm sim queue [--from 1] [--seeds 100]
 *
 * Prints a line for each seed that fails, and the totals.
 */

const { values } = parseArgs({
  allowPositionals: true,
  options: {
    from: { type: "string", default: "1" },
    seeds: { type: "string", default: "100" },
  },
});
const from = Number(values.from);
const seeds = Number(values.seeds);
const totals: Record<string, number> = {};
for (let seed = from; seed < from + seeds; seed++) {
  try {
    const counts = Object.entries(await simulateQueue(seed));
    for (const [name, count] of counts) totals[name] = (totals[name] ?? 0) + count;
  } catch (error) {
    process.exitCode = 1;
    process.stdout.write(`seed ${seed}: ${error instanceof Error ? error.message : error}\n`);
  }
}
process.stdout.write(`${seeds} seeds: ${JSON.stringify(totals)}\n`);
