// Adds a changeset that passes breaking changes on to the packages above. `pnpm run version` runs it before
// `changeset version`, in the root of the workspace.
//
// Changesets gives a package only a patch when a dependency breaks. But `mosaik` re-exports the packages below it, and
// the others take their types and services, so an ordinary update would bring the break into an application.
import { writeFile } from "node:fs/promises";
import { readChangesets } from "@changesets/read";
import { publishedPackages, withNeeds } from "../src/workspace.ts";

const packages = await publishedPackages(process.cwd());
const releases = (await readChangesets(process.cwd())).flatMap(({ releases }) => releases);

/** The smallest bump that takes a package out of the range `^version`. */
function breakingBump(name: string): "major" | "minor" {
  return packages.get(name)?.version.startsWith("0.") ? "minor" : "major";
}

const broken = new Set(
  releases
    .filter(({ name, type }) => type === "major" || type === breakingBump(name))
    .map(({ name }) => name),
);

for (const name of packages.keys()) {
  const causes = [...withNeeds(packages, name)].filter((need) => broken.has(need));
  if (broken.has(name) || causes.length === 0) continue;
  const summary = `This release includes the breaking changes of ${causes.join(", ")}.`;
  await writeFile(
    `.changeset/inherited-by-${name.replace("@mosaik/", "")}.md`,
    `---\n"${name}": ${breakingBump(name)}\n---\n\n${summary}\n`,
  );
}
