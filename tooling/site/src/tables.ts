import { errorPages } from "../../../packages/cli/src/error-pages.ts";
import { metricsByArea } from "../../../packages/mosaik/src/operations/prometheus.ts";

/** The table of `docs/reference/errors.md`. */
export function errorTable(): string {
  const rows = [...errorPages].map(([code, { meaning, hint }]) => [`\`${code}\``, meaning, hint]);
  return table(["Code", "Meaning", "What to do"], rows);
}

/** The sections of `docs/reference/metrics.md`. */
export function metricTables(): string {
  const sections = Object.entries(metricsByArea()).map(([area, metrics]) => {
    const rows = metrics.map(({ name, kind, unit, help, label }) => [
      `\`${name}\``,
      kind,
      unit,
      label === undefined ? "" : `\`${label}\``,
      help,
    ]);
    return `## ${area}\n\n${table(["Metric", "Kind", "Unit", "Label", "Meaning"], rows)}`;
  });
  return sections.join("\n\n");
}

/** Formats a Markdown table. */
export function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const escaped = (cell: string): string => cell.replaceAll("|", "\\|").replaceAll("\n", " ");
  const line = (cells: readonly string[]): string => `| ${cells.map(escaped).join(" | ")} |`;
  return [line(head), `|${"---|".repeat(head.length)}`, ...rows.map(line)].join("\n");
}
