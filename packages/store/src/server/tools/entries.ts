import { isMosaikError, MosaikError } from "@mosaik/primitives";
import { checkInteger, invariant } from "@mosaik/primitives/internal";
import type { WaitOptions } from "../../client/client.ts";
import type { TransactionExecutor } from "../../client/definition.ts";
import type { PageReader } from "../../client/read-ahead.ts";
import { afterParts } from "../../client/requests.ts";
import { runTransaction } from "../../client/transaction/transaction.ts";
import { RemoteTable } from "../../collections/collection/remote-table.ts";
import { sliceList } from "../../collections/list/operations.ts";
import { decodeRankedItem, itemPrefix } from "../../collections/priority-queue/operations.ts";
import { anyValue, OpaqueValue } from "../../engine/encoding/any-value.ts";
import {
  type CollectionKey,
  encodeKey,
  encodeKeyPrefix,
} from "../../engine/encoding/key-format.ts";
import { decodeAnyKey } from "../../engine/encoding/keys.ts";
import { formatKey, parseKey, parseValue } from "../../engine/encoding/text.ts";
import { Values } from "../../engine/encoding/values.ts";
import { deleteEntry } from "../../engine/entry-operations.ts";
import { type Entry, type Key, keyAfter, keyRange, prefixRange } from "../../engine/table.ts";
import { type Opened, storedCodec, wrongKind } from "./open.ts";

/** The default number of entries in a page. */
const pageEntriesDefault = 64;

/** An entry as people see it, whatever the kind of its collection. */
export interface EntryReport {
  /** The key as `formatKey` writes it, or the index in a list. A cell has no key. */
  readonly key?: string;
  /** The value, or an `OpaqueValue`. A set has no values. */
  readonly value?: unknown;
  readonly priority?: number;
  /** When it expires, in milliseconds since 1970. It is absent if the entry has no TTL. */
  readonly expiresAt?: number;
  /** The version of the write that stored it. */
  readonly version: number;
  /** The stored key of a list's value that was read by its index. It stays when other values are removed. */
  readonly position?: Key;
}

/** Which entries {@link readEntries} returns. */
export interface EntryQuery extends WaitOptions {
  /** Only the entry with this key, as `parseKey` reads it, or with this index. */
  readonly key?: string | undefined;
  /** Only the entries whose keys are strings that begin with this text. */
  readonly prefix?: string | undefined;
  /** Only the entries whose encoded keys begin like this. It takes the place of `prefix`. */
  readonly storedPrefix?: Key | undefined;
  /** The `next` of the page before. */
  readonly start?: string | undefined;
  /** The most entries. A page of large values has fewer. Default: 64. */
  readonly limit?: number | undefined;
  /** Lets the following pages be read early. The `limit` of each call must then be what the calls before it have left. */
  readonly pageReader?: PageReader | undefined;
}

/**
 * Reads a page of entries in the order of their keys. Unlike the methods of a handle, it treats all kinds of
 * collections alike, and tells the version and the expiry of each entry.
 *
 * @throws `RangeError` if the query does not suit the kind, and `INCOMPATIBLE` for a queue or an event log.
 */
