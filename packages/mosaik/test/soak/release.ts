// This module is loaded before the packages that it chooses, so it must not import any of them.
import { registerHooks } from "node:module";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { type Patch, packagesFolder, plant } from "@mosaik/simulator/plant";

/** The packages that a process runs. Its programs are always those of the working tree, so they may use only what all releases have. */
export interface Release {
  readonly name: string;
  /** Changes to the sources of the working tree. A client may never load a patched file, so check them with `misfits`. */
  readonly patches?: readonly Patch[];
  /** A folder from which all packages can be imported. Default: they are those of the working tree. */
  readonly folder?: string;
  /** True if those packages are as they are published, without their sources. */
  readonly isPacked?: boolean;
}

/** The sources of the working tree. */
export const present: Release = { name: "present" };

/** Lets this process load a release from now on, and no other. */
export function useRelease({ name, patches, folder }: Release): void {
  if (patches !== undefined) plant(patches);
  if (folder === undefined) return;
  const parentURL = pathToFileURL(join(folder, "package.json")).href;
  const ownPackages = pathToFileURL(packagesFolder).href;
  registerHooks({
    resolve(specifier, context, nextResolve) {
      const importer = context.parentURL;
      const isPublished = /^(mosaik($|\/)|@mosaik\/(?!simulator))/.test(specifier);
      const resolved = nextResolve(specifier, isPublished ? { ...context, parentURL } : context);
      const { url } = resolved;
      if (
        url.startsWith(ownPackages) &&
        /^\/[^/]+\/(src|dist)\//.test(url.slice(ownPackages.length))
      )
        throw new Error(
          `${importer} would load ${url} beside the release ${name}: import the package by its name`,
        );
      return resolved;
    },
  });
}
