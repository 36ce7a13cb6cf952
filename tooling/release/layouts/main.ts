// Keeps the stored and the wire layouts from changing by accident. README.md has the rules.
//
//   pnpm layouts             writes report.txt, and checks it against released.txt
//   pnpm layouts --check     writes nothing, and also fails if report.txt is stale; a part of `pnpm check`
//   pnpm layouts --release   checks, and then makes the present lines the released ones; a part of `pnpm run version`
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { findBreaks } from "./compatibility.ts";
import { gates } from "./gates.ts";
import { formatLines, parseLines } from "./lines.ts";
import { releaseLayouts } from "./release.ts";
import { createReport } from "./report.ts";

const { values: flags } = parseArgs({
  options: { check: { type: "boolean" }, release: { type: "boolean" } },
});
const reportFile = join(import.meta.dirname, "report.txt");
const releasedFile = join(import.meta.dirname, "released.txt");

const { lines, omissions } = await createReport();
const report = formatLines(
  "The stored and the wire layouts. `pnpm layouts` writes this file.",
  lines,
);
const released = parseLines(readFileSync(releasedFile, "utf8"));
const problems = [...omissions, ...findBreaks(released, lines, gates)];

if (!flags.check && !flags.release) writeFileSync(reportFile, report);
else if (readFileSync(reportFile, "utf8") !== report)
  problems.push("report.txt is stale. Run `pnpm layouts`, read the diff, and commit it.");

if (problems.length > 0) {
  console.error(`${problems.join("\n\n")}\n\nThe rules are in tooling/release/layouts/README.md.`);
  process.exitCode = 1;
} else if (flags.release) {
  releaseLayouts(lines, readFileSync(join(import.meta.dirname, "gates.ts"), "utf8"));
}
