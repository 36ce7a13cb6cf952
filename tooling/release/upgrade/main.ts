import { mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { createProcessReaper } from "@mosaik/testing/internal/processes";
import { present, type Release } from "../../../packages/mosaik/test/soak/release.ts";
import { root } from "../src/workspace.ts";
import { next } from "./next-release.ts";
import { checkOut, findCommit, lastRelease, packAndInstall } from "./releases.ts";
import { shortPlan, upgrade, wholePlan } from "./upgrade.ts";

/*
 * Upgrades data nodes and clients from an earlier release to the present code, one process at a time, with crashes
 * and rollbacks on the way. The load and the checks are those of `pnpm soak all`, so it needs Go:
 *
 *   pnpm upgrade-test [--from COMMIT] [--seconds 5] [--sources] [--short] [--json]
 *
 * `--from`: a commit or a tag; by default the last release. If there is none yet, the present code is upgraded to
 * a made-up next release instead. `--seconds`: the time under load between two steps.
 * `--sources`: run both from their sources, instead of building, packing and installing what is published.
 * `--short`: from their sources, until most data nodes have the later release, and one step back.
 *
 * It prints the pauses of each restart. It fails if a stream stops for longer than the restart takes, or if a clean restart
 * stops all writes for more than three seconds. That is why it is not part of the tests, which must pass on a busy machine.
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
const folder = await mkdtemp(join(tmpdir(), "mosaik-upgrade-"));
const reaper = createProcessReaper("upgrade test", folder);
try {
  const [from, to] = await releases();
  const loadMs = Number(values.seconds) * 1_000;
  const plan = values.short ? shortPlan : wholePlan;
  const report = await upgrade({ from, to, plan, loadMs });
  for (const pause of report.longPauses) say(pause);
  const hasPassed = report.violations.length === 0 && report.longPauses.length === 0;
  process.stdout.write(values.json ? `${JSON.stringify(report)}\n` : "");
  say(hasPassed ? "the releases can be mixed" : "FAILED");
  process.exitCode = hasPassed ? 0 : 1;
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
