import { isBuiltin } from "node:module";
import { gzipSync } from "node:zlib";
import { build, type InlineConfig, type Plugin } from "vite";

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
    resolve: { conditions: ["mosaik-source", "module", "browser", "import"] },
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
