import { checkDefineArguments, checkOptions, type OptionNames } from "@mosaik/primitives";
import type { BulkOutcome, Collection, WriteOptions, WriteOutcome } from "./collection.ts";
import { CollectionHandle } from "./collection-handle.ts";
import {
  type CollectionDefinition,
  createDefinition,
  type KeyedInit,
  keyedOptions,
  keysOf,
  readBy,
  valueRules,
} from "./definition.ts";
import {
  type CollectionOperation,
  OperationEncoder,
  type ResultsOf,
  type WriteArguments,
  type WriteReturn,
  type WriteVariant,
} from "./operations.ts";
import {
  type PriorityRange,
  type QueueEntry,
  type QueueEvent,
  QueueMachine,
} from "./priority-queue-machine.ts";
import {
  addReadable,
  type CollectionKey,
  type UpdateArgument,
  type Updates,
  type Values,
} from "./values.ts";

/**
 * The content of a priority queue, sorted by priority and then by key. Values are frozen: copy
 * them to change them.
 */
export interface PriorityQueueView<Key, Value> extends Iterable<QueueEntry<Key, Value>> {
  readonly size: number;
  /** Largest number of entries; infinite by default. */
  readonly capacity: number;
  get(key: Key): QueueEntry<Key, Value> | undefined;
  has(key: Key): boolean;
  /** The entry with the lowest priority. */
  readonly min: QueueEntry<Key, Value> | undefined;
  /** The entry with the highest priority. */
  readonly max: QueueEntry<Key, Value> | undefined;
  /** The current entries, starting with the lowest priority. */
  entries(options?: { readonly reverse?: boolean }): IterableIterator<QueueEntry<Key, Value>>;
}

/** The write methods of a priority queue, for immediate use or in a batch. Priorities are finite numbers. */
export interface PriorityQueueWrites<
  Key,
  Value,
  Known extends Updates<Value>,
  Mode extends WriteVariant,
  Input = Value,
> {
  /**
   * Sets the priority and value of a key. If the queue is full, the lowest entry is evicted. Not applied if
   * that is this one.
   */
  set(
    priority: number,
    key: Key,
    value: Input,
    ...options: WriteArguments<Mode>
  ): WriteReturn<Mode, WriteOutcome<Value>>;
  /** Sets the priority and value of a new key. */
  setIfAbsent(
    priority: number,
    key: Key,
    value: Input,
    ...options: WriteArguments<Mode>
  ): WriteReturn<Mode, WriteOutcome<Value>>;
  /**
   * Sets many entries. More than about 64 KiB or 256 entries are sent as several commands: **each command is
   * atomic, the whole call is not.** Use a batch if it has to be. If an entry is not valid or too large, none is
   * written.
   */
  setMany(
    entries: Iterable<QueueEntry<Key, Input>>,
    ...options: WriteArguments<Mode>
  ): WriteReturn<Mode, BulkOutcome>;
  /** Changes the priority of an existing key. */
  setPriority(
    key: Key,
    priority: number,
    ...options: WriteArguments<Mode>
  ): WriteReturn<Mode, WriteOutcome<Value>>;
  /** Changes the value of an existing key. */
  setValue(
    key: Key,
    value: Input,
    ...options: WriteArguments<Mode>
  ): WriteReturn<Mode, WriteOutcome<Value>>;
  /** Replaces a value if it equals `expected`; removes the key if `next` is `undefined`. */
  compareAndSet(
    key: Key,
    expected: Value,
    next: Input | undefined,
    ...options: WriteArguments<Mode>
  ): WriteReturn<Mode, WriteOutcome<Value>>;
  /** Changes the value of an existing key with an update of the definition. */
  update<Name extends keyof Known & string>(
    key: Key,
    name: Name,
    argument: UpdateArgument<Known[Name]>,
    ...options: WriteArguments<Mode>
  ): WriteReturn<Mode, WriteOutcome<Value>>;
  /** Removes a key. */
  remove(key: Key, ...options: WriteArguments<Mode>): WriteReturn<Mode, WriteOutcome<Value>>;
  /** Removes and returns the entry with the lowest priority. Each entry is returned to only one caller. */
  popMin(...options: WriteArguments<Mode>): WriteReturn<Mode, WriteOutcome<QueueEntry<Key, Value>>>;
  /** Removes and returns the entry with the highest priority. Each entry is returned to only one caller. */
  popMax(...options: WriteArguments<Mode>): WriteReturn<Mode, WriteOutcome<QueueEntry<Key, Value>>>;
  /** Removes many keys, with the same limits as `setMany`. */
  removeMany(keys: Iterable<Key>, ...options: WriteArguments<Mode>): WriteReturn<Mode, BulkOutcome>;
  /** Removes all entries with priorities in a range. */
  removeRange(
    range: PriorityRange,
    ...options: WriteArguments<Mode>
  ): WriteReturn<Mode, BulkOutcome>;
  /** Removes all entries. */
  clear(...options: WriteArguments<Mode>): WriteReturn<Mode, WriteOutcome<never>>;
}

