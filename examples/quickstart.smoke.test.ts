import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { checkQuickstart } from "./check-quickstart.ts";

const file = join(import.meta.dirname, "quickstart.ts");

test.each(["README.md", "docs/start.md"])("%s shows this program, letter for letter", (page) => {
  const text = readFileSync(join(import.meta.dirname, "..", page), "utf8");
  expect(text).toContain(`\`\`\`ts\n${readFileSync(file, "utf8")}\`\`\``);
});

test("no mail is lost when a worker is killed, nor when the data node is", (context) =>
  checkQuickstart(context, [process.execPath, "--conditions=mosaik-source", file], 45_356));
