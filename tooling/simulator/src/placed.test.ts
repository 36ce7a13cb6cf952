/** @module-tag slow */

import { expect, test } from "vitest";
import { scenarios } from "./scenarios.ts";
import { simulate } from "./simulate.ts";

test.each(["queue-placed", "workflows-placed", "events-placed"])(
  "%s keeps the promises of its workload while the holders of its space are replaced",
  async (name) => {
    const outcome = await simulate(scenarios.get(name) ?? [], 3);
    expect(outcome).toMatchObject({ violations: [], errors: [], counts: { drains: 2 } });
  },
);
