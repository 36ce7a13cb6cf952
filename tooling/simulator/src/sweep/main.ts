// `pnpm sim sweep`. The README of the simulator describes its options.
import { randomInt } from "node:crypto";
import { availableParallelism } from "node:os";
import { parseArgs } from "node:util";
import { SeedProcess } from "./seed-process.ts";
import { sweep } from "./sweep.ts";
import { targetNamed, targets } from "./targets.ts";

const { values } = parseArgs({
  args: process.argv.slice(3),
  options: {
    minutes: { type: "string", default: "30" },
    processes: { type: "string", default: String(availableParallelism()) },
    from: { type: "string", default: String(randomInt(1_000_000, 1_000_000_000)) },
    only: { type: "string" },
    "timeout-minutes": { type: "string", default: "15" },
  },
});

const note = (line: string): void => void process.stderr.write(`${line}\n`);

function positive(option: Exclude<keyof typeof values, "only">): number {
  if (/^[1-9]\d*$/.test(values[option])) return Number(values[option]);
  throw new RangeError(`--${option} must be a whole number above 0, got "${values[option]}"`);
}

const chosen = values.only?.split(",").map(targetNamed) ?? targets;
const from = positive("from");
const ms = 60_000 * positive("minutes");
const timeoutMs = 60_000 * positive("timeout-minutes");
const program = new URL("worker.ts", import.meta.url);
const children = Array.from({ length: positive("processes") }, () => new SeedProcess(program));

note(`sweeping ${chosen.length} scenarios for ${values.minutes} min, from seed ${from}`);
const report = await sweep({
  targets: chosen,
  from,
  ms,
  runners: children.map((child) => (request) => child.run(request, timeoutMs)),
  nowMs: () => Number(process.hrtime.bigint() / 1_000_000n),
  onFailure: (command, problem) => note(`FAILED: ${command}\n  ${problem}`),
});
for (const child of children) child[Symbol.dispose]();

const { seeds, failures, missedFaults } = report;
const leftOut = Object.keys(seeds).filter((name) => seeds[name] === 0);
const total = Object.values(seeds).reduce((sum, count) => sum + count, 0);
if (leftOut.length > 0) note(`there was no time for: ${leftOut.join(", ")}`);
note(`faults that never occurred: ${missedFaults.join(", ") || "none"}`);
note(`${total} seeds, of which ${failures.length} failed`);
process.stdout.write(`${JSON.stringify({ from, ...report })}\n`);
process.exitCode = failures.length === 0 ? 0 : 1;
