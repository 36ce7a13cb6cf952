/**
 * Refuses our packages in a process or a page if they do not fit together. Two versions of one package would not
 * recognise each other's definitions, and each would have its own copy of state that must exist once. A peer dependency
 * from another breaking release does not behave as its dependent expects, and most package managers only warn of it.
 *
 * The build makes every published file call {@link registerVersion}. That includes the other files of this package, so
 * this module imports nothing, not even `MosaikError`.
 *
 * @module
 */

/**
 * All releases meet under these keys, so they must never change. Nor must their values, the name of the error, or the
 * parameters of {@link registerVersion}.
 */
const versionsKey = Symbol.for("mosaik.loaded-versions");
const peersKey = Symbol.for("mosaik.loaded-peers");
const conflictName = "VersionConflictError";

/** The peer dependencies of a package on our other packages, as in `{ "@mosaik/transport": "^0.3.1" }`. */
type PeerRanges = Readonly<Record<string, string>>;

/** The packages that a project lists if it uses `mosaik`, which brings all the others. */
const besideMosaik = ["mosaik", "@mosaik/adapters", "@mosaik/cli"];

/** Updates those of our packages that a project lists, in every project of a workspace. */
const pnpmUpdate = 'pnpm update -r --latest mosaik "@mosaik/*"';

/**
 * Records that a version of a package is being loaded. The same version may load any number of times, as it does
 * after a hot reload. A peer may be older than its range asks for, because a package manager may leave it so when a
 * package is added.
 *
 * @throws An error named `VersionConflictError` if another version of the package was loaded before, or if a loaded
 * package now has a peer from another breaking release.
 */
export function registerVersion(name: string, version: string, peers: PeerRanges = {}): void {
  const versions = sharedMap<string>(versionsKey);
  const first = versions.get(name) ?? version;
  versions.set(name, first);
  if (first !== version) {
    const conflict = `two versions of ${name} cannot run in one program: ${first} and ${version}`;
    throw conflictError(conflict, name, versions);
  }

  // A package can load before its peer, so each call checks both directions.
  const peersByPackage = sharedMap<PeerRanges>(peersKey).set(name, peers);
  for (const [dependent, ranges] of peersByPackage) {
    for (const [peer, range] of Object.entries(ranges)) {
      if (dependent !== name && peer !== name) continue;
      const loaded = versions.get(peer);
      if (loaded === undefined || breakingReleaseOf(loaded) === breakingReleaseOf(range)) continue;
      const conflict = `${dependent} ${versions.get(dependent)} needs ${peer} ${range}, but the program has loaded ${loaded}`;
      throw conflictError(conflict, peer, versions);
    }
  }
}

/** True for the error of {@link registerVersion}. Its `conflict` names the packages and versions, without a remedy. */
export function isVersionConflict(error: unknown): error is Error & { readonly conflict: string } {
  return error instanceof Error && error.name === conflictName;
}

function sharedMap<Value>(key: symbol): Map<string, Value> {
  const map: Map<string, Value> = Reflect.get(globalThis, key) ?? new Map();
  Reflect.set(globalThis, key, map);
  return map;
}

/** The part of a version or a caret range that a breaking release changes: "0.3" for 0.3.1, and "2" for ^2.4.0. */
function breakingReleaseOf(version: string): string | undefined {
  return /(0\.)?\d+/.exec(version)?.[0];
}

function conflictError(
  conflict: string,
  name: string,
  versions: ReadonlyMap<string, string>,
): Error {
  // A package registers after those that it imports, so the program may have more than these.
  const usesMosaik = besideMosaik.some((one) => versions.has(one));
  const listed = usesMosaik
    ? besideMosaik.filter((one) => one === "mosaik" || versions.has(one))
    : [...versions.keys()].sort();
  const command = `npm install ${listed.map((one) => `${one}@latest`).join(" ")}`;
  const others = usesMosaik
    ? "Include @mosaik/adapters and @mosaik/cli if the project has them, and remove any other @mosaik package, because mosaik brings its own."
    : "Include any other @mosaik package that the project has. If it also has mosaik, import from mosaik instead, which brings its own.";
  const message =
    `${conflict}. Update the packages together with \`${command}\`, and restart. ${others} ` +
    `With pnpm, run \`${pnpmUpdate}\` instead. ` +
    `\`npm ls ${name}\` or \`pnpm why ${name}\` shows what needs each version.`;
  return Object.assign(new Error(message), { name: conflictName, conflict });
}
