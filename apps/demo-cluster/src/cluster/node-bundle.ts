// All that a node's process runs, in one file. A dozen processes that each resolve a thousand modules
// keep a small machine busy for seconds; one file each is loaded at once.
import { mkdirSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";

/** Modules of CommonJS among the dependencies ask for Node's own with `require`. */
const banner =
  'import { createRequire } from "node:module"; const require = createRequire(import.meta.url);';

/** Always the same place: Node finds the code that an earlier demo compiled by the path of its source. */
const folder = fileURLToPath(new URL("../../node_modules/.cache", import.meta.url));

/**
 * Writes `node-process.ts` and all that it imports as one module; returns its path.
 *
 * @throws `BuildFailure` of esbuild where a source does not parse or is missing.
 */
export async function bundleNodeProcess(): Promise<string> {
  const { outputFiles } = await build({
    entryPoints: [fileURLToPath(new URL("./node-process.ts", import.meta.url))],
    write: false,
    bundle: true,
    platform: "node",
    format: "esm",
    target: "node22",
    conditions: ["mosaik-source"],
    banner: { js: banner },
    logLevel: "silent",
  });
  const path = join(folder, "node-process.mjs");
  const own = `${path}.${process.pid}`; // processes of another demo may be loading the file
  mkdirSync(folder, { recursive: true });
  for (const { contents } of outputFiles) writeFileSync(own, contents);
  renameSync(own, path);
  return path;
}
