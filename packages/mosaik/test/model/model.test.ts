import { globSync, readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { mutants as quotaMutants } from "../quota/mutants.ts";
import { mutants, plantable } from "./mutants.ts";
import { simulate } from "./simulation.ts";

// More seeds: pnpm sim data --seeds 200
describe("data nodes and clients keep their promises", () => {
  // Seed 33 isolates and pauses the leader while a queue has a schedule.
  it.each([1, 2, 3, 33])(
    "under the faults of seed %i",
    async (seed) => {
      const { violations, counts } = await simulate(seed);
      expect(violations).toEqual([]);
      expect(counts["faults"]).toBeGreaterThan(0);
    },
    60_000,
  );

  it("the same way whenever a seed is run", async () => {
    expect(await simulate(5)).toEqual(await simulate(5));
  }, 60_000);
});

it("every patch of a planted bug matches exactly one place in the sources", () => {
  const sources = plantable
    .flatMap((root) => globSync("**/*.ts", { cwd: root }).map((file) => root + file))
    .filter((file) => !file.endsWith(".test.ts"))
    .map((file) => readFileSync(file, "utf8"))
    .join("\0");
  const mismatches = [...mutants, ...quotaMutants].flatMap(({ name, patches }) =>
    patches.filter(({ from }) => sources.split(from).length !== 2).map(() => name),
  );
  expect(mismatches).toEqual([]);
});
