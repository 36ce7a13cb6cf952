// Updates the reports in this folder. `pnpm api` builds the packages and then runs this program.
import { mkdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { root } from "../src/workspace.ts";
import { internalReports } from "./internal-reports.ts";
import { apiReports } from "./reports.ts";

const reports = await apiReports();
// A package that no longer has an `/internal` must lose its report.
await rm(join(root, internalReports), { recursive: true, force: true });
await mkdir(join(root, internalReports));
for (const [file, text] of reports) await writeFile(file, text);
