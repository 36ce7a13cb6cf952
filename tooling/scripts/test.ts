// Runs one tier of tests. README.md in this folder says which test belongs to which tier.
//
//   pnpm test               the unit tests that are not tagged "slow", and the smoke tests
//   pnpm check              lint, types, unused exports and dependencies, the rules of tooling/tidy, and the reports
//   pnpm test:slow          the unit tests that are tagged "slow"
//   pnpm test:integration   the tests with processes, sockets, packed packages and browsers
//   pnpm test:nightly       the upgrade, and the checks by outside validators
//   pnpm test FILTER…       the matching tests of any tier, without a browser; arguments go to vitest
//
// Tests print their progress while they run. A step that passes then prints one line, and a step that
// fails prints all of its output. If `CI` is set, the thirty slowest files follow. The last line is always
// `N passed, N failed, N skipped`.
import { spawn } from "node:child_process";
import { availableParallelism } from "node:os";
import { delimiter, join } from "node:path";
import { createInterface } from "node:readline";
import { enableBrowserTests, findChromium } from "./browser/chromium.ts";
import { durationLine, progressLine, slowest } from "./count-reporter.ts";
import { nodePath, tools } from "./tools.ts";

interface Step {
  readonly name: string;
  /** The file that Node.js runs. */
  readonly program: string;
  readonly nodeOptions?: readonly string[];
  readonly args: readonly string[];
}

interface Counts {
  readonly passed: number;
  readonly failed: number;
  readonly skipped: number;
}

interface Outcome {
  readonly passed: boolean;
  /** The test counts that the step reported, if any. */
  readonly counts: Counts | undefined;
  /** The lines that it wrote to stdout and stderr, without the line of counts. */
  readonly output: readonly string[];
}

const root = join(import.meta.dirname, "..", "..");
const colors = process.stdout.isTTY ? "force" : "off"; // it minds no environment variable
const bundled = join(root, "node_modules", ".cache", "bundled");

const vitest = (name: string, ...args: readonly string[]): Step => ({
  name,
  program: tools.vitest,
  args: ["run", ...args],
});

const browserTests: Step = {
  name: "browser tests",
  program: "tooling/scripts/test-browser.ts",
  args: [],
};

/** By default four checkers run, each with its own copy of the types: on two processors that is twice the work. */
const typecheck: Step = {
  name: "typecheck",
  program: tools.tsc,
  args: ["-p", "tsconfig.json", "--checkers", String(Math.min(4, availableParallelism()))],
};

const lint: Step = {
  name: "lint",
  program: tools.biome,
  args: ["ci", "--error-on-warnings", `--colors=${colors}`, "."],
};
const unused: Step = {
  name: "unused",
  program: tools.knip,
  args: ["--config", "tooling/config/knip.json", "--no-config-hints"],
};
const tidy: Step = { name: "tidy", program: "tooling/tidy/main.ts", args: [] };
const layouts: Step = {
  name: "layouts",
  program: "tooling/release/layouts/main.ts",
  nodeOptions: ["--conditions=mosaik-source"],
  args: ["--check"],
};
const api: Step = { name: "api", program: "tooling/release/api/main.ts", args: ["--check"] };
const pageSize: Step = { name: "page size", program: "tooling/bundle/main.ts", args: ["--check"] };
const checksOfSources = [lint, typecheck, unused, tidy, layouts];
const checksOfBuild = [api, pageSize];
const checks = [...checksOfSources, ...checksOfBuild];

const bundle: Step = {
  name: "bundle",
  program: "tooling/scripts/processes/bundle.ts",
  args: [bundled],
};
/** Tests that run side by side need the built packages and the inspector's page, and must not each build them. */
const build: Step = {
  name: "build",
  program: tools.turbo,
  args: ["run", "build", "--filter=./packages/*"],
};

