import {
  type Codec,
  MosaikError,
  type Schema,
  type SpanDescription,
  superjsonCodec,
} from "@mosaik/primitives";
import {
  type BatchLimits,
  checkDate,
  checkInteger,
  checkOptions,
  checkType,
  findUnknownFields,
  isSameValue,
  messagingSpan,
  type OptionNames,
  onlyChecks,
  prepareValue,
} from "@mosaik/primitives/internal";
import { decodeKey } from "../../engine/encoding/key-format.ts";
import { readConvertedFields, readingOf } from "../../engine/encoding/unknown-fields.ts";
import { decodeValue, encodeValue } from "../../engine/encoding/value-format.ts";
import { Values } from "../../engine/encoding/values.ts";
import type { Key } from "../../engine/table.ts";
import { itemLimits } from "../../items/limits.ts";
import type { Start } from "../../items/log-start.ts";
import { encodeName } from "../../items/names.ts";
import type { EventGap, EventOptions, EventStart } from "./event-api.ts";
import { bytesOfEvent } from "./operations/blocks.ts";
import { logLimits } from "./operations/limits.ts";
import type { NewEvent } from "./operations/log-operations.ts";

/** The names of {@link EventOptions}. */
export const eventOptions: OptionNames<EventOptions> = { id: true, key: true };

/** The limits of a batch of events that fits into one write. */
export const oneAppend: BatchLimits<NewEvent> = {
  itemsMax: logLimits.batchEvents,
  bytesMax: 256 * 1_024,
  bytesOf: bytesOfEvent,
};

/** A time before this one, in 1973, is surely a duration or a number of seconds. */
const sinceMsMin = 1e11;

/** Checks, encodes and decodes the events of one log. */
export class EventFormat<Value> {
  readonly values: Values<Value>;
  readonly appendSpan: SpanDescription;
  /** An event that is appended in a transaction is only sent with the commit. */
  readonly transactionSpan: SpanDescription;
  /** The option `convertedFields`. */
  readonly converted: readonly string[];
  readonly schema: Schema<Value>;
  readonly codec: Codec;
  readonly #log: string;

  constructor(
    log: string,
    schema: Schema<Value>,
    codec: Codec | undefined,
    convertedFields?: readonly string[],
  ) {
    const names = { destination: log, operation: "append" };
    this.values = new Values(log, schema, codec, "event");
    this.appendSpan = { ...messagingSpan("send", names), cycle: `log ${log}` };
    this.transactionSpan = { ...messagingSpan("create", names), cycle: `log ${log}` };
    this.#log = log;
    this.schema = schema;
    this.converted = readConvertedFields(log, convertedFields);
    this.codec = codec ?? superjsonCodec;
  }

  /**
   * Returns the paths of the fields whose decoded value in `output` differs from the stored value, as it does when the
   * schema has used a fallback.
   */
  fallbacksIn(bytes: Uint8Array, output: Value): string[] {
    if (onlyChecks(this.schema)) return [];
    const stored = decodeValue(this.codec, bytes);
    if (!stored.ok || isSameValue(stored.value, output)) return [];
    const fields = findUnknownFields(readingOf(this.codec, stored.value, output, this.converted));
    return fields.filter((field) => field.isReplaced).map((field) => field.path);
  }

  /** @throws `TypeError` or `RangeError` for a bad option; `INVALID_VALUE` or `TOO_LARGE` for a bad value. */
  newEvent(input: unknown, options: EventOptions | undefined): NewEvent {
    const { id, key } = options ?? {};
    const { idLength, keyLength } = itemLimits;
    const value = this.#checkSize(this.values.encode(input));
    return {
      id: id === undefined ? undefined : encodeName("the id of an event", id, idLength),
      key: key === undefined ? undefined : encodeName("the key of an event", key, keyLength),
      trace: undefined,
      value,
      opensWindow: id === undefined ? undefined : true,
    };
  }

  /** The output of the schema, which {@link newEvent} would encode. @throws `INVALID_VALUE`. */
  outputOf(input: unknown): Value {
    return prepareValue(this.schema, this.codec, input);
  }

  /** Encodes a value as it is. @throws `INVALID_VALUE` or `TOO_LARGE`. */
  encodeWithoutSchema(value: unknown): Uint8Array {
    return this.#checkSize(encodeValue(this.codec, value));
  }

  #checkSize(value: Uint8Array): Uint8Array {
    const { valueBytes } = itemLimits;
    if (value.length <= valueBytes) return value;
    const message =
      `an event of "${this.#log}" has ${value.length} bytes, but at most ${valueBytes} are allowed; ` +
      "store it elsewhere and pass a reference";
    const data = { collection: this.#log, bytes: value.length };
    throw new MosaikError("TOO_LARGE", message, { data });
  }
}

/** Decodes the id or the key of an event. */
export function decodeName(name: Key | undefined): string | undefined {
  return name === undefined ? undefined : String(decodeKey(name));
}

/** @throws `TypeError` or `RangeError` if a value is not a start. */
export function readStart(start: EventStart): Start {
  if (start === "first" || start === "latest") return { kind: start };
  const expected = '"first", "latest", { offset }, { since } or { after }';
  const isObject = typeof start === "object" && start !== null;
  checkType("start", expected, start, isObject && Object.keys(start).length === 1);
  checkOptions("start", start, { offset: true, since: true, after: true });
  if ("offset" in start) {
    checkInteger("start.offset", start.offset, 0);
    return { kind: "offset", offset: start.offset };
  }
  if ("after" in start) {
    checkInteger("start.after.offset", start.after?.offset, 0);
    checkInteger("start.after.version", start.after.version, 0);
    return { kind: "resume", offset: start.after.offset + 1, version: start.after.version };
  }
  checkDate("start.since", start.since);
  const sinceMs = start.since.getTime();
  if (sinceMs === 0 || sinceMs >= sinceMsMin) return { kind: "time", sinceMs };
  throw new RangeError(
    `start.since is ${start.since.toISOString()}, which looks like a duration or seconds; for a duration, pass new Date(Date.now() - ${Math.abs(sinceMs)})`,
  );
}

/** The error for a gap that a reader or a worker without `onGap` has reached. */
export function eventsMissed(log: string, { from, to, key }: EventGap): MosaikError {
  const events = key === undefined ? "the events" : `the events with the key "${key}"`;
  const message =
    `the retention of "${log}" has removed ${events} from offset ${from} to ${to - 1} before they were reached; ` +
    "keep events longer, or pass onGap if you can do without them";
  return new MosaikError("EVENTS_MISSED", message, { data: { collection: log, from, to } });
}
