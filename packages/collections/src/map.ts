import { checkDefineArguments, type Schema } from "@mosaik/primitives";
import { type KeyRange, SortedTree } from "@mosaik/primitives/sorted-tree";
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
import { RefusedChange } from "./errors.ts";
import {
  addFingerprints,
  emptyFingerprint,
  type Fingerprint,
  Fingerprinter,
  subtractFingerprints,
} from "./fingerprint.ts";
import {
  type BrowsedItem,
  type ChangeOutcome,
  type Content,
  type EncodedChange,
  type ItemEdit,
  type Machine,
  notApplied,
  type SavedItem,
} from "./machine.ts";
import {
  type CollectionOperation,
  OperationEncoder,
  type ResultsOf,
  type WriteArguments,
  type WriteReturn,
  type WriteVariant,
} from "./operations.ts";
import {
  addReadable,
  type CollectionKey,
  compareKeys,
  decodeKey,
  decodeList,
  isExpected,
  reading,
  readKey,
  type Stored,
  type UpdateArgument,
  type Updates,
  type Values,
  writtenKey,
} from "./values.ts";

/** The content of a map, sorted by key. Values are frozen: copy them to change them. */
export interface MapView<Key, Value> extends Iterable<[Key, Value]> {
  readonly size: number;
  get(key: Key): Value | undefined;
  has(key: Key): boolean;
  /** The current entries of a range. Later writes do not affect the iteration. */
  entries(range?: KeyRange<Key>): IterableIterator<[Key, Value]>;
  keys(range?: KeyRange<Key>): IterableIterator<Key>;
  values(range?: KeyRange<Key>): IterableIterator<Value>;
}

/** The write methods of a map, for immediate use or in a batch. */
export interface MapWrites<
  Key,
  Value,
  Known extends Updates<Value>,
  Mode extends WriteVariant,
  Input = Value,
> {
  /** Sets the value of a key. */
  set(
    key: Key,
    value: Input,
    ...options: WriteArguments<Mode>
  ): WriteReturn<Mode, WriteOutcome<Value>>;
  /** Sets the value of a key that has none. */
  setIfAbsent(
    key: Key,
    value: Input,
    ...options: WriteArguments<Mode>
  ): WriteReturn<Mode, WriteOutcome<Value>>;
  /**
   * Replaces a value if it equals `expected`. `undefined` means no value. `expected` is a value as it is read.
   */
  compareAndSet(
    key: Key,
    expected: Value | undefined,
    next: Input | undefined,
    ...options: WriteArguments<Mode>
  ): WriteReturn<Mode, WriteOutcome<Value>>;
  /** Changes a value with an update of the definition, which runs on every member. */
  update<Name extends keyof Known & string>(
    key: Key,
    name: Name,
    argument: UpdateArgument<Known[Name]>,
    ...options: WriteArguments<Mode>
  ): WriteReturn<Mode, WriteOutcome<Value>>;
  /** Removes a key. */
  remove(key: Key, ...options: WriteArguments<Mode>): WriteReturn<Mode, WriteOutcome<Value>>;
  /**
   * Sets many values in order. More than about 64 KiB or 256 entries are sent as several commands: **each
   * command is atomic, the whole call is not.** Use a batch if it has to be. If an entry is not valid or too
   * large, none is written.
   */
  setMany(
    entries: Iterable<readonly [Key, Input]>,
    ...options: WriteArguments<Mode>
  ): WriteReturn<Mode, BulkOutcome>;
  /** Removes many keys, with the same limits as `setMany`. */
  removeMany(keys: Iterable<Key>, ...options: WriteArguments<Mode>): WriteReturn<Mode, BulkOutcome>;
  /** Removes all entries. */
  clear(...options: WriteArguments<Mode>): WriteReturn<Mode, WriteOutcome<never>>;
}

/** A map that can be read. */
export interface MapReader<Key, Value>
  extends Collection<MapView<Key, Value>, MapEvent<Key, Value>>,
    MapView<Key, Value> {}

