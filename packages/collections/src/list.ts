import { checkDefineArguments, type Schema } from "@mosaik/primitives";
import type { BulkOutcome, Collection, WriteOptions, WriteOutcome } from "./collection.ts";
import { CollectionHandle } from "./collection-handle.ts";
import {
  type CollectionDefinition,
  createDefinition,
  readBy,
  type ValuesInit,
  valueRules,
  valuesOptions,
} from "./definition.ts";
import { RefusedChange } from "./errors.ts";
import { emptyFingerprint, type Fingerprint, Fingerprinter } from "./fingerprint.ts";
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
import { type FingerprintedItem, Sequence } from "./sequence.ts";
import {
  addReadable,
  type CollectionKey,
  decodeIndex,
  decodeList,
  isExpected,
  reading,
  type Stored,
  type UpdateArgument,
  type Updates,
  type Values,
} from "./values.ts";

/** The content of a list. Values are frozen: copy them to change them. */
export interface ListView<Value> extends Iterable<Value> {
  readonly size: number;
  /** The value at an index; negative indices count from the end. `undefined` if there is none. */
  at(index: number): Value | undefined;
  /** The current values from an index up to another one (exclusive). */
  values(from?: number, to?: number): IterableIterator<Value>;
}

/**
 * The write methods of a list, for immediate use or in a batch. An index refers to the list at the time when
 * the change is applied. A change with an index that does not exist is refused with `REJECTED`.
 */
export interface ListWrites<
  Value,
  Known extends Updates<Value>,
  Mode extends WriteVariant,
  Input = Value,
> {
  /** Adds a value at the end. */
  push(value: Input, ...options: WriteArguments<Mode>): WriteReturn<Mode, WriteOutcome<never>>;
  /**
   * Adds many values at the end. More than about 64 KiB or 256 values are sent as several commands: **each
   * command is atomic, the whole call is not.** Use a batch if it has to be.
   */
  pushMany(
    values: Iterable<Input>,
    ...options: WriteArguments<Mode>
  ): WriteReturn<Mode, BulkOutcome>;
  /** Adds a value at the start. */
  unshift(value: Input, ...options: WriteArguments<Mode>): WriteReturn<Mode, WriteOutcome<never>>;
  /** Inserts a value before an index, or at the end if the index is the size. */
  insert(
    index: number,
    value: Input,
    ...options: WriteArguments<Mode>
  ): WriteReturn<Mode, WriteOutcome<never>>;
  /** Replaces the value at an index. */
  set(
    index: number,
    value: Input,
    ...options: WriteArguments<Mode>
  ): WriteReturn<Mode, WriteOutcome<Value>>;
  /** Replaces the value at an index if it equals `expected`. `expected` is a value as it is read. */
  compareAndSet(
    index: number,
    expected: Value,
    next: Input,
    ...options: WriteArguments<Mode>
  ): WriteReturn<Mode, WriteOutcome<Value>>;
  /**
   * Changes the value at an index with an update of the definition; removes it if the result is `undefined`.
   */
  update<Name extends keyof Known & string>(
    index: number,
    name: Name,
    argument: UpdateArgument<Known[Name]>,
    ...options: WriteArguments<Mode>
  ): WriteReturn<Mode, WriteOutcome<Value>>;
  /** Exchanges two values. Not applied if the indices are equal. */
  swap(
    one: number,
    other: number,
    ...options: WriteArguments<Mode>
  ): WriteReturn<Mode, WriteOutcome<never>>;
  /** Removes the value at an index. */
  remove(index: number, ...options: WriteArguments<Mode>): WriteReturn<Mode, WriteOutcome<Value>>;
  /** Removes the last value. Not applied if the list is empty. */
  pop(...options: WriteArguments<Mode>): WriteReturn<Mode, WriteOutcome<Value>>;
  /** Removes the first value. Not applied if the list is empty. */
  shift(...options: WriteArguments<Mode>): WriteReturn<Mode, WriteOutcome<Value>>;
  /** Removes all values after a length. */
  truncate(length: number, ...options: WriteArguments<Mode>): WriteReturn<Mode, BulkOutcome>;
  /** Removes all values. */
  clear(...options: WriteArguments<Mode>): WriteReturn<Mode, WriteOutcome<never>>;
}

