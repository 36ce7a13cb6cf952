import { execFileSync, execSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";

const cache = join(import.meta.dirname, "..", "..", "..", "node_modules", ".cache");
const exe = process.platform === "win32" ? ".exe" : "";

/** The runtimes that we support beside the repository's own Node.js, each with the path of its program. */
const runtimes = {
  "node@22.18.0": `node/bin/node${exe}`,
  "node@26.10.0": `node/bin/node${exe}`,
  "bun@1.5.0": "bun/bin/bun.exe", // on every platform
  "deno@2.9.6": `deno/deno${exe}`,
};

/** The npm package of a runtime, as its makers publish it. */
export type Runtime = keyof typeof runtimes;

/** Returns the path of a runtime's program. Each has over 100 MB, so it is installed when it is first needed. */
export function installRuntime(runtime: Runtime): string {
  const folder = join(cache, "runtimes", runtime);
  if (!existsSync(folder)) {
    // Test files run in parallel, so the folder gets its name only when it is complete.
    mkdirSync(dirname(folder), { recursive: true });
    const partial = mkdtempSync(`${folder}-`);
    try {
      const flags = "--prefix . --no-audit --no-fund --prefer-offline";
      execSync(`npm install ${flags} ${runtime}`, { cwd: partial, stdio: "pipe" });
      renameSync(partial, folder);
    } catch (error) {
      rmSync(partial, { recursive: true, force: true });
      if (!existsSync(folder)) throw error;
    }
  }
  return join(folder, "node_modules", runtimes[runtime]);
}

/**
 * Returns the path of the oldest Node.js that we support. Whatever users copy from us is run with it. The nightly
 * run puts the newest release of that line in its place, by setting `MOSAIK_NODE_22` to the path of its program.
 */
export function oldestNode(): string {
  const { MOSAIK_NODE_22 } = process.env;
  return MOSAIK_NODE_22 ?? installRuntime("node@22.18.0");
}

/**
 * Returns the arguments with which Node.js 22 loads our packages. It cannot parse their sources, so it gets the output of
 * `bundle.ts`. Unless `tooling/scripts/test.ts` has bundled them for a whole tier, the first call does so.
 */
export function bundleArguments(): string[] {
  const { MOSAIK_BUNDLED, VITEST_POOL_ID } = process.env;
  if (MOSAIK_BUNDLED === undefined) {
    const folder = join(cache, `bundled-${VITEST_POOL_ID}`);
    execFileSync(process.execPath, [join(import.meta.dirname, "bundle.ts"), folder]);
    process.env["MOSAIK_BUNDLED"] = join(folder, "entries.json");
  }
  return ["--conditions=mosaik-source", `--require=${join(import.meta.dirname, "use-bundle.cjs")}`];
}
