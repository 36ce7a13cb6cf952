import { globSync, readFileSync } from "node:fs";
import { describe, expect, inject, it } from "vitest";
import { mutants, plantable, scenarioSeeds } from "./mutants.ts";
import { simulate } from "./simulation.ts";

/**
 * Seeds that found a bug. A change of the stories gives a seed another meaning, so each of these bugs is also planted in
 * mutants.ts or has a test of its own.
 */
const regressions: readonly (readonly [seed: number, bug: string])[] = [
  [35, "a replay was no longer live after a producer had closed"],
  [136, "a keeper restarted a group that had not come further anywhere else"],
  [319, "a group passed over items that a keeper was about to store"],
  [717, "a new group started after a run that a keeper was about to store"],
  [803, "a group passed over a run of a producer without a gap"],
  [1282, "a group passed over a run that its keeper had reached and not stored yet"],
  [1434, "a view took over a state that had passed the run that it was reading"],
  [2018, "a view forgot a late gap when it took over another state"],
  [2958, "a keeper that had been taken for dead was refused for a minute"],
];

// More seeds: pnpm sim streams --seeds 200
describe("streams, consumer groups, keepers and views keep their promises", () => {
  it.each([1, 8, 4, 2, 3].slice(0, inject("casesMax")))(
    "in the story of seed %i",
    async (seed) => {
      const { violations, counts } = await simulate(seed);
      expect(violations).toEqual([]);
      expect(counts["replayed"]).toBeGreaterThan(0);
    },
    60_000,
  );

  it.each(regressions)(
    "in the story of seed %i, which found that %s",
    async (seed) => expect((await simulate(seed)).violations).toEqual([]),
    60_000,
  );

  it.each(Object.entries(scenarioSeeds))("in the directed scenario %s", async (_, seed) =>
    expect((await simulate(seed)).violations).toEqual([]),
  );

  it("the same way whenever a seed is run", async () => {
    expect(await simulate(5)).toEqual(await simulate(5));
  }, 60_000);
});

it("every patch of a planted bug matches exactly one place in the sources", () => {
  const sources = plantable
    .flatMap((root) => globSync("**/*.ts", { cwd: root }).map((file) => root + file))
    .filter((file) => !/\.test\.ts$|[\\/](test|simulation)[\\/]/.test(file))
    .map((file) => readFileSync(file, "utf8"))
    .join("\0");
  const mismatches = mutants.flatMap(({ name, patches }) =>
    patches.filter(({ from }) => sources.split(from).length !== 2).map(() => name),
  );
  expect(mismatches).toEqual([]);
});