/** A map that can be read and written. */
export interface MapWriter<Key, Value, Known extends Updates<Value> = Updates<Value>, Input = Value>
  extends MapReader<Key, Value>,
    MapWrites<Key, Value, Known, "now", Input> {
  /**
   * Executes several changes atomically: all of them or, if one is refused, none.
   *
   * @throws as every write; `TOO_LARGE` from 512 KiB on.
   */
  batch<const Operations extends readonly CollectionOperation<unknown>[]>(
    build: (to: MapWrites<Key, Value, Known, "batch", Input>) => Operations,
    options?: WriteOptions,
  ): Promise<ResultsOf<Operations>>;
}

/**
 * Defines a map, sorted by key, with values of any type. All members use the same definition.
 *
 * @throws `RangeError` if the name does not have 1 to 128 characters, or if the version is not an integer
 * from 0 to 65,535.
 * @example
 * ```ts
 * import { defineMap } from "@mosaik/collections";
 * import { z } from "zod";
 *
 * const Prices = defineMap("prices", {
 *   durability: "memory",
 *   schema: z.number(),
 *   updates: { raise: (price = 0, by: number) => price + by },
 * });
 * console.log(Prices.kind); // map
 * ```
 */
export function defineMap<
  Key extends CollectionKey = string,
  Value = unknown,
  const Known extends Updates<Value> = Record<never, never>,
  Input = Value,
>(
  name: string,
  options: KeyedInit<Key, Value, Known, Input>,
): CollectionDefinition<
  MapReader<Key, Value>,
  MapWriter<Key, Value, Known, Input>,
  MapWrites<Key, Value, Known, "batch", Input>
> {
  checkDefineArguments("defineMap", name, options, keyedOptions);
  const { values, codecId, updateNames } = valueRules(options);
  const rules = { keys: keysOf(options), values };
  return createDefinition("map", name, options, [codecId, ...updateNames], {
    machine: (latest) => new MapMachine<Key, Value>(readBy(rules, latest)),
    reader: (access) => new MapReaderHandle(access),
    batch: (collection) => new MapOperations(new OperationEncoder(collection, rules)),
  });
}

/** Creates the operations of a map. */
export class MapOperations<Key extends CollectionKey, Value, Known extends Updates<Value>>
  implements MapWrites<Key, Value, Known, "batch", unknown>
{
  readonly #to: OperationEncoder<Key, Value>;

  constructor(to: OperationEncoder<Key, Value>) {
    this.#to = to;
  }

  set(key: Key, value: unknown): CollectionOperation<WriteOutcome<Value>> {
    return this.#to.value("set", value, () => [this.#to.key(key), this.#to.encodeValue(value)]);
  }

  setIfAbsent(key: Key, value: unknown): CollectionOperation<WriteOutcome<Value>> {
    return this.#to.value("add", value, () => [this.#to.key(key), this.#to.encodeValue(value)]);
  }

  compareAndSet(
    key: Key,
    expected: Value | undefined,
    next: unknown,
  ): CollectionOperation<WriteOutcome<Value>> {
    return this.#to.value("swap", next, () => [
      this.#to.key(key),
      expected === undefined ? undefined : this.#to.expected(expected),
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

  setMany(entries: Iterable<readonly [Key, unknown]>): CollectionOperation<BulkOutcome> {
    return this.#to.many("set-many", entries, ([key, value]) => [
      this.#to.key(key),
      this.#to.encodeValue(value),
    ]);
  }

  removeMany(keys: Iterable<Key>): CollectionOperation<BulkOutcome> {
    return this.#to.many("remove-many", keys, (key) => this.#to.key(key));
  }

  clear(): CollectionOperation<WriteOutcome<never>> {
    return this.#to.plain("clear", undefined, () => []);
  }
}

/** The handle of a map's reader. */
export class MapReaderHandle<Key extends CollectionKey, Value>
  extends CollectionHandle<MapMachine<Key, Value>, MapView<Key, Value>, MapEvent<Key, Value>>
  implements MapReader<Key, Value>
{
  get size(): number {
    return this.machine.size;
  }

  get(key: Key): Value | undefined {
    return this.machine.get(key);
  }

  has(key: Key): boolean {
    return this.machine.has(key);
  }

  entries(range?: KeyRange<Key>): IterableIterator<[Key, Value]> {
    return this.machine.entries(range);
  }

  keys(range?: KeyRange<Key>): IterableIterator<Key> {
    return this.machine.keys(range);
  }

  values(range?: KeyRange<Key>): IterableIterator<Value> {
    return this.machine.values(range);
  }

  [Symbol.iterator](): IterableIterator<[Key, Value]> {
    return this.entries();
  }
}