export async function readEntries(
  opened: Opened,
  query: EntryQuery = {},
): Promise<{ readonly entries: EntryReport[]; readonly next?: string }> {
  const { kind, table } = collectionOf(opened);
  const { key, prefix, start = "", limit = pageEntriesDefault } = query;
  checkInteger("limit", limit, 1);
  if (kind === "list" && prefix !== undefined)
    throw new RangeError("a list has indexes, so there is no prefix");
  if (isSingle(opened) && (key ?? prefix) !== undefined)
    throw new RangeError(`"${opened.name}" has one value, and no keys`);

  const values = new Values(opened.name, anyValue, storedCodec(opened));
  const reportOf = ([stored, entry]: readonly [Key, Entry], index: number): EntryReport => {
    const { version, expiresAt } = entry;
    const facts = { ...(expiresAt !== 0 && { expiresAt }), version };
    if (kind === "set") return { key: formatKey(decodeAnyKey(stored)), ...facts };
    if (kind === "priority-queue") {
      const key = formatKey(decodeAnyKey(stored.slice(itemPrefix.length)));
      // A faulty client may have stored an item that is too short for its priority.
      if (entry.value.length < 8) return { key, value: new OpaqueValue(entry.value), ...facts };
      const { priority, value } = decodeRankedItem(entry);
      return { key, value: values.decode(value), priority, ...facts };
    }
    const value = values.decode(entry.value);
    if (kind === "map") return { key: formatKey(decodeAnyKey(stored)), value, ...facts };
    return { ...(kind === "list" && { key: String(index) }), value, ...facts };
  };

  if (kind === "list" && key !== undefined) {
    const index = indexOf(key);
    const { page } = await table.run(sliceList, { from: index, to: index + 1 }, query);
    return {
      entries: page.entries.map((entry) => ({ ...reportOf(entry, index), position: entry[0] })),
    };
  }
  // A cursor has the index of an entry and its stored key, so that a page of a list does not walk from the start.
  const [, first = "0", position = ""] = /^(\d+) (.*)$/s.exec(start) ?? [];
  const base = kind === "priority-queue" ? itemPrefix : "";
  const range =
    key === undefined
      ? prefixRange(
          base + (query.storedPrefix ?? (prefix === undefined ? "" : encodeKeyPrefix(prefix))),
        )
      : keyRange(base + encodeKey(parseKey(key)));
  const rest = position > (range.start ?? "") ? { ...range, start: position } : range;
  // One more entry shows whether another page follows.
  const page = await table.page({ ...rest, limit: limit + 1 }, query.pageReader, query);
  const shown = page.entries.slice(0, limit);
  const entries = shown.map((entry, at) => reportOf(entry, Number(first) + at));
  const last = shown.at(-1)?.[0];
  if (page.isLast || last === undefined || key !== undefined || isSingle(opened))
    return { entries };
  return { entries, next: `${Number(first) + shown.length} ${keyAfter(last)}` };
}

/** An entry as people type it. */
export interface EntryEdit {
  /** A key as `parseKey` reads it, or an index of a list. Without an index, a value is appended to the list. */
  readonly key?: string | undefined;
  /** A value as `parseValue` reads it. */
  readonly value?: string | undefined;
  /** The value itself, in place of `value`. */
  readonly parsedValue?: unknown;
  readonly priority?: number | undefined;
  /** Without it or `keepTtl`, the entry never expires. */
  readonly ttlMs?: number | undefined;
  /** If true, an entry that exists keeps its time of expiry. */
  readonly keepTtl?: boolean | undefined;
}

/** The options of {@link writeEntries}. */
interface WriteOptions extends WaitOptions {
  /** Called before the call fails, with the index of the entry that is to blame and its own error. */
  readonly onFailure?: (index: number, error: unknown) => void;
}

/**
 * Stores entries in their order, and returns how many it has stored: a `once` that has a value keeps that value. Each
 * entry is a write of its own, so if some fail, `data.written` of the error has the number of the others.
 *
 * @throws `RangeError` before anything is written, if an entry does not suit the kind or its value is not JSON.
 */
export async function writeEntries(
  opened: Opened,
  edits: readonly EntryEdit[],
  options?: WriteOptions,
): Promise<number> {
  const writes = edits.map((edit, index) => {
    try {
      return prepareWrite(opened, edit, options);
    } catch (error) {
      options?.onFailure?.(index, error);
      throw error;
    }
  });
  const outcomes = await Promise.allSettled(writes.map((write) => write()));
  const written = outcomes.filter((one) => one.status === "fulfilled" && one.value).length;
  const errors = outcomes.flatMap((one): unknown[] =>
    one.status === "rejected" ? [one.reason] : [],
  );
  if (errors.length === 0) return written;
  // The first failure may promise that nothing was written, although another write is in doubt.
  const error = errors.find((one) => isMosaikError(one, "UNKNOWN_OUTCOME")) ?? errors[0];
  const index = outcomes.findIndex((one) => one.status === "rejected" && one.reason === error);
  options?.onFailure?.(index, error);
  if (written === 0) throw error;
  throw afterParts(error, `${written} of ${edits.length} entries were written`, { written });
}

