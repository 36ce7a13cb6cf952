import { writerOf } from "@mosaik/groups";
import { defineMetric, type Infer } from "@mosaik/primitives";
import type { ServiceContext } from "@mosaik/transport";
import { defineAction, defineSection } from "@mosaik/transport/advanced";
import * as v from "valibot";
import { collectionStatus } from "./collection-handle.ts";
import { browseLimits } from "./config.ts";
import type { CollectionPart } from "./definition.ts";
import type { BrowsedItem, EncodedChange, Machine } from "./machine.ts";
import {
  type CollectionAccess,
  CollectionOperation,
  encoding,
  executeOperations,
} from "./operations.ts";
import {
  type CollectionKey,
  compareKeys,
  formatKey,
  formatValue,
  parseKey,
  parseValue,
} from "./values.ts";

const text = v.pipe(v.string(), v.maxLength(512));
const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));

const collection = v.object({
  name: text,
  /** `map`, `set`, `list`, `cell`, `once`, `priority-queue` or `queue`. */
  kind: text,
  group: text,
  state: v.picklist(["running", "halted", "closed"]),
  reason: v.optional(text),
  role: v.picklist(["reader", "leader", "candidate", "follower"]),
  online: v.boolean(),
  durability: v.picklist(["fsync", "memory"]),
  members: count,
  version: count,
  size: count,
  hash: text,
  lag: count,
});

/** A collection as {@link CollectionsSection} reports it. */
export type ReportedCollection = v.InferOutput<typeof collection>;

/**
 * The open collections of a node. Their ids consist of the group and the number of the collection in it, and
 * are equal on all members.
 */
export const CollectionsSection = defineSection("collections", {
  version: 1,
  value: v.record(text, collection),
});

const keyText = v.pipe(v.string(), v.maxLength(browseLimits.keyLengthMax));
const valueText = v.pipe(v.string(), v.maxLength(browseLimits.valueLengthMax));

const item = v.object({
  /** The key as JSON, a bigint as its digits and `n`; the index in a list. Missing in a cell. */
  key: v.optional(v.string()),
  /** The value as JSON or, if JSON cannot represent it, as superjson. Missing in a set. */
  value: v.optional(v.string()),
  /** `cut`: the text of the value was shortened. `opaque`: superjson cannot represent it. */
  shown: v.optional(v.picklist(["cut", "opaque"])),
  priority: v.optional(v.number()),
  /** The writer, if its change is among the latest: the first 16 digits of its peer id. */
  by: v.optional(text),
});

/** An item of a collection as {@link CollectionItemsSection} reports it. */
export type CollectionItem = v.InferOutput<typeof item>;

/**
 * Items of a collection in order of their keys: at most 256, with at most 256 KiB of text. Optionally only
 * those `after` a key or with a `prefix`, or the one with a `key`, whose value is then not shortened. Pass
 * `next` as `after` to get the next page. Subscribers are notified of changes.
 */
export const CollectionItemsSection = defineSection("collections.items", {
  version: 1,
  isContent: true,
  value: v.object({
    items: v.array(item),
    next: v.optional(v.string()),
    version: count,
    size: count,
    /** The node that removed the item with the requested `key`, as in `by` of an item. */
    removedBy: v.optional(text),
  }),
  query: v.object({
    /** An id of {@link CollectionsSection}. */
    collection: text,
    prefix: v.optional(keyText),
    after: v.optional(keyText),
    key: v.optional(keyText),
    /** Default: 64. */
    limit: v.optional(v.pipe(count, v.minValue(1), v.maxValue(browseLimits.itemsMax))),
  }),
});

/**
 * Adds an item to a collection or removes one. The node must be a writer. In a list, `key` is an index;
 * without it, or with the size, the value is added at the end. Cells have no keys, sets have no values, and
 * queues need a `priority`.
 */
export const EditCollectionAction = defineAction("collections.edit", {
  version: 1,
  input: v.object({
    collection: text,
    kind: v.picklist(["put", "remove"]),
    /** A key of {@link CollectionItemsSection}. Text that is not valid JSON is used as a string. */
    key: v.optional(keyText),
    value: v.optional(valueText),
    priority: v.optional(v.number()),
  }),
  output: v.object({
    applied: v.boolean(),
    version: count,
    /** The previous value, if there was one. */
    previous: v.optional(v.string()),
  }),
});

