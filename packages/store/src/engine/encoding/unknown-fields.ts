import { type Codec, type Logger, MosaikError, type Schema } from "@mosaik/primitives";
import {
  checkType,
  copyValue,
  findUnknownFields,
  type Lineage,
  looksTheSame,
  ObjectOrigins,
  type Reading,
  restoreUnknownFields,
  type UnknownField,
  validate,
} from "@mosaik/primitives/internal";
import { describePlace } from "./errors.ts";
import type { CollectionKey } from "./key-format.ts";
import { decodeValue, encodeValue } from "./value-format.ts";

/** How many fields an error names. */
const namedFieldsMax = 10;

const remedy =
  "Widen the schema, so that it reads them as they are stored. If it converts or removes them on purpose, list them " +
  "in the option convertedFields, which lets writes overwrite them";

/** A definition on one node. */
interface Reader {
  readonly collection: string;
  readonly schema: Schema;
  readonly codec: Codec;
  readonly converted: readonly string[];
  readonly log: Logger;
  hasWarned: boolean;
}

/** What writing or removing one value does to unknown fields. */
export interface FieldChange {
  /** A `"copy"` writes a value that is not itself an object which the attempt has read. */
  readonly kind: "removal" | "copy" | "original";
  readonly before: readonly UnknownField[];
  readonly after: readonly UnknownField[];
  /** A function, because the answer is costly, and matters only once a field has disappeared. */
  readonly hasNewObject: () => boolean;
}

/** Adds up changes, to find fields that have disappeared while a new object has appeared, which may be their owner's copy. */
class FieldBalance {
  readonly #counts = new Map<string, number>();
  readonly #missing = new Map<string, string>();
  /** The changes that are not known to be without a new object. */
  readonly #suspects = new Set<FieldChange>();
  #removals = 0;
  #copies = 0;

  /** Adds a change, or takes it back with a `sign` of -1. */
  add(change: FieldChange, sign: 1 | -1 = 1): void {
    for (const field of change.before) this.#count(field, -sign);
    for (const field of change.after) this.#count(field, sign);
    if (change.kind === "removal" && change.before.length > 0) this.#removals += sign;
    if (change.kind === "copy") this.#copies += sign;
    if (sign > 0) this.#suspects.add(change);
    else this.#suspects.delete(change);
  }

