import { globSync, readFileSync } from "node:fs";
import { builtinModules } from "node:module";
import { join } from "node:path";
import { rolldown } from "rolldown";
import { esmExternalRequirePlugin } from "rolldown/plugins";
import { recordBundled } from "../../tooling/config/bundled.ts";
import type { Plugin } from "../../tooling/config/tsup.shared.ts";
import { unreachable } from "../../tooling/config/unreachable.ts";
import manifest from "./package.json" with { type: "json" };

const folder = "dist/libraries";

/** Packages that users install: the listed dependencies, so that each has its own updates. */
const installed = Object.keys({ ...manifest.dependencies, ...manifest.peerDependencies });
const isInstalled = (specifier: string): boolean =>
  installed.some((name) => specifier === name || specifier.startsWith(`${name}/`));

/** The file of a library, without its folder and ending. */
const fileOf = (specifier: string): string => specifier.replace("@", "").replaceAll("/", "-");

/** Begins the names of modules that import a library. */
const prefix = "library:";

/** The imported libraries by the names of their files. */
const libraries = new Map<string, string>();

/** Lets modules import the bundled libraries: `#libraries/*` of package.json, which differ between Node and browsers. */
export const importLibraries: Plugin = {
  name: "import-libraries",
  setup(build) {
    build.onResolve({ filter: /^(@|[a-z])/ }, ({ path, kind }) => {
      if (kind === "entry-point" || path.startsWith("node:") || isInstalled(path)) return undefined;
      if (!Object.keys(manifest.devDependencies).some((name) => path.startsWith(name)))
        return undefined;
      libraries.set(fileOf(path), path);
      return { path: `#libraries/${fileOf(path)}`, external: true, sideEffects: false };
    });
  },
};

/** Bundles of the libraries what the built modules import of them, for Node and for browsers, with all licences. */
export async function bundleLibraries(): Promise<void> {
  const entries = entriesOf(globSync("dist/*.js").map((file) => readFileSync(file, "utf8")));
  const modules: string[] = [];
  for (const platform of ["node", "browser"] as const) {
    const bundle = await rolldown({
      input: Object.fromEntries(
        [...entries.keys()].map((entry) => [entry.slice(prefix.length), entry]),
      ),
      platform,
      transform: { define: withoutAddons },
      logLevel: "silent",
      plugins: [
        unreachable[platform],
        ...(platform === "node" ? [requireAsImport] : []),
        {
          name: "installed",
          resolveId: (id) => (isInstalled(id) ? { id, external: true } : undefined),
        },
        {
          name: "entries",
          resolveId(id, importer) {
            if (entries.has(id)) return id;
            // as if this file imported it
            return entries.has(importer ?? "") ? this.resolve(id, import.meta.filename) : undefined;
          },
          load: (id) => entries.get(id),
        },
      ],
    });
    const { output } = await bundle.write({
      dir: join(folder, platform),
      entryFileNames: "[name].js",
      chunkFileNames: "[name]-[hash].js",
      minify: { compress: false, mangle: false, codegen: true }, // names stay, for stack traces
      // each file costs a start as much as 20 kB of code
      codeSplitting: { groups: [{ name: "shared", minShareCount: 2 }] },
    });
    modules.push(...output.flatMap((part) => (part.type === "chunk" ? part.moduleIds : [])));
  }
  recordBundled(folder, modules);
}

/**
 * Turns each `require` of a CommonJS library into an import. Otherwise the bundle would need
 * `createRequire(import.meta.url)`, which fails when an application bundles it as CommonJS.
 */
const requireAsImport = esmExternalRequirePlugin({
  external: [...builtinModules, /^node:/, "asn1js"],
});

/** Settings of `ws` that keep it from looking for its optional native addons. */
const withoutAddons = {
  "process.env.WS_NO_BUFFER_UTIL": "true",
  "process.env.WS_NO_UTF_8_VALIDATE": "true",
};

/** A module per library with the names that are imported from it. */
function entriesOf(built: readonly string[]): ReadonlyMap<string, string> {
  const names = new Map([...libraries.keys()].map((name) => [name, new Set<string>()]));
  for (const code of built) {
    for (const [, list = "", name = ""] of code.matchAll(
      /import \{([^}]*)\} from "#libraries\/([^"]+)"/g,
    )) {
      for (const one of list.split(",")) names.get(name)?.add(one.replace(/ as .*/s, "").trim());
    }
    for (const [, name = ""] of code.matchAll(/import \w+ from "#libraries\/([^"]+)"/g)) {
      names.get(name)?.add("default");
    }
    for (const [, name = ""] of code.matchAll(/import\("#libraries\/([^"]+)"\)/g)) {
      names.get(name)?.add("*");
    }
  }
  return new Map(
    [...names].map(([name, all]) => {
      const wanted = all.has("*") ? "*" : `{ ${[...all].join(", ")} }`;
      return [`${prefix}${name}`, `export ${wanted} from ${JSON.stringify(libraries.get(name))};`];
    }),
  );
}
