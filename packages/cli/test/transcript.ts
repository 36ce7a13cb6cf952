import { expect } from "vitest";
import type { ClusterNode } from "./cluster.ts";
import { emptyFolder, type Invoked, type InvokeOptions, invoke } from "./invoke.ts";

const times =
  "rttMs|uptimeMs|behindMs|clockAheadMs|tookMs|epoch|minMs|meanMs|maxMs|items|filtered|bytes|itemsPerSecond|term|committed|" +
  "commitsPerSecond|sequence|celsius|calls|callsPerSecond|bytesPerSecond|p50Ms|p99Ms|exp|iat|" +
  "token|watches|leases|usedBytes|limitBytes|capacityBytes|refusedSends";

/** Numbers in table cells. */
const cells = /(?<= {2})(\d+% of )?\d+( [kMG]?B)?(?= {2}|$)/gm;

/** A node with a stable name. */
type Named = Pick<ClusterNode, "name" | "peer">;

/** The cluster in which commands run, if any. */
export interface Site {
  readonly nodes: readonly Named[];
  /** Options that join it. */
  readonly join: readonly string[];
}

/** For commands without a network. */
export const nowhere: Site = { nodes: [], join: [] };

/** A run of a command. */
export interface Run extends InvokeOptions {
  readonly args: readonly string[];
  /** Selects the output that is shown. Default: all. */
  readonly show?: (out: string) => string;
  /** Sorts lines, for output without a fixed order. */
  readonly sorted?: true;
}

/**
 * Compares the transcripts of a command with its golden file. Runs use a terminal; the first run is
 * repeated with `--json`, unless one run has that option.
 */
export async function golden(
  site: Site,
  name: string,
  ...given: readonly (Run | readonly string[])[]
): Promise<void> {
  const runs = given.map((one): Run => ("args" in one ? one : { args: one }));
  const transcripts: string[] = [];
  // The terminal is so wide that nothing wraps, because line breaks would depend on the lengths of paths and ports.
  for (const one of runs) transcripts.push(await transcript(site, { columns: 1_000, ...one }));
  const [first] = runs;
  if (first !== undefined && !runs.some(({ args }) => args.includes("--json"))) {
    const args = withOptions(first.args, ["--json"]);
    transcripts.push(await transcript(site, { ...first, args }));
  }
  await expect(transcripts.join("\n")).toMatchFileSnapshot(`golden/${name}.txt`);
}