/** A priority queue that can be read. */
export interface PriorityQueueReader<Key, Value>
  extends Collection<PriorityQueueView<Key, Value>, QueueEvent<Key, Value>>,
    PriorityQueueView<Key, Value> {}

/** A priority queue that can be read and written. */
export interface PriorityQueueWriter<
  Key,
  Value,
  Known extends Updates<Value> = Updates<Value>,
  Input = Value,
> extends PriorityQueueReader<Key, Value>,
    PriorityQueueWrites<Key, Value, Known, "now", Input> {
  /**
   * Executes several changes atomically: all of them or, if one is refused, none.
   *
   * @throws as every write; `TOO_LARGE` from 512 KiB on.
   */
  batch<const Operations extends readonly CollectionOperation<unknown>[]>(
    build: (to: PriorityQueueWrites<Key, Value, Known, "batch", Input>) => Operations,
    options?: WriteOptions,
  ): Promise<ResultsOf<Operations>>;
}

/**
 * Defines a double-ended priority queue with keys and an optional capacity. All members use the same
 * definition.
 *
 * @throws `RangeError` if the capacity is not an integer of at least 1, if the name does not have 1 to 128
 * characters, or if the version is not an integer from 0 to 65,535.
 * @example
 * ```ts
 * import { definePriorityQueue } from "@mosaik/collections";
 * import { z } from "zod";
 *
 * const Jobs = definePriorityQueue("jobs", {
 *   durability: "fsync",
 *   schema: z.object({ url: z.string() }),
 *   capacity: 10_000,
 * });
 * console.log(Jobs.kind); // priority-queue
 * ```
 */
export function definePriorityQueue<
  Key extends CollectionKey = string,
  Value = unknown,
  const Known extends Updates<Value> = Record<never, never>,
  Input = Value,
>(
  name: string,
  options: KeyedInit<Key, Value, Known, Input> & {
    /** Largest number of entries. If it is exceeded, the lowest entry is evicted. Default: no limit. */
    readonly capacity?: number;
  },
): CollectionDefinition<
  PriorityQueueReader<Key, Value>,
  PriorityQueueWriter<Key, Value, Known, Input>,
  PriorityQueueWrites<Key, Value, Known, "batch", Input>
> {
  checkDefineArguments("definePriorityQueue", name, options, { ...keyedOptions, capacity: true });
  const { capacity = Number.POSITIVE_INFINITY } = options;
  if (capacity < 1 || !(Number.isInteger(capacity) || capacity === Number.POSITIVE_INFINITY)) {
    throw new RangeError(`the capacity must be an integer of at least 1, got ${capacity}`);
  }
  const { values, codecId, updateNames } = valueRules(options);
  const rules = { keys: keysOf(options), values, capacity };
  return createDefinition(
    "priority-queue",
    name,
    options,
    [codecId, String(capacity), ...updateNames],
    {
      machine: (latest) => new QueueMachine<Key, Value>(readBy(rules, latest)),
      reader: (access) => new QueueReaderHandle(access),
      batch: (collection) =>
        new QueueOperations(new OperationEncoder(collection, rules), rules.values),
    },
  );
}

const rangeOptions: OptionNames<PriorityRange> = {
  atLeast: true,
  above: true,
  atMost: true,
  below: true,
};

