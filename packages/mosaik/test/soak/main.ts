import { parseArgs } from "node:util";
import { misfits } from "@mosaik/simulator/plant";
import { plantedBugs } from "../../../store/test/simulation/planted-bugs.ts";
import { operations } from "./operations.ts";
import { present } from "./release.ts";
import { runSoak } from "./run.ts";
import { storm } from "./storm.ts";

/*
 * The programs and the checks of the simulator, on data nodes and clients in real processes:
 *
 *   pnpm soak all [options]          all workloads under partitions, pauses, kill -9, power failures, deploys, lost disks,
 *                                    greedy clients, moves, and machines that come and go
 *   pnpm soak operations [options]   deploys, scaling, spares, accidents of disks and a recovery, one at a time
 *
 *   --minutes 5      how long new faults begin; the run goes on until each has happened once
 *   --seed 1         decides the faults, but not their timing
 *   --faults A,B     plays only these faults
 *   --megabytes 0    stores this much data first, and reads all of it back in the end
 *   --history FILE   keeps the histories that Porcupine checks, as FILE.1, FILE.2 and so on; see tooling/porcupine
 *   --planted NAME   plants a bug of `pnpm sim data`, such as stale-read or unsynced-journal, so that the run should fail
 *
 * The last line is the result. After a violation, the events, the output and the disks of all processes are kept.
 */

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    minutes: { type: "string", default: "5" },
    seed: { type: "string", default: "1" },
    faults: { type: "string" },
    megabytes: { type: "string", default: "0" },
    history: { type: "string" },
    planted: { type: "string" },
  },
});
const story = positionals[0] === "operations" ? operations : storm;
const [minutes, seed] = [Number(values.minutes), Number(values.seed)];
if (!(minutes > 0)) throw new RangeError(`--minutes must be greater than 0, got ${values.minutes}`);
if (!Number.isSafeInteger(seed))
  throw new RangeError(`--seed must be an integer, got ${values.seed}`);
const faults = values.faults?.split(",") ?? story.faults;
if (faults.some((name) => !story.faults.includes(name)))
  throw new RangeError(`--faults must be among ${story.faults.join(", ")}, got ${values.faults}`);
const megabytes = Number(values.megabytes);
if (!Number.isSafeInteger(megabytes) || megabytes < 0)
  throw new RangeError(`--megabytes must be a whole number, got ${values.megabytes}`);
const planted = plantedBugs.find(({ name }) => name === values.planted);
if (values.planted !== undefined && planted === undefined) {
  throw new RangeError(`unknown planted bug "${values.planted}": see planted-bugs.ts`);
}
if (planted !== undefined && misfits([planted]).length > 0)
  throw new Error(
    `the patches of "${planted.name}" no longer fit the sources: fix them in planted-bugs.ts`,
  );

const release = planted === undefined ? present : { name: planted.name, patches: planted.patches };
const { history } = values;
const result = await runSoak(story, { release, seed, minutes, faults, megabytes, history });
const violations = result.violations.length;
process.stdout.write(`${JSON.stringify({ seed, megabytes, ...result, violations })}\n`);
process.exitCode = violations === 0 ? 0 : 1;