/** Checks an entry, and returns the function that writes it and tells whether it was stored. */
function prepareWrite(
  opened: Opened,
  edit: EntryEdit,
  wait: WaitOptions | undefined,
): () => Promise<boolean> {
  const collection = collectionOf(opened);
  const options = { ttlMs: edit.ttlMs, signal: wait?.signal };
  const replacing = { ...options, keepTtl: edit.keepTtl === true };
  const always = (write: () => Promise<unknown>) => () => write().then(() => true);
  if (collection.kind !== "priority-queue") refuse(opened, "priority", edit.priority);
  if (isSingle(opened)) refuse(opened, "key", edit.key);
  if (collection.kind === "set") {
    refuse(opened, "value", edit.value ?? edit.parsedValue);
    const member = keyOf(opened, edit.key);
    const { handle } = collection;
    // A member that is there already gets the new TTL, as the entries of the other kinds do.
    return async () =>
      (await handle.add(member, options)) ||
      (!replacing.keepTtl && handle.expire(member, edit.ttlMs, { signal: options.signal }));
  }
  if (edit.value === undefined && edit.parsedValue === undefined)
    throw new RangeError(`an entry of "${opened.name}" needs a value`);
  const value = edit.value === undefined ? edit.parsedValue : parseTypedValue(edit.value);
  switch (collection.kind) {
    case "map": {
      const key = keyOf(opened, edit.key);
      return always(() => collection.handle.set(key, value, replacing));
    }
    case "cell":
      return always(() => collection.handle.set(value, replacing));
    case "once":
      return () => collection.handle.setIfAbsent(value, options);
    case "list": {
      if (edit.key === undefined) return always(() => collection.handle.push(value, options));
      const index = indexOf(edit.key);
      return always(() => collection.handle.set(index, value, replacing));
    }
    case "priority-queue": {
      const { priority } = edit;
      if (priority === undefined)
        throw new RangeError(`an entry of "${opened.name}" needs a priority`);
      const key = keyOf(opened, edit.key);
      return always(() => collection.handle.set(key, value, { ...replacing, priority }));
    }
  }
}

/** Deletes the entry with a key or an index, or the value of a cell, and returns whether it was there. */
export async function removeEntry(
  opened: Opened,
  key: string | undefined,
  options?: WaitOptions,
): Promise<boolean> {
  const collection = collectionOf(opened);
  switch (collection.kind) {
    case "list":
      return (await collection.handle.remove(indexOf(key ?? ""), options)) !== undefined;
    case "cell":
    case "once":
      refuse(opened, "key", key);
      // The handle of a `once` cannot delete, but an operator may have to take a wrong value back.
      return collection.table.run(deleteEntry, "", options);
    default:
      return collection.handle.delete(keyOf(opened, key), options);
  }
}

/**
 * Identifies the state of an entry that was read by its key, or its absence. The version is not enough, because values
 * that were pushed together share it, and one of them can move to the index of another.
 */
export function revisionOf(entry: EntryReport | undefined): string | undefined {
  return entry && JSON.stringify([entry.version, entry.position]);
}

/**
 * Makes a change in a transaction, if an entry is still as a person has seen it.
 *
 * @param seen - without a revision, the entry must not exist.
 * @param change - calls {@link writeEntries} or {@link removeEntry} with the collection that it is given.
 * @throws `REJECTED` if the entry has another revision. Nothing is changed then.
 */
