// These pages are read in the repository as well as on the site, so their generated parts are committed.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { commandSections } from "./src/commands.ts";
import { defaultTables } from "./src/defaults.ts";
import { moveLinks } from "./src/links.ts";
import { generatedPart } from "./src/manual.ts";
import { guaranteeSections, promiseSections } from "./src/promises.ts";
import { errorTable, metricTables } from "./src/tables.ts";

const root = join(import.meta.dirname, "../..");

function whenNotToUseIt(): string {
  const readme = readFileSync(join(root, "README.md"), "utf8");
  const [, section = ""] = /^## When not to use it\n(.*?)^## /ms.exec(readme) ?? [];
  return moveLinks(section.trim(), "README.md", "docs/README.md");
}

test.each([
  ["docs/reference/errors.md", errorTable],
  ["docs/reference/metrics.md", metricTables],
  ["docs/reference/defaults.md", defaultTables],
  ["docs/reference/commands.md", commandSections],
  ["docs/reference/promises.md", promiseSections],
  ["docs/guarantees.md", guaranteeSections],
  ["docs/README.md", whenNotToUseIt],
])("the generated part of %s is current (vitest -u writes it)", async (file, generate) => {
  const path = join(root, file);
  const page = readFileSync(path, "utf8");
  expect(page.match(generatedPart)).toHaveLength(1);
  await expect(page.replace(generatedPart, () => `\n${generate()}\n\n`)).toMatchFileSnapshot(path);
});
