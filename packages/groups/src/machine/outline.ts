// The outline of a version is the names of its fields and commands. A release that changes them and keeps the version
// would find fields missing in the stored state, or send commands that other members cannot apply.

import { MosaikError } from "@mosaik/primitives";
import { codecDepthMax, hashText, isPlainObject } from "@mosaik/primitives/internal";
import type { VersionOutline } from "../raft/log.ts";

interface Definition {
  readonly versions: readonly {
    readonly version: number;
    readonly outline: Omit<VersionOutline, "version"> | undefined;
  }[];
}

/** How many names an error lists. A state may have thousands of keys. */
const listedNamesMax = 8;
/** Paths with more characters than this are replaced by a digest, because the log stores them with each hard state. */
const pathsLengthMax = 4_096;
const digestPrefix = "\0digest:";

/**
 * The sorted paths of the fields of a state and of its nested plain objects, such as `totals` and `totals.tips`. An
 * array, a map or a set has items instead of fields. A long list is replaced by its digest.
 */
export function fieldPathsOf(state: unknown): string[] {
  const root: object = Object(state);
  if (Symbol.iterator in root) return [];
  const paths: string[] = [];
  // Objects may refer to each other, so each is entered only once. The loop also visits the entries that it adds.
  const found = new Map([[root, { prefix: "", depth: 1 }]]);
  for (const [object, { prefix, depth }] of found) {
    // The order of the fields must not decide under which path a shared object is entered.
    for (const key of Object.keys(object).sort()) {
      paths.push(prefix + key);
      const value: unknown = Reflect.get(object, key);
      // Without a limit, the paths of a linked list would take quadratic space.
      if (isPlainObject(value) && !found.has(value) && depth < codecDepthMax)
        found.set(value, { prefix: `${prefix}${key}.`, depth: depth + 1 });
    }
  }
  const text = JSON.stringify(paths.sort());
  return text.length > pathsLengthMax ? [`${digestPrefix}${text.length}:${hashText(text)}`] : paths;
}

/** The outlines of the versions that have one, oldest first. */
export function outlinesOf({ versions }: Definition): VersionOutline[] {
  return versions.flatMap(({ version, outline }) => (outline ? [{ version, ...outline }] : []));
}

/** @throws `INCOMPATIBLE` if a version that both lists have differs between them. */
export function checkOutlines(
  holder: string,
  held: readonly VersionOutline[],
  own: readonly VersionOutline[],
): void {
  for (const { version, fields, commands } of own) {
    const before = held.find((outline) => outline.version === version);
    if (before === undefined) continue;
    const changes = [
      ...describeChanges("field", before.fields, fields),
      ...describeChanges("command", before.commands, commands),
    ];
    if (changes.length > 0) throw needsNewVersion(holder, version, changes);
  }
}

/** Returns phrases such as `adds the field "tips"`, or none if the names are the same. */
export function describeChanges(
  noun: "field" | "command",
  before: readonly string[],
  now: readonly string[],
): string[] {
  if ([before, now].some(([first]) => first?.startsWith(digestPrefix)))
    return before[0] === now[0] ? [] : [`has other ${noun}s (there are too many to name them)`];
  const describe = (verb: string, all: readonly string[], except: Set<string>): string[] => {
    const names = all.filter((name) => !except.has(name)).map((name) => JSON.stringify(name));
    if (names.length === 0) return [];
    if (names.length > listedNamesMax) names.splice(listedNamesMax, names.length, "…");
    return [`${verb} the ${noun}${names.length > 1 ? "s" : ""} ${names.join(", ")}`];
  };
  return [...describe("adds", now, new Set(before)), ...describe("lacks", before, new Set(now))];
}

/** The error of a release that has changed a version which a folder, a member or a snapshot has used. */
export function needsNewVersion(
  holder: string,
  version: number,
  changes: readonly string[],
): MosaikError {
  const message =
    `${holder} has used version ${version} of the machine, but this definition of that version ${changes.join(" and ")}. ` +
    "The state is unchanged. Make the change in a new `version`, with the old definition as `previous`, " +
    "and with `migrate` if the fields differ";
  return new MosaikError("INCOMPATIBLE", message, { detail: "machine", data: { version } });
}

/**
 * The outlines that a member's state depends on, which it stores in its log. A later version counts only once it has
 * been in force, so a release that was rolled back before its switch can be corrected under the same number.
 */
export class UsedOutlines {
  #used: readonly VersionOutline[] | undefined;
  #unused: readonly VersionOutline[];

  constructor(definition: Definition, stored: readonly VersionOutline[] | undefined) {
    this.#used = stored;
    this.#unused = outlinesOf(definition).filter(({ version }) => !this.has(version));
    this.useUpTo(definition.versions[0]?.version ?? 0);
  }

  /** The list to store. It stays the same object until a version is added. */
  get list(): readonly VersionOutline[] | undefined {
    return this.#used;
  }

  has(version: number): boolean {
    return this.#used?.some((outline) => outline.version === version) === true;
  }

  /** Takes the version in force, and returns true if that has changed the list. */
  useUpTo(inForce: number): boolean {
    const next = this.#unused[0];
    if (next === undefined || next.version > inForce) return false;
    const added = this.#unused.filter(({ version }) => version <= inForce);
    this.#used = [...(this.#used ?? []), ...added];
    this.#unused = this.#unused.slice(added.length);
    return true;
  }
}
