import { isBuiltin } from "node:module";
import { gzipSync } from "node:zlib";
import { build, type InlineConfig, mergeConfig, type Plugin } from "vite";

/** The result of bundling an entry for browsers. */
export interface Bundle {
  /** Imports of modules that only Node has, each with the importing file. */
  readonly ofNode: readonly string[];
  /** Compressed size of all its minified code, lazily loaded parts included; bytes. */
  readonly gzipped: number;
  /** The paths of the modules of which code is left in the bundle. */
  readonly modules: readonly string[];
}

const virtual = "\0entry";
const browserConditions = ["module", "browser", "import"];

/**
 * Bundles all that a module exports, as an application would: an entry, or the path of a file.
 *
 * @param root - A project that has installed the packed packages, and holds the file. Without it, the sources are
 * bundled, which says nothing about the size that users get.
 */
export async function bundle(entry: string, root = import.meta.dirname): Promise<Bundle> {
  const ofNode = new Set<string>();
  const watch: Plugin = {
    name: "watch",
    enforce: "pre",
    resolveId(source, importer) {
      if (isBuiltin(source))
        ofNode.add(`${source} in ${importer?.replace(/.*node_modules\//, "")}`);
      return undefined;
    },
  };
  const built = await build(configOf(entry, root, watch));
  if (!("output" in built)) throw new Error("vite built something else");
  const code = built.output.map((part) => (part.type === "chunk" ? part.code : ""));
  const modules = built.output
    .flatMap((part) => (part.type === "chunk" ? Object.entries(part.modules) : []))
    .flatMap(([path, { renderedLength }]) => (renderedLength > 0 ? [path] : []));
  return { ofNode: [...ofNode], modules, gzipped: gzipSync(code.join("\n")).byteLength };
}

/**
 * Bundles the built packages of this repository with the libraries of its lockfile, and returns the bytes of minified
 * code by part. They are not compressed, because the output of zlib depends on its version and on the processor.
 *
 * @param partOf - Names the part that a module belongs to, given its path.
 */
export async function bytesByPart(
  entry: string,
  partOf: (path: string) => string,
): Promise<Map<string, number>> {
  const config = configOf(entry, import.meta.dirname);
  const groups = [{ name: partOf, includeDependenciesRecursively: false }];
  const built = await build({
    ...mergeConfig(config, {
      build: {
        rolldownOptions: {
          preserveEntrySignatures: "allow-extension",
          output: { codeSplitting: { groups } },
        },
      },
    }),
    resolve: { conditions: browserConditions },
  });
  if (!("output" in built)) throw new Error("vite built something else");
  const sizes = new Map<string, number>();
  for (const chunk of built.output.filter((output) => output.type === "chunk")) {
    // The chunk with the entry is not named after its part, so ask one of its modules.
    const part = partOf(chunk.moduleIds[0] ?? virtual);
    sizes.set(part, (sizes.get(part) ?? 0) + Buffer.byteLength(chunk.code));
  }
  return sizes;
}

/** The configuration of Vite for a page with all that a module exports. */
function configOf(entry: string, root: string, ...plugins: readonly Plugin[]): InlineConfig {
  const exporting: Plugin = {
    name: "entry",
    enforce: "pre",
    resolveId: (source) => (source === virtual ? virtual : undefined),
    load: (id) => (id === virtual ? `export * from ${JSON.stringify(entry)}` : undefined),
  };
  return {
    root,
    configFile: false,
    resolve: { conditions: ["mosaik-source", ...browserConditions] },
    logLevel: "error",
    plugins: [exporting, ...plugins],
    build: {
      write: false,
      target: "es2024",
      rolldownOptions: {
        input: virtual,
        preserveEntrySignatures: "strict",
      },
    },
  };
}
