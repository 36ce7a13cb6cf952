import { join } from "node:path";
import { expect, it } from "vitest";
import { readRepository } from "./src/repository.ts";
import { rules } from "./src/rules.ts";
import { formatViolation } from "./src/violation.ts";

// This is one test, because the parsed sources take 400 MB. In a variable of the module, they would stay in the worker,
// and slow down the garbage collection of every later test.
it("this repository follows all rules", async () => {
  const repository = await readRepository(join(import.meta.dirname, "..", ".."));
  const { files, modules, packages } = repository;
  expect(packages.get("@mosaik/primitives")?.folder).toBe("packages/primitives");
  expect(modules.get("packages/primitives/src/index.ts")?.kind).toBe("source");
  expect(files.has("LICENSE")).toBe(true);
  for (const [demand, rule] of Object.entries(rules))
    expect.soft(rule(repository).map(formatViolation), demand).toEqual([]);
});
