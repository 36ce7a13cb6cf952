import { cpSync, mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { seededRandom } from "@mosaik/primitives";
import { misfits } from "@mosaik/simulator/plant";
import { createProcessReaper } from "@mosaik/testing/internal/processes";
import { plantedBugs } from "../../../store/test/simulation/planted-bugs.ts";
import { audit, checkAlways } from "./audit.ts";
import { expectBallast, storeBallast } from "./ballast.ts";
import { Cluster } from "./cluster.ts";
import { operations } from "./operations.ts";
import { storm } from "./storm.ts";
import { Witness } from "./witness.ts";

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
    `the patches of "${planted.name}" no longer fit the sources: mend them in planted-bugs.ts`,
  );

const folder = mkdtempSync(join(tmpdir(), "mosaik-soak-"));
const reaper = createProcessReaper("soak of shared data", folder);
const cluster = new Cluster(folder, seededRandom(seed), reaper, story, planted?.patches);
const { violations } = cluster.journal;
const say = (line: string): void =>
  void process.stderr.write(`${(cluster.now / 1_000).toFixed(1)} s, ${line}\n`);
const played = Object.fromEntries(faults.map((name) => [name, 0]));

while (cluster.dataNodes.length < story.dataNodes) await cluster.addDataNode(story.founders(seed));
for (const roles of story.clients) await cluster.addClients(roles);
try {
  await play();
} catch (error) {
  // It comes first, because the calls that were pending when it ended the run have failed too.
  violations.unshift(error instanceof Error ? `${error.stack}` : `${error}`);
}
await cluster.close();
// What has ended the run may only be the consequence of a broken promise.
if (violations.length > 0) violations.push(...checkAlways(cluster));
else {
  for (const what of story.expectedCounts(faults))
    if (!cluster.counts.get(what)) violations.push(`the run has had no ${what}`);
}

for (const violation of [...new Set(violations)].slice(0, 20)) say(violation);
if (violations.length > 0) {
  const kept = mkdtempSync(join(tmpdir(), "mosaik-violation-"));
  cpSync(folder, kept, { recursive: true, filter: (path) => !/\.(sock|undo)$/.test(path) });
  say(`the events, the output and the disks of the processes are in ${kept}`);
}
await reaper.close();

const result = {
  seed,
  minutes: Math.round(cluster.now / 6_000) / 10,
  megabytes,
  violations: violations.length,
  counts: Object.fromEntries([...cluster.counts].sort()),
  faults: played,
};
process.stdout.write(`${JSON.stringify(result)}\n`);
process.exitCode = violations.length === 0 ? 0 : 1;

async function play(): Promise<void> {
  await Promise.all(cluster.dataNodes.map((host) => host.start()));
  await cluster.settle();
  await storeBallast(cluster, megabytes);
  await using witness = await Witness.start(cluster);
  await using node = await cluster.connect();
  cluster.models.push(...story.models(cluster, node));
  for (const host of cluster.clients) await host.start();
  await cluster.settle();
  say("the data nodes and the clients have started");
  let audits = 0;
  await story.play({
    cluster,
    witness,
    node,
    endsAt: cluster.now + minutes * 60_000,
    faults,
    note(what, detail) {
      played[what] = (played[what] ?? 0) + 1;
      say(`${what}: ${detail}`);
    },
    audit: () => audit(cluster, witness, values.history && `${values.history}.${++audits}`, say),
  });
  await expectBallast(cluster, megabytes);
}
