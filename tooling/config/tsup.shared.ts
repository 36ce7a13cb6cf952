import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { rolldown } from "rolldown";
import { dts } from "rolldown-plugin-dts";
import type { Options } from "tsup";
import { recordBundled } from "./bundled.ts";

/** Source files by the name of their output, as in `{ index: "src/index.ts" }`. */
type Entries = Readonly<Record<string, string>>;

/** A plugin of esbuild. */
export type Plugin = NonNullable<Options["esbuildPlugins"]>[number];

/** Lists the third-party packages that esbuild has bundled. That includes any dev dependency which a source imports. */
export const listBundled: Plugin = {
  name: "list-bundled",
  setup(build) {
    build.initialOptions.metafile = true;
    build.onEnd(({ metafile }) => recordBundled("dist", Object.keys(metafile?.inputs ?? {})));
  },
};

/** Leaves the planted bugs of the simulator out of the build. */
export const dropPlantedBugs: NonNullable<Options["esbuildOptions"]> = (options) => {
  options.dropLabels = ["PLANTED"];
};

/** The build of a platform-neutral package: one module and one declaration file per entry point. */
export function library(entry: Entries): Options {
  return {
    entry,
    format: ["esm"],
    target: "es2024",
    platform: "neutral",
    sourcemap: true,
    clean: true,
    splitting: true,
    treeshake: false,
    esbuildOptions: dropPlantedBugs,
    esbuildPlugins: [listBundled],
    onSuccess: () => buildTypes(entry),
  };
}

/**
 * Writes the type declarations of the package in the current folder. The native compiler emits
 * declarations for each source file, and Rolldown bundles them into one file per entry point.
 */
export async function buildTypes(entry: Entries): Promise<void> {
  const declared = mkdtempSync(resolve("node_modules", ".types-")); // where imports resolve as in src
  try {
    declare(declared, Object.values(entry));
    const bundle = await rolldown({
      input: Object.fromEntries(
        Object.entries(entry).map(([name, source]) => [
          name,
          join(declared, source.replace(/\.ts$/, ".d.ts")),
        ]),
      ),
      external: /^[^./]/, // packages are imported, as they are by the code
      plugins: [dts({ dtsOnly: true, tsconfig: false })],
    });
    await bundle.write({ dir: "dist", format: "es" });
  } finally {
    rmSync(declared, { recursive: true, force: true });
  }
}

function declare(outDir: string, sources: readonly string[]): void {
  const project = join(outDir, "tsconfig.json");
  const compilerOptions = {
    noEmit: false,
    noCheck: true, // the check of all types is one of its own, and takes three times as long
    emitDeclarationOnly: true,
    sourceMap: false,
    rootDir: resolve("."),
    outDir,
  };
  const files = sources.map((source) => resolve(source));
  const base = resolve("../../tooling/config/tsconfig.base.json");
  writeFileSync(project, JSON.stringify({ extends: base, compilerOptions, files }));
  const compiler = resolve("../../node_modules/typescript7/bin/tsc");
  execFileSync(process.execPath, [compiler, "-p", project], { stdio: "inherit" });
}
