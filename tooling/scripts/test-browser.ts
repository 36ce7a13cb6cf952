// Runs in a real Chromium what a browser runs. Arguments go to vitest. The last line is always
// `N passed, N failed, N skipped`; where there is no Chromium, each file of tests is one skipped.
//
//   node tooling/scripts/test-browser.ts            all of them
//   node tooling/scripts/test-browser.ts --short    those of `pnpm test`
//   node tooling/scripts/test-browser.ts --long     those of `pnpm test:long`
import { spawn } from "node:child_process";
import { globSync } from "node:fs";
import { delimiter, join } from "node:path";
import { enableBrowserTests, findChromium } from "./browser/chromium.ts";
import { browserTests, nodeTests, pageTests } from "./browser/tests.ts";
import { processEnv } from "./processes/env.ts";
import { longBrowserTests } from "./test-kinds.ts";

const root = join(import.meta.dirname, "..", "..");

const given = process.argv.slice(2);
const all = globSync([...browserTests, ...pageTests], { cwd: root, exclude: nodeTests });
const parts = new Map([
  ["--short", all.filter((file) => !longBrowserTests.includes(file))],
  ["--long", longBrowserTests],
]);

if (findChromium() === undefined) {
  const files = parts.get(given[0] ?? "") ?? all;
  process.stdout.write(`${enableBrowserTests}\n`);
  process.stdout.write(`0 passed, 0 failed, ${files.length} skipped\n`);
} else {
  const { PATH = "" } = process.env;
  const env = {
    MOSAIK_SLACK: "5", // of limits on a quiet machine; 1 holds them as they are
    ...process.env,
    ...processEnv,
    PATH: [join(root, "node_modules", ".bin"), PATH].join(delimiter),
  };
  // A part is given as a list of files, because `--exclude` has no effect on the tests in pages.
  const selection = given.flatMap((argument) => parts.get(argument) ?? argument);
  const args = ["run", "--config", "tooling/config/vitest.browser.config.ts", ...selection];
  const shell = process.platform === "win32"; // where commands of packages are scripts of its shell
  const child = spawn("vitest", args, {
    cwd: root,
    env,
    shell,
    stdio: ["ignore", "inherit", "inherit"],
  });
  child.on("close", (code) => {
    process.exitCode = code ?? 1;
  });
}
