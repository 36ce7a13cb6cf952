import { type Layout, layout } from "@mosaik/primitives/internal";

/**
 * The states of a space, in the order in which it passes through them.
 *
 * - `wanted`: an operator has asked for it to be founded again.
 * - `in-memory`: data nodes in memory have served it. They found it by themselves, so this stops nobody.
 * - `founding`: its founders have been chosen.
 * - `founded`: it has started on disk, and is never founded again unless an operator asks for that.
 * - `retired`: an operator has ended it.
 */
export const spaceStates = ["wanted", "in-memory", "founding", "founded", "retired"] as const;

/** What the network remembers of a space. It says that the space exists, and never where it lives. */
export interface SpaceRecord {
  readonly name: string;
  /** How often an operator has asked for the space to be founded again. */
  readonly generation: number;
  readonly state: (typeof spaceStates)[number];
  /** The peer ids of its founders while it is `founding`, and empty otherwise. */
  readonly founders: readonly string[];
  /** The instance of its group that was last retired. A holder that was down meanwhile sets that aside when it returns. */
  readonly retiredInstance?: string | undefined;
}

/** What the default space stores about the network. */
export interface NetworkRecords {
  /** Sorted by name. */
  readonly spaces: readonly SpaceRecord[];
  /** The peer ids of the data nodes that must hold nothing, the latest last. */
  readonly drained: readonly string[];
}

/** The records of a new key space. */
export const noRecords: NetworkRecords = { spaces: [], drained: [] };

/** A change of the {@link NetworkRecords}. Applying it twice does no harm. */
export interface RecordsChange {
  readonly spaces: readonly SpaceRecord[];
  readonly drain: readonly string[];
  readonly undrain: readonly string[];
}

/** The fields of a {@link RecordsChange} in the log. */
export const recordsChangeFields: { [Name in keyof RecordsChange]: Layout<RecordsChange[Name]> } = {
  spaces: layout.list(
    layout.struct({
      name: layout.text(),
      generation: layout.uint(),
      state: layout.oneOf(spaceStates),
      founders: layout.list(layout.text()),
      retiredInstance: layout.optional(layout.text()),
    }),
  ),
  drain: layout.list(layout.text()),
  undrain: layout.list(layout.text()),
};

/** Returns the records after a change. */
export function changeRecords(before: NetworkRecords, change: RecordsChange): NetworkRecords {
  const kept = before.drained.filter((peer) => !change.undrain.includes(peer));
  return {
    spaces: mergeRecords(before.spaces, change.spaces),
    drained: [...new Set([...kept, ...change.drain])],
  };
}

/**
 * Returns the later record of each space, or `known` itself if nothing is new. Records only move forward, so the default
 * space and the data nodes can exchange them in any order. Of two choices of founders, the known one stays.
 */
export function mergeRecords(
  known: readonly SpaceRecord[],
  others: readonly SpaceRecord[],
): readonly SpaceRecord[] {
  let merged = known;
  for (const other of others) {
    const own = merged.find(({ name }) => name === other.name);
    if (own !== undefined && !isLater(other, own)) continue;
    merged = [...merged.filter((one) => one !== own), other].sort((a, b) =>
      a.name < b.name ? -1 : 1,
    );
  }
  return merged;
}

function isLater(one: SpaceRecord, other: SpaceRecord): boolean {
  if (one.generation !== other.generation) return one.generation > other.generation;
  return spaceStates.indexOf(one.state) > spaceStates.indexOf(other.state);
}

/** The record of a space in another state of the same generation. */
export function recordIn(
  records: readonly SpaceRecord[],
  name: string,
  state: SpaceRecord["state"],
  founders: readonly string[] = [],
): SpaceRecord {
  const before = records.find((record) => record.name === name);
  return { generation: 0, ...before, name, state, founders };
}

/** The names of the spaces that may have data. */
export function existingSpaces(records: readonly SpaceRecord[]): string[] {
  return records
    .filter(({ state }) => state !== "wanted" && state !== "retired")
    .map(({ name }) => name);
}
