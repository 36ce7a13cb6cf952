/** @module-tag slow */

import { simulate } from "@mosaik/simulator";
import { expect, it } from "vitest";
import { machines } from "./workload.ts";

it.each([
  [2, ["fieldsRefusedByFolders", "freshReaders", "failedRuns", "slowRuns", "failedCommands"]],
  [9, ["refusals", "halts"]],
  [8, ["failingLeaders"]],
  [6, ["failingLeaders", "reluctantLeaders"]],
  [10, ["orderlyDeploys"]],
  [310898735, ["orderlyDeploys"]], // The leader hands over just after its last commit.
  [12, ["lateRollbacks", "earlyCommands", "newCommands", "fieldsRefusedByMembers"]],
])(
  "neither callers nor deploys change a machine's past (seed %i, with %j)",
  async (seed, situations) => {
    const { violations, errors, counts } = await simulate([machines], seed);
    expect([...errors, ...violations]).toEqual([]);
    for (const name of situations) expect(counts[name], name).toBeGreaterThan(0);
  },
);
