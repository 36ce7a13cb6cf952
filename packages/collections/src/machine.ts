import type { Schema } from "@mosaik/primitives";
import type { Fingerprint } from "./fingerprint.ts";
import type { CollectionKey, Values } from "./values.ts";

/**
 * An encoded change of a collection: its name and arguments. Values are encoded with the codec of the
 * definition.
 */
export type EncodedChange = readonly [name: string, ...parts: unknown[]];

/** The result of a change. */
export interface ChangeOutcome {
  /** True if the change had an effect. */
  readonly applied: boolean;
  /** The encoded previous value, if there was one. */
  readonly previous?: Uint8Array | undefined;
  /** Additional results that depend on the kind of change. */
  readonly more?: readonly unknown[] | undefined;
}

/** The result of a change without effect. */
export const notApplied: ChangeOutcome = { applied: false };

/** The schemas of a collection's items. */
export interface Content {
  /** Schema of the keys, which are indices in a list. Missing if the items have no keys. */
  readonly keys?: Schema<CollectionKey>;
  /** Schema and codec of the values. Missing if the items are keys only. */
  readonly values?: Values<unknown>;
}

/** An item in diagnostics. Its properties depend on the kind of collection. */
export interface BrowsedItem {
  readonly key?: CollectionKey;
  readonly value?: unknown;
  readonly priority?: number;
}

/** A change of an item through diagnostics. `value` is encoded. */
export interface ItemEdit {
  readonly kind: "put" | "remove";
  readonly key: CollectionKey | undefined;
  readonly value: Uint8Array | undefined;
  readonly priority: number | undefined;
}

/**
 * The state of one collection, synchronous and deterministic: the same changes in the same order lead to the
 * same state, results and events on every member, whatever their schemas are.
 *
 * 1. Every change is applied completely, or refused with a {@link RefusedChange} and then without effect.
 * 2. `fingerprint` and the items of `save` depend only on the content, not on its history.
 * 3. `capture` takes constant time. Later changes of the copy and the original do not affect each other.
 */
export interface Machine<Event> {
  /** Number of items. */
  readonly size: number;
  /** The fingerprint of the content. */
  readonly fingerprint: Fingerprint;
  /**
   * Applies a change and adds its events to `events`.
   *
   * @throws RefusedChange
   */
  apply(change: EncodedChange, events: Event[]): ChangeOutcome;
  /** An event of `apply` as the schema of this node reads it. */
  readEvent(event: Event): unknown;
  /**
   * A change as this node sends it: with the committed bytes of a value that a comparison expects. See
   * `Values.expected`.
   */
  prepare?(change: EncodedChange): EncodedChange;
  /** An independent copy of the current state. */
  capture(): Machine<Event>;
  /** The items in order, to be saved. Call it on a captured copy. */
  save(): Iterable<SavedItem>;
  /**
   * Adds a saved item after those before it.
   *
   * @throws RefusedChange
   */
  load(item: SavedItem): void;
  /** The schemas of the items. */
  readonly content: Content;
  /** The current items in order of their keys, starting with a key. */
  browse(from?: CollectionKey): Iterable<BrowsedItem>;
  /**
   * The change that corresponds to an edit.
   *
   * @throws RefusedChange if this kind of collection does not support it.
   */
  edit(edit: ItemEdit): EncodedChange;
}

/** An item of a saved state. It contains only types that MessagePack supports. */
export type SavedItem = readonly unknown[];

/** The machines and versions of all collections of a group. */
export interface CollectionMachines {
  readonly machines: readonly Machine<unknown>[];
  /** The log position of the last change of each collection; 0 if there is none. */
  readonly versions: readonly number[];
}