/** A list that can be read. */
export interface ListReader<Value>
  extends Collection<ListView<Value>, ListEvent<Value>>,
    ListView<Value> {}

/** A list that can be read and written. */
export interface ListWriter<Value, Known extends Updates<Value> = Updates<Value>, Input = Value>
  extends ListReader<Value>,
    ListWrites<Value, Known, "now", Input> {
  /**
   * Executes several changes atomically: all of them or, if one is refused, none.
   *
   * @throws as every write; `TOO_LARGE` from 512 KiB on.
   */
  batch<const Operations extends readonly CollectionOperation<unknown>[]>(
    build: (to: ListWrites<Value, Known, "batch", Input>) => Operations,
    options?: WriteOptions,
  ): Promise<ResultsOf<Operations>>;
}

/**
 * Defines a list. Access and changes take time proportional to the square root of its length. All members use
 * the same definition.
 *
 * @throws `RangeError` if the name does not have 1 to 128 characters, or if the version is not an integer
 * from 0 to 65,535.
 * @example
 * ```ts
 * import { defineList } from "@mosaik/collections";
 * import { z } from "zod";
 *
 * const Steps = defineList("steps", { durability: "fsync", schema: z.string() });
 * console.log(Steps.kind); // list
 * ```
 */
export function defineList<
  Value,
  const Known extends Updates<Value> = Record<never, never>,
  Input = Value,
>(
  name: string,
  options: ValuesInit<Value, Known, Input>,
): CollectionDefinition<
  ListReader<Value>,
  ListWriter<Value, Known, Input>,
  ListWrites<Value, Known, "batch", Input>
> {
  checkDefineArguments("defineList", name, options, valuesOptions);
  const { values, codecId, updateNames } = valueRules(options);
  const rules = { values };
  return createDefinition("list", name, options, [codecId, ...updateNames], {
    machine: (latest) => new ListMachine<Value>(readBy(rules, latest)),
    reader: (access) => new ListReaderHandle(access),
    batch: (collection) => new ListOperations(new OperationEncoder(collection, rules)),
  });
}