/** A change of a map. `previous` is `undefined` for a new key. */
export type MapEvent<Key, Value> =
  | {
      readonly kind: "set";
      readonly key: Key;
      readonly value: Value;
      readonly previous: Value | undefined;
    }
  | { readonly kind: "removed"; readonly key: Key; readonly previous: Value }
  | { readonly kind: "cleared" };

/** Settings of a {@link MapMachine}. */
export interface MapRules<Key, Value> {
  readonly keys: Schema<Key>;
  readonly values: Values<Value>;
}

type Events<Key, Value> = MapEvent<Key, Stored<Value>>[];

/** The state of a map, sorted by key. */
export class MapMachine<Key extends CollectionKey, Value>
  implements Machine<MapEvent<Key, Stored<Value>>>
{
  readonly #rules: MapRules<Key, Value>;
  readonly #tree: SortedTree<Key, Stored<Value>>;
  #fingerprint: Fingerprint;

  constructor(
    rules: MapRules<Key, Value>,
    tree: SortedTree<Key, Stored<Value>> = new SortedTree<Key, Stored<Value>>(compareKeys),
    fingerprint: Fingerprint = emptyFingerprint,
  ) {
    this.#rules = rules;
    this.#tree = tree;
    this.#fingerprint = fingerprint;
  }

  get size(): number {
    return this.#tree.size;
  }

  get fingerprint(): Fingerprint {
    return this.#fingerprint;
  }

  get(key: Key): Value | undefined {
    const stored = this.#tree.get(key) ?? this.#tree.get(writtenKey(key, this.#rules.keys));
    return stored && this.#rules.values.read(stored, key);
  }

  has(key: Key): boolean {
    return this.#tree.has(key) || this.#tree.has(writtenKey(key, this.#rules.keys));
  }

  entries(range?: KeyRange<Key>): IterableIterator<[Key, Value]> {
    const { keys, values } = this.#rules;
    return reading(this.#tree.entries(range), ([key, stored]) => [
      readKey(key, keys),
      values.read(stored, key),
    ]);
  }

  keys(range?: KeyRange<Key>): IterableIterator<Key> {
    return reading(this.#tree.keys(range), (key) => readKey(key, this.#rules.keys));
  }

  values(range?: KeyRange<Key>): IterableIterator<Value> {
    return reading(this.#tree.entries(range), ([key, stored]) =>
      this.#rules.values.read(stored, key),
    );
  }

  [Symbol.iterator](): IterableIterator<[Key, Value]> {
    return this.entries();
  }

  get content(): Content {
    return this.#rules;
  }

  *browse(from?: CollectionKey): Generator<BrowsedItem> {
    const range = from === undefined ? {} : { start: from as Key }; // only compared with other keys
    for (const [key, stored] of this.#tree.entries(range)) {
      yield { key, value: this.#rules.values.show(stored.bytes) };
    }
  }

  edit({ kind, key, value }: ItemEdit): EncodedChange {
    return kind === "put" ? ["set", key, value] : ["remove", key];
  }

  prepare(change: EncodedChange): EncodedChange {
    const [name, key, expected, next] = change;
    if (name !== "swap") return change;
    return [name, key, this.#rules.values.expected(this.#tree.get(key as Key), expected), next];
  }

  apply(change: EncodedChange, events: Events<Key, Value>): ChangeOutcome {
    const { values } = this.#rules;
    switch (change[0]) {
      case "set":
        return this.#put(decodeKey(change[1]), values.collection(change[2]), events);
      case "add": {
        const key = decodeKey<Key>(change[1]);
        const value = values.collection(change[2]);
        const previous = this.#tree.get(key)?.bytes;
        return previous ? { applied: false, previous } : this.#put(key, value, events);
      }
      case "swap":
        return this.#compareAndSet(change.slice(1), events);
      case "update": {
        const key = decodeKey<Key>(change[1]);
        const next = values.update(change.slice(2), this.#tree.get(key));
        return next === undefined ? this.#remove(key, events) : this.#put(key, next, events);
      }
      case "remove":
        return this.#remove(decodeKey(change[1]), events);
      case "set-many": {
        const entries = decodeList(change[1]).map((entry) => {
          const [key, value] = decodeList(entry);
          return [decodeKey<Key>(key), values.collection(value)] as const;
        });
        for (const [key, value] of entries) this.#put(key, value, events);
        return { applied: entries.length > 0, more: [entries.length] };
      }
      case "remove-many": {
        const gone = decodeList(change[1]).map((part) => decodeKey<Key>(part));
        const count = gone.filter((key) => this.#remove(key, events).applied).length;
        return { applied: count > 0, more: [count] };
      }
      case "clear": {
        const applied = this.size > 0;
        this.#tree.clear();
        this.#fingerprint = emptyFingerprint;
        if (applied) events.push({ kind: "cleared" });
        return { applied };
      }
      default:
        throw new RefusedChange(`a map does not support the change "${change[0]}"`);
    }
  }

  readEvent(event: MapEvent<Key, Stored<Value>>): MapEvent<Key, Value> {
    if (event.kind === "cleared") return event;
    const { keys, values } = this.#rules;
    const { kind, key, previous } = event;
    const before = {
      key: () => readKey(key, keys),
      previous: () => previous && values.read(previous, key),
    };
    if (kind === "removed") return addReadable({ kind }, before) as MapEvent<Key, Value>; // it has a previous value
    return addReadable({ kind }, { ...before, value: () => values.read(event.value, key) });
  }

  capture(): MapMachine<Key, Value> {
    return new MapMachine(this.#rules, this.#tree.clone(), this.#fingerprint);
  }

  *save(): Generator<SavedItem> {
    for (const [key, { bytes }] of this.#tree.entries()) yield [key, bytes];
  }

  load([part, saved]: SavedItem): void {
    const key = decodeKey<Key>(part);
    const stored = this.#rules.values.collection(saved);
    if (!this.#tree.add(key, stored)) throw new RefusedChange("a key occurs twice");
    this.#fingerprint = addFingerprints(this.#fingerprint, fingerprintOf(key, stored));
  }

  #compareAndSet(
    [part, expected, next]: readonly unknown[],
    events: Events<Key, Value>,
  ): ChangeOutcome {
    const { values } = this.#rules;
    const key = decodeKey<Key>(part);
    const value = values.storeOptional(next);
    const previous = this.#tree.get(key)?.bytes;
    if (!isExpected(previous, expected)) return { applied: false, previous };
    if (value !== undefined) return this.#put(key, value, events);
    return previous === undefined ? { applied: true } : this.#remove(key, events);
  }

  #put(key: Key, value: Stored<Value>, events: Events<Key, Value>): ChangeOutcome {
    const previous = this.#tree.get(key);
    if (previous !== undefined) this.#forget(key, previous);
    this.#fingerprint = addFingerprints(this.#fingerprint, fingerprintOf(key, value));
    this.#tree.set(key, value);
    events.push({ kind: "set", key, value, previous });
    return { applied: true, previous: previous?.bytes };
  }

  #remove(key: Key, events: Events<Key, Value>): ChangeOutcome {
    const previous = this.#tree.get(key);
    if (previous === undefined) return notApplied;
    this.#forget(key, previous);
    this.#tree.delete(key);
    events.push({ kind: "removed", key, previous });
    return { applied: true, previous: previous.bytes };
  }

  #forget(key: Key, stored: Stored<Value>): void {
    this.#fingerprint = subtractFingerprints(this.#fingerprint, fingerprintOf(key, stored));
  }
}

function fingerprintOf(key: CollectionKey, { content }: Stored<unknown>): Fingerprint {
  return new Fingerprinter().key(key).bytes(content).finish();
}