/** Creates the operations of a priority queue. */
export class QueueOperations<Key extends CollectionKey, Value, Known extends Updates<Value>>
  implements PriorityQueueWrites<Key, Value, Known, "batch", unknown>
{
  readonly #to: OperationEncoder<Key, Value>;
  readonly #values: Values<Value>;

  constructor(to: OperationEncoder<Key, Value>, values: Values<Value>) {
    this.#to = to;
    this.#values = values;
  }

  set(priority: number, key: Key, value: unknown): CollectionOperation<WriteOutcome<Value>> {
    return this.#to.value("set", value, () => this.#entry({ priority, key, value }));
  }

  setIfAbsent(
    priority: number,
    key: Key,
    value: unknown,
  ): CollectionOperation<WriteOutcome<Value>> {
    return this.#to.value("add", value, () => this.#entry({ priority, key, value }));
  }

  setMany(entries: Iterable<QueueEntry<Key, unknown>>): CollectionOperation<BulkOutcome> {
    return this.#to.many("set-many", entries, (entry) => this.#entry(entry));
  }

  setPriority(key: Key, priority: number): CollectionOperation<WriteOutcome<Value>> {
    return this.#to.value("set-priority", priority, () => [this.#to.key(key), finite(priority)]);
  }

  setValue(key: Key, value: unknown): CollectionOperation<WriteOutcome<Value>> {
    return this.#to.value("set-value", value, () => [
      this.#to.key(key),
      this.#to.encodeValue(value),
    ]);
  }

  compareAndSet(
    key: Key,
    expected: Value,
    next: unknown,
  ): CollectionOperation<WriteOutcome<Value>> {
    return this.#to.value("swap", next, () => [
      this.#to.key(key),
      this.#to.expected(expected),
      this.#to.encodeOptional(next),
    ]);
  }

  update(key: Key, name: string, argument: unknown): CollectionOperation<WriteOutcome<Value>> {
    const parts = (): unknown[] => [this.#to.key(key), name, this.#to.argument(argument)];
    return this.#to.value("update", argument, parts);
  }

  remove(key: Key): CollectionOperation<WriteOutcome<Value>> {
    return this.#to.value("remove", key, () => [this.#to.key(key)]);
  }

  popMin(): CollectionOperation<WriteOutcome<QueueEntry<Key, Value>>> {
    return this.#pop("min");
  }

  popMax(): CollectionOperation<WriteOutcome<QueueEntry<Key, Value>>> {
    return this.#pop("max");
  }

  removeMany(keys: Iterable<Key>): CollectionOperation<BulkOutcome> {
    return this.#to.many("remove-many", keys, (key) => this.#to.key(key));
  }

  removeRange(range: PriorityRange): CollectionOperation<BulkOutcome> {
    // A limit with a wrong name would be no limit, and every entry would be removed.
    checkOptions("the range of removeRange()", range, rangeOptions);
    const { atLeast, below, above, atMost } = range;
    const bounds = [atLeast, below, above, atMost];
    return this.#to.counted("remove-range", undefined, () =>
      bounds.map((bound) => (bound === undefined ? undefined : finite(bound))),
    );
  }

  clear(): CollectionOperation<WriteOutcome<never>> {
    return this.#to.plain("clear", undefined, () => []);
  }

  #entry({ priority, key, value }: QueueEntry<Key, unknown>): readonly unknown[] {
    return [finite(priority), this.#to.key(key), this.#to.encodeValue(value)];
  }

  #pop(end: "min" | "max"): CollectionOperation<WriteOutcome<QueueEntry<Key, Value>>> {
    return this.#to.make(
      "pop",
      undefined,
      () => [end],
      ({ applied, previous, more }, version) => {
        if (!applied || previous === undefined) return { applied, previous: undefined, version };
        const [priority, key] = more as readonly [number, Key]; // the machine returns these for `pop`
        const entry = (): QueueEntry<Key, Value> => {
          return { priority, key, value: this.#values.decode(previous, key) };
        };
        return addReadable({ applied, version }, { previous: entry });
      },
    );
  }
}

function finite(priority: number): number {
  if (Number.isFinite(priority)) return priority;
  throw new RangeError(`the priority must be a finite number, got ${priority}`);
}

/** The handle of a priority queue's reader. */
export class QueueReaderHandle<Key extends CollectionKey, Value>
  extends CollectionHandle<
    QueueMachine<Key, Value>,
    PriorityQueueView<Key, Value>,
    QueueEvent<Key, Value>
  >
  implements PriorityQueueReader<Key, Value>
{
  get size(): number {
    return this.machine.size;
  }

  get capacity(): number {
    return this.machine.capacity;
  }

  get min(): QueueEntry<Key, Value> | undefined {
    return this.machine.min;
  }

  get max(): QueueEntry<Key, Value> | undefined {
    return this.machine.max;
  }

  get(key: Key): QueueEntry<Key, Value> | undefined {
    return this.machine.get(key);
  }

  has(key: Key): boolean {
    return this.machine.has(key);
  }

  entries(options?: { readonly reverse?: boolean }): IterableIterator<QueueEntry<Key, Value>> {
    return this.machine.entries(options);
  }

  [Symbol.iterator](): IterableIterator<QueueEntry<Key, Value>> {
    return this.entries();
  }
}
