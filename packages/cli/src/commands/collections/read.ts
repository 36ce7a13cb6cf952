import type { CommandUnknownOpts } from "@commander-js/extra-typings";
import { isMosaikError } from "@mosaik/primitives";
import { onAbort, quoteArguments } from "@mosaik/primitives/internal";
import {
  type EntryQuery,
  type EntryReport,
  type Opened,
  readEntries,
  valueText,
} from "@mosaik/store/internal";
import { refuseEmpty } from "../../config/empty-arguments.ts";
import { behindDashes, type InspectFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { CliError, systemCodeOf } from "../../errors.ts";
import { withNode } from "../../network/join.ts";
import { type Column, type Facts, notice, Printer } from "../../output/printer.ts";
import { pause } from "../../output/repeat.ts";
import { connectToData } from "../data/data-nodes.ts";
import { type ChildCommand, startCommand } from "../node/child-command.ts";
import { factsOf } from "./lines.ts";
import { openCollection } from "./list.ts";

/** The limit of a listing that has none. A read asks for one entry more, which must still be a safe integer. */
const printedEntriesMax = Number.MAX_SAFE_INTEGER - 1;
/** The most entries that can be watched. */
const pageEntries = 256;
/** How often `watch` reads its entries, in milliseconds. */
const pollMs = 250;

/** Prints the value of a key, of an index or of a cell. */
export async function printEntry(
  environment: Environment,
  name: string,
  key: string | undefined,
  options: InspectFlags,
): Promise<void> {
  const printer = new Printer(environment, options, "value");
  await withNode(environment, options, async (session) => {
    await connectToData(environment, options, session, "read");
    const opened = await openCollection(session, name);
    const { kind } = opened;
    const isSingle = kind === "cell" || kind === "once";
    if (isSingle !== (key === undefined))
      throw new CliError(
        "USAGE",
        `'${name}' is a ${kind}, so it ${isSingle ? "has no keys" : "needs a key"}`,
      );
    const { entries } = await readEntries(opened, { key, signal: session.deadline });
    const [entry] = entries;
    if (entry === undefined) {
      const what = key === undefined ? "is empty" : `has no entry '${key}'`;
      throw new CliError("NOT_FOUND", `'${name}' ${what}`, {
        hint: `mosaik collections keys ${quoteArguments(name)}`,
      });
    }
    const { version, expiresAt } = entry;
    const { value = "", shown } = valueText(entry.value);
    printer.whole({ ...factsOf(entry), version }, value);
    if (printer.format === "table" && expiresAt !== undefined)
      notice(environment, options, `expires at ${new Date(expiresAt).toISOString()}`);
    if (shown !== undefined) throw incomplete(1);
  });
}

/** Which entries are printed. */
export interface EntryFilter {
  readonly prefix?: string | undefined;
  readonly limit?: number | undefined;
}

/** Prints the keys of a collection. */
export function printKeys(
  environment: Environment,
  name: string,
  options: InspectFlags & EntryFilter,
): Promise<void> {
  return printEntries(environment, name, "keys", options);
}

/** Prints the entries of a collection, in the format that `import` reads. */
export function exportEntries(
  environment: Environment,
  name: string,
  options: InspectFlags & EntryFilter,
): Promise<void> {
  return printEntries(environment, name, "entries", options);
}

/** Prints the keys of a collection, or its whole entries in the format of `import`. */
async function printEntries(
  environment: Environment,
  name: string,
  what: "keys" | "entries",
  options: InspectFlags & EntryFilter,
): Promise<void> {
  const printer = new Printer(environment, options, what === "keys" ? "value" : "ndjson");
  const texts = new WeakMap<Facts, EntryReport>();
  const column = (field: "key" | "value"): Column<Facts> => ({
    title: field.toUpperCase(),
    ...(field === "value" && { holds: "preview" }),
    of: (facts) =>
      (field === "key" ? texts.get(facts)?.key : valueText(texts.get(facts)?.value).value) ?? "",
  });
  const columns = what === "keys" ? [column("key")] : [column("key"), column("value")];
  await withNode(environment, options, async (session) => {
    await connectToData(environment, options, session, "read");
    const opened = await openCollection(session, name);
    const { prefix } = options;
    let incompleteCount = 0;
    async function* pages(): AsyncGenerator<Facts[]> {
      const query = { prefix, signal: session.deadline, pageReader: {} };
      let left = Math.min(options.limit ?? printedEntriesMax, printedEntriesMax);
      for (let start: string | undefined = ""; start !== undefined && left > 0; ) {
        const page = await readEntries(opened, { ...query, start, limit: left });
        yield page.entries.map((entry) => {
          const facts = factsOf(what === "keys" ? keyOnly(entry) : entry);
          if (facts["shown"] !== undefined) incompleteCount++;
          texts.set(facts, entry);
          return facts;
        });
        left -= page.entries.length;
        start = page.next;
      }
    }
    // A table is laid out as a whole, so that all of its rows line up.
    if (printer.format !== "table") await printer.pages(what, pages(), columns);
    else {
      const rows: Facts[] = [];
      for await (const page of pages()) rows.push(...page);
      printer.list(what, rows, columns);
    }
    if (incompleteCount > 0) throw incomplete(incompleteCount);
  });
}

function keyOnly({ key, version }: EntryReport): EntryReport {
  return { ...(key !== undefined && { key }), version };
}

function incomplete(count: number): CliError {
  const values = count === 1 ? "1 value was" : `${count} values were`;
  const message = `${values} not printed, because of a custom codec or malformed bytes`;
  return new CliError("UNREADABLE_VALUE", message, {
    hint: "read them in a program, or save all values with mosaik data backup FILE",
  });
}

type ChangeKind = "set" | "delete";

/**
 * Prints the current entries and then each change, or runs a command for each, until interrupted.
 * Changes that happen while the command is running are combined.
 */
export async function watchCollection(
  environment: Environment,
  name: string,
  rest: readonly string[],
  options: InspectFlags & { readonly prefix?: string | undefined },
  parsed: CommandUnknownOpts,
): Promise<void> {
  // `rest` has the key, if there is one, and then the command to run for each change.
  const command = behindDashes(parsed);
  const [key, ...more] = rest.slice(0, rest.length - command.length);
  refuseEmpty("the key", key);
  if (more.length > 0) throw new CliError("USAGE", `unexpected arguments: ${more.join(" ")}`);
  const printer = new Printer(environment, options, "ndjson");
  await withNode(environment, options, async (session) => {
    await connectToData(environment, options, session, "read");
    const opened = await openCollection(session, name);
    if (printer.format === "table")
      notice(environment, options, `watching '${name}' for changes (Ctrl-C to stop)`);
    const { signal } = session;
    const handle = async (change: ChangeKind, entry: EntryReport): Promise<void> => {
      if (command.length === 0) {
        print(printer, change, entry);
        return printer.drained();
      }
      signal.throwIfAborted();
      const running = startFor(environment, command, change, entry, () => {
        const get = quoteArguments(name, ...(entry.key === undefined ? [] : [entry.key]));
        const text = `MOSAIK_VALUE is not set, because the value is too large for a variable; to read it: mosaik collections get ${get}`;
        notice(environment, options, text);
      });
      using _stopping = onAbort(signal, running.end);
      const exitCode = await running.exit;
      if (exitCode !== 0) notice(environment, options, `${command[0]} exited with ${exitCode}`);
    };
    let before = new Map<string | undefined, EntryReport>();
    const query = { key, prefix: options.prefix, signal };
    for (; ; await pause(pollMs, signal)) {
      const entries = await readWatched(opened, query).catch((error: unknown) => {
        // The client has waited for the data nodes for ten seconds. A watch outlasts a longer outage too.
        if (!isMosaikError(error) || !error.retryable) throw error;
        notice(environment, options, `still watching, but ${error.message}`);
      });
      if (entries === undefined) continue;
      const now = new Map(entries.map((entry) => [entry.key, keyOnly(entry)]));
      for (const entry of entries) {
        if (before.get(entry.key)?.version !== entry.version) await handle("set", entry);
      }
      for (const entry of before.values()) if (!now.has(entry.key)) await handle("delete", entry);
      before = now;
    }
  });
}

/** Reads all watched entries, which takes several pages if their values are large. */
async function readWatched(opened: Opened, query: EntryQuery): Promise<EntryReport[]> {
  const entries: EntryReport[] = [];
  for (let start: string | undefined = ""; start !== undefined; ) {
    if (entries.length === pageEntries) {
      const narrower = query.prefix === undefined ? "use --prefix" : "use a longer prefix";
      throw new CliError("TOO_LARGE", `cannot watch more than ${pageEntries} entries`, {
        hint: `watch a single key, or ${narrower}`,
      });
    }
    const page = await readEntries(opened, {
      ...query,
      start,
      limit: pageEntries - entries.length,
    });
    entries.push(...page.entries);
    start = page.next;
  }
  return entries;
}

/** Starts the command with the change in its environment, but without a value that the system finds too large. */
function startFor(
  environment: Environment,
  command: readonly string[],
  change: ChangeKind,
  { key = "", value: stored }: EntryReport,
  onLeftOut: () => void,
): ChildCommand {
  const { value = "", shown } = valueText(stored);
  const variables = { MOSAIK_CHANGE: change, MOSAIK_KEY: key };
  if (change === "set" && shown === undefined) {
    try {
      return startCommand(environment, command, { ...variables, MOSAIK_VALUE: value });
    } catch (error) {
      if (systemCodeOf(error) !== "E2BIG") throw error;
      onLeftOut();
    }
  }
  // A value that is inherited from an outer watch would pass for that of this change.
  const env = { ...environment.env, MOSAIK_VALUE: undefined };
  return startCommand({ ...environment, env }, command, variables);
}

function print(printer: Printer, change: ChangeKind, entry: EntryReport): void {
  const { key, version } = entry;
  const { value = "" } = valueText(entry.value);
  const isSet = change === "set";
  const facts = isSet ? { version, ...factsOf(entry) } : factsOf(keyOnly(entry));
  printer.item({ change, ...facts }, () => [
    { text: change.padEnd(8), style: isSet ? "green" : "red" },
    { text: isSet ? `${key ?? ""}  ${value}` : (key ?? ""), isWhole: true },
  ]);
}
