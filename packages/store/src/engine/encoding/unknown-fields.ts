import { type Codec, MosaikError, type Schema } from "@mosaik/primitives";
import {
  checkType,
  copyValue,
  findUnknownFields,
  looksTheSame,
  type Reading,
  restoreUnknownFields,
  validate,
} from "@mosaik/primitives/internal";
import { describePlace } from "./errors.ts";
import type { CollectionKey } from "./key-format.ts";
import { decodeValue, encodeValue } from "./value-format.ts";

/** How many fields an error names. */
const namedFieldsMax = 10;

/** What one attempt of a transaction has done through a definition. */
interface AttemptRecord {
  /** The first value with unknown fields that it has read. */
  read?: Uint8Array;
  /** The values that it has removed, except those that are known to have no unknown fields. */
  readonly removed: Uint8Array[];
  /** The objects that its removals have handed out. Writing one of them loses nothing. */
  readonly taken: Set<unknown>;
  hasWritten: boolean;
}

/** The stored form of an object that a removal has handed out, and what the object was at that time. */
interface Origin {
  readonly bytes: Uint8Array;
  readonly reading: Reading;
}

/** Returns the option `convertedFields` of a definition. @throws `TypeError` if it is invalid. */
export function readConvertedFields(
  name: string,
  paths: readonly string[] = [],
): readonly string[] {
  const isList = Array.isArray(paths) && paths.every((path) => typeof path === "string");
  checkType(`\`convertedFields\` of "${name}"`, "an array of paths", paths, isList);
  return paths;
}

/**
 * Compares a stored value with the output of a schema, as that output would be stored. A `Date` that the codec writes as
 * the very text from which it was read has replaced nothing.
 */
export function readingOf(
  codec: Codec,
  stored: unknown,
  output: unknown,
  converted: readonly string[],
): Reading {
  try {
    const read = decodeValue(codec, encodeValue(codec, output));
    if (read.ok) return { stored, read: read.value, converted };
  } catch {
    // A reader's schema may return what no codec can encode.
  }
  return { stored, read: output, converted };
}

/**
 * Protects the fields of stored values that the schema of this release strips or reads as something else. A value that
 * this release cannot read at all is not protected, because replacing it is the only way to repair it.
 */
export class UnknownFields {
  readonly #collection: string;
  readonly #schema: Schema;
  readonly #codec: Codec;
  readonly #converted: readonly string[];
  /** Shared by a node and its transactions. */
  #experience = { wereRead: false, origins: new WeakMap<object, Origin>() };
  #attempt: AttemptRecord | undefined;

  constructor(collection: string, schema: Schema, codec: Codec, converted: readonly string[]) {
    this.#collection = collection;
    this.#schema = schema;
    this.#codec = codec;
    this.#converted = converted;
  }

  /** Whether a value with unknown fields has been read. From then on, a write may be about to erase them. */
  get wereRead(): boolean {
    return this.#experience.wereRead;
  }

