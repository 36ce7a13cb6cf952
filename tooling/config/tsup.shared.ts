import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { isBuiltin } from "node:module";
import { basename, join, resolve } from "node:path";
import { rolldown } from "rolldown";
import { type ESTree, parseSync } from "rolldown/utils";
import { dts } from "rolldown-plugin-dts";
import type { Options } from "tsup";
import { recordBundled } from "./bundled.ts";

/** Source files by the name of their output, as in `{ index: "src/index.ts" }`. */
type Entries = Readonly<Record<string, string>>;

/** A plugin of esbuild. */
type Plugin = NonNullable<Options["esbuildPlugins"]>[number];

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
function lightSources(together: readonly (readonly string[])[] = []): Plugin {
  const lists = together.map((sources) => sources.map((source) => resolve(source)));
  return {
    name: "light-sources",
    setup(build) {
      build.onLoad({ filter: /\.ts$/ }, ({ path }) => {
        // V8 keeps the text of every module in memory, with two bytes for each character if a single one needs
        // them. The declarations keep the docstrings, and every line stays where it is.
        const light = withoutDocstrings(path, readFileSync(path, "utf8"));
        const code = withPureDefinitions(path, light);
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
 * certificates for `node:tls`.
 */
export const lazyBuiltins = {
  name: "lazy-builtins",
  renderChunk(code: string) {
    const edits = parse("chunk.mjs", code).program.body.flatMap((node) =>
      node.type === "ImportDeclaration" ? (asLazyImport(node) ?? []) : [],
    );
    return { code: applyEdits(code, edits), map: null }; // every line stays where it is
  },
};

/** Where the packages that do not depend on `@mosaik/primitives` find `registerVersion`. */
const guardModules: Readonly<Record<string, string>> = {
  "@mosaik/primitives": "./loaded-versions.js",
  "@mosaik/adapters": "mosaik/internal/adapters",
};

/**
 * Makes each built file register the version of its package before its own code runs, so that a second version, or a
 * peer from another breaking release, is refused. Doing so in the entry points or in one shared module would not be
 * enough: with `sideEffects: false`, an application's bundler keeps only the files whose own exports are used.
 */
export const versionGuard = {
  name: "version-guard",
  renderChunk(code: string, { path }: { readonly path: string }) {
    const file = basename(path);
    // The guard must not import itself, nor be imported by esbuild's helpers, which every entry point imports.
    const isHelpers = file.startsWith("chunk-") && !code.includes("// src/");
    if (file === "loaded-versions.js" || isHelpers) return undefined;
    const { name, version, peerDependencies = {} } = manifestIn(".");
    const guard = guardModules[name] ?? "@mosaik/primitives/internal/loaded-versions";
    const call = `import { registerVersion as __registerVersion } from "${guard}"; __registerVersion("${name}", "${version}", ${JSON.stringify(ownRanges(peerDependencies))}); `;
    return { code: code.replace(/^(#!.*\n)?/, `$&${call}`), map: null }; // every line stays where it is
  },
};

interface Manifest {
  readonly name: string;
  readonly version: string;
  readonly peerDependencies?: Readonly<Record<string, string>>;
}

function manifestIn(folder: string): Manifest {
  return JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
}

/** The peers that are our own packages, with the ranges that pnpm publishes for them. */
function ownRanges(peers: Readonly<Record<string, string>>): Record<string, string> {
  const names = Object.keys(peers).filter((name) => peers[name] === "workspace:^");
  return Object.fromEntries(
    names.map((name) => [name, `^${manifestIn(join("node_modules", name)).version}`]),
  );
}

/** A range of code, and the single line of text that replaces it. */
interface Edit {
  readonly start: number;
  readonly end: number;
  readonly text: string;
}

function asLazyImport({
  source,
  specifiers,
  start,
  end,
}: ESTree.ImportDeclaration): Edit | undefined {
  if (!isBuiltin(source.value) || specifiers.length === 0) return undefined;
  const module = `globalThis.process.getBuiltinModule("${source.value}")`;
  const bindings: string[] = [];
  const properties: string[] = [];
  for (const specifier of specifiers) {
    // A namespace, as in `* as name`, is not the same object as the module.
    if (specifier.type === "ImportNamespaceSpecifier") return undefined;
    const { name } = specifier.local;
    const imported = specifier.type === "ImportSpecifier" ? nameOf(specifier.imported) : "default";
    if (imported === "default") bindings.push(name);
    else properties.push(imported === name ? name : `${imported}: ${name}`);
  }
  if (properties.length > 0) bindings.push(`{ ${properties.join(", ")} }`);
  return { start, end, text: `const ${bindings.map((one) => `${one} = ${module}`).join(", ")};` };
}

function nameOf(node: ESTree.ModuleExportName): string {
  return node.type === "Literal" ? node.value : node.name;
}

function withoutDocstrings(path: string, code: string): string {
  const edits = parse(path, code)
    .comments.filter(({ type, value }) => type === "Block" && value.startsWith("*"))
    .map(({ start, end }) => ({ start, end, text: "" }));
  return applyEdits(code, edits);
}

/** Matches a constant that holds a layout, a Valibot schema, a kind, an operation or a definition, none of which has side effects. */
const definition =
  /\b(layout|v)\.\w|: Layout<|: Kind =|\b(define(Action|Message|Problem|Protocol|Section)|(define|remote)(Read|Write))[<(]/;

/** Matches an object or array that spreads another and calls nothing. A bundler would keep it in case of a getter. */
const spreadLiteral = /^[[{]\s*\.\.\.[^(]*$/;

/**
 * Marks those constants as pure, so that an application's bundler drops the ones that a page does not use. The function
 * around each covers its arguments too, in which a bundler would keep every read of a property.
 */
function withPureDefinitions(path: string, code: string): string {
  const constants = parse(path, code).program.body.flatMap((node) => {
    const statement = node.type === "ExportNamedDeclaration" ? node.declaration : node;
    return statement?.type === "VariableDeclaration" ? statement.declarations : [];
  });
  const edits = constants.flatMap(({ start, end, init }) => {
    const isBuilt = init?.type === "CallExpression" || init?.type === "ObjectExpression";
    if (!init) return [];
    const isDefinition = isBuilt && definition.test(code.slice(start, end));
    if (!isDefinition && !spreadLiteral.test(code.slice(init.start, init.end))) return [];
    return [
      { start: init.start, end: init.start, text: "/* @__PURE__ */ (() => (" },
      { start: init.end, end: init.end, text: "))()" },
    ];
  });
  return applyEdits(code, edits);
}

function parse(path: string, code: string) {
  const parsed = parseSync(path, code);
  const [error] = parsed.errors;
  if (error !== undefined) throw new SyntaxError(`${path}: ${error.message}`);
  return parsed;
}

/** Applies edits that are in the order of the code, and keeps the line breaks of what they replace. */
function applyEdits(code: string, edits: readonly Edit[]): string {
  let edited = "";
  let at = 0;
  for (const { start, end, text } of edits) {
    const lineBreaks = code.slice(start, end).split("\n").length - 1;
    edited += code.slice(at, start) + text + "\n".repeat(lineBreaks);
    at = end;
  }
  return edited + code.slice(at);
}

/**
 * The build of a platform-neutral package: one module and one declaration file per entry point. It is never
 * minified, because Node.js prints the line of source and the name of the class with an uncaught error.
 */
export function library(
  entry: Entries,
  together?: readonly (readonly string[])[],
  external: string[] = [],
): Options {
  return {
    entry,
    external,
    format: ["esm"],
    target: "es2024",
    platform: "neutral",
    sourcemap: true,
    clean: true,
    splitting: true,
    treeshake: false,
    plugins: [versionGuard],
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
