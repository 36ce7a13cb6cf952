/** @module-tag slow */

import { movers, simulate } from "@mosaik/simulator";
import { expect, inject, it } from "vitest";
import { webStores } from "./stores-workload.ts";
import { webClients } from "./workload.ts";

it.each([2, 1, 3].slice(0, inject("seedsMax")))(
  "web clients that move between failing servers miss nothing in silence (seed %i)",
  async (seed) => {
    const { violations, errors, counts } = await simulate([webClients], seed);
    expect([...errors, ...violations]).toEqual([]);
    expect(counts["recovered"]).toBeGreaterThan(0);
    expect(counts["itemEvents"]).toBeGreaterThan(0);
  },
);

it.each([2, 1, 3].slice(0, inject("seedsMax")))(
  "no logout is undone, and no cache serves a value that was to be replaced (seed %i)",
  async (seed) => {
    const { violations, errors, counts } = await simulate([webStores], seed);
    expect([...errors, ...violations]).toEqual([]);
    for (const name of ["lateRequests", "refusedWrites", "cacheHits"]) {
      expect(counts[name], name).toBeGreaterThan(0);
    }
  },
);

// On every change, `gateway/spaces.test.ts` and `stores/spaces.test.ts` check moves, and the tests above
// check faults.
it.each([
  ["web clients", webClients, "replays", 12],
  ["stores", webStores, "cacheHits", 4],
] as const)(
  "the guarantees for %s hold while their data moves",
  { tags: "nightly" },
  async (_, workload, count, seed) => {
    const { violations, errors, counts } = await simulate([movers(), workload], seed);
    expect([...errors, ...violations]).toEqual([]);
    for (const name of [count, "moves"]) expect(counts[name], name).toBeGreaterThan(0);
  },
);
