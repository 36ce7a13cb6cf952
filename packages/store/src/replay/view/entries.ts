import type { Codec } from "@mosaik/primitives";
import { checkType, detached } from "@mosaik/primitives/internal";
import { type KeyRange, SortedTree } from "../../engine/sorted-tree.ts";
import { compareKeys } from "../../engine/table.ts";
import { copyEvent, copyOf, isBuiltFrom, sharedObjects } from "./copies.ts";
import { removeEntry } from "./define-view.ts";

/** The definition of a view of any source. It has methods, so that a `View<number>` is also a `View<unknown>`. */
export interface AnyViewDefinition<Value> {
  readonly name: string;
  readonly codec: Codec<Value>;
  /** Splits an event into parts. Without it, an event is its own only part. */
  flatMap?(event: unknown, info: object): readonly unknown[];
  /** Returns the key of the entry that a part changes, or `undefined` to ignore the part. */
  key(part: unknown, info: object): string | undefined;
  /** Returns the value of an entry before its first event. */
  initial(key: string): Value;
  /** Returns the value of an entry after a part. Each part has its own `info`, which is the object that `key` was given. */
  reduce(value: Value, part: unknown, info: object): Value | typeof removeEntry;
}

/** Sees the stored value of an entry around each call of `reduce`, or `undefined` if there is none. It must not keep it. */
export interface FoldObserver<Value> {
  before(key: string, value: Value | undefined): void;
  after(key: string, value: Value | undefined): void;
}

/** What one call of `reduce` folds. It shares no data with any other part. */
interface KeyedPart {
  readonly key: string;
  readonly part: unknown;
  readonly info: object;
}

/** The value of one key. */
interface ViewSlot<Value> {
  value: Value;
  /** How many snapshots had been taken when it was stored. Any later snapshot may still need it as it is. */
  readonly snapshots: number;
  /** The objects that every call of `initial` returns for this key, once that is known. They belong to the application. */
  constants: ReadonlySet<unknown> | undefined;
  /** The copy that all readers share, once somebody has read it and if it can be frozen. */
  frozen: Value | undefined;
}

/**
 * The entries of a view, sorted by key. Only `reduce` ever gets hold of a stored value, and may change it in place.
 * Readers and snapshots get copies, and `reduce` gets a copy of each event and initial value.
 */
export class Entries<Value> {
  readonly #definition: AnyViewDefinition<Value>;
  readonly #slots = new Map<string, ViewSlot<Value>>();
  /** The same slots, for ranges and snapshots. A search in it would take longer than the rest of folding an event. */
  readonly #sorted = new SortedTree<string, ViewSlot<Value>>(compareKeys);
  #snapshots = 0;

  constructor(definition: AnyViewDefinition<Value>) {
    this.#definition = definition;
  }

  get size(): number {
    return this.#slots.size;
  }

  has(key: string): boolean {
    return this.#slots.has(key);
  }

  /** Returns a value for a reader. @throws `INVALID_VALUE` if it cannot be copied. */
  get(key: string): Value | undefined {
    const slot = this.#slots.get(key);
    return slot && this.#read(key, slot);
  }

  /** Iterates over the entries for a reader, as they are now. */
  entries(range?: KeyRange<string>): IterableIterator<[string, Value]> {
    return this.#snapshot(range, (key, slot) => this.#read(key, slot));
  }

  /** Iterates over the stored values themselves, as they are now. The caller must neither change nor keep them. */
  stored(): IterableIterator<[string, Value]> {
    return this.#snapshot(undefined, (_, slot) => slot.value);
  }

  /** Stores a value that nobody else has. */
  set(key: string, value: Value): void {
    this.#addSlot(key, value, undefined);
  }

