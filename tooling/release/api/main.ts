// Updates the reports in this folder. `pnpm api` builds the packages and then runs this program.
import { writeFile } from "node:fs/promises";
import { apiReports } from "./reports.ts";

for (const [file, text] of await apiReports()) await writeFile(file, text);
