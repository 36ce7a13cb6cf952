import { checkOptions, type Schema } from "@mosaik/primitives";
import { SortedTree } from "@mosaik/primitives/sorted-tree";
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
  addReadable,
  type CollectionKey,
  compareKeys,
  decodeKey,
  decodeList,
  isExpected,
  reading,
  readKey,
  type Stored,
  type Values,
  writtenKey,
} from "./values.ts";

/** An entry of a priority queue. */
export interface QueueEntry<Key, Value> {
  readonly priority: number;
  readonly key: Key;
  readonly value: Value;
}

/** A change of a priority queue. `evicted`: the capacity was exceeded. */
export type QueueEvent<Key, Value> =
  | {
      readonly kind: "set";
      readonly entry: QueueEntry<Key, Value>;
      readonly previous: QueueEntry<Key, Value> | undefined;
    }
  | { readonly kind: "removed" | "evicted"; readonly entry: QueueEntry<Key, Value> }
  | { readonly kind: "cleared" };

/** Settings of a {@link QueueMachine}. */
export interface QueueRules<Key, Value> {
  readonly keys: Schema<Key>;
  readonly values: Values<Value>;
  /** Largest number of entries. If it is exceeded, the first entry in order is evicted. */
  readonly capacity: number;
}

type Events<Key, Value> = QueueEvent<Key, Stored<Value>>[];
type StoredEntry<Key, Value> = QueueEntry<Key, Stored<Value>>;

