// This module is loaded before the sources that it patches, so it must not import any of them.
import { globSync, readFileSync } from "node:fs";
import { registerHooks } from "node:module";
import { join } from "node:path";
import { pathToFileURL } from "node:url";

/** Text that stands in one place of the sources, and what to put there instead. */
export interface Patch {
  readonly from: string;
  readonly to: string;
}

/** The folder of the packages. */
export const packagesFolder: string = join(import.meta.dirname, "../../../packages");

const sourceFolders = globSync("*/src", { cwd: packagesFolder }).map((folder) =>
  join(packagesFolder, folder, "/"),
);

/** The environment for a process that plants a bug: it loads the sources, not what was bundled of them. */
export const withSources = (): NodeJS.ProcessEnv => ({ ...process.env, NODE_OPTIONS: "" });

/**
 * Plants a bug: rewrites sources as they are loaded, from now on. A patch is found by
 * its text, in whichever file that is. Returns a check to call once all is loaded: it throws unless
 * each patch fitted in exactly one place.
 */
export function plant(patches: readonly Patch[]): () => void {
  const roots = sourceFolders.map((folder) => pathToFileURL(folder).href);
  const places = patches.map((patch) => ({ patch, files: [] as string[] }));
  registerHooks({
    load: (url, context, nextLoad) => {
      const loaded = nextLoad(url, context);
      if (patches.length === 0 || !roots.some((root) => url.startsWith(root))) return loaded;
      let text = String(loaded.source);
      for (const { patch, files } of places) {
        const parts = text.split(patch.from);
        for (let count = 1; count < parts.length; count++) files.push(url);
        text = parts.join(patch.to);
      }
      return { ...loaded, source: text };
    },
  });
  return () => {
    for (const { patch, files } of places) {
      if (files.length === 1) continue;
      throw new Error(`a patch fits in ${files.length} places (${files.join()}): ${patch.from}`);
    }
  };
}

/** The patches of these bugs that do not fit in exactly one place of the sources. */
export function misfits(
  bugs: readonly { readonly name: string; readonly patches: readonly Patch[] }[],
): { name: string; from: string; places: number }[] {
  const sources = sourceFolders
    .flatMap((folder) => globSync("**/*.ts", { cwd: folder }).map((file) => folder + file))
    .filter((file) => !file.endsWith(".test.ts"))
    .map((file) => readFileSync(file, "utf8"));
  const placesOf = (text: string): number =>
    sources.reduce((sum, source) => sum + source.split(text).length - 1, 0);
  return bugs
    .flatMap(({ name, patches }) =>
      patches.map(({ from }) => ({ name, from, places: placesOf(from) })),
    )
    .filter(({ places }) => places !== 1);
}
