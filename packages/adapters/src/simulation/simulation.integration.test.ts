import { simulate } from "@mosaik/simulator";
import { expect, it } from "vitest";
import { webClients } from "./workload.ts";

it.each([1, 2, 3])(
  "web clients that move between failing servers miss nothing in silence (seed %i)",
  async (seed) => {
    const { violations, errors, counts } = await simulate([webClients], seed);
    expect([...errors, ...violations]).toEqual([]);
    expect(counts["recovered"]).toBeGreaterThan(0);
    expect(counts["itemEvents"]).toBeGreaterThan(0);
  },
);
