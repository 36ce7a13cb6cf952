import { mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { createProcessReaper } from "@mosaik/testing/internal/processes";
import { root } from "../src/workspace.ts";
import { Cluster } from "./cluster.ts";
import {
  checkOut,
  findCommit,
  lastRelease,
  next,
  packAndInstall,
  present,
  type Release,
} from "./releases.ts";
import { type Step, shortPlan, upgrade, wholePlan } from "./upgrade.ts";

/*
 * Upgrades a cluster of real processes under load from an earlier release to the present code, member by
 * member, with one of them back and forth:
 *
 *   pnpm upgrade-test [--from COMMIT] [--seconds 5] [--sources] [--short] [--json]
 *
 * `--from`: a commit or a tag; by default the last release. If there is none yet, the present code is upgraded to
 * a made-up next release instead. `--seconds`: the time under load between two steps.
 * `--sources`: run both from their sources, instead of building, packing and installing what is published.
 * `--short`: from their sources, until most members have the present code, and one step back. It is not part of
 * the tests: members elect a new leader after half a second of silence, which a machine full of tests causes.
 * Fails if something acknowledged is lost, if a stream stops for longer than a restart, or if there is no write
 * for longer than an election timeout, and the time for which a busy machine let members wait.
 */
const { values } = parseArgs({
  options: {
    from: { type: "string" },
    seconds: { type: "string", default: "5" },
    short: { type: "boolean", default: false },
    sources: { type: "boolean", default: false },
    json: { type: "boolean", default: false },
  },
});
const wanted = values.from ?? (await lastRelease());
const commit = wanted === undefined ? undefined : await findCommit(wanted);
if (wanted !== undefined && commit === undefined) {
  const fetch = `get it with "git fetch origin ${wanted}", or choose another one with --from`;
  process.stderr.write(`this clone does not have the commit ${wanted}: ${fetch}\n`);
  process.exit(2);
}
const say = (line: string): boolean => process.stderr.write(`${line}\n`);
const onStep = ({ step, writesMs, itemsMs, restartMs, lost }: Step): void => {
  const pauses = `${writesMs} ms without a write, ${itemsMs} ms without an item of a stream`;
  say(`${step}: ready after ${restartMs} ms, ${pauses}, ${lost.length} losses`);
};
const folder = await mkdtemp(join(tmpdir(), "mosaik-upgrade-"));
const reaper = createProcessReaper("upgrade test", folder);
try {
  const [from, to] = await releases();
  const loadMs = Number(values.seconds) * 1_000;
  const plan = values.short ? shortPlan : wholePlan;
  const report = await upgrade(new Cluster(folder, reaper), { from, to, plan, loadMs, onStep });
  for (const problem of report.problems) say(problem);
  process.stdout.write(values.json ? `${JSON.stringify(report)}\n` : "");
  say(report.problems.length === 0 ? "the releases can be mixed" : "FAILED");
  process.exitCode = report.problems.length === 0 ? 0 : 1;
} finally {
  await reaper.close();
}

/** The release that the cluster starts with, and the release that it is upgraded to. */
async function releases(): Promise<readonly [from: Release, to: Release]> {
  if (commit === undefined) {
    say("nothing has been released yet: upgrading to a made-up next release");
    return [present, next];
  }
  const sources = join(folder, "earlier");
  const tools = !values.sources && !values.short;
  const earlier = await checkOut(commit, sources, { tools });
  if (!tools) return [earlier, present];
  say("building and packing both releases");
  return [
    await packAndInstall(earlier.name, sources, join(folder, "from")),
    await packAndInstall(present.name, root, join(folder, "to")),
  ];
}
