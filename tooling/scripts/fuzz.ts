// `pnpm fuzz [--cases N] [--seed N] [FILTER…]` runs the property tests with a new random seed.
// Decoders and handshakes get 100,000 cases each by default. A filter selects the test files whose
// path contains it, as in `pnpm fuzz decoders --cases 1000000`. The seed is printed, so that
// `--seed` can repeat the run. `--minutes N` repeats the run with the following seeds until that
// time is over, and `--heap-mb N` makes a process fail if its JavaScript heap grows beyond that size.
import { spawnSync } from "node:child_process";
import { randomInt } from "node:crypto";
import { globSync, readFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { parseArgs } from "node:util";
import { tools } from "./tools.ts";

const root = join(import.meta.dirname, "..", "..");
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    cases: { type: "string", default: "100000" },
    minutes: { type: "string", default: "0" },
    "heap-mb": { type: "string" },
    seed: { type: "string", default: String(randomInt(2 ** 31)) },
  },
});
const files = globSync("{packages,apps}/*/{src,test}/**/*.test.ts", {
  cwd: root,
  exclude: ["**/test/browser/**"],
})
  .filter((file) => positionals.length === 0 || positionals.some((word) => file.includes(word)))
  .filter((file) => /\bfc\b|fuzzCases/.test(readFileSync(join(root, file), "utf8")));
const minutes = Number(values.minutes);
if (!(minutes >= 0)) throw new RangeError(`--minutes must be a number, got ${values.minutes}`);
// Without any file, Vitest would run all tests.
if (files.length === 0) throw new RangeError(`no property test matches ${positionals.join(" ")}`);
const { NODE_OPTIONS } = process.env;
const heapLimit = values["heap-mb"] && `--max-old-space-size=${values["heap-mb"]}`;

function runWith(seed: number): number {
  process.stdout.write(`seed ${seed}\n`);
  const args = [tools.vitest, "run", "--test-timeout=3600000", ...files];
  const { status } = spawnSync(process.execPath, args, {
    cwd: root,
    stdio: "inherit",
    env: {
      ...process.env,
      FUZZ_CASES: values.cases,
      FUZZ_SEED: String(seed),
      NODE_OPTIONS: [NODE_OPTIONS, heapLimit].filter(Boolean).join(" "),
      PATH: [join(root, "node_modules", ".bin"), process.env["PATH"]].join(delimiter),
    },
  });
  return status ?? 1;
}

const endMs = performance.now() + minutes * 60_000;
let seed = Number(values.seed);
do process.exitCode = runWith(seed++);
while (process.exitCode === 0 && performance.now() < endMs);
