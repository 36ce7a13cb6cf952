import { globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { errorPages } from "../../../packages/cli/src/error-pages.ts";
import { metricsByArea } from "../../../packages/operations/src/prometheus.ts";
import { apiOf } from "./api.ts";

/** Writes the pages of the reference that are made from the code. */
export function writeReference(root: string): void {
  const folder = join(root, "docs", "reference", "generated");
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  const write = (name: string, text: string): void =>
    writeFileSync(join(folder, `${name}.md`), text);
  write("errors", errorTable());
  write("metrics", metricTables());
  const packages = globSync("packages/*", { cwd: root })
    .map((path) => basename(path))
    .sort();
  const pages = apiOf(root, packages);
  for (const name of packages) {
    const readme = readFileSync(join(root, "packages", name, "README.md"), "utf8");
    const api = pages.get(name);
    write(
      name,
      api === undefined
        ? readme
        : `${readme}\n[All names of the package](/reference/api-${name}.md)\n`,
    );
    if (api !== undefined) write(`api-${name}`, api);
  }
}

function errorTable(): string {
  const rows = [...errorPages].map(
    ([code, { meaning, hint }]) => `| \`${code}\` | ${cell(meaning)} | ${cell(hint)} |`,
  );
  return `| code | meaning | what to do |\n|---|---|---|\n${rows.join("\n")}\n`;
}

function metricTables(): string {
  const tables = Object.entries(metricsByArea()).map(([area, metrics]) => {
    const rows = metrics.map(
      ({ name, kind, unit, help, label }) =>
        `| \`${name}\` | ${kind} | ${unit} | ${cell(help)}${label === undefined ? "" : ` One for each ${label}.`} |`,
    );
    return `## ${area}\n\n| metric | kind | unit | |\n|---|---|---|---|\n${rows.join("\n")}\n`;
  });
  return tables.join("\n");
}

function cell(text: string): string {
  return text.replaceAll("|", "\\|").replaceAll("\n", " ");
}
