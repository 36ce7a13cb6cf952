import type { Catalog } from "@mosaik/discovery";
import type { Group } from "@mosaik/groups";
import {
  checkOptions,
  invariant,
  isMosaikError,
  MosaikError,
  type Schema,
  type Watch,
  waitOptions,
} from "@mosaik/primitives";
import type { ServiceContext } from "@mosaik/transport";
import type {
  BulkOutcome,
  Durability,
  WaitOptions,
  WriteOptions,
  WriteOutcome,
} from "./collection.ts";
import { chunkBytesMax, chunkItemsMax, chunksInFlightMax } from "./config.ts";
import type { ChangeOutcome, EncodedChange } from "./machine.ts";
import type { CollectionCommand, CollectionResult, CollectionState } from "./state.ts";
import {
  approximateBytes,
  type CollectionKey,
  type Expected,
  encodeArgument,
  type Values,
  validateKey,
} from "./values.ts";

/** The way in which a write method runs: immediately, or as part of a batch. */
export type WriteVariant = "now" | "batch";

/** The result of a write method: a promise of the outcome, or an operation for a batch. */
export type WriteReturn<Mode extends WriteVariant, Result> = Mode extends "now"
  ? Promise<Result>
  : CollectionOperation<Result>;

/** The last arguments of a write method. A batch has these options only once. */
export type WriteArguments<Mode extends WriteVariant> = Mode extends "now"
  ? [options?: WriteOptions]
  : [];

/** A change of a collection that a `batch` executes. */
export class CollectionOperation<Result> {
  /** Number of the collection in its group. */
  readonly collection: number;
  /** The encoded change. */
  readonly change: EncodedChange;
  /** The value that is written, for errors. */
  readonly value: unknown;
  /** Decodes the result. */
  readonly read: (outcome: ChangeOutcome, version: number) => Result;
  /** Returns the change with what only the node that executes it knows, such as the time. */
  readonly complete: ((access: CollectionAccess) => EncodedChange) | undefined;

  constructor(
    collection: number,
    change: EncodedChange,
    value: unknown,
    read: (outcome: ChangeOutcome, version: number) => Result,
    complete?: (access: CollectionAccess) => EncodedChange,
  ) {
    this.collection = collection;
    this.change = change;
    this.value = value;
    this.read = read;
    this.complete = complete;
  }
}

/** The results of a list of operations. */
export type ResultsOf<Operations extends readonly CollectionOperation<unknown>[]> = {
  -readonly [At in keyof Operations]: Operations[At] extends CollectionOperation<infer Result>
    ? Result
    : never;
};

/** Decodes results with a previous value. */
export function valueOutcome<Value>(
  values: Values<Value>,
): (outcome: ChangeOutcome, version: number) => WriteOutcome<Value> {
  return ({ applied, previous }, version) => {
    if (previous === undefined) return { applied, previous, version };
    let value: Value | undefined;
    const decode = (): Value => {
      value ??= values.decode(previous);
      return value;
    };
    const outcome = Object.defineProperty({ applied, version }, decodePrevious, { value: decode });
    return Object.defineProperty(outcome, "previous", lazyPrevious) as WriteOutcome<Value>; // as just defined
  };
}

const decodePrevious = Symbol("decode previous");

/**
 * A previous value that is decoded when it is read, which few callers do; where this node cannot read it, it throws.
 * All outcomes share the getter: V8 keeps a new one, and all that it refers to, until a full garbage collection.
 */
const lazyPrevious: PropertyDescriptor = {
  enumerable: true,
  configurable: true,
  get(this: { [decodePrevious]: () => unknown }) {
    return this[decodePrevious]();
  },
};

/** Decodes results without a previous value. */
export function plainOutcome({ applied }: ChangeOutcome, version: number): WriteOutcome<never> {
  return { applied, previous: undefined, version };
}

/** Decodes results of changes of several items. */
export function countOutcome({ more }: ChangeOutcome, version: number): BulkOutcome {
  const count = more?.[0];
  return { count: typeof count === "number" ? count : 0, version };
}

/**
 * Runs a function that validates and encodes arguments.
 *
 * @throws `INVALID_VALUE` if the function throws.
 */
export function encoding<Encoded>(value: unknown, encode: () => Encoded): Encoded {
  try {
    return encode();
  } catch (cause) {
    const why = cause instanceof Error ? `: ${cause.message}` : "";
    const message = `a key or value does not match the schema or codec of the collection${why}`;
    throw new MosaikError("INVALID_VALUE", message, { cause, data: { value } });
  }
}

/** The schemas of a collection. Sets have no values, and lists have no keys. */
export interface OperationRules<Key extends CollectionKey, Value> {
  readonly keys?: Schema<Key>;
  readonly values?: Values<Value>;
}

/** Creates the operations of one collection: validates and encodes their arguments. */
export class OperationEncoder<Key extends CollectionKey, Value> {
  readonly #collection: number;
  readonly #rules: OperationRules<Key, Value>;

