import { parseArgs } from "node:util";
import { forPorcupine } from "./history.ts";
import { askPorcupine } from "./porcupine.ts";
import { soak } from "./soak.ts";

/*
 * Groups in real processes, for as long as it takes:
 *
 *   pnpm soak groups [--kills 200] [--restarts 20] [--pauses 50] [--seed 1] [--clients 6] [--history FILE] [--json]
 *
 * The last line is the result. Fails where anything was lost, applied twice or out of order.
 */

const { values } = parseArgs({
  allowPositionals: true,
  options: {
    kills: { type: "string", default: "200" },
    restarts: { type: "string", default: "20" },
    pauses: { type: "string", default: "50" },
    seed: { type: "string", default: "1" },
    clients: { type: "string", default: "6" },
    history: { type: "string" },
    json: { type: "boolean", default: false },
  },
});

const faults = {
  kills: Number(values.kills),
  restarts: Number(values.restarts),
  pauses: Number(values.pauses),
};
const seed = Number(values.seed);
const say = (line: string): boolean => process.stderr.write(`${line}\n`);
const { tally, history, ...report } = await soak({
  ...faults,
  seed,
  clients: Number(values.clients),
  say,
});
const porcupine = askPorcupine(history.map(forPorcupine), values.history, say);
const violations = report.violations.length;
const result = { ...faults, seed, ...tally, ...report, violations, porcupine };
if (!values.json) for (const violation of report.violations) say(violation);
process.stdout.write(`${JSON.stringify(result)}\n`);
process.exitCode = violations === 0 && porcupine !== "failed" ? 0 : 1;
