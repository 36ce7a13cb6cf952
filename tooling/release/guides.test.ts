// Integration tests run the programs of the framework guides from their files: see `loading.integration.test.ts` and
// `examples/frameworks.integration.test.ts`. This test keeps the pages equal to those files.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { root } from "./src/workspace.ts";

const read = (...path: string[]): string => readFileSync(join(root, ...path), "utf8");

it.each(["express", "fastify", "hono"])("the %s guide shows the program that is tested", (name) => {
  const block = `\`\`\`ts\n${read("examples", `${name}-app.ts`)}\`\`\``;
  expect(read("docs/guides", `${name}.md`)).toContain(block);
});

it.each([
  ["nestjs", "nest", 3],
  ["nextjs", "next", 4],
])("the %s guide shows the files that are tested", (name, project, count) => {
  const page = read("docs/guides", `${name}.md`);
  const blocks = [...page.matchAll(/^```ts\n(\/\/ Save as (\S+)\n.*?)^```$/gms)];
  expect(blocks).toHaveLength(count);
  for (const [, code, file = ""] of blocks)
    expect(code).toBe(read("tooling/release/projects", project, file));
});
