// Updates the report of the size of a page, or with `--check` fails if it is stale. Both need the built packages.
// `pnpm api` builds them and then runs this program.
import { readFile, writeFile } from "node:fs/promises";
import { join, relative, sep } from "node:path";
import { bytesByPart } from "./src/bundle.ts";

const file = join(import.meta.dirname, "page-size.txt");
const page = join(import.meta.dirname, "src", "data-client.ts");
const packages = join(import.meta.dirname, "..", "..", "packages");

const heading = `# The minified code of a page that uses a map (src/data-client.ts), before
# compression. \`pnpm api\` writes this file. The limit for the compressed page
# is in tooling/release/installed.integration.test.ts.`;

/** The folder of the package that a module belongs to, or "libraries". */
function partOf(path: string): string {
  const [folder, inside] = relative(packages, path).split(sep);
  return folder !== undefined && inside === "dist" ? folder : "libraries";
}

process.env["NODE_ENV"] = "production"; // Libraries have larger parts for development.
const sizes = await bytesByPart(page, partOf);
// Whole kilobytes leave small changes alone. There is no total, and the lines do not touch, so that git can merge
// changes to different packages.
const lines = [...sizes].map(([part, bytes]) => `${part}: ${Math.round(bytes / 1e3)} kB`).sort();
const report = `${[heading, ...lines].join("\n\n")}\n`;

if (process.argv.includes("--check")) {
  const recorded = await readFile(file, "utf8");
  if (recorded !== report) {
    const changed = lines.filter((line) => !recorded.split("\n").includes(line));
    const advice = "Run `pnpm api`, and commit tooling/bundle/page-size.txt.";
    console.error(["The size of a page has changed.", ...changed, advice].join("\n"));
    process.exitCode = 1;
  }
} else {
  await writeFile(file, report);
}
