import { mkdirSync, writeFileSync } from "node:fs";
import { arch, cpus, platform, totalmem } from "node:os";
import { join } from "node:path";

type Json = Readonly<Record<string, unknown>>;

/** A figure of ours, divided by that of another program. */
interface Ratio {
  readonly name: string;
  readonly value: number;
}

/** A run, to be shown on a page. */
export interface Run {
  readonly bench: string;
  readonly command: string;
  /** Its end. */
  readonly at: Date;
  /** The programs that ours was compared with, and their versions. */
  readonly peers: readonly string[];
  /** The lines that `--json` prints, one for each case. */
  readonly outcomes: readonly Json[];
}

/** Writes the page of a run and its picture to a folder; returns the path of the page. */
export function writePage(folder: string, run: Run): string {
  const name = `${run.at.toISOString().slice(0, 10)}-${run.bench}`;
  const ratios = run.outcomes.flatMap(ratiosOf);
  mkdirSync(folder, { recursive: true });
  if (ratios.length > 0) writeFileSync(join(folder, `${name}.svg`), draw(ratios));
  const path = join(folder, `${name}.md`);
  writeFileSync(path, pageOf(run, ratios.length > 0 ? `${name}.svg` : undefined));
  return path;
}

function pageOf({ bench, command, at, peers, outcomes }: Run, picture: string | undefined): string {
  const [processor] = cpus();
  const gigabytes = Math.round(totalmem() / 2 ** 30);
  const machine = `${cpus().length} × ${processor?.model.trim()}, ${gigabytes} GiB, ${platform()} ${arch()}, Node ${process.version}`;
  return `# Benchmark of ${at.toISOString().slice(0, 10)}: ${bench}

\`${command}\` on ${machine}.${peers.length > 0 ? ` Beside ${peers.join(", ")}.` : ""}

${picture === undefined ? "" : `![What ours does, divided by what the others do](${picture})\n\n`}| case | figures |
|---|---|
${outcomes.map((outcome) => `| ${outcome["case"]} | ${figuresOf(outcome)} |`).join("\n")}
`;
}

/** The figures of a case in one line: those of each side, or all that it has. */
function figuresOf({ bench: _, case: __, ...outcome }: Json): string {
  if (!("ours" in outcome)) return flat(outcome).join(", ");
  const { ours, unit, p50us, p99us, ratios } = outcome;
  const others = Object.entries({ ...numbers(outcome["ceilings"]), ...numbers(outcome["peers"]) });
  const latency = p50us == null ? [] : [`p50 ${format(p50us)} µs`, `p99 ${format(p99us)} µs`];
  const compared = others.map(([name, value]) => {
    const ratio = numbers(ratios)[name];
    return `${name} ${format(value)}${ratio === undefined ? "" : ` (${ratio} ×)`}`;
  });
  return [`ours ${format(ours)} ${unit}`, ...compared, ...latency].join(", ");
}

function flat(outcome: Json): string[] {
  return Object.entries(outcome).flatMap(([name, value]) =>
    typeof value === "object" && value !== null ? [] : [`${name} ${format(value)}`],
  );
}

function ratiosOf(outcome: Json): Ratio[] {
  const within = Object.entries(numbers(outcome["ratios"]));
  const own = Object.entries(outcome).flatMap(([name, value]) => {
    const of = /^(?!cpu|p99|time)(\w+)Ratio$/.exec(name)?.[1]; // those are costs, not rates beside a peer
    return of === undefined || typeof value !== "number" ? [] : [[of, value] as const];
  });
  return [...within, ...own].map(([of, value]) => ({ name: `${outcome["case"]} ÷ ${of}`, value }));
}

function numbers(value: unknown): Readonly<Record<string, number>> {
  return typeof value === "object" && value !== null ? (value as Record<string, number>) : {};
}

function format(value: unknown): string {
  return typeof value === "number" ? value.toLocaleString("en") : String(value);
}

const line = { height: 22, names: 250, bars: 330, top: 40 };

/** Bars from 1 to each ratio, on a logarithmic scale: those of what is faster than others go to the right. */
function draw(ratios: readonly Ratio[]): string {
  const most = Math.max(2, ...ratios.map(({ value }) => Math.max(value, 1 / value)));
  const middle = line.names + line.bars / 2;
  const x = (value: number): number =>
    middle + (Math.log(value) / Math.log(most)) * (line.bars / 2);
  const bars = ratios.map(({ name, value }, at) => {
    const y = line.top + at * line.height;
    const [from, to] = [Math.min(x(1), x(value)), Math.max(x(1), x(value))];
    return `<text x="${line.names - 8}" y="${y + 12}" text-anchor="end">${name}</text>
<rect class="${value < 1 ? "less" : "more"}" x="${from.toFixed(1)}" y="${y}" width="${Math.max(1, to - from).toFixed(1)}" height="16"/>
<text x="${line.names + line.bars + 12}" y="${y + 12}">${value} ×</text>`;
  });
  const height = line.top + ratios.length * line.height + 10;
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${line.names + line.bars + 80} ${height}" role="img" aria-labelledby="t">
<title id="t">What ours does, divided by what the others do</title>
<style>
text{font:12px system-ui,sans-serif;fill:#1f2328}
.back{fill:#f6f8fa}
.more{fill:#0969da}
.less{fill:#bc4c00}
path{stroke:#59636e}
@media(prefers-color-scheme:dark){text{fill:#e6edf3}.back{fill:#161b22}.more{fill:#4493f8}.less{fill:#f0883e}path{stroke:#9198a1}}
</style>
<rect class="back" width="100%" height="100%" rx="8"/>
<text x="${middle}" y="20" text-anchor="middle">the same</text>
<path d="M${middle} 28V${height - 6}"/>
${bars.join("\n")}
</svg>
`;
}
