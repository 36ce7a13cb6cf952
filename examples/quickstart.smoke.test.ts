import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { checkQuickstart } from "./check-quickstart.ts";

const file = join(import.meta.dirname, "quickstart.ts");

test.each([
  ["README.md", "hello-stream.ts"],
  ["README.md", "seats.ts"],
  ["README.md", "sales.ts"],
  ["docs/README.md", "hello-stream.ts"],
  ["docs/README.md", "seats.ts"],
  ["docs/README.md", "sales.ts"],
  ["docs/start.md", "quickstart.ts"],
])("%s shows %s, letter for letter", (page, program) => {
  const read = (...path: string[]) => readFileSync(join(import.meta.dirname, ...path), "utf8");
  expect(read("..", page)).toContain(`\n${read(program)}\`\`\``);
});

test("no mail is lost when a worker is killed, nor when the data node is", (context) =>
  checkQuickstart(context, [process.execPath, "--conditions=mosaik-source", file], 45_356));
