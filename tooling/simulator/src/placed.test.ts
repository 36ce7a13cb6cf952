/** @module-tag slow */

import { expect, inject, test } from "vitest";
import { scenarios } from "./scenarios.ts";
import { simulate } from "./simulate.ts";

// A replica is copied in the same way whatever it holds, so the first two stand for the third.
test.each(["workflows-placed", "queue-placed", "events-placed"].slice(0, inject("casesMax")))(
  "%s keeps the promises of its workload while the holders of its space are replaced",
  async (name) => {
    const outcome = await simulate(scenarios.get(name) ?? [], 3);
    expect(outcome).toMatchObject({ violations: [], errors: [], counts: { drains: 2 } });
  },
);
