import { type Codec, MosaikError, type Schema } from "@mosaik/primitives";
import {
  copyValue,
  encodeHex,
  equalBytes,
  findFallbacks,
  findUnknownFields,
  hasReplacedFields,
  isSameValue,
  restoreReplacedFields,
  restoreUnknownFields,
  sha256,
  validate,
} from "@mosaik/primitives/internal";
import { describePlace } from "./errors.ts";
import type { CollectionKey } from "./key-format.ts";
import { decodeValue, encodeValue } from "./value-format.ts";

/** How many fields an error names. */
const namedFieldsMax = 10;

/** What a node has learnt from reading through one definition. */
interface Experience {
  /** Whether a value with unknown fields has been read. From then on, a write may be about to erase them. */
  wereRead: boolean;
  /** The memory of `findUnknownFields`. */
  readonly known: Set<string>;
}

/**
 * Protects the fields of stored values that another release knows, and that the schema of this release strips, or
 * replaces with a fallback. A value that this release cannot read at all is not protected, because replacing it is the
 * only way to repair it.
 */
export class UnknownFields {
  readonly #collection: string;
  readonly #schema: Schema;
  readonly #codec: Codec;
  #experience: Experience = { wereRead: false, known: new Set() };
  /** Only in an attempt of a transaction: the outputs with replaced fields that it has got, by the hash of their bytes. */
  #outputs: Map<string, unknown[]> | undefined;

  constructor(collection: string, schema: Schema, codec: Codec) {
    this.#collection = collection;
    this.#schema = schema;
    this.#codec = codec;
  }

  get wereRead(): boolean {
    return this.#experience.wereRead;
  }

  /** The same protection for one attempt of a transaction. It remembers what the attempt has read. */
  forAttempt(): UnknownFields {
    const own = new UnknownFields(this.#collection, this.#schema, this.#codec);
    own.#experience = this.#experience;
    own.#outputs = new Map();
    return own;
  }

  /** Notes that the schema has made a different `output` of a stored value, which was decoded from `bytes`. */
  noteRead(bytes: Uint8Array, stored: unknown, output: unknown): void {
    const experience = this.#experience;
    const outputs = this.#outputs;
    if (experience.wereRead && outputs === undefined) return;
    const isReplaced = hasReplacedFields(stored, output) && !this.#encodesAs(output, bytes);
    if (isReplaced && outputs !== undefined) {
      const name = nameOf(bytes);
      outputs.set(name, [...(outputs.get(name) ?? []), copyValue(output)]);
    }
    experience.wereRead ||=
      findUnknownFields(this.#schema, stored, output, experience.known).length > 0 ||
      (isReplaced && findFallbacks(this.#schema, stored).length > 0);
  }

  /**
   * Returns `next` with what the schema has stripped from the value that it replaces, and with the stored values of the
   * fields that the schema has replaced and the writer has not changed.
   *
   * @throws `REJECTED` if their place is ambiguous.
   */
  restore(stored: Uint8Array, next: Uint8Array, key: CollectionKey | undefined): Uint8Array {
    PLANTED: if (globalThis.plantedBug === "unknown-fields-erased") return next;
    const [before, after] = [decodeValue(this.#codec, stored), decodeValue(this.#codec, next)];
    if (!before.ok || !after.ok) return next;
    const refusal = (fields: readonly string[]): MosaikError => {
      const problem =
        "Their place in the new value is ambiguous, because an array, a union, a fallback or a transform around them " +
        "has changed it, so nothing was written. Leave this change to a release that knows the fields";
      return this.#refusal(key, fields, problem);
    };
    const read = validate(this.#schema, copyValue(before.value));
    if (!read.ok || isSameValue(before.value, read.value)) return next;

    const seen = this.#outputs?.size ? this.#outputs.get(nameOf(stored)) : undefined;
    const replaced = this.#encodesAs(read.value, stored)
      ? after
      : restoreReplacedFields(this.#schema, before.value, after.value, seen);
    if (!replaced.ok) throw refusal(replaced.error);
    let { value } = replaced;
    PLANTED: if (globalThis.plantedBug === "fallback-written-back") value = after.value;
    const restored = restoreUnknownFields(this.#schema, before.value, value);
    if (!restored.ok) throw refusal(restored.error);
    if (!restored.value && value === after.value) return next;
    const bytes = encodeValue(this.#codec, value);
    // The attempt may write the key again, from what it has read before this write.
    if (seen !== undefined) this.#outputs?.set(nameOf(bytes), seen);
    return bytes;
  }

  /** @throws `REJECTED` if a stored value has unknown fields that `next` lacks. */
  checkKept(stored: Uint8Array, next: Uint8Array, key: CollectionKey | undefined): void {
    const unknown = this.#find(stored);
    if (unknown.length === 0) return;
    // A field that an instance keeps in private looks unknown too, but this release writes it.
    const kept = new Set(this.#find(next));
    const fields = unknown.filter((field) => !kept.has(field));
    if (fields.length === 0) return;
    const problem =
      "Replacing the value would erase them, so nothing was written. To keep them, change it with update(), or " +
      "read and write it in one transaction";
    throw this.#refusal(key, fields, problem);
  }

  /** True for an output that only looks different from what is stored, as an instance of a class does. */
  #encodesAs(output: unknown, bytes: Uint8Array): boolean {
    try {
      return equalBytes(encodeValue(this.#codec, output), bytes);
    } catch {
      return false; // A reader's schema may return what no codec can encode.
    }
  }

  #find(bytes: Uint8Array): string[] {
    const decoded = decodeValue(this.#codec, bytes);
    if (!decoded.ok) return [];
    const read = validate(this.#schema, copyValue(decoded.value));
    if (!read.ok || isSameValue(decoded.value, read.value)) return [];
    return [
      ...findUnknownFields(this.#schema, decoded.value, read.value),
      ...(this.#encodesAs(read.value, bytes) ? [] : findFallbacks(this.#schema, decoded.value)),
    ];
  }

  #refusal(key: CollectionKey | undefined, all: readonly string[], problem: string): MosaikError {
    const place = {
      collection: this.#collection,
      field: "value",
      ...(key !== undefined && { key }),
    };
    const fields = all.slice(0, namedFieldsMax);
    const names = fields.map((field) => field || "the whole value").join(", ");
    const others = all.length > fields.length ? ` and ${all.length - fields.length} more` : "";
    const message =
      `${describePlace(place)} has fields that this node's schema strips or replaces with a fallback, probably from ` +
      `another release: ${names}${others}. ${problem}. If they may be lost, define the collection with unknownFields: "drop"`;
    return new MosaikError("REJECTED", message, {
      data: { ...place, reason: "unknown-fields", fields },
    });
  }
}

function nameOf(bytes: Uint8Array): string {
  return encodeHex(sha256(bytes));
}
