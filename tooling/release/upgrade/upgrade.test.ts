import { mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createProcessReaper } from "@mosaik/testing/processes";
import { expect, test } from "vitest";
import { Cluster } from "./cluster.ts";
import { baseline, checkOut, findCommit, present } from "./releases.ts";
import { shortPlan, upgrade } from "./upgrade.ts";

/** Time under load between two restarts, ms. */
const loadMs = 500;
/** Time between two writes of a member to a collection, ms. */
const pauseMs = 200;

// Pauses are left to `pnpm upgrade-test`: a machine full of tests lets members wait, and elect new leaders.
test("members of the last release are upgraded, and one goes back, without a loss", async () => {
  const folder = await mkdtemp(join(tmpdir(), "mosaik-upgrade-"));
  const reaper = createProcessReaper("upgrade test", folder);
  try {
    const commit = await findCommit(await baseline());
    // A clone without history only shows that members can be replaced.
    const from = commit === undefined ? present : await checkOut(commit, join(folder, "earlier"));
    const cluster = new Cluster(folder, reaper, pauseMs);
    const { steps } = await upgrade(cluster, { from, to: present, plan: shortPlan, loadMs });
    expect(steps.map(({ step, lost }) => ({ step, lost }))).toEqual(
      [present, present, from].map(({ name }, at) => ({
        step: `member-${at === 0 ? 1 : 2} to ${name}`,
        lost: [],
      })),
    );
  } finally {
    await reaper.close();
  }
}, 600_000);
