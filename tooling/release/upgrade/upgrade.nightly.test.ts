import { mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createProcessReaper } from "@mosaik/testing/internal/processes";
import { expect, test } from "vitest";
import { Cluster } from "./cluster.ts";
import { next, present } from "./releases.ts";
import { upgrade, wholePlan } from "./upgrade.ts";

/** Time under load between two restarts, ms. */
const loadMs = 500;
/** Time between two writes of a member to a collection, ms. */
const pauseMs = 200;

// Pauses are left to `pnpm upgrade-test`: a machine full of tests lets members wait, and elect new leaders.
test("members are upgraded to a next release, and one goes back on the way, without a loss", async () => {
  const folder = await mkdtemp(join(tmpdir(), "mosaik-upgrade-"));
  const reaper = createProcessReaper("upgrade test", folder);
  try {
    const cluster = new Cluster(folder, reaper, pauseMs);
    const levels: number[] = [];
    const onStep = (): void => void levels.push(Math.max(...cluster.levels));
    const { steps } = await upgrade(cluster, {
      from: present,
      to: next,
      plan: wholePlan,
      loadMs,
      onStep,
    });
    expect(steps.map(({ step, lost }) => [step, lost])).toEqual([
      ["member-1 to next", []],
      ["member-2 to next", []],
      ["member-2 to present", []],
      ["member-2 to next", []],
      ["member-3 to next", []],
    ]);
    // The group uses the features of the next release only once its last member has been upgraded.
    expect(levels.slice(0, -1)).toEqual([1, 1, 1, 1]);
    await expect.poll(() => cluster.levels).toEqual([2, 2, 2]);
  } finally {
    await reaper.close();
  }
}, 600_000);
