import { join } from "node:path";
import { parseArgs } from "node:util";
import { benchCases as actorCases } from "./actors/bench.ts";
import { benchBrowser, benchCases as browserCases } from "./browser/bench.ts";
import { benchCases as confirmedCases } from "./confirmed/bench.ts";
import { benchCases as dataCases } from "./data/bench.ts";
import { benchCases as diagnosticsCases } from "./diagnostics/bench.ts";
import { benchCases as discoveryCases } from "./discovery/bench.ts";
import { benchCases as engineCases } from "./engines/bench.ts";
import { figuresReport } from "./figures-report.ts";
import { benchCases as functionCases } from "./functions/bench.ts";
import { benchGroups } from "./groups/bench.ts";
import { benchCases as groupCases } from "./groups/cases.ts";
import * as groupsReport from "./groups/report.ts";
import { help } from "./help.ts";
import { benchCases as jobCases } from "./jobs/bench.ts";
import { benchCases as journalCases } from "./journal/bench.ts";
import { benchCases as limitCases } from "./limits/bench.ts";
import type { BenchOptions } from "./options.ts";
import { writePage } from "./page.ts";
import { benchCases as replayCases } from "./replay/bench.ts";
import { benchCases as rightsCases } from "./rights/bench.ts";
import { runCases } from "./run-cases.ts";
import { benchCases as sharingCases } from "./sharing/bench.ts";
import { benchCases as sizeCases } from "./size/bench.ts";
import { benchStreams } from "./streams/bench.ts";
import { benchCases as streamCases } from "./streams/cases.ts";
import * as streamsReport from "./streams/report.ts";
import { benchCases as topicCases } from "./topics/bench.ts";
import { benchCases as weightCases } from "./weight/bench.ts";
import { benchCases as workflowCases } from "./workflows/bench.ts";

async function main(): Promise<number> {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      json: { type: "boolean", default: false },
      quick: { type: "boolean", default: false },
      case: { type: "string", multiple: true, default: [] },
      side: { type: "string", multiple: true, default: [] },
      profile: { type: "string" },
      page: { type: "boolean", default: false },
      help: { type: "boolean", short: "h", default: false },
    },
  });
  const [command = "help", ...rest] = positionals;
  if (rest.length > 0) throw new RangeError(`too many words: ${rest.join(" ")}`);
  if (values.help || command === "help") {
    console.log(help);
    return 0;
  }
  const { json, quick, case: cases, side: sides, profile } = values;
  const outcomes: Record<string, unknown>[] = [];
  const peers: string[] = [];
  const met = (program: string): void => {
    if (peers.includes(program)) return;
    console.error(`peer: ${program}`);
    peers.push(program);
  };
  const print = <Outcome>(report: Report<Outcome>): ((outcome: Outcome) => void) =>
    printer(report, json, outcomes);
  const code = await run(command, { quick, cases, sides, profile, met }, print);
  if (values.page && outcomes.length > 0) {
    const written = ["pnpm bench", ...process.argv.slice(2).filter((word) => word !== "--page")];
    const folder = join(import.meta.dirname, "../../docs/benchmarks");
    const page = { bench: command, command: written.join(" "), at: new Date(), peers, outcomes };
    console.error(`written: ${writePage(folder, page)}`);
  }
  return code;
}

