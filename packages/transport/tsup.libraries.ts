import { globSync, readFileSync } from "node:fs";
import { builtinModules } from "node:module";
import { join } from "node:path";
import { type Plugin, rolldown } from "rolldown";
import { esmExternalRequirePlugin } from "rolldown/plugins";
import { recordBundled } from "../../tooling/config/bundled.ts";
import { type Plugin as EsbuildPlugin, lazyBuiltins } from "../../tooling/config/tsup.shared.ts";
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
const imported = new Map<string, string>();

/** Lets modules import the bundled libraries: `#libraries/*` of package.json, which differ between Node and browsers. */
export const importLibraries: EsbuildPlugin = {
  name: "import-libraries",
  setup(build) {
    build.onResolve({ filter: /^(@|[a-z])/ }, ({ path, kind }) => {
      if (kind === "entry-point" || path.startsWith("node:") || isInstalled(path)) return undefined;
      if (!Object.keys(manifest.devDependencies).some((name) => path.startsWith(name)))
        return undefined;
      imported.set(fileOf(path), path);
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
      experimental: { attachDebugInfo: "none" },
      plugins: [
        unreachable[platform],
        ...(platform === "node" ? [requireAsImport, optionalExport, lazyBuiltins, localLocks] : []),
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
      // As in our own code, the lines stay readable for stack traces, and the text takes little memory.
      minify: false,
      comments: { jsdoc: false },
      charset: "ascii",
      dir: join(folder, platform),
      entryFileNames: "[name].js",
      chunkFileNames: "[name]-[hash].js",
      codeSplitting: { groups },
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

/** The code of that plugin reads an export only if it exists, but webpack refuses it as a missing import. */
const optionalExport: Plugin = {
  name: "optional-export",
  renderChunk: (code) =>
    code.replaceAll(/([\w$]+)\["module\.exports"\]/g, 'Reflect.get($1, "module.exports")'),
};

/**
 * The files that libraries share, of which the first that fits gets a module. Each further file would
 * cost a start as much as 20 kB of code.
 */
const groups = [
  // Importing mosaik loads these two, to check addresses and to log.
  { name: "addresses", test: /^library:(multiformats-multiaddr|libp2p-logger)$/ },
  { name: "shared", minShareCount: 2 },
];

/**
 * libp2p locks its peer store with `mortice`, always within one process. That library would still load
 * `node:cluster` and `node:worker_threads`, to listen for other processes that ask for a lock.
 */
const localLocks: Plugin = {
  name: "local-locks",
  load: (id) =>
    /[\\/]mortice[\\/]dist[\\/]src[\\/]node\.js$/.test(id)
      ? "export default () => new EventTarget();"
      : undefined,
};

/** Settings of `ws` that keep it from looking for its optional native addons. */
const withoutAddons = {
  "process.env.WS_NO_BUFFER_UTIL": "true",
  "process.env.WS_NO_UTF_8_VALIDATE": "true",
};

/** A module per library with the names that are imported from it. */
function entriesOf(built: readonly string[]): ReadonlyMap<string, string> {
  const names = new Map([...imported.keys()].map((name) => [name, new Set<string>()]));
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
      return [`${prefix}${name}`, `export ${wanted} from ${JSON.stringify(imported.get(name))};`];
    }),
  );
}