export async function changeIfUnchanged<Result>(
  opened: Opened,
  seen: { readonly key?: string | undefined; readonly revision?: string | undefined },
  change: (opened: Opened) => Promise<Result>,
  options?: WaitOptions,
): Promise<Result> {
  const { client, definition } = collectionOf(opened);
  invariant(definition !== undefined, "a collection with entries has a definition");
  // Appending to a list replaces nothing, and the other kinds refuse a missing key.
  if (seen.key === undefined && !isSingle(opened)) return change(opened);
  const createTransactionHandle = (transaction: TransactionExecutor) => async () => {
    const handle = definition.createTransactionHandle(transaction, client);
    const inside = { ...opened, transaction, handle } as Opened; // it has all methods that this file calls
    const [entry] = (await readEntries(inside, { key: seen.key, limit: 1 })).entries;
    if (revisionOf(entry) === seen.revision) return change(inside);
    const what =
      seen.revision === undefined
        ? "already exists"
        : `was ${entry ? "changed" : "removed"} in the meantime`;
    throw new MosaikError("REJECTED", `the entry ${what}, so your change was not made`);
  };
  const { name, kind, codec, space } = definition;
  const checked = {
    name,
    kind,
    codec,
    space,
    createHandle: () => undefined,
    createTransactionHandle,
  };
  return runTransaction(client, (tx) => tx.open(checked)(), options);
}

/** Parses a value that a person has typed. @throws `RangeError` if it is neither JSON nor superjson. */
export function parseTypedValue(text: string): unknown {
  try {
    return parseValue(text);
  } catch (cause) {
    throw new RangeError(`the value ${problemOf(text, cause)}`, { cause });
  }
}

/** Explains why `parseValue` has refused a text with `cause`. */
function problemOf(text: string, cause: unknown): string {
  if (text.trim() === "") return "is empty";
  const shown = text.slice(0, 64).toWellFormed();
  const reason = (cause instanceof Error ? cause.message : String(cause)).toWellFormed();
  let parsed: unknown;
  try {
    parsed = JSON.parse(text);
  } catch {
    if (/^\s*["[{]/.test(text)) return `${shown} is not JSON: ${reason}`;
    return `${shown} is not JSON; a string needs double quotes`;
  }
  const isBareEnvelope =
    typeof parsed === "object" && parsed !== null && Object.keys(parsed).join() === "json";
  if (isBareEnvelope && cause instanceof SyntaxError)
    return `${shown} looks like superjson, but is malformed or has no meta; write a plain value without the envelope, and wrap an object whose own field is named json in {"json":…}`;
  return `${shown} is refused: ${reason}`;
}

function collectionOf(opened: Opened) {
  const { name, kind, codec, space, client } = opened;
  if (opened.kind === "queue" || opened.kind === "event-log" || opened.kind === "consumer-group")
    throw wrongKind(opened, "a collection with entries");
  return {
    ...opened,
    table: new RemoteTable(opened.transaction ?? client, { name, kind, codec, space }),
  };
}

function isSingle({ kind }: Opened): boolean {
  return kind === "cell" || kind === "once";
}

function indexOf(text: string): number {
  if (/^\d{1,15}$/.test(text)) return Number(text);
  const shown = text.slice(0, 64).toWellFormed();
  throw new RangeError(`a list needs an index from 0 on, got "${shown}"`);
}

function keyOf({ name, kind }: Opened, text: string | undefined): CollectionKey {
  if (text === undefined) throw new RangeError(`"${name}" is a ${kind}, so a key is needed`);
  return parseKey(text);
}

/** Refuses a part of an entry that a kind has no use for, instead of silently dropping it. */
function refuse({ name, kind }: Opened, part: keyof EntryEdit, given: unknown): void {
  if (given !== undefined)
    throw new RangeError(`"${name}" is a ${kind}, whose entries have no ${part}`);
}
