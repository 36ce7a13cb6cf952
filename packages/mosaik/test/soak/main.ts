import { cpSync, mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { seededRandom } from "@mosaik/primitives";
import { createProcessReaper } from "@mosaik/testing/processes";
import { askPorcupine } from "../../../groups/test/processes/porcupine.ts";
import { plantedBugs } from "../../../store/src/simulation/planted-bugs.ts";
import { audit, expectRecovery, historyOf } from "./audit.ts";
import { expectBallast, storeBallast } from "./ballast.ts";
import { Cluster } from "./cluster.ts";
import { operations } from "./operations.ts";
import { storm } from "./storm.ts";
import { Witness } from "./witness.ts";

/*
 * The programs and the checks of `pnpm sim data`, on data nodes and clients in real processes:
 *
 *   pnpm soak data [options]         five data nodes and ten clients under partitions, pauses, kill -9, deploys and lost disks
 *   pnpm soak operations [options]   deploys, scaling, spares, accidents of disks and a recovery; each at least once
 *
 *   --minutes 5      how long new faults begin
 *   --seed 1         decides the faults, but not their timing
 *   --megabytes 0    stores this much data first, and reads all of it back in the end
 *   --history FILE   keeps the history that Porcupine checks; see tooling/porcupine
 *   --planted NAME   plants a bug of ../planted-bugs.ts in the processes, such as stale-read, so that the run should fail
 *
 * The last line is the result. After a violation, the events and the output of all processes are kept.
 */

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    minutes: { type: "string", default: "5" },
    seed: { type: "string", default: "1" },
    megabytes: { type: "string", default: "0" },
    history: { type: "string" },
    planted: { type: "string" },
  },
});
const [minutes, seed] = [Number(values.minutes), Number(values.seed)];
if (!(minutes > 0)) throw new RangeError(`--minutes must be greater than 0, got ${values.minutes}`);
if (!Number.isSafeInteger(seed))
  throw new RangeError(`--seed must be an integer, got ${values.seed}`);
const megabytes = Number(values.megabytes);
if (!Number.isSafeInteger(megabytes) || megabytes < 0)
  throw new RangeError(`--megabytes must be a whole number, got ${values.megabytes}`);
if (values.planted !== undefined && !plantedBugs.some(({ name }) => name === values.planted)) {
  throw new RangeError(`unknown planted bug "${values.planted}": see planted-bugs.ts`);
}

const story = positionals[0] === "operations" ? operations : storm;
const folder = mkdtempSync(join(tmpdir(), "mosaik-soak-"));
const reaper = createProcessReaper("soak of shared data", folder);
const cluster = new Cluster(folder, seededRandom(seed), reaper, values.planted);
const { journal } = cluster;
const say = (line: string): void => void process.stderr.write(`${line}\n`);
const faults: Record<string, number> = {};
const note = (what: string, detail: string): void => {
  faults[what] = (faults[what] ?? 0) + 1;
  say(`${(cluster.now / 1_000).toFixed(1)} s, ${what}: ${detail}`);
};

while (cluster.dataNodes.length < story.dataNodes) await cluster.addDataNode(story.founders(seed));
for (const roles of story.clients) await cluster.addClients(roles);
let witness: Witness | undefined;
let hasRecovered = false;
try {
  await Promise.all(cluster.dataNodes.map((host) => host.start()));
  await cluster.settle();
  await storeBallast(cluster, megabytes);
  witness = await Witness.start(cluster);
  for (const host of cluster.clients) await host.start();
  await cluster.settle();
  await cluster.setWriting(true);
  await story.play({ cluster, witness, endsAt: cluster.now + minutes * 60_000, note });
  await expectRecovery(cluster, witness);
  await expectBallast(cluster, megabytes);
  hasRecovered = true;
} catch (error) {
  journal.violations.push(error instanceof Error ? `${error.stack}` : `${error}`);
}
await witness?.close();
await cluster.close();

if (witness?.hasGap)
  say("The witness has missed changes, so only Porcupine checks the order of the operations.");
const violations = [...audit(cluster, witness?.steps() ?? [], hasRecovered && !witness?.hasGap)];
for (const violation of violations.slice(0, 20)) say(violation);
const porcupine = askPorcupine(historyOf(journal), values.history, say);
const isUnchecked = witness?.hasGap === true && porcupine === "skipped";
if (isUnchecked) say("Nothing has checked the order: install Go, or run the soak again.");
const hasPassed = violations.length === 0 && porcupine !== "failed" && !isUnchecked;
if (!hasPassed) {
  const kept = mkdtempSync(join(tmpdir(), "mosaik-violation-"));
  cpSync(folder, kept, { recursive: true, filter: (path) => !path.includes("disk-of-") });
  say(`the events and the output of the processes are in ${kept}`);
}
await reaper.close();

const outcomes: Record<string, number> = {};
for (const { outcome, error } of journal.operations.values()) {
  const name = error ?? (outcome === "failed" ? "notApplied" : outcome);
  outcomes[name] = (outcomes[name] ?? 0) + 1;
}
const result = {
  seed,
  megabytes,
  violations: violations.length,
  porcupine,
  operations: journal.operations.size,
  outcomes,
  holdings: journal.holdings.size,
  copies: journal.copies.length,
  jobs: journal.jobRuns.length,
  faults,
};
process.stdout.write(`${JSON.stringify(result)}\n`);
process.exitCode = hasPassed ? 0 : 1;
