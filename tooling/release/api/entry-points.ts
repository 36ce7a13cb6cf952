import { readFile } from "node:fs/promises";
import { join, posix } from "node:path";
import { publishedPackages } from "../src/workspace.ts";

/** An entry point of a built package, as Node.js resolves it. */
export interface EntryPoint {
  /** What a program imports, such as `mosaik/advanced`. */
  readonly name: string;
  /** The name of its package. */
  readonly owner: string;
  /** The path of its JavaScript. */
  readonly code: string;
  /** The path of its declarations. */
  readonly types: string;
}

interface Manifest {
  readonly exports: Record<string, string | { readonly types: string; readonly default: string }>;
}

/** The entry points of all published packages, in the order of their names. */
export async function entryPoints(): Promise<EntryPoint[]> {
  const entries: EntryPoint[] = [];
  for (const { name, folder } of (await publishedPackages()).values()) {
    const { exports }: Manifest = JSON.parse(await readFile(join(folder, "package.json"), "utf8"));
    for (const [path, target] of Object.entries(exports)) {
      if (typeof target === "string") continue; // the manifest itself
      entries.push({
        name: posix.join(name, path),
        owner: name,
        code: join(folder, target.default),
        types: join(folder, target.types),
      });
    }
  }
  return entries.sort((a, b) => (a.name < b.name ? -1 : 1));
}