/** The open collections of a group. */
export interface OpenCollections {
  readonly access: CollectionAccess;
  readonly parts: readonly CollectionPart[];
}

interface OpenCollection {
  readonly access: CollectionAccess;
  readonly part: CollectionPart;
}

type Edited = Infer<typeof EditCollectionAction.output>;

/** Adds the sections and the action for a node's collections to its diagnostics. */
export function describeCollections(
  { diagnostics }: ServiceContext,
  open: ReadonlySet<OpenCollections>,
): void {
  const find = (id: string): OpenCollection => {
    const found = allOf(open).get(id);
    if (found === undefined)
      throw new RangeError(`this node has no open collection with the id "${id}"`);
    return found;
  };
  diagnostics.addSection(CollectionsSection, () =>
    Object.fromEntries([...allOf(open)].map(([id, found]) => [id, reportOf(found)])),
  );
  diagnostics.addSection(CollectionItemsSection, ({ collection, ...query }) => {
    const { access } = find(collection);
    const { version, size } = collectionStatus(access);
    const page = browseItems(machineOf(access), query);
    const gone = page.items.length === 0 ? query.key : undefined;
    const keys = page.items.map(({ key = "" }) => key);
    const writers = writersOf(access, gone === undefined ? keys : [gone]);
    const items = page.items.map((item) => {
      const by = writers.get(item.key ?? "");
      return by === undefined ? item : { ...item, by };
    });
    const removedBy = gone === undefined ? undefined : writers.get(gone);
    return { ...page, items, version, size, ...(removedBy !== undefined && { removedBy }) };
  });
  diagnostics.addAction(EditCollectionAction, (input) =>
    edit(find(input.collection).access, input),
  );
}

function allOf(open: ReadonlySet<OpenCollections>): Map<string, OpenCollection> {
  const all = new Map<string, OpenCollection>();
  for (const { access, parts } of open) {
    for (const [collection, part] of parts.entries()) {
      all.set(`${access.group.id}/${collection}`, { part, access: { ...access, collection } });
    }
  }
  return all;
}

function reportOf({ access, part: { name, kind } }: OpenCollection): ReportedCollection {
  const { reason, members, ...status } = collectionStatus(access);
  const group = access.group.id;
  const whole = { name, kind, group, members: members.length, ...status };
  return reason === undefined ? whole : { ...whole, reason };
}

async function edit(
  access: CollectionAccess,
  { kind, key, value, priority }: Infer<typeof EditCollectionAction.input>,
): Promise<Edited> {
  if (access.isReader)
    throw new RangeError("this node can only read the collection; edit it on a writer");
  const machine = machineOf(access);
  const { values } = machine.content;
  if (kind === "put" && (value === undefined) === (values !== undefined)) {
    throw new RangeError(
      values === undefined ? "the items of this collection have no values" : "the value is missing",
    );
  }
  const change = encoding(value, (): EncodedChange => {
    const bytes = value === undefined ? undefined : values?.encodeInput(parseValue(value));
    const found = key === undefined ? undefined : keyFromText(machine, key);
    return machine.edit({ kind, key: found, value: bytes, priority });
  });
  const read: CollectionOperation<Edited>["read"] = ({ applied, previous }, version) => {
    const before = previous && values ? formatValue(values.show(previous)) : undefined;
    const cut = before?.slice(0, browseLimits.textMax);
    return { applied, version, ...(cut !== undefined && { previous: cut }) };
  };
  const [edited] = await executeOperations(access, [
    new CollectionOperation(access.collection, change, value, read),
  ]);
  return edited;
}

/** The nodes that changed some keys last, as far as the latest changes say. */
function writersOf(access: CollectionAccess, keys: readonly string[]): Map<string, string> {
  const { collectionState, collection } = access;
  const { values } = machineOf(access).content;
  const missing = new Set(keys);
  const writers = new Map<string, string>();
  let left = browseLimits.changesMax;
  for (const { session, events } of collectionState.changes.newest(collection)) {
    if (missing.size === 0 || left <= 0) break;
    left -= events.length;
    for (const event of events) {
      const key = changedKey(event, values === undefined);
      if (session !== undefined && missing.delete(key)) writers.set(key, writerOf(session));
    }
  }
  return writers;
}

