// Our own code is checked against the sources. This test reads the built declarations, which lack what is internal.
import { globSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { tools } from "../../scripts/tools.ts";
import { run } from "../src/run.ts";
import { root } from "../src/workspace.ts";
import { entryPoints } from "./entry-points.ts";

const timeout = 300_000;

test("the declarations compile, hide the wiring, and have all that the examples use", {
  timeout,
}, async () => {
  const files = [
    ...(await entryPoints()).map(({ types }) => types),
    join(root, "tooling/release/projects/types/wiring.ts"),
    join(root, "tooling/release/projects/types/inference.ts"),
    ...globSync(join(root, "examples/*.ts")).filter((file) => !file.endsWith(".test.ts")),
  ];
  const flags =
    "--ignoreConfig --noEmit --strict --module nodenext --target esnext --types node --allowImportingTsExtensions --checkers 1";
  expect(await run(process.execPath, [tools.tsc, ...flags.split(" "), ...files])).toBe("");
});
