import { MosaikError, type Schema, type SchemaOption } from "@mosaik/primitives";
import {
  checkDefineArguments,
  checkInteger,
  checkSchemas,
  checkType,
} from "@mosaik/primitives/internal";
import { Values } from "../../engine/encoding/values.ts";
import { itemLimits } from "../../items/limits.ts";
import { encodeName } from "../../items/names.ts";
import { queueLimits } from "../queue/operations/limits.ts";
import type { SentSignal } from "../queue/operations/records/fields.ts";

/** Options of {@link defineSignal}. */
export interface SignalOptions<Value, Input = Value> {
  /** The schema of the signal's value, from any Standard Schema library. */
  readonly schema: SchemaOption<Value, Input>;
}

/** A signal that can be sent to a job, as returned by {@link defineSignal}. */
export interface SignalDefinition<Value, Input = Value, Name extends string = string> {
  /** Tells a signal apart from other definitions. */
  readonly kind: "signal";
  /** The name of the signal. It is also the default name of a wait for the signal. */
  readonly name: Name;
  /** The schema of the signal's value. */
  readonly schema: SchemaOption<Value, Input>;
}

/**
 * Defines a signal, which is a message to a single job. {@link Queue.signal} sends it, and
 * {@link JobSteps.waitForSignal} waits for it. A signal can be used with any queue. Its value is
 * encoded with superjson, and may be up to 256 KiB.
 *
 * @param name - 1 to 200 characters. It must not start with `undo:`.
 * @throws `TypeError` or `RangeError` for a bad name or option.
 * @example
 * ```ts
 * const Approval = defineSignal("approval", { schema: z.boolean() });
 *
 * await orders.add({ item: "tea", price: 12 }, { id: "order-7" });
 * await orders.signal("order-7", Approval, true);
 * ```
 */
export function defineSignal<Value, Input = Value, Name extends string = string>(
  name: Name,
  options: SignalOptions<Value, Input>,
): SignalDefinition<Value, Input, Name> {
  checkDefineArguments("defineSignal", name, options, { schema: true });
  checkStepName("a signal", name);
  const owner = `defineSignal("${name}")`;
  checkType(`schema of ${owner}`, "a schema", options.schema, options.schema !== undefined);
  checkSchemas(owner, options, ["schema"]);
  return { kind: "signal", name, schema: options.schema };
}

/** The name of a compensation is this prefix followed by the name of its step. */
export const undoPrefix = "undo:";

/** @throws `TypeError` or `RangeError` if a value cannot be the name of a step, a wait or a signal. */
export function checkStepName(owner: string, name: string): void {
  checkType(`the name of ${owner}`, "a string", name, typeof name === "string");
  if (!name.isWellFormed()) {
    throw new RangeError(
      `the name of ${owner} must be well-formed text, but ${JSON.stringify(name)} has half of a surrogate pair`,
    );
  }
  checkInteger(`the length of the name of ${owner}`, name.length, 1, queueLimits.stepNameLength);
  if (name.startsWith(undoPrefix)) {
    throw new RangeError(
      `names that begin with "${undoPrefix}" are reserved for compensations, got "${name}"`,
    );
  }
}

/** @throws `TypeError` for anything but the definition of a signal. */
export function checkSignal(owner: string, signal: { readonly kind: "signal" }): void {
  checkType(
    `the signal of ${owner}`,
    "the result of defineSignal()",
    signal,
    signal?.kind === "signal",
  );
}

/** Checks and encodes a signal for a job of a queue. @throws `INVALID_VALUE`, `TOO_LARGE`, `TypeError` or `RangeError`. */
export function encodeSignal<Value, Input>(
  owner: string,
  queue: string,
  id: string,
  signal: SignalDefinition<Value, Input> | string,
  value: unknown,
  options: { readonly id?: string | undefined } | undefined,
): SentSignal {
  if (typeof signal === "string") checkStepName("a signal", signal);
  else checkSignal(owner, signal);
  const { name, schema } = typeof signal === "string" ? { name: signal } : signal;
  const values = new StepValues(queue, `signal "${name}"`, schema as Schema | undefined);
  const signalId =
    options?.id === undefined
      ? null
      : encodeName("the id of a signal", options.id, itemLimits.idLength);
  const isValidated = schema !== undefined;
  return { signal: name, value: values.encode(value, id), isValidated, signalId };
}

/**
 * Encodes and decodes the value of a signal or the result of a step. These do not use the queue's
 * codec, which may know only the queue's own types. An empty byte array stands for `undefined`.
 */
export class StepValues<Value> {
  readonly #values: Values<Value>;
  readonly #schema: Schema<Value> | undefined;
  readonly #field: string;

  constructor(queue: string, field: string, schema?: Schema<Value>) {
    this.#values = new Values(queue, schema, undefined, field);
    this.#schema = schema;
    this.#field = field;
  }

  get codecId(): string {
    return this.#values.codecId;
  }

  /** @throws `INVALID_VALUE` or `TOO_LARGE`. */
  encode(value: unknown, id: string): Uint8Array {
    const bytes = this.#values.encodeOptional(value, id) ?? new Uint8Array(0);
    if (bytes.byteLength <= queueLimits.outputBytes) return bytes;
    const message =
      `the ${this.#field} has ${bytes.byteLength} bytes, but at most ${queueLimits.outputBytes} are allowed; ` +
      "store it elsewhere and pass a reference";
    throw new MosaikError("TOO_LARGE", message, {
      data: { field: this.#field, bytes: bytes.byteLength },
    });
  }

  /** @throws `UNREADABLE_VALUE`, or `INVALID_VALUE` if the schema does not allow a missing value. */
  decode(bytes: Uint8Array | null, id: string): Value {
    if (bytes !== null && bytes.byteLength > 0) return this.#values.decode(bytes, id);
    // The schema refuses a missing value, or fills in its default.
    const filled = this.#schema && this.#values.encodeOptional(undefined, id);
    return filled === undefined ? (undefined as Value) : this.#values.decode(filled, id);
  }
}
