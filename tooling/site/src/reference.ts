import { globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { errorPages } from "../../../packages/cli/src/error-pages.ts";
import { metricsByArea } from "../../../packages/mosaik/src/operations/prometheus.ts";
import { entryPoints, pageOfEntryPoint, tasks } from "./api-tasks.ts";
import { moveLinks, pageOf, projectDocuments } from "./links.ts";
import { writeApi } from "./typedoc.ts";

const generated = "docs/reference/generated";

/**
 * Writes what the site takes from outside `docs/`: the API reference into `api/`, copies of the project's documents
 * into `project/`, and into `parts/` the text that other pages include.
 */
export async function writeReference(root: string): Promise<void> {
  rmSync(join(root, generated), { recursive: true, force: true });
  const read = (file: string): string => readFileSync(join(root, file), "utf8");
  const write = (name: string, text: string): void => {
    const path = join(root, generated, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
  };
  write("parts/errors.md", errorTable());
  write("parts/metrics.md", metricTables());
  write("parts/api.md", apiIndex());
  const [, whenNot = ""] = /^## When not to use it\n(.*?)^## /ms.exec(read("README.md")) ?? [];
  write("parts/when-not-to-use-it.md", whenNot.replaceAll("](docs/", "](/"));
  for (const path of globSync(projectDocuments, { cwd: root })) {
    const file = path.replaceAll("\\", "/");
    const page = `${pageOf(file)}`;
    write(page, moveLinks(read(file), file, `${generated}/${page}`));
  }
  await writeApi(root, join(root, generated, "api"));
}

function apiIndex(): string {
  const byTask = tasks.map(({ title, page }) => `- [${title}](/api/${page}.md)`);
  const byEntry = entryPoints.map((name) => `[\`${name}\`](/api/${pageOfEntryPoint(name)}.md)`);
  return `::: cards\n\n${byTask.join("\n")}\n\n:::\n\nBy entry point: ${byEntry.join(", ")}.\n`;
}

function errorTable(): string {
  const rows = [...errorPages].map(
    ([code, { meaning, hint }]) => `| \`${code}\` | ${cell(meaning)} | ${cell(hint)} |`,
  );
  return `| Code | Meaning | What to do |\n|---|---|---|\n${rows.join("\n")}\n`;
}

function metricTables(): string {
  const tables = Object.entries(metricsByArea()).map(([area, metrics]) => {
    const rows = metrics.map(
      ({ name, kind, unit, help, label }) =>
        `| \`${name}\` | ${kind} | ${unit} | ${cell(help)}${label === undefined ? "" : ` It has one series for each ${label}.`} |`,
    );
    return `## ${area}\n\n| Metric | Kind | Unit | Meaning |\n|---|---|---|---|\n${rows.join("\n")}\n`;
  });
  return tables.join("\n");
}

function cell(text: string): string {
  return text.replaceAll("|", "\\|").replaceAll("\n", " ");
}
