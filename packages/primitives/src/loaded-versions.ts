/**
 * Refuses two versions of one of our packages in a process or a page. They would not recognise each other's
 * definitions, and each would have its own copy of state that must exist once.
 *
 * The build makes every published file call {@link registerVersion}. That includes the other files of this package, so
 * this module imports nothing, not even `MosaikError`.
 *
 * @module
 */

/** All releases meet under this key, so it must never change. Nor must its value, or the name of the error. */
const versionsKey = Symbol.for("mosaik.loaded-versions");
const conflictName = "VersionConflictError";

/**
 * Records that a version of a package is being loaded. The same version may load any number of times, as it does
 * after a hot reload.
 *
 * @throws An error named `VersionConflictError` if another version of the package was loaded before.
 */
export function registerVersion(name: string, version: string): void {
  const versions: Map<string, string> = Reflect.get(globalThis, versionsKey) ?? new Map();
  Reflect.set(globalThis, versionsKey, versions);
  const first = versions.get(name) ?? version;
  versions.set(name, first);
  if (first === version) return;
  const conflict = `two versions of ${name} cannot run in one program: ${first} and ${version}`;
  const remedy =
    "Update mosaik and all @mosaik packages of your project together, as in " +
    "`npm install mosaik@latest @mosaik/adapters@latest`, and restart. " +
    `\`npm ls ${name}\` or \`pnpm why ${name}\` shows what needs each version.`;
  throw Object.assign(new Error(`${conflict}. ${remedy}`), { name: conflictName, conflict });
}

/** True for the error of {@link registerVersion}. Its `conflict` names the package and both versions, without a remedy. */
export function isVersionConflict(error: unknown): error is Error & { readonly conflict: string } {
  return error instanceof Error && error.name === conflictName;
}
