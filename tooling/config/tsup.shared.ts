import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { isBuiltin } from "node:module";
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

/**
 * Prepares the sources, so that a process starts with less work.
 *
 * @param together - lists of entry points that are always loaded together.
 */
export function lightSources(together: readonly (readonly string[])[] = []): Plugin {
  const lists = together.map((sources) => sources.map((source) => resolve(source)));
  return {
    name: "light-sources",
    setup(build) {
      build.onLoad({ filter: /\.ts$/ }, ({ path }) => {
        // V8 keeps the text of every module in memory, with two bytes for each character if a single one needs
        // them. The declarations keep the docstrings, and every line stays where it is.
        const code = readFileSync(path, "utf8").replaceAll(/^ *\/\*\*.*?\*\//gms, (docstring) =>
          docstring.replaceAll(/.+/g, ""),
        );
        // esbuild writes a file for each set of entry points that reach some code, and a file costs a start as much
        // as 20 kB of code. Entry points that import each other reach the same code.
        const others = lists.find((list) => list.includes(path))?.filter((one) => one !== path);
        const imports = (others ?? []).map((other) => `import {} from ${JSON.stringify(other)};`);
        return { contents: code + imports.join(""), loader: "ts" };
      });
    },
  };
}

/**
 * Takes the modules of Node.js from `process.getBuiltinModule`. An import evaluates every export of
 * such a module, also the lazy ones: it opens stdin for `node:process`, and reads all root
 * certificates for `node:tls`. It is a plugin of both tsup and Rolldown.
 */
export const lazyBuiltins = {
  name: "lazy-builtins",
  renderChunk: (code: string) => ({
    code: code.replaceAll(/^import (.+) from "(.+)";$/gm, (line, clause: string, id: string) => {
      // A namespace, as in `* as name`, is not the same object as the module.
      if (!isBuiltin(id) || clause.includes("*")) return line;
      // The clause is `name`, `{ one, other as name }`, or both.
      const targets = clause.replaceAll(" as ", ": ").match(/\{.*\}|[\w$]+/g) ?? [];
      const module = `globalThis.process.getBuiltinModule("${id}")`;
      return `const ${targets.map((target) => `${target} = ${module}`).join(", ")};`;
    }),
    map: null, // every line stays where it is
  }),
};

/**
 * The build of a platform-neutral package: one module and one declaration file per entry point. It is never
 * minified, because Node.js prints the line of source and the name of the class with an uncaught error.
 */
export function library(entry: Entries, together?: readonly (readonly string[])[]): Options {
  return {
    entry,
    format: ["esm"],
    target: "es2024",
    platform: "neutral",
    sourcemap: true,
    clean: true,
    splitting: true,
    treeshake: false,
    esbuildPlugins: [lightSources(together), listBundled],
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
    stripInternal: true,
    sourceMap: false,
    rootDir: resolve("."),
    outDir,
  };
  const files = sources.map((source) => resolve(source));
  const base = resolve("../../tsconfig.base.json");
  writeFileSync(project, JSON.stringify({ extends: base, compilerOptions, files }));
  const compiler = resolve("../../node_modules/typescript7/bin/tsc");
  execFileSync(process.execPath, [compiler, "-p", project], { stdio: "inherit" });
}