  /** The paths of the fields that may have been lost by accident. */
  lostPaths(): string[] {
    if (this.#missing.size === 0) return [];
    // A removed value may also have been copied over another value, in which case no object is new.
    if (this.#removals > 0 && this.#copies > 0) return [...this.#missing.values()];
    for (const change of this.#suspects) {
      if (change.hasNewObject()) return [...this.#missing.values()];
      this.#suspects.delete(change);
    }
    return [];
  }

  #count({ fingerprint, path }: UnknownField, by: number): void {
    const count = (this.#counts.get(fingerprint) ?? 0) + by;
    this.#counts.set(fingerprint, count);
    if (count >= 0) this.#missing.delete(fingerprint);
    else if (by < 0) this.#missing.set(fingerprint, path);
  }
}

/** What one attempt of an update or a transaction has done through a definition. */
class AttemptRecord {
  readonly origins = new ObjectOrigins();
  readonly balance = new FieldBalance();
  /** The values with unknown fields that it has read. */
  readonly read = new Set<Uint8Array>();
  /** The values that it has encoded, and that still lack their unknown fields. */
  readonly encoded = new WeakMap<Uint8Array, Lineage | undefined>();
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
  readonly #reader: Reader;
  readonly #attempt: AttemptRecord | undefined;

  constructor(reader: Reader, attempt?: AttemptRecord) {
    this.#reader = reader;
    this.#attempt = attempt;
  }

  /** The same protection for one attempt of an update or a transaction, which recognizes the objects that it has read. */
  forAttempt(): UnknownFields {
    return new UnknownFields(this.#reader, new AttemptRecord());
  }

  get isOfAttempt(): boolean {
    return this.#attempt !== undefined;
  }

  /** Notes that a caller gets `output` for a stored value, which was decoded from `bytes`. */
  noteRead(bytes: Uint8Array, stored: unknown, output: unknown): void {
    const { converted, log, hasWarned } = this.#reader;
    if (hasWarned && !this.isOfAttempt) return;
    // Most outputs differ at most by a default, which shows without the cost of encoding them.
    const isSuspect = fieldsIn({ stored, read: output, converted }).length > 0;
    const reading = isSuspect ? this.#read(bytes) : undefined;
    this.#attempt?.origins.add(output, reading);
    const paths = fieldsIn(reading).map(({ path }) => path);
    if (paths.length === 0) return;
    this.#attempt?.read.add(bytes);
    if (hasWarned) return;
    this.#reader.hasWarned = true;
    const consequence = "A plain set() erases them, and an update may be refused";
    // The key stays out of the log, because it may be a secret such as a session id.
    const { message, data } = this.#refusal(undefined, paths, consequence);
    log.warn(message, data);
  }

  /** Notes that a caller's `input` was validated as `output`, and encoded as `bytes`. */
  noteEncoded(bytes: Uint8Array, input: unknown, output: unknown): void {
    this.#attempt?.encoded.set(bytes, this.#attempt.origins.trace(input, output));
  }

  /** The values in the input of an operation that have yet to pass through `restore`. */
  encodedIn(input: unknown): Uint8Array[] {
    if (input instanceof Uint8Array) return this.#attempt?.encoded.has(input) ? [input] : [];
    if (typeof input !== "object" || input === null) return [];
    return Object.values(input).flatMap((part) => this.encodedIn(part));
  }

  /** Like `restore` followed by `record`, for a caller that has the stored value at hand. */
  keep(
    stored: Uint8Array | undefined,
    next: Uint8Array,
    key: CollectionKey | undefined,
  ): Uint8Array {
    const { bytes, change } = this.restore(stored, next, key);
    this.record([change]);
    this.#attempt?.encoded.delete(next);
    return bytes;
  }

  /**
   * Returns `next` with the stripped fields of its objects.
   *
   * @param stored - the value that it replaces, if the writer has read that.
   * @throws `REJECTED` if a field was read as something else, or cannot be put back.
   */
  restore(
    stored: Uint8Array | undefined,
    next: Uint8Array,
    key: CollectionKey | undefined,
  ): { readonly bytes: Uint8Array; readonly change: FieldChange } {
    const { codec } = this.#reader;
    const lineage = this.#attempt?.encoded.get(next);
    const kind = lineage?.origin === undefined ? "copy" : "original";
    const reading = stored && this.#read(stored);
    const before = fieldsIn(reading);
    const merge = () => {
      const intended = decodeValue(codec, next);
      if (!intended.ok) throw intended.error;
      const restored = restoreUnknownFields(intended.value, reading, lineage);
      if (restored.ok) return { ...restored.value, intended: intended.value };
      throw this.#refusal(key, restored.error, "The write cannot keep them, so it was refused");
    };
    if (before.length === 0 && !this.#attempt?.read.size) {
      const hasNewObject = () => merge().hasNewObject;
      return { bytes: next, change: { kind, before, after: [], hasNewObject } };
    }

    const { value, intended, hasNewObject } = merge();
    const after = fieldsIn({ stored: value, read: intended, converted: [] });
    const change: FieldChange = { kind, before, after, hasNewObject: () => hasNewObject };
    // Each value must add up by itself too, because a duplicate under another key would hide a loss.
    this.#addTo(new FieldBalance(), [change], key);
    if (after.length === 0) return { bytes: next, change };
    const bytes = encodeValue(codec, value);
    // The old fields may undo the change, as those of an earlier form do.
    if (looksTheSame(this.#read(bytes)?.read, intended)) return { bytes, change };
    const paths = after.map(({ path }) => path);
    throw this.#refusal(
      key,
      paths,
      "The new value would be read differently with them, so it was refused",
    );
  }

  /** The change of removing values. Default: all that the attempt has read. */
  removalOf(values: Iterable<Uint8Array> = this.#attempt?.read ?? []): FieldChange {
    const before = [...values].flatMap((bytes) => fieldsIn(this.#read(bytes)));
    return { kind: "removal", before, after: [], hasNewObject: () => false };
  }

  /**
   * Adds the changes of a call to those of the attempt, and returns a function that takes them back.
   *
   * @throws `REJECTED` if fields have then disappeared while a new object has appeared.
   */
  record(changes: readonly FieldChange[]): (() => void) | undefined {
    return this.#attempt && this.#addTo(this.#attempt.balance, changes);
  }

  #addTo(balance: FieldBalance, changes: readonly FieldChange[], key?: CollectionKey): () => void {
    const undo = (): void => {
      for (const change of changes) balance.add(change, -1);
    };
    for (const change of changes) balance.add(change);
    const lost = balance.lostPaths();
    if (lost.length === 0) return undo;
    undo();
    const problem =
      "Their object disappears while a new object appears, which may be a copy without them, so the call was refused. " +
      "In update() or a transaction, you can change and move the very object that you have read";
    throw this.#refusal(key, lost, problem);
  }

  #read(bytes: Uint8Array): Reading | undefined {
    const { schema, codec, converted } = this.#reader;
    const stored = decodeValue(codec, bytes);
    if (!stored.ok) return undefined;
    const output = validate(schema, copyValue(stored.value));
    if (!output.ok) return undefined;
    return looksTheSame(stored.value, output.value)
      ? { stored: stored.value, read: stored.value, converted }
      : readingOf(codec, stored.value, output.value, converted);
  }

  #refusal(key: CollectionKey | undefined, all: readonly string[], problem: string): MosaikError {
    const { collection } = this.#reader;
    const place = { collection, field: "value", ...(key !== undefined && { key }) };
    const fields = all.slice(0, namedFieldsMax);
    const names = fields.map((field) => field || "the whole value").join(", ");
    const others = all.length > fields.length ? ` and ${all.length - fields.length} more` : "";
    const message =
      `${describePlace(place)} has fields that this node's schema strips or reads as something else, probably from ` +
      `another release: ${names}${others}. ${problem}. ${remedy}`;
    return new MosaikError("REJECTED", message, {
      data: { ...place, reason: "unknown-fields", fields },
    });
  }
}

function fieldsIn(reading: Reading | undefined): UnknownField[] {
  return reading === undefined ? [] : findUnknownFields(reading);
}
