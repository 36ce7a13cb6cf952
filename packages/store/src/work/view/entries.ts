import type { Codec } from "@mosaik/primitives";
import { checkType, detached } from "@mosaik/primitives/internal";
import { type KeyRange, SortedTree } from "../../engine/sorted-tree.ts";
import { compareKeys } from "../../engine/table.ts";
import { copyEvent, copyOf, frozenEvent, isBuiltFrom, sharedObjects } from "./copies.ts";
import { removeEntry } from "./define-view.ts";

/** The definition of a view of any source. It has methods, so that a `View<number>` is also a `View<unknown>`. */
export interface AnyViewDefinition<Value> {
  readonly name: string;
  readonly codec: Codec<Value>;
  /** Returns the key of the entry that an event changes, or `undefined` to ignore the event. */
  key(event: unknown, info: unknown): string | undefined;
  /** Returns the keys of all entries that an event changes. If a view has it, `key` is not used. */
  keys?(event: unknown, info: unknown): readonly string[];
  /** Returns the value of an entry before its first event. */
  initial(key: string): Value;
  /** Returns the value of an entry after an event. */
  reduce(value: Value, event: unknown, info: unknown, key: string): Value | typeof removeEntry;
}

/** The value of one key. */
interface ViewSlot<Value> {
  value: Value;
  /** How many snapshots had been taken when it was stored. Any later snapshot may still need it as it is. */
  readonly snapshots: number;
  /** The objects that every call of `initial` returns for this key, once that is known. They belong to the application. */
  readonly constants?: ReadonlySet<unknown>;
  /** The copy that all readers share, once somebody has read it and if it can be frozen. */
  frozen?: Value;
}

/**
 * The entries of a view, sorted by key. Only `reduce` ever gets hold of a stored value, and may change it in place.
 * Readers and snapshots get copies, and `reduce` gets a copy of each event and initial value.
 */
export class Entries<Value> {
  readonly #definition: AnyViewDefinition<Value>;
  readonly #slots = new SortedTree<string, ViewSlot<Value>>(compareKeys);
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
    this.#slots.set(key, { value, snapshots: this.#snapshots });
  }

  /**
   * Runs the functions of the view for one event, and returns the keys that it has changed.
   *
   * @throws What the functions throw, `TypeError` for a wrong result, and `INVALID_VALUE` for a value that cannot be copied.
   */
  fold(event: unknown, info: unknown): readonly string[] {
    const { keys } = this.#definition;
    if (keys === undefined) return this.#foldInPlace(event, info);
    return detached(() => this.#foldTogether(keys(event, info), event, info));
  }

  /** Works on copies, and stores nothing until `reduce` has succeeded for all keys. */
  #foldTogether(keys: readonly string[], event: unknown, info: unknown): readonly string[] {
    const isValid = Array.isArray(keys) && [...keys].every((key) => typeof key === "string");
    checkType("the result of keys()", "an array of strings", keys, isValid);
    const { initial } = this.#definition;
    // A copy for each key would cost the square of a block's size. Each result is copied instead, since it may keep a part.
    const shared = frozenEvent(event);
    const results = new Map<string, Value | typeof removeEntry>();
    for (const key of new Set(keys)) {
      const slot = this.#slots.get(key);
      const value = this.#copy(key, slot === undefined ? initial(key) : slot.value);
      const result = this.#reduce(value, shared, info, key);
      results.set(key, isRemoval(result) ? result : this.#copy(key, result));
    }
    for (const [key, result] of results) {
      if (isRemoval(result)) this.#slots.delete(key);
      else this.set(key, result);
    }
    return [...results.keys()];
  }

  #foldInPlace(event: unknown, info: unknown): readonly string[] {
    const { key: keyOf, initial } = this.#definition;
    return detached(() => {
      const key = keyOf(event, info);
      if (key === undefined) return [];
      checkType("the result of key()", "a string or undefined", key, typeof key === "string");
      const slot = this.#slots.get(key);
      const before = slot === undefined ? this.#copy(key, initial(key)) : slot.value;
      // The snapshot gets the copy. If `reduce` got it, a read or a checkpoint could change what `reduce` does.
      if (slot !== undefined && slot.snapshots < this.#snapshots)
        slot.value = this.#copy(key, before);
      const after = this.#reduce(before, copyEvent(event), info, key);
      if (isRemoval(after)) this.#slots.delete(key);
      else if (isPrimitive(after)) this.set(key, after);
      else {
        const constants = slot?.constants ?? sharedObjects(initial(key), initial(key));
        // This costs as much as the spread in `{ ...empty }`. A deeper search would cost as much as the entry is large.
        const needsCopy = after !== before && isBuiltFrom(after, constants);
        const value = needsCopy ? copyOf(this.#definition, key, after, constants).value : after;
        this.#slots.set(key, { value, snapshots: this.#snapshots, constants });
      }
      return [key];
    });
  }

  #reduce(value: Value, event: unknown, info: unknown, key: string): Value | typeof removeEntry {
    const { reduce } = this.#definition;
    const after = reduce(value, event, info, key);
    checkType("the result of reduce()", "a value or removeEntry", after, after !== undefined);
    return after;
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
    const slots = this.#slots.entries(range);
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
