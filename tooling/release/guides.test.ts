// Integration tests run the programs of the guide to web frameworks from their files: see `loading.integration.test.ts` and
// `examples/frameworks.integration.test.ts`. This test keeps the page equal to those files.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { root } from "./src/workspace.ts";

const read = (...path: string[]): string => readFileSync(join(root, ...path), "utf8");
const page = read("docs/guides/web-frameworks.md");

it("the guide shows the tested program for Express", () => {
  const block = `\`\`\`ts\n${read("examples", "express-app.ts")}\`\`\``;
  expect(page).toContain(block);
});

it.each([
  ["NestJS", "nest", 1],
  ["Next.js", "next", 4],
])("the guide shows the tested files for %s", (name, project, count) => {
  const section = page.split(/^## /m).find((text) => text.startsWith(name)) ?? "";
  const blocks = [...section.matchAll(/^```ts\n(\/\/ Save as (\S+)\n.*?)^```$/gms)];
  expect(blocks).toHaveLength(count);
  for (const [, code, file = ""] of blocks)
    expect(code).toBe(read("tooling/release/projects", project, file));
});
