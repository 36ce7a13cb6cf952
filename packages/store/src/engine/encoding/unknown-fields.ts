import { type Codec, MosaikError, type Schema } from "@mosaik/primitives";
import {
  copyValue,
  findUnknownFields,
  restoreUnknownFields,
  validate,
} from "@mosaik/primitives/internal";
import { describePlace } from "./errors.ts";
import type { CollectionKey } from "./key-format.ts";
import { decodeValue, encodeValue } from "./value-format.ts";

/** How many fields an error names. */
const namedFieldsMax = 10;

/**
 * Protects the fields of stored values that another release knows, and that the schema of this release strips. A value
 * that this release cannot read at all is not protected, because replacing it is the only way to repair it.
 */
export class UnknownFields {
  /** Whether a value with unknown fields has been read. From then on, a write may be about to erase them. */
  wereRead = false;
  readonly #collection: string;
  readonly #schema: Schema;
  readonly #codec: Codec;
  readonly #known = new Set<string>();

  constructor(collection: string, schema: Schema, codec: Codec) {
    this.#collection = collection;
    this.#schema = schema;
    this.#codec = codec;
  }

  /** Notes that the schema has made `output` of a stored value. */
  noteRead(stored: unknown, output: unknown): void {
    if (this.wereRead || stored === output) return;
    this.wereRead = findUnknownFields(this.#schema, stored, output, this.#known).length > 0;
  }

  /** Returns `next` with the unknown fields of the value that it replaces. @throws `REJECTED` if their place is ambiguous. */
  restore(stored: Uint8Array, next: Uint8Array, key: CollectionKey | undefined): Uint8Array {
    PLANTED: if (globalThis.plantedBug === "unknown-fields-erased") return next;
    const [before, after] = [decodeValue(this.#codec, stored), decodeValue(this.#codec, next)];
    if (!before.ok || !after.ok) return next;
    const restored = restoreUnknownFields(this.#schema, before.value, after.value);
    if (restored.ok) return restored.value ? encodeValue(this.#codec, after.value) : next;
    const problem =
      "Their place in the new value is ambiguous, because an array, a union or a transform around them has changed " +
      "it, so nothing was written. Leave this change to a release that knows the fields";
    throw this.#refusal(key, restored.error, problem);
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

  #find(bytes: Uint8Array): string[] {
    const decoded = decodeValue(this.#codec, bytes);
    if (!decoded.ok) return [];
    const read = validate(this.#schema, copyValue(decoded.value));
    return read.ok ? findUnknownFields(this.#schema, decoded.value, read.value) : [];
  }

  #refusal(key: CollectionKey | undefined, all: readonly string[], problem: string): MosaikError {
    const place = {
      collection: this.#collection,
      field: "value",
      ...(key !== undefined && { key }),
    };
    const fields = all.slice(0, namedFieldsMax);
    const others = all.length > fields.length ? ` and ${all.length - fields.length} more` : "";
    const message =
      `${describePlace(place)} has fields that this node's schema does not know, probably from another release: ` +
      `${fields.join(", ")}${others}. ${problem}. If they may be lost, define the collection with unknownFields: "drop"`;
    return new MosaikError("REJECTED", message, {
      data: { ...place, reason: "unknown-fields", fields },
    });
  }
}