/** Creates the operations of a list. */
export class ListOperations<Value, Known extends Updates<Value>>
  implements ListWrites<Value, Known, "batch", unknown>
{
  readonly #to: OperationEncoder<never, Value>;

  constructor(to: OperationEncoder<never, Value>) {
    this.#to = to;
  }

  push(value: unknown): CollectionOperation<WriteOutcome<never>> {
    return this.#to.plain("push", value, () => [[this.#to.encodeValue(value)]]);
  }

  pushMany(values: Iterable<unknown>): CollectionOperation<BulkOutcome> {
    const value = [...values];
    const parts = (): unknown[] => [value.map((each) => this.#to.encodeValue(each))];
    const read = (_: unknown, version: number): BulkOutcome => ({ count: value.length, version });
    return this.#to.make("push", value, parts, read);
  }

  unshift(value: unknown): CollectionOperation<WriteOutcome<never>> {
    return this.#to.plain("unshift", value, () => [[this.#to.encodeValue(value)]]);
  }

  insert(index: number, value: unknown): CollectionOperation<WriteOutcome<never>> {
    return this.#to.plain("insert", value, () => [index, [this.#to.encodeValue(value)]]);
  }

  set(index: number, value: unknown): CollectionOperation<WriteOutcome<Value>> {
    return this.#to.value("set", value, () => [index, this.#to.encodeValue(value)]);
  }

  compareAndSet(
    index: number,
    expected: Value,
    next: unknown,
  ): CollectionOperation<WriteOutcome<Value>> {
    const parts = (): unknown[] => [index, this.#to.expected(expected), this.#to.encodeValue(next)];
    return this.#to.value("swap-value", next, parts);
  }

  update(index: number, name: string, argument: unknown): CollectionOperation<WriteOutcome<Value>> {
    return this.#to.value("update", argument, () => [index, name, this.#to.argument(argument)]);
  }

  swap(one: number, other: number): CollectionOperation<WriteOutcome<never>> {
    return this.#to.plain("swap", undefined, () => [one, other]);
  }

  remove(index: number): CollectionOperation<WriteOutcome<Value>> {
    return this.#to.value("remove", undefined, () => [index, 1]);
  }

  pop(): CollectionOperation<WriteOutcome<Value>> {
    return this.#to.value("pop", undefined, () => []);
  }

  shift(): CollectionOperation<WriteOutcome<Value>> {
    return this.#to.value("shift", undefined, () => []);
  }

  truncate(length: number): CollectionOperation<BulkOutcome> {
    return this.#to.counted("truncate", undefined, () => [length]);
  }

  clear(): CollectionOperation<WriteOutcome<never>> {
    return this.#to.plain("clear", undefined, () => []);
  }
}

/** The handle of a list's reader. */
export class ListReaderHandle<Value>
  extends CollectionHandle<ListMachine<Value>, ListView<Value>, ListEvent<Value>>
  implements ListReader<Value>
{
  get size(): number {
    return this.machine.size;
  }

  at(index: number): Value | undefined {
    return this.machine.at(index);
  }

  values(from?: number, to?: number): IterableIterator<Value> {
    return this.machine.values(from, to);
  }

  [Symbol.iterator](): IterableIterator<Value> {
    return this.values();
  }
}

/** A change of a list. Apply the events in order to keep a copy equal. */
export type ListEvent<Value> =
  | { readonly kind: "inserted"; readonly index: number; readonly values: readonly Value[] }
  | { readonly kind: "removed"; readonly index: number; readonly values: readonly Value[] }
  | {
      readonly kind: "set";
      readonly index: number;
      readonly value: Value;
      readonly previous: Value;
    }
  | { readonly kind: "cleared" };

/** Settings of a {@link ListMachine}. */
export interface ListRules<Value> {
  readonly values: Values<Value>;
}

const indices: Schema<number> = {
  "~standard": {
    version: 1,
    vendor: "mosaik",
    validate: (value) =>
      Number.isSafeInteger(value)
        ? { value: Number(value) }
        : { issues: [{ message: "no index" }] },
  },
};

/** The state of a list. Refuses indices that do not exist. */
export class ListMachine<Value> implements Machine<ListEvent<Stored<Value>>> {
  readonly #rules: ListRules<Value>;
  #items: Sequence<Stored<Value>>;

  constructor(rules: ListRules<Value>, items: Sequence<Stored<Value>> = new Sequence()) {
    this.#rules = rules;
    this.#items = items;
  }

  get size(): number {
    return this.#items.size;
  }

  get fingerprint(): Fingerprint {
    return this.size === 0 ? emptyFingerprint : this.#items.fingerprint;
  }

  at(index: number): Value | undefined {
    const at = index < 0 ? this.size + index : index;
    const stored = this.#items.get(at);
    return stored && this.#rules.values.read(stored, at);
  }

  values(from?: number, to?: number): IterableIterator<Value> {
    let index = from ?? 0;
    return reading(this.#items.slice(from, to), (stored) =>
      this.#rules.values.read(stored, index++),
    );
  }

  [Symbol.iterator](): IterableIterator<Value> {
    return this.values();
  }

  get content(): Content {
    return { keys: indices, values: this.#rules.values };
  }

  *browse(from?: CollectionKey): Generator<BrowsedItem> {
    let key = typeof from === "number" ? from : 0;
    for (const stored of this.#items.slice(key)) {
      yield { key: key++, value: this.#rules.values.show(stored.bytes) };
    }
  }

  edit({ kind, key, value }: ItemEdit): EncodedChange {
    if (kind === "remove") return ["remove", key, 1];
    return key === undefined || key === this.size ? ["push", [value]] : ["set", key, value];
  }

  prepare(change: EncodedChange): EncodedChange {
    const [name, index, expected, next] = change;
    if (name !== "swap-value") return change;
    const stored = this.#items.get(Number(index));
    return [name, index, this.#rules.values.expected(stored, expected), next];
  }

  apply([name, ...parts]: EncodedChange, events: ListEvent<Stored<Value>>[]): ChangeOutcome {
    const { values } = this.#rules;
    const lastIndex = this.size - 1;
    switch (name) {
      case "push":
        return this.#insert(this.size, parts[0], events);
      case "unshift":
        return this.#insert(0, parts[0], events);
      case "insert":
        return this.#insert(decodeIndex(parts[0], this.size), parts[1], events);
      case "set":
        return this.#set(decodeIndex(parts[0], lastIndex), values.collection(parts[1]), events);
      case "swap-value": {
        const index = decodeIndex(parts[0], lastIndex);
        const next = values.collection(parts[2]);
        const previous = this.#items.get(index)?.bytes;
        if (!isExpected(previous, parts[1])) return { applied: false, previous };
        return this.#set(index, next, events);
      }
      case "update": {
        const index = decodeIndex(parts[0], lastIndex);
        const next = values.update(parts.slice(1), this.#items.get(index));
        return next === undefined ? this.#remove(index, 1, events) : this.#set(index, next, events);
      }
      case "swap":
        return this.#swap(
          decodeIndex(parts[0], lastIndex),
          decodeIndex(parts[1], lastIndex),
          events,
        );
      case "remove": {
        const index = decodeIndex(parts[0], lastIndex);
        return this.#remove(index, decodeIndex(parts[1], this.size - index), events);
      }
      case "pop":
        return this.#remove(Math.max(lastIndex, 0), 1, events);
      case "shift":
        return this.#remove(0, 1, events);
      case "truncate": {
        const length = decodeIndex(parts[0], Number.MAX_SAFE_INTEGER);
        return this.#remove(length, this.size - length, events);
      }
      case "clear": {
        const applied = this.size > 0;
        this.#items = new Sequence();
        if (applied) events.push({ kind: "cleared" });
        return { applied };
      }
      default:
        throw new RefusedChange(`a list does not support the change "${name}"`);
    }
  }

  readEvent(event: ListEvent<Stored<Value>>): ListEvent<Value> {
    const { values } = this.#rules;
    switch (event.kind) {
      case "cleared":
        return event;
      case "set": {
        const { kind, index, value, previous } = event;
        return addReadable(
          { kind, index },
          {
            value: () => values.read(value, index),
            previous: () => values.read(previous, index),
          },
        );
      }
      default: {
        const { kind, index } = event;
        const read = () => event.values.map((stored, at) => values.read(stored, index + at));
        return addReadable({ kind, index }, { values: read });
      }
    }
  }

  capture(): ListMachine<Value> {
    return new ListMachine(this.#rules, this.#items.clone());
  }

  *save(): Generator<SavedItem> {
    for (const { bytes } of this.#items.slice()) yield [bytes];
  }

  load([bytes]: SavedItem): void {
    this.#items.insert(this.size, [withFingerprint(this.#rules.values.collection(bytes))]);
  }

  #insert(index: number, part: unknown, events: ListEvent<Stored<Value>>[]): ChangeOutcome {
    const values = decodeList(part).map((bytes) => this.#rules.values.collection(bytes));
    if (values.length === 0) return notApplied;
    this.#items.insert(index, values.map(withFingerprint));
    events.push({ kind: "inserted", index, values });
    return { applied: true, more: [index] };
  }

  #set(index: number, value: Stored<Value>, events: ListEvent<Stored<Value>>[]): ChangeOutcome {
    const previous = this.#items.get(index) as Stored<Value>; // the index was checked
    this.#items.set(index, withFingerprint(value));
    events.push({ kind: "set", index, value, previous });
    return { applied: true, previous: previous.bytes };
  }

  #swap(one: number, other: number, events: ListEvent<Stored<Value>>[]): ChangeOutcome {
    if (one === other) return notApplied;
    const first = this.#items.get(one) as Stored<Value>; // the indices were checked
    this.#set(one, this.#items.get(other) as Stored<Value>, events);
    this.#set(other, first, events);
    return { applied: true };
  }

  #remove(index: number, count: number, events: ListEvent<Stored<Value>>[]): ChangeOutcome {
    if (count <= 0 || this.size === 0) return notApplied;
    const values = this.#items.remove(index, count);
    events.push({ kind: "removed", index, values });
    return { applied: true, previous: count === 1 ? values[0]?.bytes : undefined, more: [count] };
  }
}

function withFingerprint<Value>(item: Stored<Value>): FingerprintedItem<Stored<Value>> {
  return { item, fingerprint: new Fingerprinter().bytes(item.bytes).finish() };
}
