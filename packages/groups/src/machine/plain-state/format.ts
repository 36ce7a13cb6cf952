// An encoded state is the format mark, followed by the items of its objects, depth first. An object
// begins with its `Kind`, and any other item with a `Tag`. A chunk holds whole items, and ends with a
// checksum that continues that of the previous chunk.

/** "MSKS". */
export const formatName: Uint8Array = Uint8Array.of(0x4d, 0x53, 0x4b, 0x53);

/** The version that is written, and the latest that is read. */
export const formatVersion = 1;

/** The first bytes of an encoded state. */
export const formatMark: Uint8Array = Uint8Array.of(...formatName, formatVersion);

/** The numbers are stored in snapshots, so they must not change. Lower numbers are kinds. */
export const Tag = {
  end: 16,
  /** The integrity level of the current object, if it is not extensible. */
  integrity: 17,
  /** An object that has appeared before, by its number in order of appearance. */
  reference: 18,
  holes: 19,
  undefined: 20,
  null: 21,
  false: 22,
  true: 23,
  natural: 24,
  float: 25,
  /** NaN has many bit patterns, so writing it as a float would not be deterministic. */
  nan: 26,
  bigint: 27,
  string: 28,
  /** A string with lone surrogates, as JSON, because UTF-8 cannot hold them. */
  escapedString: 29,
  /** The name of a property, with the number by which `knownName` refers to it from now on. */
  newName: 30,
  knownName: 31,
} as const;

/** Continues a checksum of 32 bits, in the manner of FNV-1a. */
export function continueChecksum(previous: number, bytes: Uint8Array): number {
  let sum = previous ^ 0x811c9dc5;
  for (let at = 0; at < bytes.length; at++) sum = Math.imul(sum ^ (bytes[at] ?? 0), 0x01000193);
  return sum >>> 0;
}
