import { type CollectionItem, CollectionItemsSection } from "@mosaik/collections";
import type { DiagnosticsClient } from "@mosaik/transport/advanced";
import type { InspectFlags } from "../config/options.ts";
import type { Environment } from "../environment.ts";
import { CliError } from "../errors.ts";
import { withNode } from "../network/join.ts";
import { startCommand } from "../node/child-command.ts";
import { writerLabel } from "../output/peer-label.ts";
import { type Column, type Format, notice, Printer } from "../output/printer.ts";
import { findCollection, openToRead, readCollectionViews } from "./show.ts";

/** Items per request. */
const pageItems = 256;

/** Prints the value of a key, an index or a cell. */
export async function getItem(
  environment: Environment,
  { name, key }: { readonly name: string; readonly key: string | undefined },
  options: InspectFlags,
): Promise<void> {
  const printer = new Printer(environment, options, "value");
  await withNode(environment, options, async (session) => {
    const collection = findCollection(
      await readCollectionViews(environment, options, session),
      name,
    );
    await using inspection = await openToRead(environment, options, session, collection);
    const query = { collection: collection.id, ...(key === undefined ? {} : { key }) };
    const { items, version } = await inspection.read(CollectionItemsSection, {
      query,
      signal: session.deadline,
    });
    const [item] = items;
    if (item === undefined) {
      const what = key === undefined ? "is empty" : `has no item '${key}'`;
      throw new CliError("NOT_FOUND", `'${name}' ${what}`, {
        hint: `mosaik collections keys ${name}`,
      });
    }
    const value = item.value ?? "";
    printer.one(
      { ...factsOf(item), version, ...writerFacts(item) },
      () => [[{ text: value }]],
      value,
    );
    const writer = item.by === undefined ? "" : `written by ${writerLabel(item.by)}, `;
    if (printer.format === "table") notice(environment, options, `${writer}version ${version}`);
  });
}

/** Filters for printing items. */
export interface ItemFilter {
  readonly prefix?: string | undefined;
  readonly limit?: number | undefined;
}

/** Prints the keys of a collection, one per line. */
export function listKeys(
  environment: Environment,
  name: string,
  options: InspectFlags & ItemFilter,
) {
  return printItems(environment, name, options, "value", [
    { title: "KEY", of: ({ key }) => key ?? "", full: ({ key }) => key ?? "" },
  ]);
}

/** Prints the items of a collection in the format of `import`. */
export function exportItems(
  environment: Environment,
  name: string,
  options: InspectFlags & ItemFilter,
) {
  return printItems(environment, name, options, "ndjson", [
    { title: "KEY", of: ({ key }) => key ?? "" },
    { title: "VALUE", of: ({ value }) => value ?? "" },
  ]);
}

async function printItems(
  environment: Environment,
  name: string,
  options: InspectFlags & ItemFilter,
  piped: Format,
  columns: readonly Column<CollectionItem>[],
): Promise<void> {
  const printer = new Printer(environment, options, piped);
  await withNode(environment, options, async (session) => {
    const collection = findCollection(
      await readCollectionViews(environment, options, session),
      name,
    );
    await using inspection = await openToRead(environment, options, session, collection);
    const items: CollectionItem[] = [];
    const limit = options.limit ?? Number.POSITIVE_INFINITY;
    for await (const page of itemPages(
      inspection,
      collection.id,
      options.prefix,
      () => session.deadline,
    )) {
      items.push(...page);
      if (items.length >= limit) break;
    }
    const rows = items.slice(0, limit);
    printer.list("items", rows.map(factsOf), columns.map(overText));
  });
}

/** All items of a collection on a node, page by page. */
export async function* itemPages(
  inspection: DiagnosticsClient,
  collection: string,
  prefix: string | undefined,
  deadline: () => AbortSignal,
): AsyncGenerator<readonly CollectionItem[]> {
  let after: string | undefined;
  do {
    const query = {
      collection,
      limit: pageItems,
      ...(prefix === undefined ? {} : { prefix }),
      ...(after === undefined ? {} : { after }),
    };
    const page = await inspection.read(CollectionItemsSection, { query, signal: deadline() });
    yield page.items;
    after = page.next;
  } while (after !== undefined);
}

/** An item whose key and value are parsed from JSON. */
export interface ItemFacts {
  readonly [name: string]: unknown;
  readonly text: CollectionItem;
}

