import { formatBytes } from "@mosaik/primitives";
import {
  type CollectionReport,
  CollectionsSection,
  type ConsumerGroupReport,
  type EventReport,
  LogEventsSection,
} from "@mosaik/store";
import type { DiagnosticsClient } from "@mosaik/transport/advanced";
import { formatSpan } from "mosaik/internal";
import type { InspectFlags, ListFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { CliError } from "../../errors.ts";
import { type CliNode, type NodeSession, withNode } from "../../network/join.ts";
import { type Column, notice, Printer } from "../../output/printer.ts";
import { pause } from "../../output/repeat.ts";
import { findCollectionReport, printListing } from "../collections/list.ts";
import { openToRead } from "../data/data-nodes.ts";
import { paced } from "../data/paced.ts";

type LogStatus = NonNullable<CollectionReport["log"]>;
type LogRow = LogStatus & Pick<CollectionReport, "name" | "bytes"> & { readonly events: number };
type GroupRow = ConsumerGroupReport & { readonly isPaused: boolean };

/** The most events that a data node returns at a time. */
const pageEvents = 256;
/** How often `--follow` asks for new events, in milliseconds. */
const pollMs = 250;

/** The extent of an event log. @throws `NOT_FOUND`. */
export async function getLogReport(
  session: NodeSession<CliNode>,
  dataNode: DiagnosticsClient,
  name: string,
): Promise<LogStatus> {
  const log = (await findCollectionReport(session, dataNode, name))?.log;
  if (log !== undefined) return log;
  throw new CliError("NOT_FOUND", `there is no event log '${name}'`, { hint: "mosaik log ls" });
}

/** Lists the event logs of the network. */
export async function listLogs(environment: Environment, options: ListFlags): Promise<void> {
  await printListing<LogRow>(environment, options, {
    name: "logs",
    columns: logColumns,
    rowOf: ({ name, size, bytes, log }) => log && { name, events: size, bytes, ...log },
  });
}

/** Lists the consumer groups of a log. */
export async function showLog(
  environment: Environment,
  name: string,
  options: InspectFlags,
): Promise<void> {
  const printer = new Printer(environment, options);
  await withNode(environment, options, async (session) => {
    await using dataNode = await openToRead(environment, options, session);
    await getLogReport(session, dataNode, name);
    // The groups of a log follow each other, and all of them fit into one page.
    const query = { start: `${name}#`, onlyQueuesAndLogs: true };
    const page = await dataNode.read(CollectionsSection, { query, signal: session.deadline });
    const rows = page.collections.flatMap(({ group, queue }) =>
      group?.log === name ? [{ ...group, isPaused: queue?.mode === "paused" }] : [],
    );
    printer.list("groups", rows, groupColumns);
  });
}

/** Prints the events of a log up to its present end, or until it is interrupted. */
export async function readLog(
  environment: Environment,
  name: string,
  options: InspectFlags & {
    readonly from?: "first" | "latest" | number | undefined;
    readonly follow?: boolean | undefined;
  },
): Promise<void> {
  const printer = new Printer(environment, options, "ndjson");
  await withNode(environment, options, async (session) => {
    await using dataNode = await openToRead(environment, options, session);
    const { firstOffset, nextOffset } = await getLogReport(session, dataNode, name);
    const { from: start = "first", follow } = options;
    let from = start === "first" ? firstOffset : start === "latest" ? nextOffset : start;
    const end = follow ? Number.POSITIVE_INFINITY : nextOffset;
    do {
      const query = { log: name, from, limit: pageEvents, whole: true };
      const page = await paced(session.deadline, (signal) =>
        dataNode.read(LogEventsSection, { query, signal }),
      );
      if (from > page.nextOffset) throw noOffset(name, from, page.nextOffset);
      const first = page.events[0]?.offset ?? page.nextOffset;
      if (first > from)
        notice(
          environment,
          options,
          `the retention has removed the events ${from} to ${first - 1}`,
        );
      for (const event of page.events) printEvent(printer, event);
      from = first + page.events.length;
      if (follow && from === page.nextOffset) await pause(pollMs, session.signal);
    } while (from < end);
  });
}

/** The error for an offset beyond the end of a log. */
export function noOffset(log: string, offset: number, nextOffset: number): CliError {
  const message = `'${log}' has no offset ${offset}: its next event gets the offset ${nextOffset}`;
  return new CliError("NOT_FOUND", message, { hint: "mosaik log ls" });
}

function printEvent(printer: Printer, event: EventReport): void {
  const { offset, atMs, key, value = "", shown } = event;
  printer.item(
    { ...event, ...(shown === undefined && { value: JSON.parse(value) }) },
    () => [
      { text: `${offset}  `, style: "cyan" },
      { text: `${new Date(atMs).toISOString()}  ${key === undefined ? "" : `${key}  `}` },
      { text: shown === undefined ? value : `${value} (${shown})` },
    ],
    () => value,
  );
}

function count<Row>(title: string, of: (row: Row) => number, isBad = false): Column<Row> {
  const style = (row: Row) => (isBad && of(row) > 0 ? "red" : undefined);
  return { title, of: (row) => String(of(row)), align: "right", style };
}

const logColumns: readonly Column<LogRow>[] = [
  { title: "NAME", of: ({ name }) => name, style: () => "cyan" },
  count("EVENTS", ({ events }) => events),
  { title: "SIZE", of: ({ bytes }) => formatBytes(bytes), align: "right" },
  count("NEXT OFFSET", ({ nextOffset }) => nextOffset),
  count("GROUPS", ({ groups }) => groups),
  {
    title: "RETAINS",
    of: ({ retain: { forMs, bytes } }) =>
      [forMs && formatSpan(forMs), bytes && formatBytes(bytes)].filter(Boolean).join(", ") ||
      "everything",
  },
];

const groupColumns: readonly Column<GroupRow>[] = [
  {
    title: "GROUP",
    of: ({ name, isPaused }) => (isPaused ? `${name} (paused)` : name),
    style: () => "cyan",
  },
  count("WORKERS", ({ workers }) => workers),
  count("LAG", ({ lag }) => lag),
  { title: "OLDEST", of: ({ lag, oldestMs }) => (lag === 0 ? "" : formatSpan(oldestMs)) },
  count("NEXT OFFSET", ({ nextOffset }) => nextOffset),
  count("RUNNING", ({ running }) => running),
  count("PENDING", ({ pending }) => pending),
  count("DEAD LETTERS", ({ deadLetters }) => deadLetters, true),
  count("MISSED", ({ missed }) => missed, true),
];
