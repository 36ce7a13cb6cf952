import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { readRepository } from "./src/repository.ts";
import { rules } from "./src/rules.ts";
import { formatViolation } from "./src/violation.ts";

const repository = await readRepository(join(import.meta.dirname, "..", ".."));

it("this repository is read: its packages, its sources and the rest", () => {
  const { files, modules, packages } = repository;
  expect(packages.get("@mosaik/primitives")?.folder).toBe("packages/primitives");
  expect(modules.get("packages/primitives/src/index.ts")?.kind).toBe("source");
  expect(files.has("LICENSE")).toBe(true);
});

describe("in this repository", () => {
  it.each(Object.entries(rules))("%s", (_demand, rule) => {
    expect(rule(repository).map(formatViolation)).toEqual([]);
  });
});
