import { type Logger, superjsonCodec } from "@mosaik/primitives";
import {
  attachFields,
  copyValue,
  findUnknownFields,
  isPacked,
  isSameValue,
  looksTheSame,
  onlyChecks,
  packedFormOf,
  restoreFields,
  traceInput,
  type UnknownField,
} from "@mosaik/primitives/internal";
import type { Recording, RunDelivery } from "@mosaik/streams/internal";
import { codecBytesLength, wrapsCodecBytes } from "../../engine/encoding/value-format.ts";
import type { EventFormat } from "../event-log/event-format.ts";
import type { RecorderNames } from "./round-writer.ts";

/** A producer chooses the names of its fields, so the warning has only this many, with at most this many characters each. */
const namedFieldsMax = 3;
const nameLengthMax = 32;

/**
 * Restores the fields that a producer has sent, and that the schema of the stream or the schema of the log strips, for a
 * recorder with `unknownFields: "keep"`. A field that a schema adds, or reads as another value, is not among them.
 */
export class StrippedFields<Item> {
  readonly #names: RecorderNames;
  readonly #format: EventFormat<unknown>;
  readonly #recording: Recording<Item>;
  readonly #log: Logger;
  /** True if stripping is all that can happen to an item of the present version, and shortens its encoding. */
  readonly #onlyStrips: boolean;
  /** True if both schemas only strip, and have the same packed form. A packed item has only the fields of its form. */
  readonly #keepsPackedItemsWhole: boolean;
  #hasWarned = false;

  constructor(
    recording: Recording<Item>,
    format: EventFormat<unknown>,
    names: RecorderNames,
    log: Logger,
  ) {
    this.#log = log;
    this.#format = format;
    this.#recording = recording;
    this.#names = names;
    const { codec, schema } = recording.consumer.definition;
    this.#onlyStrips =
      codec === superjsonCodec &&
      format.values.codecId === codec.id &&
      format.converted.length === 0 &&
      onlyChecks(format.schema) &&
      (schema === undefined || onlyChecks(schema));
    const form = this.#onlyStrips ? schema && packedFormOf(schema) : undefined;
    this.#keepsPackedItemsWhole = form !== undefined && form.id === packedFormOf(format.schema)?.id;
  }

  /**
   * Returns the value to store for an item.
   *
   * @param value - the item as the log has encoded it, after both schemas.
   */
  valueToStore(
    delivery: RunDelivery<Item> & { readonly kind: "item" },
    value: Uint8Array,
  ): Uint8Array {
    if (this.#keepsPackedItemsWhole && isPacked(delivery.encoded)) return value;
    const { item, version } = delivery;
    const encoded = this.#recording.unpack(delivery.encoded);
    const { definition } = this.#recording.consumer;
    const onlyStrips = this.#onlyStrips && version === definition.version;
    // This settles nearly all items, without decoding anything again.
    const isWhole = onlyStrips
      ? codecBytesLength(value) === encoded.length
      : wrapsCodecBytes(value, encoded);
    if (isWhole || typeof item !== "object") return value;

    const { schema } = definition;
    const sent =
      schema === undefined ? item : this.#recording.decodeWithoutSchema(encoded, version);
    const asSent = onlyStrips ? this.#encodeAsSent(sent) : undefined;
    if (asSent !== undefined) return asSent;
    // Both are compared, because a default of the log may take the place of a field that the stream has stripped.
    const outputs = schema === this.#format.schema ? [item] : [item, this.#format.outputOf(item)];
    const stripped = outputs
      .flatMap((read) => this.#differences(sent, read))
      .filter((field) => !field.isReplaced);
    if (stripped.length === 0) return value;
    const whole = this.#encodeWhole(sent, item);
    if (whole === undefined && !this.#hasWarned) this.#warn(stripped);
    return whole ?? value;
  }

  #differences(stored: unknown, read: unknown): UnknownField[] {
    const { converted } = this.#format;
    return isSameValue(stored, read) ? [] : findUnknownFields({ stored, read, converted });
  }

  /** Does the work of `#encodeWhole` many times as fast, for schemas that only strip. */
  #encodeAsSent(sent: unknown): Uint8Array | undefined {
    try {
      this.#format.outputOf(sent); // The log's schema must accept the fields.
      return this.#format.encodeWithoutSchema(sent);
    } catch {
      return undefined;
    }
  }

  /** Encodes the output of both schemas with the fields that they have stripped, unless the event would suffer from them. */
  #encodeWhole(sent: unknown, item: Item): Uint8Array | undefined {
    const format = this.#format;
    try {
      // The schema of the log may know a field that the schema of the stream lacks, and must then check it.
      const input = this.#restore(sent, item);
      const output = format.outputOf(input);
      const bytes = format.encodeWithoutSchema(this.#restore(input, output));
      return looksTheSame(format.values.decode(bytes), output) ? bytes : undefined;
    } catch {
      // The log's schema or codec rejects the fields, or they make the event too large.
      return undefined;
    }
  }

  /** Returns what a schema has `read`, with the fields that it has stripped from `stored`. */
  #restore(stored: unknown, read: unknown): unknown {
    const differences = this.#differences(stored, read);
    if (differences.every((field) => field.isReplaced)) return read;
    if (hasUnmatchedItems(differences)) throw new Error("the items of a list cannot be matched");
    const [collection, { converted }] = [this.#names.log, this.#format];
    const carrying = copyValue(read);
    attachFields(carrying, { stored, read, converted }, collection);
    const destination = { collection, converted, replaced: undefined, originOf: () => undefined };
    const restored = restoreFields(read, traceInput(carrying, read), destination);
    if (!restored.ok) throw new Error("the fields have no place");
    return restored.value;
  }

  #warn(fields: readonly UnknownField[]): void {
    this.#hasWarned = true;
    const message =
      "a recorder cannot keep some fields, because the log would reject the event or read it differently, or a schema changes the list that they are in; such items are stored without them, so add them to the schemas of the stream and the log";
    this.#log.warn(message, { ...this.#names, fields: describeFields(fields) });
  }
}

/**
 * True if a list has both stripped fields and changed values. The schema may have sorted it, and the fields would then go
 * to the wrong items.
 */
function hasUnmatchedItems(differences: readonly UnknownField[]): boolean {
  const inLists = differences.filter(({ path }) => path.includes("["));
  const listOf = ({ path }: UnknownField): string => path.slice(0, path.indexOf("["));
  const changed = new Set(inLists.filter((field) => field.isReplaced).map(listOf));
  return inLists.some((field) => !field.isReplaced && changed.has(listOf(field)));
}

function describeFields(fields: readonly UnknownField[]): string {
  const paths = [...new Set(fields.map(({ path }) => path.replace(/\[\d+\]/g, "[]")))];
  const names = paths.slice(0, namedFieldsMax).map((path) => {
    const short = path.length > nameLengthMax ? `${path.slice(0, nameLengthMax - 1)}…` : path;
    return `"${short.replace(/[\p{C}\p{Zl}\p{Zp}"]/gu, "?")}"`;
  });
  const others = paths.length - names.length;
  return names.join(", ") + (others > 0 ? ` and ${others} more` : "");
}
