import { expect, it } from "vitest";
import { simulate } from "./simulation.ts";

it.each([1, 2, 3, 4, 5, 6, 7, 8, 9, 10])(
  "with hostile readers and faults, topics and presence keep their promises (seed %i)",
  async (seed) => {
    const { violations, counts } = await simulate(seed);
    expect(violations).toEqual([]);
    expect(counts["delivered"]).toBeGreaterThan(0);
  },
);

it("a paused registrar does not hold up the first subscribe while other nodes join", async () => {
  expect((await simulate(1271)).violations).toEqual([]);
});

it("100 kills and deploys leave no ghost", async () => {
  const { violations, counts } = await simulate(100);
  expect(violations).toEqual([]);
  expect(counts["endedRuns"]).toBe(100);
});

it("the same seed gives the same run", async () => {
  const traces: [string[], string[]] = [[], []];
  for (const trace of traces) await simulate(5, (line) => trace.push(line));
  expect(traces[1]).toEqual(traces[0]);
});
