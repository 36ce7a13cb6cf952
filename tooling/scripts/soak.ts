// `pnpm soak <what> [options]` runs a soak test in real processes. README.md in this folder describes the
// options.
import { execFileSync } from "node:child_process";
import { join } from "node:path";

const runs: Readonly<Record<string, string>> = {
  all: "../../packages/mosaik/test/soak/main.ts",
  operations: "../../packages/mosaik/test/soak/main.ts",
  memory: "../../packages/mosaik/test/soak/memory/main.ts",
  names: "../../packages/mosaik/test/soak/memory/names.ts",
  groups: "../../packages/groups/test/processes/main.ts",
};

const [what = "groups"] = process.argv.slice(2);
const path = runs[what];
if (path === undefined) {
  process.stderr.write(`usage: pnpm soak ${Object.keys(runs).join("|")} [options]\n`);
  process.exitCode = 2;
} else {
  if (what !== "groups") await useBundle();
  await import(path);
}

/**
 * Makes child processes load bundled packages, as users' processes do. Starting a server from the
 * sources takes three times as much processor time, which delays the other servers on the machine.
 */
async function useBundle(): Promise<void> {
  const folder = join(
    import.meta.dirname,
    "..",
    "..",
    "node_modules",
    ".cache",
    "bundled-for-soak",
  );
  execFileSync(process.execPath, [join(import.meta.dirname, "processes", "bundle.ts"), folder]);
  process.env["MOSAIK_BUNDLED"] = join(folder, "entries.json");
  const { processEnv } = await import("./processes/env.ts");
  // biome-ignore lint/suspicious/noUndeclaredEnvVars: turbo does not run this script
  const options = [process.env["NODE_OPTIONS"], processEnv["NODE_OPTIONS"]];
  process.env["NODE_OPTIONS"] = options.filter(Boolean).join(" ");
}