/** Runs a bench, or lists all cases; returns the exit code. */
async function run(
  command: string,
  options: BenchOptions,
  print: <Outcome>(report: Report<Outcome>) => (outcome: Outcome) => void,
): Promise<number> {
  switch (command) {
    case "list":
      for (const { name } of streamCases) console.log(`streams ${name}`);
      for (const { name } of limitCases) console.log(`limits ${name}`);
      for (const { name } of sharingCases) console.log(`sharing ${name}`);
      for (const { name } of confirmedCases) console.log(`confirmed ${name}`);
      for (const { name } of topicCases) console.log(`topics ${name}`);
      for (const { name } of functionCases) console.log(`functions ${name}`);
      for (const { name } of actorCases) console.log(`actors ${name}`);
      for (const { name } of jobCases) console.log(`jobs ${name}`);
      for (const { name } of workflowCases) console.log(`workflows ${name}`);
      for (const { name } of groupCases) console.log(`groups ${name}`);
      for (const { name } of dataCases) console.log(`data ${name}`);
      for (const { name } of sizeCases) console.log(`size ${name}`);
      for (const { name } of replayCases) console.log(`replay ${name}`);
      for (const { name } of journalCases) console.log(`journal ${name}`);
      for (const { name } of engineCases) console.log(`engines ${name}`);
      for (const { name } of diagnosticsCases) console.log(`diagnostics ${name}`);
      for (const { name } of rightsCases) console.log(`rights ${name}`);
      for (const { name } of discoveryCases) console.log(`discovery ${name}`);
      for (const { name } of browserCases) console.log(`browser ${name}`);
      for (const { name } of weightCases) console.log(`weight ${name}`);
      return 0;
    case "streams":
      return exitCode(await benchStreams(options, print(streamsReport)));
    case "limits":
      return exitCode(await runCases(limitCases, options, print(figuresReport("limits"))));
    case "sharing":
      return exitCode(await runCases(sharingCases, options, print(figuresReport("sharing"))));
    case "confirmed":
      return exitCode(await runCases(confirmedCases, options, print(figuresReport("confirmed"))));
    case "topics":
      return exitCode(await runCases(topicCases, options, print(figuresReport("topics"))));
    case "functions":
      return exitCode(await runCases(functionCases, options, print(figuresReport("functions"))));
    case "actors":
      return exitCode(await runCases(actorCases, options, print(figuresReport("actors"))));
    case "jobs":
      return exitCode(await runCases(jobCases, options, print(figuresReport("jobs"))));
    case "workflows":
      return exitCode(await runCases(workflowCases, options, print(figuresReport("workflows"))));
    case "groups":
      return exitCode(await benchGroups(options, print(groupsReport)));
    case "data":
      return exitCode(await runCases(dataCases, options, print(figuresReport("data"))));
    case "size":
      return exitCode(await runCases(sizeCases, options, print(figuresReport("size"))));
    case "replay":
      return exitCode(await runCases(replayCases, options, print(figuresReport("replay"))));
    case "journal":
      return exitCode(await runCases(journalCases, options, print(figuresReport("journal"))));
    case "engines":
      return exitCode(await runCases(engineCases, options, print(figuresReport("engines"))));
    case "diagnostics":
      return exitCode(
        await runCases(diagnosticsCases, options, print(figuresReport("diagnostics"))),
      );
    case "rights":
      return exitCode(await runCases(rightsCases, options, print(figuresReport("rights"))));
    case "discovery":
      return exitCode(await runCases(discoveryCases, options, print(figuresReport("discovery"))));
    case "browser":
      return exitCode(await benchBrowser(options, print(figuresReport("browser"))));
    case "weight":
      return exitCode(await runCases(weightCases, options, print(figuresReport("weight"))));
    default:
      throw new RangeError(`there is no bench '${command}'`);
  }
}

interface Report<Outcome> {
  readonly tableTitle: string;
  tableLine(outcome: Outcome): string;
  jsonLine(outcome: Outcome): string;
}

/** Prints each outcome as soon as it is there, and adds it to all. */
function printer<Outcome>(
  report: Report<Outcome>,
  json: boolean,
  all: Record<string, unknown>[],
): (outcome: Outcome) => void {
  let titled = json;
  return (outcome) => {
    all.push(JSON.parse(report.jsonLine(outcome)));
    if (!titled) console.log(report.tableTitle);
    titled = true;
    console.log(json ? report.jsonLine(outcome) : report.tableLine(outcome));
  };
}

function exitCode(allWell: boolean): number {
  return allWell ? 0 : 1;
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
