import { rounded } from "../rounded.ts";
import { median } from "../statistics.ts";
import type { Subject } from "../subjects.ts";
import { labels } from "./labels.ts";
import { type Runs, valuesOf } from "./results.ts";

/** A case as Markdown: its heading, and a table with a row for each figure and a column for each side. */
export function caseSection(subject: Subject, name: string, runs: Runs): string {
  const headings: Readonly<Record<string, string>> = { ours: "mosaik", ...subject.sides };
  const keys = new Set(runs.flatMap((run) => Object.keys(run ?? {})));
  const cells = [...keys].map((key) => ({
    ...splitKey(key, Object.keys(headings)),
    text: formatSpread(valuesOf(runs, key)),
  }));
  const sides = [...new Set(cells.map(({ side }) => side))];
  const textsOf = (side: string, figure: string): string[] =>
    cells.filter((one) => one.side === side && one.figure === figure).map(({ text }) => text);

  const names = new Set(cells.map(({ figure }) => figure));
  const measured = [...names].filter((figure) => figure in labels || !/ratio$/i.test(figure));
  // A ratio stands beside the figure that it compares. `natsRatio` compares the first figure of the sides.
  const first = cells.find(({ side }) => side !== "ours")?.figure;
  const rows = measured.map((figure) => {
    const ratios = [`${figure}Ratio`, ...(figure === first ? ["ratio"] : [])];
    const texts = sides.map((side) => {
      const factors = ratios.flatMap((ratio) => textsOf(side, ratio)).map((text) => `**×${text}**`);
      return [...textsOf(side, figure), ...factors].join(" ");
    });
    return [labels[figure] ?? figure, ...texts];
  });
  const header = ["Figure", ...sides.map((side) => headings[side] ?? side)];
  const failures = runs.filter((run) => run === null).length;
  const parts = [`### ${titleOf(subject, name)} (\`${name}\`)`];
  if (failures > 0) parts.push(`This case failed in ${failures} of ${runs.length} runs.`);
  if (failures < runs.length) parts.push(alignedTable(header, rows));
  return parts.join("\n\n");
}

/** The median of sorted values, followed by the lowest and the highest value if they differ: `12 (9–14)`. */
function formatSpread(values: readonly number[]): string {
  const shown = values.map(formatNumber);
  if (shown.length === 0) return "no result";
  const middle = formatNumber(median(values));
  return shown[0] === shown.at(-1) ? middle : `${middle} (${shown[0]}–${shown.at(-1)})`;
}

/** A whole number with separators, or a fraction with three significant digits. */
export function formatNumber(value: number): string {
  const shown = Math.abs(value) >= 100 ? Math.round(value) : rounded(value);
  return shown.toLocaleString("en", { maximumFractionDigits: 6 });
}

/** Splits `natsP99us` into the side `nats` and the figure `p99us`. A figure without a side is ours. */
function splitKey(key: string, sides: readonly string[]): { side: string; figure: string } {
  const [side] = sides
    .filter((one) => key.startsWith(one) && !(key in labels))
    .sort((a, b) => b.length - a.length); // `redisSharded` before `redis`
  if (side === undefined) return { side: "ours", figure: key };
  return { side, figure: key.charAt(side.length).toLowerCase() + key.slice(side.length + 1) };
}

function titleOf({ titles }: Subject, name: string): string {
  const number = formatNumber(Number(/\d+/.exec(name)?.[0]));
  return titles[name.replace(/\d+/, "N")]?.replace(/\bN\b/, number) ?? name;
}

/** A Markdown table that is also readable in a terminal. All columns but the first are aligned to the right. */
function alignedTable(header: readonly string[], rows: readonly (readonly string[])[]): string {
  const widths = header.map((_, at) =>
    Math.max(...[header, ...rows].map((row) => row[at]?.length ?? 0)),
  );
  const rule = widths.map((width, at) => (at === 0 ? "-" : ":").padStart(width, "-"));
  const line = (row: readonly string[]): string => {
    const padded = widths.map((width, at) =>
      at === 0 ? row[at]?.padEnd(width) : row[at]?.padStart(width),
    );
    return `| ${padded.join(" | ")} |`;
  };
  return [header, rule, ...rows].map(line).join("\n");
}
