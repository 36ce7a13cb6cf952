import {
  decodeHex,
  decodeTotal,
  encodeHex,
  encodeUtf8,
  writeBytes,
} from "@mosaik/primitives/internal";
import { firstWildcard, matches } from "../topics/subjects.ts";

/** An entry as its owner keeps and sends it. An update replaces the whole object. */
export interface EncodedEntry {
  /** Random, in hexadecimal, so that the entries of two runs of a node never share an id. */
  readonly id: string;
  readonly subject: string;
  readonly key: string;
  readonly metadata: Uint8Array;
}

/** What an owner says about an entry. `snapshot` repeats an entry for a node that has just shown interest in it. */
export interface Announcement {
  readonly kind: (typeof kinds)[number];
  readonly entry: EncodedEntry;
}

/** The length of an id on the wire, in bytes. */
export const idBytes = 12;
const kinds = ["set", "snapshot", "removed"] as const;

/** Encodes an announcement: its kind, the id, the length of the key in two bytes, the key and the metadata. */
export function encodeAnnouncement({ kind, entry }: Announcement): Uint8Array {
  return writeBytes((writer) => {
    writer.u8(kinds.indexOf(kind)).raw(decodeHex(entry.id));
    if (kind === "removed") writer.text("");
    else writer.text(entry.key).raw(entry.metadata);
  });
}

/** Decodes an announcement into objects that do not refer to `bytes`. Returns `undefined` if it is malformed. */
export function decodeAnnouncement(subject: string, bytes: Uint8Array): Announcement | undefined {
  return decodeTotal(bytes, (reader) => {
    const kind = reader.oneOf(kinds);
    const id = encodeHex(reader.raw(idBytes));
    const key = reader.utf8(reader.u16());
    return { kind, entry: { id, subject, key, metadata: reader.raw(reader.left).slice() } };
  });
}

/** What an entry counts against the limit of its owner: a little more than its size on the wire. */
function trackedBytes({ subject, key, metadata }: EncodedEntry): number {
  return 64 + encodeUtf8(subject + key).length + metadata.length;
}

/** The entries of one node, by id and by subject. */
export class EntryTable<Entry extends EncodedEntry> {
  /** The sum of `trackedBytes` over all entries. */
  bytes = 0;
  readonly #byId = new Map<string, Entry>();
  readonly #bySubject = new Map<string, Map<string, Entry>>();

  get size(): number {
    return this.#byId.size;
  }

  get(id: string): Entry | undefined {
    return this.#byId.get(id);
  }

  /** What {@link bytes} would be after `set(entry)`. */
  bytesWith(entry: EncodedEntry): number {
    const before = this.#byId.get(entry.id);
    return this.bytes + trackedBytes(entry) - (before === undefined ? 0 : trackedBytes(before));
  }

  /** Adds an entry, or replaces the entry with the same id, which must have the same subject. */
  set(entry: Entry): void {
    this.bytes = this.bytesWith(entry);
    this.#byId.set(entry.id, entry);
    const neighbours = this.#bySubject.get(entry.subject) ?? new Map<string, Entry>();
    this.#bySubject.set(entry.subject, neighbours.set(entry.id, entry));
  }

  /** Removes an entry that the table holds. */
  delete(entry: Entry): void {
    this.bytes -= trackedBytes(entry);
    this.#byId.delete(entry.id);
    const neighbours = this.#bySubject.get(entry.subject);
    neighbours?.delete(entry.id);
    if (neighbours?.size === 0) this.#bySubject.delete(entry.subject);
  }

  /** The entries whose subjects match a pattern. Only a pattern with wildcards has to look at every subject. */
  matching(pattern: string): Entry[] {
    if (firstWildcard(pattern) < 0) return [...(this.#bySubject.get(pattern)?.values() ?? [])];
    if (pattern === ">") return [...this.#byId.values()];
    return [...this.#bySubject].flatMap(([subject, entries]) =>
      matches(pattern, subject) ? [...entries.values()] : [],
    );
  }
}
