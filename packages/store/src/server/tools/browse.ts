import type { WaitOptions } from "../../client/client.ts";
import { RemoteTable } from "../../collections/collection/remote-table.ts";
import { itemPrefix } from "../../collections/priority-queue/operations.ts";
import { readPage } from "../../engine/common-operations.ts";
import { type Key, prefixRange } from "../../engine/table.ts";
import { type EntryReport, readEntries } from "./entries.ts";
import { prefixesOfSearch } from "./key-search.ts";
import type { Opened } from "./open.ts";

/** Which page {@link browseEntries} returns. */
interface BrowseQuery extends WaitOptions {
  /** The start of the keys, as a person types it. */
  readonly search: string;
  /** The `previous` or `next` of another page, or empty for the first page. */
  readonly start: string;
  readonly limit: number;
}

/** A page of entries with the starts of its neighbours. */
interface BrowsedPage {
  readonly entries: readonly EntryReport[];
  /** How many entries came before it when it was reached. */
  readonly skipped: number;
  readonly previous: string | undefined;
  readonly next: string | undefined;
}

/** Reads a page of the entries that match a search, for a person who pages in both directions. */
export async function browseEntries(opened: Opened, query: BrowseQuery): Promise<BrowsedPage> {
  const { limit, signal } = query;
  const [, index = "0", position = ""] = /^(\d{1,15}) (.*)$/s.exec(query.start) ?? [];
  const skipped = Number(index);
  const entries: EntryReport[] = [];
  let next: string | undefined;
  for (const storedPrefix of prefixesOfSearch(query.search)) {
    const { end } = prefixRange(baseOf(opened) + storedPrefix);
    if (end !== undefined && end <= position) continue;
    const start = `${skipped + entries.length} `;
    const room = limit - entries.length;
    const reading = { storedPrefix, start: start + position, limit: Math.max(1, room), signal };
    const page = await readEntries(opened, reading);
    if (room > 0) {
      entries.push(...page.entries);
      next = page.next;
    } else if (page.entries.length > 0) next = start + baseOf(opened) + storedPrefix;
    if (next !== undefined) break;
  }
  const previous =
    position === "" ? undefined : await startBefore(opened, query, skipped, position);
  return { entries, skipped, previous, next };
}

/**
 * The start of the last page of a whole collection.
 *
 * @param size - the number of its entries.
 */
export function startOfLastPage(
  opened: Opened,
  size: number,
  query: Pick<BrowseQuery, "limit" | "signal">,
): Promise<string> {
  return startBefore(opened, { ...query, search: "" }, size, undefined);
}

/** The start of the page that ends before a stored key, or at the end of the collection. */
async function startBefore(
  opened: Opened,
  { search, limit, signal }: Omit<BrowseQuery, "start">,
  skipped: number,
  position: Key | undefined,
): Promise<string> {
  const { client, name, kind, codec, space } = opened;
  const table = new RemoteTable(client, { name, kind, codec, space });
  const keys: Key[] = [];
  for (const prefix of prefixesOfSearch(search).reverse()) {
    const { start = "", end: rangeEnd } = prefixRange(baseOf(opened) + prefix);
    if (position !== undefined && position <= start) continue;
    const end = position === undefined || (rangeEnd ?? position) < position ? rangeEnd : position;
    // One more entry shows whether the page is the first.
    const range = { start, end, reverse: true, limit: limit + 1 - keys.length };
    const page = await table.run(readPage, range, { signal });
    keys.push(...page.entries.map(([key]) => key));
    if (page.isLast) continue;
    const count = Math.min(limit, keys.length);
    return `${Math.max(0, skipped - count)} ${keys[count - 1]}`;
  }
  return "";
}

function baseOf({ kind }: Opened): Key {
  return kind === "priority-queue" ? itemPrefix : "";
}
