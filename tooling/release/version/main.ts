// Prepares `changeset version`. `pnpm run version` runs this program first, in the root of the workspace.
//
// It refuses changes behind `/internal` that could break an older dependent, adds the changesets that release the
// packages above, and keeps the reports of `/internal` for the next release to compare with.
import { existsSync } from "node:fs";
import { cp, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { readChangesets } from "@changesets/read";
import { internalReports, releasedReports, reportFile } from "../api/internal-reports.ts";
import { publishedPackages } from "../src/workspace.ts";
import { brokenPackages, inheritedChangesets } from "./inherited.ts";
import { unexplainedChanges } from "./internal-changes.ts";

const packages = await publishedPackages(process.cwd());
const changesets = await readChangesets(process.cwd());
const inherited = inheritedChangesets(packages, changesets);
const broken = brokenPackages(packages, [...changesets, ...inherited.values()]);

/** A package has no report if it has no `/internal`, and no released report until it has been published. */
async function readReport(folder: string, name: string): Promise<string> {
  const file = join(folder, reportFile(name));
  return existsSync(file) ? readFile(file, "utf8") : "";
}

const refusals: string[] = [];
for (const name of packages.keys()) {
  if (broken.has(name)) continue;
  const released = await readReport(releasedReports, name);
  const present = await readReport(internalReports, name);
  const lost = unexplainedChanges(name, { released, present }, changesets);
  if (lost.length === 0) continue;
  const declarations = new Set(lost.map(({ declaration }) => `\`${declaration}\``));
  refusals.push(
    `These lines of ${name}/internal were removed or changed since the last release:`,
    ...lost.map(({ text }) => `  ${text}`),
    `Restore them, give ${name} a breaking changeset, or write in one of its changesets:`,
    `  Older dependents still work despite ${[...declarations].join(", ")}, because …\n`,
  );
}
if (refusals.length > 0) {
  process.stderr.write(`${refusals.join("\n")}\nNo version was changed.\n`);
  process.exit(1);
}

for (const [name, { releases, summary }] of inherited) {
  const bumps = releases.map((one) => `"${one.name}": ${one.type}\n`).join("");
  await writeFile(
    `.changeset/inherited-by-${name.replace("@mosaik/", "")}.md`,
    `---\n${bumps}---\n\n${summary}\n`,
  );
}
await rm(releasedReports, { recursive: true, force: true });
await cp(internalReports, releasedReports, { recursive: true });
