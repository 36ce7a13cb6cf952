import { isMosaikError } from "@mosaik/primitives";
import { formatBytes } from "@mosaik/primitives/internal";
import type { EventGap, EventStart, LoggedEvent } from "@mosaik/store/event-log";
import {
  type CollectionReport,
  type NamedLog,
  openLogByName,
  valueText,
} from "@mosaik/store/internal";
import { formatSpan } from "mosaik/internal";
import type { InspectFlags, ListFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { CliError } from "../../errors.ts";
import { type ClientNode, type NodeSession, withNode } from "../../network/join.ts";
import { type Column, notice, Printer } from "../../output/printer.ts";
import { valueField } from "../../output/values.ts";
import { printListing } from "../collections/list.ts";
import { connectToData } from "../data/data-nodes.ts";

type LogStatus = NonNullable<CollectionReport["log"]>;
type LogRow = LogStatus & Pick<CollectionReport, "name" | "bytes"> & { readonly events: number };

/** Opens an event log. @throws `NOT_FOUND`. */
export function openLog(
  { node, deadline: signal }: NodeSession<ClientNode>,
  name: string,
): Promise<NamedLog> {
  return openLogByName(node.data, name, { signal }).catch((error: unknown) => {
    if (!isMosaikError(error, "NOT_FOUND") && !isMosaikError(error, "INCOMPATIBLE")) throw error;
    throw new CliError("NOT_FOUND", `there is no event log '${name}'`, {
      hint: "mosaik event-logs ls",
    });
  });
}

/** Lists the event logs of the network. */
export async function listLogs(environment: Environment, options: ListFlags): Promise<void> {
  await printListing<LogRow>(environment, options, {
    name: "logs",
    columns: logColumns,
    rowOf: ({ name, size, bytes, log }) => {
      if (log === undefined) return undefined;
      const { firstOffset, nextOffset, missingItems = 0, groups, retain } = log;
      return { name, events: size, bytes, firstOffset, nextOffset, missingItems, groups, retain };
    },
  });
}

/** Prints the events of a log up to its present end, or until it is interrupted. */
export async function printLogEvents(
  environment: Environment,
  name: string,
  options: InspectFlags & StartFlags & { readonly follow?: boolean | undefined },
): Promise<void> {
  const printer = new Printer(environment, options, "ndjson");
  await withNode(environment, options, async (session) => {
    await connectToData(environment, options, session, "read");
    const log = await openLog(session, name);
    const { follow = false } = options;
    const offsets = await log["~offsets"]({ signal: session.deadline });
    const start = startOf(name, options, offsets);
    if (follow && printer.format === "table")
      notice(
        environment,
        options,
        `following '${name}', and waiting for new events (Ctrl-C to stop)`,
      );
    const onGap = (gap: EventGap) =>
      notice(
        environment,
        options,
        `the retention has removed the events ${gap.from} to ${gap.to - 1}`,
      );
    for await (const event of log.read({ start, follow, onGap, signal: session.signal })) {
      // The last events were counted from this end, and a busy log has grown since.
      if (options.last !== undefined && !follow && event.offset >= offsets.nextOffset) break;
      // The log treats a time in the future as "latest".
      if (options.since !== undefined && event.at < options.since) continue;
      if (event.missingBefore > 0) {
        const text = `the recording lacks ${event.missingBefore} of the producer's items before the event ${event.offset}`;
        notice(environment, options, text);
      }
      printEvent(printer, event);
      await printer.drained();
    }
    session.signal.throwIfAborted();
  });
}

/** Where reading begins. The command line allows only one of these. */
interface StartFlags {
  readonly from?: "first" | "latest" | number | undefined;
  readonly last?: number | undefined;
  readonly since?: Date | undefined;
}

function startOf(
  log: string,
  { from = "first", last, since }: StartFlags,
  { firstOffset, nextOffset }: Pick<LogStatus, "firstOffset" | "nextOffset">,
): EventStart {
  if (since !== undefined) return { since };
  if (last !== undefined) return { offset: Math.max(firstOffset, nextOffset - last) };
  if (typeof from !== "number") return from;
  if (from > nextOffset) throw noOffset(log, from, nextOffset);
  return { offset: from };
}

/** The error for an offset beyond the end of a log. */
export function noOffset(log: string, offset: number, nextOffset: number): CliError {
  const message = `'${log}' has no offset ${offset}: its next event gets the offset ${nextOffset}`;
  return new CliError("NOT_FOUND", message, { hint: "mosaik event-logs ls" });
}

function printEvent(printer: Printer, event: LoggedEvent<unknown>): void {
  const { offset, at, id, key, missingBefore } = event;
  const { value = "", shown } = valueText(event.value);
  const names = { ...(id !== undefined && { id }), ...(key !== undefined && { key }) };
  const missing = missingBefore > 0 && { missingBefore };
  printer.item(
    { offset, at, ...names, ...missing, ...valueField("value", event.value) },
    () => [
      { text: `${offset}  `, style: "cyan" },
      { text: `${at.toISOString()}  ${key === undefined ? "" : `${key}  `}` },
      { text: shown === undefined ? value : `${value} (${shown})`, isWhole: true },
    ],
    () => value,
  );
}

/** A column of numbers. With `isBad`, all but zero are red. */
export function countColumn<Row>(
  title: string,
  of: (row: Row) => number,
  { isBad = false, ...rest }: { readonly isBad?: boolean } & Pick<Column<Row>, "importance"> = {},
): Column<Row> {
  const style = (row: Row) => (isBad && of(row) > 0 ? "red" : undefined);
  return { title, of: (row) => String(of(row)), align: "right", style, ...rest };
}

const logColumns: readonly Column<LogRow>[] = [
  { title: "NAME", of: ({ name }) => name, style: () => "cyan" },
  countColumn("EVENTS", ({ events }) => events),
  { title: "SIZE", importance: 2, of: ({ bytes }) => formatBytes(bytes), align: "right" },
  countColumn("NEXT OFFSET", ({ nextOffset }) => nextOffset, { importance: 1 }),
  countColumn("MISSING ITEMS", ({ missingItems = 0 }) => missingItems, {
    isBad: true,
    importance: 3,
  }),
  countColumn("GROUPS", ({ groups }) => groups, { importance: 2 }),
  {
    title: "RETAINS",
    importance: 1,
    of: ({ retain: { forMs, bytes } }) =>
      [forMs && formatSpan(forMs), bytes && formatBytes(bytes)].filter(Boolean).join(", ") ||
      "everything",
  },
];
