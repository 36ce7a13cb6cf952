import { decodeKey, encodeKey, encodeKeyPrefix } from "../encoding/key-format.ts";
import { formatKey, parseKey } from "../encoding/text.ts";
import { deleteEntry, putEntry } from "../engine/entry-operations.ts";
import { type Call, type CollectionRef, call } from "../engine/operation.ts";
import {
  type Entry,
  type Key,
  keyAfter,
  prefixRange,
  type Range,
  type ReadonlyTable,
} from "../engine/table.ts";
import { insertListItems, removeListItem, setListItem } from "../list/operations.ts";
import { addEntries } from "../map/operations.ts";
import {
  decodeRankedItem,
  deleteRankedItems,
  itemPrefix,
  putRankedItems,
} from "../priority-queue/operations.ts";
import type { EntryEdit } from "./sections.ts";
import { valueBytes } from "./values.ts";

/** An entry as users see it, regardless of how its kind stores it. */
interface Row {
  /** The `start` of a page that begins with this row. */
  readonly cursor: string;
  readonly key?: string;
  readonly value?: Uint8Array;
  readonly priority?: number;
  readonly entry: Entry;
}

/** Which rows are wanted; see `EntriesSection`. */
interface Selection {
  readonly key?: string | undefined;
  readonly prefix?: string | undefined;
  readonly start?: string | undefined;
}

/**
 * How tools read and edit one kind of collection. The methods throw a `RangeError` for anything
 * that the kind does not support.
 */
export interface KindDisplay {
  rows(table: ReadonlyTable, selection: Selection): Iterable<Row>;
  set(collection: CollectionRef, edit: EntryEdit): Call;
  delete(collection: CollectionRef, edit: EntryEdit): Call;
}

const map: KindDisplay = {
  *rows(table, selection) {
    for (const [key, entry] of table.scan(rangeOf(selection))) {
      yield { cursor: key, key: keyText(key), value: entry.value, entry };
    }
  },
  set: (collection, edit) => {
    refuse(collection, edit, "priority");
    return put(collection, keyOf(collection, edit), valueBytes(collection, edit.value), edit);
  },
  delete: (collection, edit) => call(collection, deleteEntry, keyOf(collection, edit)),
};

const set: KindDisplay = {
  ...map,
  *rows(table, selection) {
    for (const { value: _empty, ...row } of map.rows(table, selection)) yield row;
  },
  set: (collection, edit) => {
    refuse(collection, edit, "value", "priority");
    return put(collection, keyOf(collection, edit), new Uint8Array(0), edit);
  },
};

const cell: KindDisplay = {
  rows: (table, { key, prefix }) => {
    if (key !== undefined || prefix !== undefined)
      throw new RangeError("it has one value, and no keys");
    const entry = table.get("");
    return entry === undefined ? [] : [{ cursor: "", value: entry.value, entry }];
  },
  set: (collection, edit) => {
    refuse(collection, edit, "key", "priority");
    return put(collection, "", valueBytes(collection, edit.value), edit);
  },
  delete: (collection, edit) => {
    refuse(collection, edit, "key");
    return call(collection, deleteEntry, "");
  },
};

const once: KindDisplay = {
  ...cell,
  set: (collection, edit) => {
    refuse(collection, edit, "key", "priority");
    const entries = [["", valueBytes(collection, edit.value)] as const];
    return call(collection, addEntries, { entries, lifetime: edit.ttlMs ?? "forever" });
  },
};

const list: KindDisplay = {
  *rows(table, { key, prefix, start }) {
    if (prefix !== undefined) throw new RangeError("a list has indexes, so there is no prefix");
    // A cursor is the index of a row and its stored position, so that a page does not have to walk from the start.
    const [, first = "0", position = ""] = /^(\d+) (.*)$/s.exec(start ?? "") ?? [];
    const wanted = key === undefined ? undefined : indexOf(key);
    let index = Number(first);
    for (const [stored, entry] of table.scan({ start: position })) {
      if (wanted === undefined || index === wanted)
        yield { cursor: `${index} ${stored}`, key: String(index), value: entry.value, entry };
      if (index++ === wanted) return;
    }
  },
  set: (collection, edit) => {
    refuse(collection, edit, "priority");
    const value = valueBytes(collection, edit.value);
    const lifetime = edit.ttlMs ?? "forever";
    return edit.key === undefined
      ? call(collection, insertListItems, { index: null, values: [value], lifetime })
      : call(collection, setListItem, { index: indexOf(edit.key), value, lifetime });
  },
  delete: (collection, { key = "" }) => call(collection, removeListItem, indexOf(key)),
};

const priorityQueue: KindDisplay = {
  *rows(table, selection) {
    for (const [key, entry] of table.scan(rangeOf(selection, itemPrefix))) {
      yield {
        cursor: key,
        key: keyText(key.slice(itemPrefix.length)),
        ...decodeRankedItem(entry),
        entry,
      };
    }
  },
  set: (collection, edit) => {
    const { priority, value, ttlMs: lifetime = "forever" } = edit;
    if (priority === undefined)
      throw new RangeError(`an entry of "${collection.name}" needs a priority`);
    const items = [[priority, keyOf(collection, edit), valueBytes(collection, value)] as const];
    // The capacity belongs to the definition, which data nodes do not have. A program's next write enforces it.
    return call(collection, putRankedItems, { items, lifetime, ifAbsent: false, capacity: null });
  },
  delete: (collection, edit) => call(collection, deleteRankedItems, [keyOf(collection, edit)]),
};

/** The layouts by the names of their kinds. Job queues and event logs have sections of their own. */
export const layouts: ReadonlyMap<string, KindDisplay> = new Map([
  ["map", map],
  ["set", set],
  ["cell", cell],
  ["once", once],
  ["list", list],
  ["priority-queue", priorityQueue],
]);

/** The stored keys that a selection stands for, among those that begin with `base`. */
function rangeOf({ key, prefix, start = "" }: Selection, base: Key = ""): Range {
  if (key !== undefined) {
    const stored = base + encodeKey(parseKey(key));
    return { start: stored, end: keyAfter(stored) };
  }
  const range = prefixRange(base + (prefix === undefined ? "" : encodeKeyPrefix(prefix)));
  return start > (range.start ?? "") ? { ...range, start } : range;
}

function indexOf(text: string): number {
  if (/^\d{1,15}$/.test(text)) return Number(text);
  throw new RangeError(
    `a list needs an index from 0 on, got "${text.slice(0, 64).toWellFormed()}"`,
  );
}

function keyText(key: Key): string {
  try {
    return formatKey(decodeKey(key));
  } catch {
    // A faulty client may have stored any bytes. One such key must not hide the rest of the collection.
    return JSON.stringify(key);
  }
}

function keyOf({ name, kind }: CollectionRef, { key }: EntryEdit): Key {
  if (key === undefined) throw new RangeError(`"${name}" is a ${kind}, so a key is needed`);
  return encodeKey(parseKey(key));
}

function put(collection: CollectionRef, key: Key, value: Uint8Array, { ttlMs }: EntryEdit): Call {
  return call(collection, putEntry, { key, value, ...(ttlMs !== undefined && { ttlMs }) });
}

/** Refuses the parts of an edit that a kind has no use for, instead of silently dropping them. */
function refuse(
  { name, kind }: CollectionRef,
  edit: EntryEdit,
  ...parts: (keyof EntryEdit)[]
): void {
  const given = parts.find((part) => edit[part] !== undefined);
  if (given !== undefined)
    throw new RangeError(`"${name}" is a ${kind}, whose entries have no ${given}`);
}
