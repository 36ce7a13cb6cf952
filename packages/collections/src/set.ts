import { checkDefineArguments, type Schema } from "@mosaik/primitives";
import { type KeyRange, SortedTree } from "@mosaik/primitives/sorted-tree";
import type { BulkOutcome, Collection, WriteOptions, WriteOutcome } from "./collection.ts";
import { CollectionHandle } from "./collection-handle.ts";
import {
  type CollectionDefinition,
  type CollectionOptions,
  createDefinition,
  readBy,
  sharedOptions,
} from "./definition.ts";
import { RefusedChange } from "./errors.ts";
import {
  addFingerprints,
  emptyFingerprint,
  type Fingerprint,
  Fingerprinter,
  subtractFingerprints,
} from "./fingerprint.ts";
import type {
  BrowsedItem,
  ChangeOutcome,
  Content,
  EncodedChange,
  ItemEdit,
  Machine,
  SavedItem,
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
  reading,
  readKey,
  writtenKey,
} from "./values.ts";

/** The content of a set, sorted. */
export interface SetView<Value> extends Iterable<Value> {
  readonly size: number;
  has(value: Value): boolean;
  /** The current values of a range. Later writes do not affect the iteration. */
  values(range?: KeyRange<Value>): IterableIterator<Value>;
}

/** The write methods of a set, for immediate use or in a batch. */
export interface SetWrites<Value, Mode extends WriteVariant> {
  /** Adds a value. Not applied if the set contains it. */
  add(value: Value, ...options: WriteArguments<Mode>): WriteReturn<Mode, WriteOutcome<never>>;
  /** Removes a value. Not applied if the set does not contain it. */
  remove(value: Value, ...options: WriteArguments<Mode>): WriteReturn<Mode, WriteOutcome<never>>;
  /**
   * Adds many values. More than about 64 KiB or 256 values are sent as several commands: **each command is
   * atomic, the whole call is not.** Use a batch if it has to be.
   */
  addMany(
    values: Iterable<Value>,
    ...options: WriteArguments<Mode>
  ): WriteReturn<Mode, BulkOutcome>;
  /** Removes many values, with the same limits as `addMany`. */
  removeMany(
    values: Iterable<Value>,
    ...options: WriteArguments<Mode>
  ): WriteReturn<Mode, BulkOutcome>;
  /** Removes all values. */
  clear(...options: WriteArguments<Mode>): WriteReturn<Mode, WriteOutcome<never>>;
}

/** A set that can be read. */
export interface SetReader<Value>
  extends Collection<SetView<Value>, SetEvent<Value>>,
    SetView<Value> {}

/** A set that can be read and written. */
export interface SetWriter<Value> extends SetReader<Value>, SetWrites<Value, "now"> {
  /**
   * Executes several changes atomically: all of them or, if one is refused, none.
   *
   * @throws as every write; `TOO_LARGE` from 512 KiB on.
   */
  batch<const Operations extends readonly CollectionOperation<unknown>[]>(
    build: (to: SetWrites<Value, "batch">) => Operations,
    options?: WriteOptions,
  ): Promise<ResultsOf<Operations>>;
}

/**
 * Defines a set. All members use the same definition.
 *
 * @throws `RangeError` if the name does not have 1 to 128 characters, or if the version is not an integer
 * from 0 to 65,535.
 * @example
 * ```ts
 * import { defineSet } from "@mosaik/collections";
 * import { z } from "zod";
 *
 * const Banned = defineSet("banned", { durability: "fsync", schema: z.string() });
 * console.log(Banned.kind); // set
 * ```
 */
export function defineSet<Value extends CollectionKey>(
  name: string,
  options: CollectionOptions & { readonly schema: Schema<Value> },
): CollectionDefinition<SetReader<Value>, SetWriter<Value>, SetWrites<Value, "batch">> {
  checkDefineArguments("defineSet", name, options, { schema: true, ...sharedOptions });
  const { schema } = options;
  return createDefinition("set", name, options, [], {
    machine: (latest) => new SetMachine<Value>(readBy({ keys: schema }, latest).keys),
    reader: (access) => new SetReaderHandle(access),
    batch: (collection) => new SetOperations(new OperationEncoder(collection, { keys: schema })),
  });
}

/** Creates the operations of a set. */
export class SetOperations<Value extends CollectionKey> implements SetWrites<Value, "batch"> {
  readonly #to: OperationEncoder<Value, never>;

  constructor(to: OperationEncoder<Value, never>) {
    this.#to = to;
  }

  add(value: Value): CollectionOperation<WriteOutcome<never>> {
    return this.#to.plain("add", value, () => [this.#to.key(value)]);
  }

  remove(value: Value): CollectionOperation<WriteOutcome<never>> {
    return this.#to.plain("remove", value, () => [this.#to.key(value)]);
  }

  addMany(values: Iterable<Value>): CollectionOperation<BulkOutcome> {
    return this.#to.many("add-many", values, (value) => this.#to.key(value));
  }