/** The JSON output of an item. */
export function factsOf(item: CollectionItem): ItemFacts {
  const { key, value, shown, priority } = item;
  return Object.defineProperty(
    {
      ...(key === undefined ? {} : { key: meant(key) }),
      ...(value === undefined ? {} : { value: shown === undefined ? meant(value) : value }),
      ...(shown === undefined ? {} : { shown }),
      ...(priority === undefined ? {} : { priority }),
    },
    "text",
    { value: item },
  ) as ItemFacts; // not enumerable: not printed
}

/** The writer of an item, for JSON. */
function writerFacts({ by }: CollectionItem): { readonly by?: string; readonly writer?: string } {
  return by === undefined ? {} : { by, writer: writerLabel(by) };
}

function overText({ title, of, full }: Column<CollectionItem>): Column<ItemFacts> {
  const column = { title, of: ({ text }: ItemFacts) => of(text) };
  return full === undefined ? column : { ...column, full: ({ text }) => full(text) };
}

function meant(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return text; // not JSON, such as a bigint
  }
}

/** Most items that are watched: larger collections need a prefix. */
const itemsMax = 256;

/** A collection, or a part of it, that is watched. */
export interface Watched {
  readonly name: string;
  readonly key: string | undefined;
  /** The command to run for each change. If empty, changes are printed. */
  readonly command: readonly string[];
}

/**
 * Prints the current items and each change, or runs a command for each, until interrupted. Changes
 * during a run of the command are combined.
 */
export async function watchCollection(
  environment: Environment,
  { name, key, command }: Watched,
  options: InspectFlags & { readonly prefix?: string | undefined },
): Promise<void> {
  const printer = new Printer(environment, options, "ndjson");
  await withNode(environment, options, async (session) => {
    const collection = findCollection(
      await readCollectionViews(environment, options, session),
      name,
    );
    await using inspection = await openToRead(environment, options, session, collection);
    const query = {
      collection: collection.id,
      limit: itemsMax,
      ...(key === undefined ? {} : { key }),
      ...(options.prefix === undefined ? {} : { prefix: options.prefix }),
    };
    const handle = async (change: Change, item: CollectionItem, version: number): Promise<void> => {
      if (command.length === 0) return print(printer, change, item, version);
      const code = await run(environment, command, { change, item, version }, session.signal);
      if (code !== 0) notice(environment, options, `${command[0]} exited with ${code}`);
    };
    let before = new Map<string, CollectionItem>();
    for await (const page of inspection.follow(CollectionItemsSection, {
      query,
      signal: session.signal,
    })) {
      if (page.next !== undefined)
        notice(environment, options, `watching only the first ${itemsMax} items: use --prefix`);
      const now = new Map(page.items.map((item) => [item.key ?? "", item]));
      for (const [itemKey, item] of now) {
        if (before.get(itemKey)?.value === item.value && before.has(itemKey)) continue;
        await handle("put", item, page.version);
      }
      for (const [itemKey, item] of before) {
        if (now.has(itemKey)) continue;
        const query = { collection: collection.id, key: itemKey };
        const { removedBy } = await inspection.read(CollectionItemsSection, { query });
        const { by: _, ...removed } = item;
        const writer = removedBy === undefined ? {} : { by: removedBy };
        await handle("remove", { ...removed, ...writer }, page.version);
      }
      before = now;
    }
  });
}

type Change = "put" | "remove";

interface Changed {
  readonly change: Change;
  readonly item: CollectionItem;
  readonly version: number;
}

/** Runs the command with the change in its environment, and returns its exit code. */
async function run(
  environment: Environment,
  command: readonly string[],
  { change, item: { key = "", value = "" }, version }: Changed,
  signal: AbortSignal,
): Promise<number> {
  signal.throwIfAborted();
  const running = startCommand(environment, command, {
    MOSAIK_CHANGE: change,
    MOSAIK_KEY: key,
    MOSAIK_VERSION: String(version),
    ...(change === "put" ? { MOSAIK_VALUE: value } : {}),
  });
  signal.addEventListener("abort", running.end, { once: true });
  try {
    return await running.exit;
  } finally {
    signal.removeEventListener("abort", running.end);
  }
}

function print(printer: Printer, change: Change, item: CollectionItem, version: number): void {
  const { key = "", value = "" } = item;
  const isPut = change === "put";
  const facts = { change, version, ...factsOf(item), ...writerFacts(item) };
  const text = isPut ? `${key}  ${value}` : `${key}`;
  const writer = item.by !== undefined ? `  by ${writerLabel(item.by)}` : "";
  printer.item(facts, () => [
    { text: change.padEnd(8), style: isPut ? "green" : "red" },
    { text },
    { text: writer, style: "dim" },
  ]);
}
