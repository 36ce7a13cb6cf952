// Updates the reports in this folder. `pnpm api` builds the packages and then runs this program. With `--check`, which
// `pnpm check` passes, it changes nothing, and fails if a report is out of date.
import { existsSync } from "node:fs";
import { mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { join, relative } from "node:path";
import { root } from "../src/workspace.ts";
import { internalReports } from "./internal-reports.ts";
import { apiReports } from "./reports.ts";

const reports = await apiReports();
if (process.argv.includes("--check")) {
  for (const [file, text] of reports) {
    if (existsSync(file) && (await readFile(file, "utf8")) === text) continue;
    process.stderr.write(`${relative(root, file)} is out of date.\n`);
    process.exitCode = 1;
  }
  if (process.exitCode === 1) process.stderr.write("Run `pnpm api`, and commit the reports.\n");
} else {
  // A package that no longer has an `/internal` must lose its report.
  await rm(join(root, internalReports), { recursive: true, force: true });
  await mkdir(join(root, internalReports));
  for (const [file, text] of reports) await writeFile(file, text);
}