  removeMany(values: Iterable<Value>): CollectionOperation<BulkOutcome> {
    return this.#to.many("remove-many", values, (value) => this.#to.key(value));
  }

  clear(): CollectionOperation<WriteOutcome<never>> {
    return this.#to.plain("clear", undefined, () => []);
  }
}

/** The handle of a set's reader. */
export class SetReaderHandle<Value extends CollectionKey>
  extends CollectionHandle<SetMachine<Value>, SetView<Value>, SetEvent<Value>>
  implements SetReader<Value>
{
  get size(): number {
    return this.machine.size;
  }

  has(value: Value): boolean {
    return this.machine.has(value);
  }

  values(range?: KeyRange<Value>): IterableIterator<Value> {
    return this.machine.values(range);
  }

  [Symbol.iterator](): IterableIterator<Value> {
    return this.values();
  }
}

/** A change of a set. */
export type SetEvent<Value> =
  | { readonly kind: "added"; readonly value: Value }
  | { readonly kind: "removed"; readonly value: Value }
  | { readonly kind: "cleared" };

/** The state of a set, sorted. */
export class SetMachine<Value extends CollectionKey> implements Machine<SetEvent<Value>> {
  readonly #schema: Schema<Value>;
  readonly #tree: SortedTree<Value, undefined>;
  #fingerprint: Fingerprint;

  constructor(
    schema: Schema<Value>,
    tree: SortedTree<Value, undefined> = new SortedTree<Value, undefined>(compareKeys),
    fingerprint: Fingerprint = emptyFingerprint,
  ) {
    this.#schema = schema;
    this.#tree = tree;
    this.#fingerprint = fingerprint;
  }

  get size(): number {
    return this.#tree.size;
  }

  get fingerprint(): Fingerprint {
    return this.#fingerprint;
  }

  has(value: Value): boolean {
    return this.#tree.has(value) || this.#tree.has(writtenKey(value, this.#schema));
  }

  values(range?: KeyRange<Value>): IterableIterator<Value> {
    return reading(this.#tree.keys(range), (value) => readKey(value, this.#schema));
  }

  [Symbol.iterator](): IterableIterator<Value> {
    return this.values();
  }

  get content(): Content {
    return { keys: this.#schema };
  }

  *browse(from?: CollectionKey): Generator<BrowsedItem> {
    const range = from === undefined ? {} : { start: from as Value }; // only compared with other keys
    for (const key of this.#tree.keys(range)) yield { key };
  }

  edit({ kind, key }: ItemEdit): EncodedChange {
    return [kind === "put" ? "add" : "remove", key];
  }

  apply([name, ...parts]: EncodedChange, events: SetEvent<Value>[]): ChangeOutcome {
    switch (name) {
      case "add":
        return { applied: this.#add(decodeKey(parts[0]), events) };
      case "remove":
        return { applied: this.#remove(decodeKey(parts[0]), events) };
      case "add-many":
        return this.#many(parts[0], (value) => this.#add(value, events));
      case "remove-many":
        return this.#many(parts[0], (value) => this.#remove(value, events));
      case "clear": {
        const applied = this.size > 0;
        this.#tree.clear();
        this.#fingerprint = emptyFingerprint;
        if (applied) events.push({ kind: "cleared" });
        return { applied };
      }
      default:
        throw new RefusedChange(`a set does not support the change "${name}"`);
    }
  }

  readEvent(event: SetEvent<Value>): SetEvent<Value> {
    if (event.kind === "cleared") return event;
    const { kind, value } = event;
    return addReadable({ kind }, { value: () => readKey(value, this.#schema) });
  }

  capture(): SetMachine<Value> {
    return new SetMachine(this.#schema, this.#tree.clone(), this.#fingerprint);
  }

  *save(): Generator<SavedItem> {
    for (const [value] of this.#tree.entries()) yield [value];
  }

  load([value]: SavedItem): void {
    this.#add(decodeKey(value), []);
  }

  #many(part: unknown, each: (value: Value) => boolean): ChangeOutcome {
    const values = decodeList(part).map((value) => decodeKey<Value>(value));
    const count = values.filter(each).length;
    return { applied: count > 0, more: [count] };
  }

  #add(value: Value, events: SetEvent<Value>[]): boolean {
    if (this.#tree.has(value)) return false;
    this.#tree.set(value, undefined);
    this.#fingerprint = addFingerprints(this.#fingerprint, fingerprintOf(value));
    events.push({ kind: "added", value });
    return true;
  }

  #remove(value: Value, events: SetEvent<Value>[]): boolean {
    if (!this.#tree.delete(value)) return false;
    this.#fingerprint = subtractFingerprints(this.#fingerprint, fingerprintOf(value));
    events.push({ kind: "removed", value });
    return true;
  }
}

function fingerprintOf(value: CollectionKey): Fingerprint {
  return new Fingerprinter().key(value).finish();
}
