import { globSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve, sep } from "node:path";
import { type Example, examplesOf } from "./examples.ts";
import { programOf } from "./program.ts";

/** The root of the repository. */
export const root = resolve(import.meta.dirname, "../../..");

/** `DOCTEST=store/src/jobs vitest run tooling/doctest` checks only the files whose paths match that pattern. */
const only = new RegExp(process.env["DOCTEST"] ?? "");

/** True if all files are checked. */
export const isWhole = process.env["DOCTEST"] === undefined;

/** The pages and sources whose examples are checked, relative to the repository. */
export const files: readonly string[] = [
  "README.md",
  ...globSync("packages/*/README.md", { cwd: root }),
  ...globSync("docs/**/*.md", { cwd: root, exclude: ["docs/reference/generated/**"] }),
  ...globSync("packages/*/src/**/*.ts", { cwd: root }),
]
  .map((file) => file.replaceAll(sep, "/"))
  .filter((file) => !file.endsWith(".test.ts") && only.test(file))
  .sort();

/** An example, and the module that was generated from it. */
export interface Generated {
  readonly example: Example;
  /** The place of the example, as `file:line`. */
  readonly title: string;
  readonly path: string;
}

/** Empties `generated/<name>` and writes a module for each example into it. Each test file has its own folder. */
export async function generate(name: string): Promise<{ folder: string; modules: Generated[] }> {
  const folder = join(import.meta.dirname, "..", "generated", name);
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  const examples = files.flatMap((file) => examplesOf(root, file));
  const modules = examples.map(async (example, index) => {
    const path = join(folder, `example-${index}.ts`);
    writeFileSync(path, await programOf(example));
    return { example, title: `${example.file}:${example.line}`, path };
  });
  return { folder, modules: await Promise.all(modules) };
}
