/** @module-tag slow */

import { expect, test } from "vitest";
import { scenarios } from "./scenarios.ts";
import { simulate } from "./simulate.ts";

const title = "%s keeps the promises of its workload while the holders of its space are replaced";

async function expectPromisesKept(name: string): Promise<void> {
  const outcome = await simulate(scenarios.get(name) ?? [], 3);
  expect(outcome).toMatchObject({ violations: [], errors: [], counts: { drains: 2 } });
}

test.each(["workflows-placed"])(title, expectPromisesKept);

// A drain copies a whole space, whatever it holds. On every change, the test above drains one with a busy queue.
test.each(["queue-placed", "events-placed"])(title, { tags: "nightly" }, expectPromisesKept);