  /** The same protection for one attempt of a transaction, which must not remove such a value and write a new one. */
  forAttempt(): UnknownFields {
    const own = new UnknownFields(this.#collection, this.#schema, this.#codec, this.#converted);
    own.#experience = this.#experience;
    own.#attempt = { removed: [], taken: new Set(), hasWritten: false };
    return own;
  }

  /** Notes that the schema has made a different `output` of a stored value, which was decoded from `bytes`. */
  noteRead(bytes: Uint8Array, stored: unknown, output: unknown): void {
    const attempt = this.#attempt;
    if (attempt === undefined ? this.wereRead : attempt.read !== undefined) return;
    const converted = this.#converted;
    // Most outputs differ only by a default, which shows without the cost of encoding them.
    if (pathsIn({ stored, read: output, converted }).length === 0) return;
    if (pathsIn(readingOf(this.#codec, stored, output, converted)).length === 0) return;
    this.#experience.wereRead = true;
    if (attempt !== undefined) attempt.read = bytes;
  }

  /** Notes that a removal hands out `value`, which has just been read from `bytes`. */
  noteTaken(bytes: Uint8Array, value: unknown): void {
    if (typeof value !== "object" || value === null) return;
    this.#attempt?.taken.add(value);
    // `wereRead` is no shortcut here, because it misses a schema that changes its input in place.
    const stored = decodeValue(this.#codec, bytes);
    if (!stored.ok || looksTheSame(stored.value, value)) return;
    const reading = readingOf(this.#codec, stored.value, copyValue(value), this.#converted);
    if (pathsIn(reading).length > 0) this.#experience.origins.set(value, { bytes, reading });
  }

  /** Notes that a value is about to be written. @throws `REJECTED` if it is new, and the attempt has removed unknown fields. */
  noteWrite(value: unknown): void {
    if (this.#attempt === undefined || this.#attempt.taken.has(value)) return;
    this.#checkMove(this.#attempt.removed);
    this.#attempt.hasWritten = true;
  }

  /** Notes that values are about to be removed. @throws `REJECTED` if they have unknown fields, and the attempt writes. */
  noteRemoval(values: Uint8Array[] | "all"): void {
    const attempt = this.#attempt;
    if (attempt === undefined) return;
    const removed = values !== "all" ? values : attempt.read ? [attempt.read] : [];
    if (attempt.hasWritten) this.#checkMove(removed);
    for (const bytes of removed) attempt.removed.push(bytes);
  }

  /**
   * Returns `next` with the stored values of the unknown fields of the value that it replaces.
   *
   * @throws `REJECTED` if the writer has changed such a field, or if it cannot be put back.
   */
  restore(stored: Uint8Array, next: Uint8Array, key: CollectionKey | undefined): Uint8Array {
    const problem =
      "The new value changes or moves them, or would be read differently with them, so nothing was written. Leave " +
      "this change to a release that knows the fields";
    return this.#restore(this.#read(stored), next, (fields) => this.#refusal(key, fields, problem));
  }

  /**
   * Returns `next`, the encoded form of `value`, with the unknown fields that it had if a removal has handed it out.
   *
   * @throws `REJECTED` as `restore` does. The error carries the stored form, which may be the last copy.
   */
  restoreTaken(value: unknown, next: Uint8Array, key: CollectionKey | undefined): Uint8Array {
    const origin = this.#experience.origins.get(value as object); // a primitive is simply not found
    if (origin === undefined) return next;
    const problem =
      "The value was removed with them and has been changed in a way that would lose them, so it was not added " +
      "again. Its encoded form is in data.bytes of this error. Add it without that change, or remove and add it in " +
      "one transaction, so that it stays stored";
    return this.#restore(origin.reading, next, (fields) =>
      this.#refusal(key, fields, problem, { bytes: origin.bytes.slice() }),
    );
  }

  #restore(
    reading: Reading | undefined,
    next: Uint8Array,
    refusal: (fields: readonly string[]) => MosaikError,
  ): Uint8Array {
    const fields = pathsIn(reading);
    if (reading === undefined || fields.length === 0) return next;
    const intended = decodeValue(this.#codec, next);
    if (!intended.ok) return next;
    const restored = restoreUnknownFields(reading, intended.value);
    if (restored.ok) {
      const bytes = encodeValue(this.#codec, restored.value);
      // An unchanged value needs no second reading, in which a generated fallback would differ.
      if (looksTheSame(reading.read, intended.value)) return bytes;
      // The old fields may undo the change, as the version number of an earlier form does.
      const again = this.#read(bytes);
      if (again !== undefined && looksTheSame(again.read, intended.value)) return bytes;
    }
    throw refusal(restored.ok ? fields : restored.error);
  }

  /** @throws `REJECTED` if a stored value has unknown fields, which a write that has not read it would erase. */
  checkOverwrite(stored: Uint8Array, key: CollectionKey | undefined): void {
    const problem =
      "Replacing the value would erase them, so nothing was written. To keep them, change it with update(), or " +
      "read and write it in one transaction";
    this.#refuseAny(stored, key, problem);
  }

  /** Examines removed values, and takes those out of the array that have nothing to lose. */
  #checkMove(removed: Uint8Array[]): void {
    // A node that has read no such value cannot be moving one.
    if (!this.wereRead) return;
    const problem =
      "The transaction removes this value and writes another, which may be a copy without them, so the call was " +
      "refused. Change the value in its place, add the very object that the removal has returned, or " +
      "leave the move to a release that knows the fields";
    for (let last = removed.at(-1); last !== undefined; last = removed.at(-1)) {
      this.#refuseAny(last, undefined, problem);
      removed.pop();
    }
  }

  #refuseAny(stored: Uint8Array, key: CollectionKey | undefined, problem: string): void {
    const fields = pathsIn(this.#read(stored));
    if (fields.length > 0) throw this.#refusal(key, fields, problem);
  }

  #read(bytes: Uint8Array): Reading | undefined {
    const stored = decodeValue(this.#codec, bytes);
    if (!stored.ok) return undefined;
    const output = validate(this.#schema, copyValue(stored.value));
    if (!output.ok) return undefined;
    const converted = this.#converted;
    return looksTheSame(stored.value, output.value)
      ? { stored: stored.value, read: stored.value, converted }
      : readingOf(this.#codec, stored.value, output.value, converted);
  }

  #refusal(
    key: CollectionKey | undefined,
    all: readonly string[],
    problem: string,
    details?: { readonly bytes: Uint8Array },
  ): MosaikError {
    const place = {
      collection: this.#collection,
      field: "value",
      ...(key !== undefined && { key }),
    };
    const fields = all.slice(0, namedFieldsMax);
    const names = fields.map((field) => field || "the whole value").join(", ");
    const others = all.length > fields.length ? ` and ${all.length - fields.length} more` : "";
    const message =
      `${describePlace(place)} has fields that this node's schema strips or reads as something else, probably from ` +
      `another release: ${names}${others}. ${problem}. If the schema converts them on purpose, list them in the option ` +
      'convertedFields. If they may be lost, use a definition with unknownFields: "drop"';
    return new MosaikError("REJECTED", message, {
      data: { ...place, reason: "unknown-fields", fields, ...details },
    });
  }
}

function pathsIn(reading: Reading | undefined): string[] {
  return reading === undefined ? [] : findUnknownFields(reading).map(({ path }) => path);
}
