import { globSync, readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { mutants, plantable } from "../simulation/mutants.ts";

it("every patch of a planted bug matches exactly one place in the sources", () => {
  const sources = plantable
    .flatMap((root) => globSync("**/*.ts", { cwd: root }).map((file) => root + file))
    .filter((file) => !/\.test\.ts$|[\\/](test|simulation)[\\/]/.test(file))
    .map((file) => readFileSync(file, "utf8"))
    .join("\n");
  const mismatches = mutants
    .flatMap(({ name, patches }) =>
      patches.map(({ from }) => ({ name, places: sources.split(from).length - 1 })),
    )
    .filter(({ places }) => places !== 1);
  expect(mismatches).toEqual([]);
});
