/** @module-tag slow */

import { inBatches } from "@mosaik/primitives/internal";
import { expect, test } from "vitest";
import { data } from "../../../../packages/store/test/simulation/workload.ts";
import type { Conditions } from "../conditions.ts";
import { simulate } from "../simulate.ts";
import type { Workload } from "../workload.ts";
import { type FaultName, faultCountKey, faultNames } from "./index.ts";

/** How long each fault lasts, in milliseconds. It is enough for an election. */
const faultMs = 2_500;
/** A fault may draw a victim that it must spare, such as the leader for a clone. */
const attemptsMax = 20;

/** The faults that get a cluster to themselves, with what they need there. The others share clusters, which is cheaper. */
const solitary: Partial<Record<FaultName, Partial<Conditions>>> = {
  "new-addresses": { seeds: "name" },
  // These go on only while the storm does.
  "short-pauses": { stormMs: faultMs },
  deploy: { stormMs: 2 * faultMs },
  "deploy-kill": { stormMs: 2 * faultMs },
  // The damage may go unnoticed, so no other copy may be given up after it.
  corrupt: {},
  // These may take writes back, which would excuse the faults before them.
  restore: {},
  recover: {},
};

const clusters = [
  ...Array.from(
    inBatches(
      faultNames.filter((name) => !solitary[name]),
      { itemsMax: 8 },
    ),
    (names) => ({ names, needs: {} }),
  ),
  ...faultNames
    .filter((name) => solitary[name])
    .map((name) => ({ names: [name], needs: solitary[name] })),
].map((cluster, at) => [cluster.names.join(", "), { ...cluster, seed: at + 1 }] as const);

/** Inflicts one fault after the other, each until it has really occurred. */
function inflicting(names: readonly FaultName[]): Workload {
  return {
    name: "faults in turn",
    plan: () => names,
    conditions: () => ({ stormMs: 0 }),
    plantedBugs: [],
    create: (sim) => ({
      start: async () => {},
      act: async () => {
        for (const name of names) {
          for (let left = attemptsMax; left > 0 && !sim.counts[faultCountKey(name)]; left--) {
            await sim.sleep(500);
            await sim.untilSettled();
            await sim.inflict(name, { ms: faultMs });
          }
        }
      },
      settle: async () => {},
      check: () => [],
    }),
  };
}

test.each(clusters)(
  "data nodes and clients keep their promises under %s",
  async (_, { names, needs, seed }) => {
    const conditions = () => ({ snapshotEntries: 40, stormMs: 0, ...needs });
    const outcome = await simulate([inflicting(names), { ...data, conditions }], seed);
    expect(outcome).toMatchObject({ violations: [], errors: [] });
    const missing = names.filter((name) => !outcome.counts[faultCountKey(name)]);
    expect(missing).toEqual([]);
  },
);