/** The stages of a tier run one after the other, and the steps of a stage run side by side. */
function stagesOf(args: readonly string[]): readonly (readonly Step[])[] {
  switch (args[0]) {
    case undefined:
      return [
        [bundle],
        [
          vitest("unit tests", "--project=unit", "--tags-filter=!slow"),
          // These mostly wait, and would keep a worker of the unit tests idle.
          vitest("smoke tests", "--project=smoke", "--tags-filter=!slow"),
        ],
      ];
    case "--check":
      // A build writes temporary files beside the sources, which the checks of the sources must not see.
      return [checksOfSources, [build], checksOfBuild];
    case "--slow":
      return [
        [bundle],
        [vitest("slow unit tests", "--project=unit", "--project=smoke", "--tags-filter=slow")],
      ];
    case "--integration":
      return [
        [bundle, build],
        [vitest("integration tests", "--project=integration-*")],
        // The browser tests often wait, and the release tests mostly compute.
        [vitest("release tests", "--project=release"), browserTests],
      ];
    case "--nightly":
      return [[bundle], [vitest("nightly tests", "--project=nightly")]];
    default:
      // Processes load the sources. A test that needs the bundle makes it, with `bundleArguments`.
      return [[vitest("tests", ...args)]];
  }
}

const stages = stagesOf(process.argv.slice(2));

/** The lines with the durations of the slowest files, from all steps. */
const durations: string[] = [];

/** Runs a step, prints its progress, and collects the rest of its output. */
function run({ name, program, nodeOptions = [], args }: Step): Promise<Outcome> {
  const { PATH } = process.env;
  const env = {
    ...process.env,
    GOGC: "400", // the compiler, which is written in Go, would collect garbage for a third of its time
    ...(stages.flat().includes(bundle) && { MOSAIK_BUNDLED: join(bundled, "entries.json") }),
    NODE_PATH: nodePath,
    PATH: [join(root, "node_modules", ".bin"), PATH].join(delimiter),
    ...(process.stdout.isTTY ? { FORCE_COLOR: "1" } : { NO_COLOR: "1" }),
  };
  const child = spawn(process.execPath, [...nodeOptions, program, ...args], {
    cwd: root,
    env,
    stdio: ["ignore", "pipe", "pipe"],
  });
  let counts: Counts | undefined;
  const output: string[] = [];
  createInterface(child.stderr).on("line", (line) => output.push(line));
  createInterface(child.stdout).on("line", (line) => {
    const [, passed, failed, skipped] =
      /^(\d+) passed, (\d+) failed, (\d+) skipped$/.exec(line) ?? [];
    if (progressLine.test(line)) print(`       ${name}: ${line}`);
    else if (durationLine.test(line)) durations.push(line);
    else if (passed === undefined) output.push(line);
    else counts = { passed: Number(passed), failed: Number(failed), skipped: Number(skipped) };
  });
  return new Promise((resolve, reject) => {
    child.on("error", reject);
    child.on("close", (code) => resolve({ passed: code === 0, counts, output }));
  });
}

const total = { passed: 0, failed: 0, skipped: 0 };

const print = (line: string): void => void process.stdout.write(`${line}\n`);

const formatCounts = ({ passed, failed, skipped }: Counts): string =>
  `${passed} passed, ${failed} failed, ${skipped} skipped`;

/** Runs a step, prints its result, and returns whether it has passed. */
async function report(step: Step): Promise<boolean> {
  const begin = performance.now();
  const { passed, counts, output } = await run(step);
  const seconds = ((performance.now() - begin) / 1000).toFixed(0);
  if (!passed) print(output.join("\n"));
  const verdict = passed ? "ok    " : "FAILED";
  print(`${verdict} ${step.name} in ${seconds} s${counts ? ` (${formatCounts(counts)})` : ""}`);
  if (step === browserTests && findChromium() === undefined) print(`       ${enableBrowserTests}`);
  // A check has no tests, and counts as one. A build counts only if it fails.
  total.passed += counts?.passed ?? (passed && checks.includes(step) ? 1 : 0);
  total.failed += Math.max(passed ? 0 : 1, counts?.failed ?? 0);
  total.skipped += counts?.skipped ?? 0;
  if (!passed) process.exitCode = 1;
  return passed;
}

for (const steps of stages) {
  print(`Running: ${steps.map((step) => step.name).join(", ")}`);
  const passed = await Promise.all(steps.map(report));
  // Later stages need the bundle and the build. Otherwise, stages do not depend on each other.
  if (passed.includes(false) && (steps.includes(bundle) || steps.includes(build))) break;
}
if (durations.length > 0) print(["The slowest files:", ...slowest(durations)].join("\n"));
print(formatCounts(total));