  /**
   * Runs the functions of the view for one event. If `flatMap` or `key` throws, nothing has changed. If folding a part
   * throws, the earlier parts stay.
   *
   * @param createInfo - returns a new object each time, because an entry may keep it.
   * @param onChange - called with the key of each entry that may have changed.
   * @throws What the functions throw, `TypeError` for a wrong result, and `INVALID_VALUE` for a value that cannot be copied.
   */
  fold(
    event: unknown,
    createInfo: () => object,
    onChange?: (key: string) => void,
    observer?: FoldObserver<Value>,
  ): void {
    detached(() => {
      for (const part of this.#split(event, createInfo)) {
        observer?.before(part.key, this.#slots.get(part.key)?.value);
        this.#foldPart(part, onChange);
        observer?.after(part.key, this.#slots.get(part.key)?.value);
      }
    });
  }

  /** Returns the keys of the entries that an event belongs to, and changes nothing. @throws What `flatMap` and `key` throw. */
  keysOf(event: unknown, createInfo: () => object): Set<string> {
    return new Set(detached(() => this.#split(event, createInfo)).map(({ key }) => key));
  }

  #split(event: unknown, createInfo: () => object): readonly KeyedPart[] {
    const { flatMap } = this.#definition;
    if (flatMap === undefined) {
      const info = createInfo();
      // The key comes first, so that an event which the view ignores costs no copy.
      const key = this.#keyOf(event, info);
      return key === undefined ? [] : [{ key, part: copyEvent(event), info }];
    }
    const originals = flatMap(event, createInfo());
    checkType("the result of flatMap()", "an array", originals, Array.isArray(originals));
    const parts: KeyedPart[] = [];
    for (const original of originals) {
      const part = copyEvent(original);
      const info = createInfo();
      const key = this.#keyOf(part, info);
      if (key !== undefined) parts.push({ key, part, info });
    }
    return parts;
  }

  #keyOf(part: unknown, info: object): string | undefined {
    const { key: keyOf } = this.#definition;
    const key = keyOf(part, info);
    const isValid = key === undefined || typeof key === "string";
    checkType("the result of key()", "a string or undefined", key, isValid);
    return key;
  }

  #foldPart({ key, part, info }: KeyedPart, onChange?: (key: string) => void): void {
    const { initial, reduce } = this.#definition;
    const slot = this.#writableSlot(key);
    const before = slot === undefined ? this.#copy(key, initial(key)) : slot.value;
    // `reduce` may change a stored object in place, and then throw.
    let mayHaveChanged = slot !== undefined && !isPrimitive(before);
    try {
      const after = reduce(before, part, info);
      checkType("the result of reduce()", "a value or removeEntry", after, after !== undefined);
      if (isRemoval(after)) this.#remove(key);
      else this.#store(key, slot, before, after);
      mayHaveChanged = true;
    } finally {
      if (slot !== undefined) slot.frozen = undefined;
      if (mayHaveChanged) onChange?.(key);
    }
  }

  /** Returns the slot of a key, after replacing it if a snapshot may still need it. */
  #writableSlot(key: string): ViewSlot<Value> | undefined {
    const slot = this.#slots.get(key);
    if (slot === undefined || slot.snapshots === this.#snapshots) return slot;
    const { value, constants } = slot;
    // The snapshot gets the copy. If `reduce` got it, a read or a checkpoint could change what `reduce` does.
    slot.value = this.#copy(key, value);
    return this.#addSlot(key, value, constants);
  }

  /** Stores a result of `reduce`, with copies in place of the constants of `initial`. */
  #store(key: string, slot: ViewSlot<Value> | undefined, before: Value, after: Value): void {
    const { initial } = this.#definition;
    let value = after;
    let constants = slot?.constants;
    if (after !== before && !isPrimitive(after)) {
      constants ??= sharedObjects(initial(key), initial(key));
      // This costs as much as the spread in `{ ...empty }`. A deeper search would cost as much as the entry is large.
      if (isBuiltFrom(after, constants))
        value = copyOf(this.#definition, key, after, constants).value;
    }
    if (slot === undefined) this.#addSlot(key, value, constants);
    else {
      slot.value = value;
      slot.constants = constants;
    }
  }

  #addSlot(
    key: string,
    value: Value,
    constants: ReadonlySet<unknown> | undefined,
  ): ViewSlot<Value> {
    const slot = { value, snapshots: this.#snapshots, constants, frozen: undefined };
    this.#slots.set(key, slot);
    this.#sorted.set(key, slot);
    return slot;
  }

  #remove(key: string): void {
    this.#slots.delete(key);
    this.#sorted.delete(key);
  }

  #copy(key: string, value: Value): Value {
    return isPrimitive(value) ? value : copyOf(this.#definition, key, value).value;
  }

  #read(key: string, slot: ViewSlot<Value>): Value {
    if (isPrimitive(slot.value)) return slot.value;
    if (slot.frozen !== undefined) return slot.frozen;
    const { value, freezable } = copyOf(this.#definition, key, slot.value);
    if (freezable === undefined) return value;
    for (const object of freezable) Object.freeze(object);
    slot.frozen = value;
    return value;
  }

  #snapshot(
    range: KeyRange<string> | undefined,
    valueOfSlot: (key: string, slot: ViewSlot<Value>) => Value,
  ): IterableIterator<[string, Value]> {
    const slots = this.#sorted.entries(range);
    this.#snapshots++;
    return (function* (): Generator<[string, Value]> {
      for (const [key, slot] of slots) yield [key, valueOfSlot(key, slot)];
    })();
  }
}

function isRemoval(result: unknown): result is typeof removeEntry {
  return result === removeEntry;
}

function isPrimitive(value: unknown): boolean {
  return value === null || (typeof value !== "object" && typeof value !== "function");
}
