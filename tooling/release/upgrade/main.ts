import { mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { createProcessReaper } from "@mosaik/testing/internal/processes";
import { present, type Release } from "../../../packages/mosaik/test/soak/release.ts";
import { root } from "../src/workspace.ts";
import { playScenes, sceneNames } from "./play-scenes.ts";
import { checkOut, findCommit, lastRelease, packAndInstall } from "./releases.ts";
import { shortPlan, upgrade, wholePlan } from "./upgrade.ts";

/*
 * Tests the present code beside an earlier release. It plays the scenes in `scenes/`, and then upgrades data nodes and
 * clients, one process at a time, with crashes and rollbacks on the way. The load and the checks of that rolling upgrade
 * are those of `pnpm soak all`, so it needs Go:
 *
 *   pnpm upgrade-test [--from COMMIT] [--seconds 5] [--sources] [--short] [--scenes all|A,B] [--json]
 *
 * `--from`: a commit or a tag; by default the last release in `released.ts`.
 * `--seconds`: the time under load between two steps.
 * `--sources`: run both from their sources, instead of building, packing and installing what is published.
 * `--short`: from their sources, until most data nodes have the later release, and one step back.
 * `--scenes`: only these scenes, from the sources, and no rolling upgrade.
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
    scenes: { type: "string" },
    json: { type: "boolean", default: false },
  },
});
const say = (line: string): boolean => process.stderr.write(`${line}\n`);

function refuse(reason: string): never {
  say(reason);
  process.exit(2);
}

const hasOnlyScenes = values.scenes !== undefined;
const scenes = values.scenes === "all" ? sceneNames : (values.scenes?.split(",") ?? sceneNames);
for (const name of scenes) {
  if (!sceneNames.includes(name))
    refuse(`there is no scene "${name}": choose "all", or some of ${sceneNames.join(",")}`);
}
const wanted = values.from ?? (await lastRelease());
const commit =
  (await findCommit(wanted)) ??
  refuse(
    `this clone does not have the commit ${wanted}: get the whole history and its tags, or choose another one with --from`,
  );

const folder = await mkdtemp(join(tmpdir(), "mosaik-upgrade-"));
const reaper = createProcessReaper("upgrade test", folder);
try {
  say(`upgrading from ${wanted}`);
  const [from, to] = await releases();
  const plays = await playScenes(scenes, { earlier: from, later: to }, reaper);
  const loadMs = Number(values.seconds) * 1_000;
  const plan = values.short ? shortPlan : wholePlan;
  const report = hasOnlyScenes ? undefined : await upgrade({ from, to, plan, loadMs });
  for (const pause of report?.longPauses ?? []) say(pause);
  const failures = [
    ...plays.flatMap(({ violations }) => violations),
    ...(report === undefined ? [] : [...report.violations, ...report.longPauses]),
  ];
  const hasPassed = failures.length === 0;
  if (values.json) {
    const json = JSON.stringify({ from: from.name, to: to.name, scenes: plays, ...report });
    process.stdout.write(`${json}\n`);
  }
  say(hasPassed ? "the releases can be mixed" : "FAILED");
  process.exitCode = hasPassed ? 0 : 1;
} finally {
  await reaper.close();
}

/** The release that the cluster starts with, and the release that it is upgraded to. */
async function releases(): Promise<readonly [from: Release, to: Release]> {
  const sources = join(folder, "earlier");
  const tools = !values.sources && !values.short && !hasOnlyScenes;
  const earlier = await checkOut(commit, sources, { tools });
  if (!tools) return [earlier, present];
  say("building and packing both releases");
  return [
    await packAndInstall(earlier.name, sources, join(folder, "from")),
    await packAndInstall(present.name, root, join(folder, "to")),
  ];
}
