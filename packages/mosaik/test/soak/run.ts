import { cpSync, mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { seededRandom } from "@mosaik/primitives";
import { createProcessReaper } from "@mosaik/testing/internal/processes";
import { audit, checkAlways } from "./audit.ts";
import { expectBallast, storeBallast } from "./ballast.ts";
import { Cluster } from "./cluster.ts";
import type { Release } from "./release.ts";
import type { SoakStory } from "./story.ts";
import { Witness } from "./witness.ts";

/** The release that all processes begin with, and the options that `main.ts` describes. */
interface SoakOptions {
  readonly release: Release;
  readonly seed: number;
  readonly minutes?: number;
  readonly faults?: readonly string[];
  readonly megabytes?: number;
  readonly history?: string | undefined;
}

interface SoakResult {
  readonly minutes: number;
  readonly violations: readonly string[];
  /** How often the workloads have done each thing. */
  readonly counts: Readonly<Record<string, number>>;
  /** How often each fault was played. */
  readonly faults: Readonly<Record<string, number>>;
}

/** Starts the processes of a story, plays it, and ends them. It prints its progress and the violations to stderr. */
export async function runSoak(story: SoakStory, options: SoakOptions): Promise<SoakResult> {
  const { release, seed, minutes = 0, faults = story.faults, megabytes = 0, history } = options;
  const folder = mkdtempSync(join(tmpdir(), "mosaik-soak-"));
  const reaper = createProcessReaper("soak of shared data", folder);
  const cluster = new Cluster(folder, seededRandom(seed), reaper, story, release);
  const { violations } = cluster.journal;
  const say = (line: string): void =>
    void process.stderr.write(`${(cluster.now / 1_000).toFixed(1)} s, ${line}\n`);
  const played = Object.fromEntries(faults.map((name) => [name, 0]));

  while (cluster.dataNodes.length < story.dataNodes)
    await cluster.addDataNode(story.founders(seed));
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

  return {
    minutes: Math.round(cluster.now / 6_000) / 10,
    violations,
    counts: Object.fromEntries([...cluster.counts].sort()),
    faults: played,
  };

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
      audit: () => audit(cluster, witness, history && `${history}.${++audits}`, say),
    });
    await expectBallast(cluster, megabytes);
  }
}