/** The state of a priority queue, sorted by priority and then by key. */
export class QueueMachine<Key extends CollectionKey, Value>
  implements Machine<QueueEvent<Key, Stored<Value>>>
{
  readonly #rules: QueueRules<Key, Value>;
  #byKey = new SortedTree<Key, StoredEntry<Key, Value>>(compareKeys);
  #ranked = new SortedTree<Ranked<Key>, StoredEntry<Key, Value>>(compareRanks);
  #fingerprint = emptyFingerprint;

  constructor(rules: QueueRules<Key, Value>) {
    this.#rules = rules;
  }

  get size(): number {
    return this.#byKey.size;
  }

  get capacity(): number {
    return this.#rules.capacity;
  }

  get fingerprint(): Fingerprint {
    return this.#fingerprint;
  }

  get(key: Key): QueueEntry<Key, Value> | undefined {
    const entry = this.#byKey.get(key) ?? this.#byKey.get(writtenKey(key, this.#rules.keys));
    return this.#readOptional(entry);
  }

  get min(): QueueEntry<Key, Value> | undefined {
    return this.#readOptional(this.#end("min"));
  }

  get max(): QueueEntry<Key, Value> | undefined {
    return this.#readOptional(this.#end("max"));
  }

  has(key: Key): boolean {
    return this.#byKey.has(key) || this.#byKey.has(writtenKey(key, this.#rules.keys));
  }

  entries(options: { readonly reverse?: boolean } = {}): IterableIterator<QueueEntry<Key, Value>> {
    checkOptions("entries()", options, { reverse: "boolean" });
    return reading(this.#ranked.values(options), (entry) => this.#read(entry));
  }

  [Symbol.iterator](): IterableIterator<QueueEntry<Key, Value>> {
    return this.entries();
  }

  get content(): Content {
    return this.#rules;
  }

  *browse(from?: CollectionKey): Generator<BrowsedItem> {
    const range = from === undefined ? {} : { start: from as Key }; // only compared with other keys
    for (const { priority, key, value } of this.#byKey.values(range)) {
      yield { priority, key, value: this.#rules.values.show(value.bytes) };
    }
  }

  edit({ kind, key, value, priority }: ItemEdit): EncodedChange {
    return kind === "put" ? ["set", priority, key, value] : ["remove", key];
  }

  prepare(change: EncodedChange): EncodedChange {
    const [name, key, expected, next] = change;
    if (name !== "swap") return change;
    const stored = this.#byKey.get(key as Key)?.value;
    return [name, key, this.#rules.values.expected(stored, expected), next];
  }

  apply([name, ...parts]: EncodedChange, events: Events<Key, Value>): ChangeOutcome {
    const { values } = this.#rules;
    switch (name) {
      case "set":
        return this.#put(this.#entryOf(parts), events);
      case "add": {
        const entry = this.#entryOf(parts);
        const previous = this.#byKey.get(entry.key)?.value.bytes;
        return previous ? { applied: false, previous } : this.#put(entry, events);
      }
      case "set-many": {
        const entries = decodeList(parts[0]).map((entry) => this.#entryOf(decodeList(entry)));
        for (const entry of entries) this.#put(entry, events);
        return { applied: entries.length > 0, more: [entries.length] };
      }
      case "set-priority":
        return this.#change(parts[0], { priority: decodePriority(parts[1]) }, events);
      case "set-value":
        return this.#change(parts[0], { value: values.collection(parts[1]) }, events);
      case "swap":
        return this.#compareAndSet(parts, events);
      case "update": {
        const before = this.#byKey.get(decodeKey(parts[0]));
        if (before === undefined) return notApplied;
        const value = values.update(parts.slice(1), before.value);
        if (value === undefined) return this.#remove(before.key, events);
        return this.#put({ ...before, value }, events);
      }
      case "remove":
        return this.#remove(decodeKey(parts[0]), events);
      case "pop": {
        const entry = this.#end(parts[0] === "min" ? "min" : "max");
        if (entry === undefined) return notApplied;
        const { priority, key } = entry;
        return { ...this.#remove(key, events), more: [priority, key] };
      }
      case "remove-many": {
        const gone = decodeList(parts[0]).map((part) => decodeKey<Key>(part));
        return counted(gone.filter((key) => this.#remove(key, events).applied).length);
      }
      case "remove-range":
        return this.#removeRange(parts, events);
      case "clear": {
        const applied = this.size > 0;
        this.#byKey.clear();
        this.#ranked.clear();
        this.#fingerprint = emptyFingerprint;
        if (applied) events.push({ kind: "cleared" });
        return { applied };
      }
      default:
        throw new RefusedChange(`a priority queue does not support the change "${name}"`);
    }
  }

  readEvent(event: QueueEvent<Key, Stored<Value>>): QueueEvent<Key, Value> {
    if (event.kind === "cleared") return event;
    const entry = () => this.#read(event.entry);
    if (event.kind !== "set") return addReadable({ kind: event.kind }, { entry });
    const { kind, previous } = event;
    return addReadable({ kind }, { entry, previous: () => this.#readOptional(previous) });
  }

  capture(): QueueMachine<Key, Value> {
    const twin = new QueueMachine(this.#rules);
    twin.#byKey = this.#byKey.clone();
    twin.#ranked = this.#ranked.clone();
    twin.#fingerprint = this.#fingerprint;
    return twin;
  }

  *save(): Generator<SavedItem> {
    for (const { priority, key, value } of this.#ranked.values()) {
      yield [priority, key, value.bytes];
    }
  }

  load(item: SavedItem): void {
    this.#put(this.#entryOf(item), []);
  }

  #end(end: "min" | "max"): StoredEntry<Key, Value> | undefined {
    const ranked = end === "min" ? this.#ranked.first : this.#ranked.last;
    return ranked && this.#ranked.get(ranked);
  }

  #read({ priority, key, value }: StoredEntry<Key, Value>): QueueEntry<Key, Value> {
    const { keys, values } = this.#rules;
    return Object.freeze({
      priority,
      key: readKey(key, keys),
      value: values.read(value, key),
    });
  }

  #readOptional(entry: StoredEntry<Key, Value> | undefined): QueueEntry<Key, Value> | undefined {
    return entry && this.#read(entry);
  }

  #entryOf([priority, key, value]: readonly unknown[]): StoredEntry<Key, Value> {
    return {
      priority: decodePriority(priority),
      key: decodeKey(key),
      value: this.#rules.values.collection(value),
    };
  }

  #change(
    key: unknown,
    changed: Partial<StoredEntry<Key, Value>>,
    events: Events<Key, Value>,
  ): ChangeOutcome {
    const before = this.#byKey.get(decodeKey(key));
    return before === undefined ? notApplied : this.#put({ ...before, ...changed }, events);
  }

  #compareAndSet(
    [part, wanted, next]: readonly unknown[],
    events: Events<Key, Value>,
  ): ChangeOutcome {
    const { values } = this.#rules;
    const key = decodeKey<Key>(part);
    const value = values.storeOptional(next);
    const before = this.#byKey.get(key);
    const previous = before?.value.bytes;
    if (before === undefined || !isExpected(previous, wanted)) {
      return { applied: false, previous };
    }
    if (value === undefined) return this.#remove(key, events);
    return this.#put({ ...before, value }, events);
  }

  #removeRange(parts: readonly unknown[], events: Events<Key, Value>): ChangeOutcome {
    const place = decodeRange(parts.slice(0, 4));
    const start = Math.max(...[parts[0], parts[2]].map((part) => Number(part ?? lowest)));
    const gone: Key[] = [];
    for (const { priority, key } of this.#ranked.values({ start: lowestOf(start) })) {
      const where = place(priority);
      if (where === "after") break;
      if (where === "in") gone.push(key);
    }
    for (const key of gone) this.#remove(key, events);
    return counted(gone.length);
  }

  #put(entry: StoredEntry<Key, Value>, events: Events<Key, Value>): ChangeOutcome {
    const before = this.#byKey.get(entry.key);
    if (before !== undefined) this.#take(before);
    const previous = before?.value.bytes;
    this.#fingerprint = addFingerprints(this.#fingerprint, fingerprintOf(entry));
    this.#byKey.set(entry.key, entry);
    this.#ranked.set({ priority: entry.priority, key: entry.key }, entry);
    events.push({ kind: "set", entry, previous: before });
    const min = this.#end("min");
    if (this.size <= this.#rules.capacity || min === undefined) return { applied: true, previous };
    this.#take(min);
    events.push({ kind: "evicted", entry: min });
    return { applied: min !== entry, previous };
  }

  #remove(key: Key, events: Events<Key, Value>): ChangeOutcome {
    const entry = this.#byKey.get(key);
    if (entry === undefined) return notApplied;
    this.#take(entry);
    events.push({ kind: "removed", entry });
    return { applied: true, previous: entry.value.bytes };
  }

  #take(entry: StoredEntry<Key, Value>): void {
    this.#fingerprint = subtractFingerprints(this.#fingerprint, fingerprintOf(entry));
    this.#byKey.delete(entry.key);
    this.#ranked.delete(entry);
  }
}

const lowest = Number.NEGATIVE_INFINITY;

function counted(count: number): ChangeOutcome {
  return { applied: count > 0, more: [count] };
}

function fingerprintOf({
  priority,
  key,
  value,
}: QueueEntry<CollectionKey, Stored<unknown>>): Fingerprint {
  return new Fingerprinter().number(priority).key(key).bytes(value.bytes).finish();
}

/** A range of priorities. All limits are optional. */
export interface PriorityRange {
  /** Lowest priority, inclusive. */
  readonly atLeast?: number;
  /** Highest priority, exclusive. */
  readonly below?: number;
  /** Lowest priority, exclusive. */
  readonly above?: number;
  /** Highest priority, inclusive. */
  readonly atMost?: number;
}

/** A key with its priority. */
export interface Ranked<Key> {
  readonly priority: number;
  readonly key: Key;
}

/** Compares by priority, then by key. */
export function compareRanks(a: Ranked<CollectionKey>, b: Ranked<CollectionKey>): number {
  return a.priority - b.priority || compareKeys(a.key, b.key);
}

/** The position before all entries of a priority: `false` is the first key in order. */
export function lowestOf<Key>(priority: number): Ranked<Key> {
  return { priority, key: false as Key }; // only compared
}

/**
 * Validates a priority from a command, and replaces `-0`.
 *
 * @throws RefusedChange
 */
export function decodePriority(part: unknown): number {
  if (!Number.isFinite(part)) throw new RefusedChange("a priority must be a finite number");
  return Number(part) + 0;
}

/**
 * Validates the limits of a range from a command.
 *
 * @throws RefusedChange
 */
export function decodeRange(
  parts: readonly unknown[],
): (priority: number) => "before" | "in" | "after" {
  const [from, below, above, to] = parts.map((part) => {
    return part === undefined || part === null ? undefined : decodePriority(part);
  });
  return (priority) => {
    if ((from !== undefined && priority < from) || (above !== undefined && priority <= above)) {
      return "before";
    }
    const isAfter =
      (to !== undefined && priority > to) || (below !== undefined && priority >= below);
    return isAfter ? "after" : "in";
  };
}
