import { execFileSync } from "node:child_process";
import { symlinkSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { pathToFileURL } from "node:url";

/** The root of this checkout. */
export const root: string = join(import.meta.dirname, "../..");

let isBuilt = false;

/** Builds the command line and the packages below it, which include `mosaik` and the adapters, once in a run. */
export function buildPackages(): void {
  if (isBuilt) return;
  const turbo = join(root, "node_modules/.bin/turbo");
  execFileSync(turbo, ["run", "build", "--filter=@mosaik/cli"], {
    cwd: root,
    stdio: "pipe",
    encoding: "utf8",
  });
  isBuilt = true;
}

/**
 * Compiles a program into a folder from which it imports the built packages of a checkout. A process that
 * loads even one file of TypeScript keeps the compiler in its memory, which the processes of users do not.
 */
export async function compileProgram(
  source: string,
  folder: string,
  checkout: string,
): Promise<URL> {
  const { build } = await import("rolldown"); // slow to load
  await build({ input: source, platform: "node", external: /^[^./]/, output: { dir: folder } });
  writeFileSync(join(folder, "package.json"), JSON.stringify({ type: "module" }));
  symlinkSync(join(checkout, "bench/node_modules"), join(folder, "node_modules"));
  return pathToFileURL(join(folder, `${basename(source, ".ts")}.js`));
}

/**
 * Bundles a program with our packages, because users run built packages too. From the sources, its process would also
 * hold the compiler that strips types and the texts of 700 modules.
 */
export function bundleProgram(source: string, folder: string): URL {
  const script = join(root, "tooling/scripts/processes/bundle.ts");
  execFileSync(process.execPath, [script, folder, source]);
  return pathToFileURL(join(folder, `${basename(source, ".ts")}.mjs`));
}

/** The short hash of the commit of a checkout. */
export function commitOf(cwd: string): string {
  return execFileSync("git", ["rev-parse", "--short", "HEAD"], { cwd, encoding: "utf8" }).trim();
}
