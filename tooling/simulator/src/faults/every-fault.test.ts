/** @module-tag slow */

import { expect, test } from "vitest";
import { data } from "../../../../packages/store/test/simulation/workload.ts";
import { simulateAndForget } from "../campaign.ts";
import type { Workload } from "../workload.ts";
import { type FaultName, faultCountKey, faultNames } from "./index.ts";

/** How long each fault lasts, in milliseconds. It is enough for an election. */
const faultMs = 2_500;
/** A fault may draw a victim that it must spare, such as the leader for a clone. */
const attemptsMax = 20;

/** A cluster that allows a fault, and has no others. */
function conditionsFor(name: FaultName): Workload["conditions"] {
  const seeds = name === "new-addresses" ? "name" : "addresses";
  return () => ({ dataNodes: 3, isDurable: true, snapshotEntries: 10, seeds, stormMs: faultMs });
}

/** Inflicts a fault until it has really occurred. */
function inflicting(name: FaultName): Workload {
  return {
    name: "one fault",
    plan: () => name,
    conditions: conditionsFor(name),
    plantedBugs: [],
    create: (sim) => ({
      start: async () => {},
      act: async () => {
        for (let left = attemptsMax; left > 0 && !sim.counts[faultCountKey(name)]; left--) {
          await sim.sleep(500);
          await sim.untilSettled();
          await sim.inflict(name, { ms: faultMs });
        }
      },
      settle: async () => {},
      check: () => [],
    }),
  };
}

test.each(faultNames)(
  "data nodes and clients keep their promises under the fault %s",
  async (name) => {
    const workloads = [inflicting(name), { ...data, conditions: conditionsFor(name) }];
    // The seed only varies what the clients do.
    const outcome = await simulateAndForget(workloads, faultNames.indexOf(name) + 1);
    expect(outcome).toMatchObject({
      violations: [],
      errors: [],
      counts: { [faultCountKey(name)]: 1 },
    });
  },
);
