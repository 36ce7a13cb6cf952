import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { help } from "./help.ts";
import { comparedCases } from "./report/comparison.ts";
import { writePages } from "./report/pages.ts";
import { newResults, resumeResults, withVersion, writeResults } from "./report/results.ts";
import { caseSection } from "./report/tables.ts";
import type { Figures } from "./run-cases.ts";
import { selectNamed } from "./select.ts";
import { type Subject, subjects } from "./subjects.ts";

/** How often `--page` runs the cases of docs/compare.md at least. One run can be off by tens of percent. */
const headlineRuns = 3;

type Flags = ReturnType<typeof parseArguments>["values"];

function parseArguments() {
  return parseArgs({
    allowPositionals: true,
    options: {
      json: { type: "boolean", default: false },
      quick: { type: "boolean", default: false },
      case: { type: "string", multiple: true, default: [] },
      side: { type: "string", multiple: true, default: [] },
      baseline: { type: "string" },
      megabytes: { type: "string" },
      profile: { type: "string" },
      page: { type: "boolean", default: false },
      runs: { type: "string" },
      rounds: { type: "string" },
      help: { type: "boolean", short: "h", default: false },
    },
  });
}

/** Carries out the command, and returns the exit code. */
async function main(): Promise<number> {
  const { values, positionals } = parseArguments();
  const [command = "help", ...rest] = positionals;
  if (rest.length > 0) throw new RangeError(`unexpected arguments: ${rest.join(" ")}`);
  if (values.help || command === "help") console.log(help);
  else if (command === "list") listCases();
  else if (command === "pages") writePages();
  else return (await runBenchmark(command, values)) ? 0 : 1;
  return 0;
}

function listCases(): void {
  for (const [name, { cases, quick }] of Object.entries(subjects)) {
    for (const one of cases) {
      console.log(`${name} ${one.name}${quick.includes(one.name) ? " (quick)" : ""}`);
    }
  }
}

function countOf(flags: Flags, option: "runs" | "rounds"): number | undefined {
  if (flags[option] === undefined) return undefined;
  const count = Number(flags[option]);
  if (Number.isInteger(count) && count >= 1) return count;
  throw new RangeError(`--${option} must be a whole number of at least 1, not '${flags[option]}'`);
}

/** The names of the cases that the flags choose. */
function chooseCases(subject: Subject, { case: prefixes, quick, page }: Flags): readonly string[] {
  const usual = page ? subject.published : quick ? subject.quick : [];
  const chosen = selectNamed(subject.cases, prefixes.length > 0 ? prefixes : usual);
  const names = chosen.map(({ name }) => name);
  const unpublished = names.find((name) => !subject.published.includes(name));
  if (page && unpublished !== undefined) {
    throw new RangeError(`no report has the case '${unpublished}', so run it without --page`);
  }
  return names;
}

/** Runs a benchmark and prints each case as soon as it has been measured. Returns `false` if a case failed. */
async function runBenchmark(name: string, flags: Flags): Promise<boolean> {
  const { json, quick, side: sides, profile, page } = flags;
  const subject = subjects[name];
  if (subject === undefined) throw new RangeError(`there is no benchmark '${name}'`);
  if (page && (sides.length > 0 || profile !== undefined)) {
    throw new RangeError("--page cannot be combined with --side or --profile");
  }
  if (flags.baseline !== undefined && !("baseline" in subject.sides)) {
    throw new RangeError(`the benchmark '${name}' has no option --baseline`);
  }
  const runs = countOf(flags, "runs") ?? 1;
  const rounds = countOf(flags, "rounds");
  if (rounds !== undefined && !subject.hasRoundsOption) {
    throw new RangeError(`the benchmark '${name}' has no option --rounds`);
  }
  const megabytes = flags.megabytes === undefined ? undefined : Number(flags.megabytes);
  if (megabytes !== undefined && (name !== "size" || page || !(megabytes >= 1))) {
    throw new RangeError("--megabytes must be at least 1, and applies only to size without --page");
  }
  const baseline = flags.baseline && resolve(flags.baseline);
  const chosen = chooseCases(subject, flags);
  const fresh = page ? newResults({ quick, rounds }) : undefined;
  const results = fresh && flags.case.length > 0 ? resumeResults(name, fresh) : fresh;
  const servers = new Set<string>();
  const met = (program: string): void => void servers.add(program);

  const options = { quick, rounds, sides, profile, baseline, megabytes, met };
  const headlines = page ? comparedCases(name) : [];
  const found: Record<string, (Figures | null)[]> = {};
  let hasPassed = true;
  for (let run = 0; run < Math.max(runs, headlineRuns); run++) {
    const cases = chosen.filter((one) => run < runs || headlines.includes(one));
    if (cases.length === 0) break;
    const measured = new Map<string, Figures>();
    const hasRunPassed = await subject.run({ ...options, cases }, ({ case: one, figures }) => {
      measured.set(one, figures);
      const line = JSON.stringify({ bench: name, case: one, ...figures });
      console.log(json ? line : `${caseSection(subject, one, [figures])}\n`);
    });
    hasPassed &&= hasRunPassed;
    for (const one of cases) found[one] = [...(found[one] ?? []), measured.get(one) ?? null];
    if (results === undefined) continue;
    // Each run is stored at once, so that an interruption does not lose the finished ones.
    const peers = new Set([...results.peers, ...servers, ...subject.packages.map(withVersion)]);
    writeResults(name, { ...results, peers: [...peers], cases: { ...results.cases, ...found } });
  }
  if (servers.size > 0) console.error(`Compared with ${[...servers].join(", ")}.`);
  if (page) {
    writePages();
    console.error(`Updated docs/benchmarks/${name}.md, docs/compare.md and README.md.`);
  }
  return hasPassed;
}

main().then(
  (code) => {
    process.exitCode = code;
  },
  (error: unknown) => {
    const usage = error instanceof RangeError || error instanceof TypeError;
    console.error(usage ? `${error.message}\nSee: pnpm bench help` : error);
    process.exitCode = 2;
  },
);
