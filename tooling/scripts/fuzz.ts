// `pnpm fuzz [--cases N] [--seed N] [FILTER…]` runs the property tests with a new random seed.
// Decoders and handshakes get 100,000 cases each by default. A filter selects the test files whose
// path contains it, as in `pnpm fuzz decoders --cases 1000000`. The seed is printed, so that
// `--seed` can repeat the run.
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
    seed: { type: "string", default: String(randomInt(2 ** 31)) },
  },
});
const files = globSync("{packages,apps}/*/{src,test}/**/*.test.ts", {
  cwd: root,
  exclude: ["**/test/browser/**"],
})
  .filter((file) => positionals.length === 0 || positionals.some((word) => file.includes(word)))
  .filter((file) => /\bfc\b|fuzzCases/.test(readFileSync(join(root, file), "utf8")));
process.stdout.write(`seed ${values.seed}\n`);
const args = [tools.vitest, "run", "--test-timeout=3600000", ...files];
const { status } = spawnSync(process.execPath, args, {
  cwd: root,
  stdio: "inherit",
  env: {
    ...process.env,
    FUZZ_CASES: values.cases,
    FUZZ_SEED: values.seed,
    PATH: [join(root, "node_modules", ".bin"), process.env["PATH"]].join(delimiter),
  },
});
process.exitCode = status ?? 1;
