import { registerHooks } from "node:module";
import { pathToFileURL } from "node:url";

/** Text that stands in one place of the sources, and what to put there instead. */
export interface Patch {
  readonly from: string;
  readonly to: string;
}

/** The sources that can have planted bugs of groups. */
export const plantable: readonly string[] = [
  `${import.meta.dirname}/../src/`,
  `${import.meta.dirname}/../../primitives/src/storage/`,
  `${import.meta.dirname}/../../store/src/`,
];

/** The environment for a process that plants a bug: it loads the sources, not what was bundled of them. */
export const withSources = (): NodeJS.ProcessEnv => ({ ...process.env, NODE_OPTIONS: "" });

/**
 * Plants a bug: rewrites sources as they are loaded, from now on. A patch is found by
 * its text, in whichever file that is. Returns a check to call once all is loaded: it throws unless
 * each patch fitted in exactly one place.
 */
export function plant(patches: readonly Patch[]): () => void {
  const roots = plantable.map((folder) => pathToFileURL(folder).href);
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