  constructor(collection: number, rules: OperationRules<Key, Value>) {
    this.#collection = collection;
    this.#rules = rules;
  }

  get #values(): Values<Value> {
    const { values } = this.#rules;
    invariant(values !== undefined, "a kind with values has rules for them");
    return values;
  }

  /** An operation that returns the previous value. */
  value(
    name: string,
    value: unknown,
    parts: () => readonly unknown[],
  ): CollectionOperation<WriteOutcome<Value>> {
    return this.make(name, value, parts, valueOutcome(this.#values));
  }

  /** An operation that returns no previous value. */
  plain(
    name: string,
    value: unknown,
    parts: () => readonly unknown[],
  ): CollectionOperation<WriteOutcome<never>> {
    return this.make(name, value, parts, plainOutcome);
  }

  /** An operation that returns the number of changed items. */
  counted(
    name: string,
    value: unknown,
    parts: () => readonly unknown[],
  ): CollectionOperation<BulkOutcome> {
    return this.make(name, value, parts, countOutcome);
  }

  /** An operation on several items that returns the number of changed ones. */
  many<Item>(
    name: string,
    items: Iterable<Item>,
    encode: (item: Item) => unknown,
  ): CollectionOperation<BulkOutcome> {
    const value = [...items];
    return this.counted(name, value, () => [value.map(encode)]);
  }

  /**
   * An operation with its own decoder.
   *
   * @throws `INVALID_VALUE`
   */
  make<Result>(
    name: string,
    value: unknown,
    parts: () => readonly unknown[],
    read: CollectionOperation<Result>["read"],
  ): CollectionOperation<Result> {
    return new CollectionOperation(
      this.#collection,
      encoding(value, () => [name, ...parts()]),
      value,
      read,
    );
  }

  /** Validates a key. */
  key(key: Key): Key {
    const { keys } = this.#rules;
    invariant(keys !== undefined, "a kind with keys has a schema for them");
    return validateKey(key, keys);
  }

  /** Validates and encodes a value. */
  encodeValue(value: unknown): Uint8Array {
    return this.#values.encodeInput(value);
  }

  /** Validates and encodes a value that may be `undefined`. */
  encodeOptional(value: unknown): Uint8Array | undefined {
    return this.#values.encodeOptionalInput(value);
  }

  /** The value that a comparison expects. The machine's `prepare` turns it into bytes. */
  expected(value: Value): Expected {
    return this.#values.expect(value);
  }

  /** Encodes the argument of an update. */
  argument(argument: unknown): Uint8Array {
    return encodeArgument(argument);
  }
}

/** The group of one or several collections. */
export type CollectionGroup = Group<CollectionCommand, CollectionResult, "state", CollectionState>;

/** Access to a collection through its group. */
export interface CollectionAccess {
  readonly name: string;
  readonly durability: Durability;
  readonly isReader: boolean;
  readonly group: CollectionGroup;
  readonly collectionState: CollectionState;
  /** Number of the collection in its group. */
  readonly collection: number;
  readonly context: ServiceContext;
  readonly catalog: Watch<Catalog>;
  /** A random id of the node's process: the epoch in the catalog changes while it runs. */
  readonly process: string;
  /** Functions that send changes which wait for others of the same turn. Called before any later change. */
  readonly beforeWrite: Set<() => void>;
  /** Called when the handle is closed, while the member can still execute changes. */
  readonly beforeClose: Set<() => Promise<void>>;
  /** Closes the handle. Idempotent. */
  close(): Promise<void>;
}

function commandOf(
  access: CollectionAccess,
  operations: readonly CollectionOperation<unknown>[],
): CollectionCommand {
  return operations.map(({ collection, change, complete }) => {
    const completed = complete?.(access) ?? change;
    const machine = access.collectionState.machines[collection];
    return [collection, ...(machine?.prepare?.(completed) ?? completed)] as const;
  });
}

/**
 * Executes operations atomically.
 *
 * @throws MosaikError; `RangeError` if there are none; the reason of the signal if it aborts.
 */
export async function executeOperations<
  const Operations extends readonly CollectionOperation<unknown>[],
>(
  access: CollectionAccess,
  operations: Operations,
  options: WaitOptions = {},
): Promise<ResultsOf<Operations>> {
  if (operations.length === 0) throw new RangeError("a batch must contain at least one operation");
  for (const send of access.beforeWrite) send();
  try {
    const { version, outcomes } = await access.group.execute(
      commandOf(access, operations),
      options,
    );
    const results = operations.map(({ read }, at) =>
      read(outcomes[at] ?? { applied: false }, version),
    );
    return results as ResultsOf<Operations>; // each result was decoded by its operation
  } catch (error) {
    const values = operations.map(({ value }) => value);
    throw withValue(error, values.length === 1 ? values[0] : values, options.signal);
  }
}

type MakeOperation = (...parts: readonly unknown[]) => CollectionOperation<unknown>;

/**
 * Adds the write methods of a collection to a reader's handle: `batch`, and one for each method of
 * `operations`, which executes its operation at once and takes {@link WriteOptions} as another argument. Those
 * with names that end in `Many` may send several commands.
 */
export function addWrites(handle: object, access: CollectionAccess, operations: object): void {
  const add = (name: string, value: unknown): void =>
    void Object.defineProperty(handle, name, { value, configurable: true });
  for (const name of Object.getOwnPropertyNames(Object.getPrototypeOf(operations))) {
    if (name === "constructor") continue;
    const make: MakeOperation = Reflect.get(operations, name).bind(operations);
    const optionsAt = make.length; // the argument after those of `make`
    const owner = `${name}()`;
    if (name.endsWith("Many")) {
      const makePart = make as (part: unknown[]) => CollectionOperation<BulkOutcome>; // it takes a list of items
      add(name, async (...given: readonly unknown[]) => {
        const options = given[optionsAt] as WriteOptions | undefined;
        checkOptions(owner, options, waitOptions);
        return executeChunked(access, given[0] as Iterable<unknown>, makePart, options);
      });
    } else {
      add(name, async (...given: readonly unknown[]) => {
        const options = given[optionsAt] as WriteOptions | undefined;
        checkOptions(owner, options, waitOptions);
        const [result] = await executeOperations(access, [make(...given)], options);
        return result;
      });
    }
  }
  add(
    "batch",
    async (
      build: (to: object) => readonly CollectionOperation<unknown>[],
      options?: WriteOptions,
    ) => {
      checkOptions("batch()", options, waitOptions);
      return executeOperations(access, build(operations), options);
    },
  );
}

/**
 * Executes a change of many items as several commands of limited size, in order, with several in flight. If
 * one fails, later ones may still be applied; if an item is not valid or too large, none is sent.
 */
export async function executeChunked<Item>(
  access: CollectionAccess,
  items: Iterable<Item>,
  make: (part: Item[]) => CollectionOperation<BulkOutcome>,
  options: WaitOptions = {},
): Promise<BulkOutcome> {
  const parts = [...partsOf(items, make)];
  for (const part of parts) checkSize(access, part);
  const inFlight: Promise<readonly [BulkOutcome]>[] = [];
  let total: BulkOutcome = {
    count: 0,
    version: access.collectionState.versions[access.collection] ?? 0,
  };
  const settle = async (pending: Promise<readonly [BulkOutcome]> | undefined): Promise<void> => {
    const [{ count, version }] = (await pending) ?? [total];
    total = { count: total.count + count, version: Math.max(total.version, version) };
  };
  try {
    for (const part of parts) {
      if (inFlight.length >= chunksInFlightMax) await settle(inFlight.shift());
      const pending = executeOperations(access, [part], options);
      pending.catch(() => {}); // awaited below, after earlier commands
      inFlight.push(pending);
    }
    while (inFlight.length > 0) await settle(inFlight.shift());
    return total;
  } catch (error) {
    await Promise.allSettled(inFlight);
    throw error;
  }
}

/** Throws for an item that is too large for a command: parts of several items are much smaller. */
function checkSize(access: CollectionAccess, part: CollectionOperation<BulkOutcome>): void {
  if (approximateBytes(part.change) <= chunkBytesMax) return;
  try {
    access.group.check(commandOf(access, [part]));
  } catch (error) {
    throw withValue(error, part.value);
  }
}

/** Creates operations that do not exceed the limits, unless a single item does. */
function* partsOf<Item>(
  items: Iterable<Item>,
  make: (part: Item[]) => CollectionOperation<BulkOutcome>,
): Generator<CollectionOperation<BulkOutcome>> {
  let part: Item[] = [];
  for (const item of items) {
    part.push(item);
    if (part.length < chunkItemsMax) continue;
    yield* halved(part, make);
    part = [];
  }
  if (part.length > 0) yield* halved(part, make);
}

function* halved<Item>(
  items: Item[],
  make: (part: Item[]) => CollectionOperation<BulkOutcome>,
): Generator<CollectionOperation<BulkOutcome>> {
  const operation = make(items);
  if (items.length === 1 || approximateBytes(operation.change) <= chunkBytesMax) yield operation;
  else {
    const middle = items.length >> 1;
    yield* halved(items.slice(0, middle), make);
    yield* halved(items.slice(middle), make);
  }
}

/**
 * Adds the value that was to be written to the error of a failed write, as `data.value`. The error is
 * copied, because a group fails all of its pending commands with the same object.
 */
export function withValue(error: unknown, value: unknown, signal?: AbortSignal): unknown {
  if (signal?.aborted && error === signal.reason) return error;
  if (!isMosaikError(error) || value === undefined || "value" in error.data) return error;
  const { code, message, detail, cause } = error;
  return new MosaikError(code, message, { detail, cause, data: { ...error.data, value } });
}
