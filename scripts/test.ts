// Checks everything: format, lint and types; then tests of real processes, and those in a browser. Both wait much:
// beside them, whenever a processor is free, tests that only compute, most of them in virtual time. Stops after the
// first row of steps if one fails. `--long` runs the long tests instead, which are left out otherwise. Other
// arguments go to vitest, and leave the browser out. The last line is always `N passed, N failed, N skipped`, of
// all steps.
import { spawn } from "node:child_process";
import { availableParallelism, setPriority } from "node:os";
import { delimiter, join } from "node:path";
import { createInterface } from "node:readline";
import { longTests, ofProcesses } from "./test-kinds.ts";

interface Step {
  readonly name: string;
  readonly command: string;
  readonly args: readonly string[];
  /** Computes mostly while other steps wait. */
  readonly isPatient?: true;
}

interface Counts {
  readonly passed: number;
  readonly failed: number;
  readonly skipped: number;
}

interface Outcome {
  readonly passed: boolean;
  /** The number that the step counted, if any. */
  readonly counts: Counts | undefined;
}

const root = join(import.meta.dirname, "..");
const colors = process.stdout.isTTY ? "force" : "off"; // it minds no environment variable
const filters = process.argv.slice(2);
const bundled = join(root, "node_modules", ".cache", "bundled");

/** Builds and installs the packages. */
const ofReleases = "release-checks";

/** Tests of projects, or without them (`!name`), except the long ones. */
const tests = (name: string, projects: readonly string[], config = "vitest.config.ts"): Step => ({
  name,
  command: "vitest",
  args: [
    "run",
    `--config=${config}`,
    ...projects.map((project) => `--project=${project}`),
    ...longTests.map((file) => `--exclude=${join(root, file).replaceAll("\\", "/")}`),
  ],
});

/** A tenth of the share of others. The lowest priority gets nothing on a machine with other work. */
const patientPriority = 10;
const others = [...ofProcesses, ofReleases].map((project) => `!${project}`);
const computing: readonly Step[] = [
  tests("release tests", [ofReleases]),
  { ...tests("tests", others, "vitest.computing.config.ts"), isPatient: true },
];
const waiting: readonly Step[] = [
  tests("process tests", ofProcesses),
  { name: "browser tests", command: "node", args: ["scripts/test-browser.ts"] },
];

/** By default four checkers run, each with its own copy of the types: on two processors that is twice the work. */
const typecheck: Step = {
  name: "typecheck",
  command: "tsc",
  args: ["-p", "tsconfig.json", "--checkers", String(Math.min(4, availableParallelism()))],
};

const lint: Step = { name: "lint", command: "biome", args: ["ci", `--colors=${colors}`, "."] };
const bundle: Step = {
  name: "bundle",
  command: "node",
  args: ["scripts/processes/bundle.ts", bundled],
};

/** Rows of lanes: the lanes of one row run side by side, the steps of one lane one after the other. */
function plan(): readonly (readonly (readonly Step[])[])[] {
  const only = (files: readonly string[]): Step[][] => [
    [{ name: "tests", command: "vitest", args: ["run", ...files] }],
  ];
  if (filters[0] === "--long") return [[[bundle]], only(longTests)];
  return [
    [[lint], [typecheck], [bundle]],
    filters.length > 0 ? only(filters) : [waiting, computing],
  ];
}

/** Runs a step. Prints its output at once, or as a whole when it has ended. */
function run({ command, args, isPatient }: Step, atOnce: boolean): Promise<Outcome> {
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
    stdio: ["ignore", "pipe", "inherit"],
  });
  if (isPatient && child.pid !== undefined) setPriority(child.pid, patientPriority);
  let counts: Counts | undefined;
  const held: string[] = [];
  createInterface(child.stdout).on("line", (line) => {
    const [, passed, failed, skipped] =
      /^(\d+) passed, (\d+) failed, (\d+) skipped$/.exec(line) ?? [];
    if (passed === undefined) {
      if (atOnce) process.stdout.write(`${line}\n`);
      else held.push(`${line}\n`);
      return;
    }
    counts = { passed: Number(passed), failed: Number(failed), skipped: Number(skipped) };
  });
  return new Promise((resolve, reject) => {
    child.on("error", reject);
    child.on("close", (code) => {
      process.stdout.write(held.join(""));
      resolve({ passed: code === 0, counts });
    });
  });
}

const total = { passed: 0, failed: 0, skipped: 0 };

/** Runs a step and says what came of it. */
async function report(step: Step, place: number): Promise<void> {
  const begin = performance.now();
  const { passed, counts } = await run(step, place === 0);
  const seconds = ((performance.now() - begin) / 1000).toFixed(1);
  process.stdout.write(`${step.name} ${passed ? "passed" : "failed"} in ${seconds} s\n`);
  total.passed += counts?.passed ?? 0;
  total.failed += Math.max(passed ? 0 : 1, counts?.failed ?? 0); // also where the step counts nothing
  total.skipped += counts?.skipped ?? 0;
  if (!passed) process.exitCode = 1;
}

for (const row of plan()) {
  await Promise.all(
    row.map(async (lane, place) => {
      for (const step of lane) await report(step, place);
    }),
  );
  if (process.exitCode === 1) break;
}
process.stdout.write(`${total.passed} passed, ${total.failed} failed, ${total.skipped} skipped\n`);
