import { glob, readdir, stat } from "node:fs/promises";
import { join } from "node:path";

/** The names of all packages under a folder of modules, however deep. */
export async function installedPackages(modules: string): Promise<string[]> {
  const names = new Set<string>();
  for await (const file of glob("**/package.json", { cwd: modules })) {
    const parts = file.split("/").slice(0, -1);
    const at = parts.lastIndexOf("node_modules") + 1;
    const [scope = "", name = ""] = parts.slice(at);
    const own = scope.startsWith("@") ? 2 : 1;
    if (parts.length - at === own) names.add(own === 2 ? `${scope}/${name}` : scope);
  }
  if (names.size === 0) throw new Error(`nothing is installed: ${await readdir(modules)}`);
  return [...names].sort();
}

/** The size of all files under a folder. */
export async function bytesOf(folder: string): Promise<number> {
  let bytes = 0;
  for await (const entry of glob("**", { cwd: folder, withFileTypes: true })) {
    if (entry.isFile()) bytes += (await stat(join(entry.parentPath, entry.name))).size;
  }
  return bytes;
}
