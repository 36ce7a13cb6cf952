// Runs every check: first lint and types, then the tests. Tests of real processes and of browsers
// mostly wait, so the tests that only compute run beside them at a lower priority.
//
//   node tooling/scripts/test.ts            everything except the long tests
//   node tooling/scripts/test.ts --long     the long tests
//   node tooling/scripts/test.ts FILTER…    the tests that match, without a browser; arguments go to vitest
//
// A step that passes prints one line, and a step that fails prints all of its output. The last line
// is always `N passed, N failed, N skipped`.
import { spawn } from "node:child_process";
import { availableParallelism, setPriority } from "node:os";
import { delimiter, join } from "node:path";
import { createInterface } from "node:readline";
import { enableBrowserTests, findChromium } from "./browser/chromium.ts";
import { longTests, ofProcesses, releaseTests } from "./test-kinds.ts";

interface Step {
  readonly name: string;
  readonly command: string;
  readonly args: readonly string[];
  /** True if the step runs at a lower priority, so that it computes while other steps wait. */
  readonly isPatient?: true;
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
const filters = process.argv.slice(2);
const bundled = join(root, "node_modules", ".cache", "bundled");

/** A step that runs the given projects without their long tests. `!name` excludes a project. */
const tests = (name: string, projects: readonly string[], config = "vitest.config.ts"): Step => ({
  name,
  command: "vitest",
  args: [
    "run",
    `--config=${config}`,
    ...projects.map((project) => `--project=${project}`),
    ...[...longTests, ...releaseTests].map(
      (file) => `--exclude=${join(root, file).replaceAll("\\", "/")}`,
    ),
  ],
});

/**
 * This niceness gives about a tenth of a normal share. The lowest priority would starve on a busy
 * machine.
 */
const patientPriority = 10;
const others = ofProcesses.map((project) => `!${project}`);
const computing: readonly Step[] = [
  {
    ...tests("unit and simulation tests", others, "tooling/config/vitest.computing.config.ts"),
    isPatient: true,
  },
];
const isLong = filters[0] === "--long";
const browserTests: Step = {
  name: isLong ? "long browser tests" : "browser tests",
  command: "node",
  args: ["tooling/scripts/test-browser.ts", isLong ? "--long" : "--short"],
};
const waiting: readonly Step[] = [tests("process tests", ofProcesses), browserTests];

/** By default four checkers run, each with its own copy of the types: on two processors that is twice the work. */
const typecheck: Step = {
  name: "typecheck",
  command: "tsc",
  args: ["-p", "tsconfig.json", "--checkers", String(Math.min(4, availableParallelism()))],
};

const lint: Step = {
  name: "lint",
  command: "biome",
  args: ["ci", "--error-on-warnings", `--colors=${colors}`, "."],
};
const bundle: Step = {
  name: "bundle",
  command: "node",
  args: ["tooling/scripts/processes/bundle.ts", bundled],
};

/** Rows of lanes: the lanes of one row run side by side, the steps of one lane one after the other. */
function plan(): readonly (readonly (readonly Step[])[])[] {
  const only = (name: string, files: readonly string[]): Step => ({
    name,
    command: "vitest",
    args: ["run", ...files],
  });
  if (isLong) {
    const release = only("release tests", ["--no-file-parallelism", ...releaseTests]);
    return [[[bundle]], [[only("long tests", longTests), release, browserTests]]];
  }
  return [
    [[lint], [typecheck], [bundle]],
    filters.length > 0 ? [[only("tests", filters)]] : [waiting, computing],
  ];
}

/** Runs a step and collects its output. */
function run({ command, args, isPatient }: Step): Promise<Outcome> {
  const { PATH } = process.env;
  const env = {
    ...process.env,
    GOGC: "400", // the compiler, which is written in Go, would collect garbage for a third of its time
    MOSAIK_BUNDLED: join(bundled, "entries.json"),
    PATH: [join(root, "node_modules", ".bin"), PATH].join(delimiter),
    ...(process.stdout.isTTY ? { FORCE_COLOR: "1" } : { NO_COLOR: "1" }),
  };
  const shell = process.platform === "win32"; // where commands of packages are scripts of its shell
  const child = spawn(command, args, {
    cwd: root,
    env,
    shell,
    stdio: ["ignore", "pipe", "pipe"],
  });
  if (isPatient && child.pid !== undefined) setPriority(child.pid, patientPriority);
  let counts: Counts | undefined;
  const output: string[] = [];
  createInterface(child.stderr).on("line", (line) => output.push(line));
  createInterface(child.stdout).on("line", (line) => {
    const [, passed, failed, skipped] =
      /^(\d+) passed, (\d+) failed, (\d+) skipped$/.exec(line) ?? [];
    if (passed === undefined) output.push(line);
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

/** Runs a step and prints its result. */
async function report(step: Step): Promise<void> {
  const begin = performance.now();
  const { passed, counts, output } = await run(step);
  const seconds = ((performance.now() - begin) / 1000).toFixed(0);
  if (!passed) print(output.join("\n"));
  const verdict = passed ? "ok    " : "FAILED";
  print(`${verdict} ${step.name} in ${seconds} s${counts ? ` (${formatCounts(counts)})` : ""}`);
  if (step === browserTests && findChromium() === undefined) print(`       ${enableBrowserTests}`);
  total.passed += counts?.passed ?? 0;
  // Lint and the type checker count nothing, but their failure must show in the total.
  total.failed += Math.max(passed ? 0 : 1, counts?.failed ?? 0);
  total.skipped += counts?.skipped ?? 0;
  if (!passed) process.exitCode = 1;
}

for (const row of plan()) {
  const names = row.flat().map((step) => step.name);
  print(`Running: ${names.join(", ")}`);
  await Promise.all(
    row.map(async (lane) => {
      for (const step of lane) await report(step);
    }),
  );
  if (process.exitCode === 1) break;
}
print(formatCounts(total));