/** The transcript of a command, without values that differ between runs. */
async function transcript(site: Site, run: Run): Promise<string> {
  const shown = run.args.map((arg) => (/[\s"{]/.test(arg) ? `'${arg}'` : arg)).join(" ");
  const args = run.args.includes("--network") ? run.args : withOptions(run.args, site.join);
  const env = { NO_COLOR: "1", ...run.env };
  const invoked = await invoke(args, { ...run, env });
  return `$ mosaik ${normalised(shown, site.nodes)}\n${text(site, run, withoutRepeated(invoked, args))}`;
}

/** Removes the connection options that advised commands repeat, since a transcript does not show how a site is joined. */
function withoutRepeated(invoked: Invoked, args: readonly string[]): Invoked {
  const isRepeated = /^--(network|seed|authority|(secret|read-key|key|ticket)-file|authority-key)$/;
  const repeated = args.flatMap((arg, at) =>
    isRepeated.test(arg) ? [` ${arg} ${args[at + 1]}`] : [],
  );
  const strip = (output: string): string =>
    output.replaceAll(/\bmosaik [a-z].*/g, (rest) =>
      repeated.reduce((left, option) => left.replaceAll(option, ""), rest),
    );
  return { ...invoked, out: strip(invoked.out), err: strip(invoked.err) };
}

/** Inserts options before `--`, since the arguments after it belong to another command. */
function withOptions(args: readonly string[], options: readonly string[]): readonly string[] {
  const at = args.includes("--") ? args.indexOf("--") : args.length;
  return args.toSpliced(at, 0, ...options);
}

/** The output and exit code of a command. */
function text(site: Site, { show = String, sorted }: Run, { exitCode, out, err }: Invoked): string {
  // A terminal does not keep a line of progress that was cleared.
  const kept = err
    .split("\n")
    .map((line) => line.split("\r\u001b[2K").at(-1))
    .join("\n");
  const side = kept === "" ? "" : `--- stderr\n${normalised(kept, site.nodes)}`;
  const lines = normalised(show(out), site.nodes).match(/.*\n/g) ?? [];
  return `${(sorted ? lines.sort() : lines).join("")}${side}exit ${exitCode}\n`;
}

/** Replaces ids by names, and times, ports, numbers and repeated spaces by placeholders. */
export function normalised(text: string, nodes: readonly Named[]): string {
  let clean = text;
  for (const { name, peer } of nodes) {
    const defaultName = new RegExp(`[\\w.-]+@[\\w.-]+/${peer.slice(0, 4)}\\b`, "g");
    clean = clean.replaceAll(defaultName, `${name}…`);
    clean = clean.replaceAll(peer, `<${name}>`).replaceAll(peer.slice(0, 8), name);
  }
  return clean
    .replaceAll(emptyFolder, "<folder>")
    .replaceAll(/mosaik:[\w-]{40,}/g, "<invite>")
    .replaceAll(/"revocation":"[\w-]+"/g, '"revocation":"<revocation>"')
    .replaceAll(process.version.slice(1), "NODE")
    .replaceAll(`${process.platform}-${process.arch}`, "PLATFORM")
    .replaceAll(/\beyJ[\w-]+\.[\w-]+\.[\w-]+/g, "<ticket>")
    .replaceAll(/\bmosaik-key:[0-9a-f]{32}\b/g, "<group key>")
    .replaceAll(/\b[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}\b/g, "<uuid>")
    .replaceAll(/(?<=: )\d+(\.\d+)? k?B\b/g, "SIZE")
    .replaceAll(new RegExp(`"(${times})":-?[\\d.e+-]+`, "g"), '"$1":0')
    .replaceAll(/\b\d+(\.\d+)? (ms|s|min|h)\b/g, "TIME")
    .replaceAll(/\b\d\d:\d\d:\d\d\.\d{3}\b/g, "CLOCK")
    .replaceAll(/\b\d+ [kM]?B\/s/g, "N B/s")
    .replaceAll(/\b\d+( items| commands| calls)\/s/g, "N$1/s")
    .replaceAll(/\btoken \d+/g, "token N")
    .replaceAll(/"version":\d{13,}/g, '"version":0')
    .replaceAll(/"clients":\d+,"watches"/g, '"clients":0,"watches"')
    .replaceAll(/"origin":"[^"]+"/g, '"origin":"<instance>"')
    .replaceAll(/\bterm \d+/g, "term N")
    .replaceAll(" once, last result", " N times, last result")
    .replaceAll(/\b\d+ times\b/g, "N times")
    .replaceAll(/\d{4}-\d\d-\d\dT[\d:.]+Z/g, "DATE")
    .replaceAll(/\b\d{13}\.\d+\b/g, "VERSION")
    .replaceAll(/\b[0-9a-f]{64}\b/g, "<id>")
    .replaceAll(/\b[0-9a-f]{8}(?=…|\b)/g, "IDIDIDID")
    .replaceAll(/\/tcp\/\d+/g, "/tcp/PORT")
    .replaceAll(/(http:\/\/127\.0\.0\.1):\d+/g, "$1:PORT")
    .replaceAll(/(127\.0\.0\.1):\d{5}\b/g, "$1:PORT")
    .replaceAll(/[\w.-]+@[\w.-]+\/[0-9a-f]{4}\b/g, "<default name>")
    .replaceAll(/process=[\w.-]+@[\w.-]+/g, "process=SCRIPT@HOST")
    .replaceAll(/(?<=:PORT\/)[\w-]{22}(?![\w-])/g, "<token>")
    .replaceAll(/ {2,}/g, "  ")
    .replaceAll(/ +$/gm, "")
    .replaceAll(cells, "N");
}