/** The key that a change is about, as items have it; empty for a cell. */
function changedKey(event: unknown, isSet: boolean): string {
  const { key, value } = event as { readonly key?: CollectionKey; readonly value?: CollectionKey }; // as its machine makes them
  const changed = isSet ? value : key;
  return changed === undefined ? "" : formatKey(changed);
}

function machineOf({ collectionState, collection }: CollectionAccess): Machine<unknown> {
  return collectionState.machines[collection] as Machine<unknown>; // there is one machine per collection of the definition
}

/** The query of {@link CollectionItemsSection}. */
export interface Browse {
  readonly prefix?: string | undefined;
  readonly after?: string | undefined;
  readonly key?: string | undefined;
  readonly limit?: number | undefined;
}

/** A page of items. */
export interface ItemPage {
  readonly items: CollectionItem[];
  readonly next?: string;
}

/**
 * The requested items in order of their keys.
 *
 * @throws RangeError if a key is not valid in the collection.
 */
export function browseItems(machine: Machine<unknown>, query: Browse): ItemPage {
  if (query.key !== undefined) return { items: itemOf(machine, keyFromText(machine, query.key)) };
  const { prefix, limit = browseLimits.itemsDefault } = query;
  const after = query.after === undefined ? undefined : keyFromText(machine, query.after);
  const items: CollectionItem[] = [];
  let left: number = browseLimits.textMax;
  for (const shown of machine.browse(laterOf(after, prefix))) {
    if (shown.key !== undefined && after !== undefined && compareKeys(shown.key, after) <= 0)
      continue;
    if (!hasPrefix(shown.key, prefix)) break;
    const item = textOf(shown, browseLimits.valueMax);
    left -= (item.key?.length ?? 0) + (item.value?.length ?? 0);
    if (items.length === limit || (left < 0 && items.length > 0)) {
      const next = items.at(-1)?.key;
      return next === undefined ? { items } : { items, next };
    }
    items.push(item);
  }
  return { items };
}

/**
 * Parses a key of a collection.
 *
 * @throws RangeError if the collection has no such keys.
 */
export function keyFromText({ content: { keys } }: Machine<unknown>, text: string): CollectionKey {
  if (keys === undefined) throw new RangeError("the items of this collection have no keys");
  const key = parseKey(text, keys);
  if (key === undefined)
    throw new RangeError(`"${text.slice(0, 64)}" is not a valid key of this collection`);
  return key;
}

function itemOf(machine: Machine<unknown>, key: CollectionKey): CollectionItem[] {
  for (const shown of machine.browse(key)) {
    const isIt = shown.key !== undefined && compareKeys(shown.key, key) === 0;
    return isIt ? [textOf(shown, browseLimits.textMax)] : [];
  }
  return [];
}

function laterOf(
  after: CollectionKey | undefined,
  prefix: string | undefined,
): CollectionKey | undefined {
  if (after === undefined || prefix === undefined) return after ?? prefix;
  return compareKeys(after, prefix) < 0 ? prefix : after;
}

function hasPrefix(key: CollectionKey | undefined, prefix: string | undefined): boolean {
  return prefix === undefined || (typeof key === "string" && key.startsWith(prefix));
}

function textOf({ key, value, priority }: BrowsedItem, valueMax: number): CollectionItem {
  return {
    ...(key !== undefined && { key: formatKey(key) }),
    ...(value !== undefined && shownValue(value, valueMax)),
    ...(priority !== undefined && { priority }),
  };
}

function shownValue(value: unknown, lengthMax: number): Pick<CollectionItem, "value" | "shown"> {
  const text = formatValue(value);
  if (text === undefined) return { shown: "opaque" };
  return text.length <= lengthMax
    ? { value: text }
    : { value: text.slice(0, lengthMax), shown: "cut" };
}

/** The metrics of collections. Labels consist of the collection's name and the first digits of its group's id. */
export const collectionsMetrics = {
  items: defineMetric("mosaik_collection_items", {
    kind: "gauge",
    help: "Items that this replica holds.",
    unit: "items",
    label: "collection",
  }),
  version: defineMetric("mosaik_collection_version", {
    kind: "gauge",
    help: "Changes that this replica has applied.",
    unit: "changes",
    label: "collection",
  }),
} as const;
