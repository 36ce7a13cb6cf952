import { isMosaikError } from "@mosaik/primitives";
import { formatBytes, quoteArguments } from "@mosaik/primitives/internal";
import {
  type CollectionReport,
  listCollections,
  type Opened,
  openByName,
} from "@mosaik/store/internal";
import type { Environment } from "../../environment.ts";
import { CliError } from "../../errors.ts";
import type { ClientNode, NodeSession } from "../../network/join.ts";
import { type Column, type Facts, notice } from "../../output/printer.ts";
import { type DataListFlags, listData } from "../data/listing.ts";

/** What a listing of collections prints. */
interface Listing<Row> {
  readonly name: "collections" | "queues" | "logs";
  readonly columns: readonly Column<Row>[];
  rowOf(report: CollectionReport): Row | undefined;
}

/** Prints the collections, the queues or the event logs, sorted by name. Each page is printed as it arrives. */
export async function printListing<Row extends Facts>(
  environment: Environment,
  options: DataListFlags,
  { name, columns, rowOf }: Listing<Row>,
): Promise<void> {
  const onlyQueuesAndLogs = name !== "collections";
  await listData(environment, options, {
    name,
    intent: "list",
    columns,
    async *pagesOf({ node, deadline: signal }, space) {
      const query = { onlyQueuesAndLogs, space, signal };
      for await (const collections of listCollections(node.data, query)) {
        yield collections.map(rowOf).filter((row) => row !== undefined);
        for (const { name, problem } of collections)
          if (problem !== undefined)
            notice(environment, options, `'${name}' cannot be described: ${problem}`);
      }
    },
  });
}

/** Opens a collection that has entries. @throws `NOT_FOUND`, or `USAGE` for a job queue, an event log or a consumer group. */
export async function openCollection(
  { node, deadline: signal }: NodeSession<ClientNode>,
  name: string,
): Promise<Opened> {
  const opened = await openByName(node.data, name, { signal }).catch((error: unknown) => {
    throw isMosaikError(error, "NOT_FOUND") ? noCollection(name) : error;
  });
  const refuse = (what: string, hint: string) =>
    new CliError("USAGE", `'${name}' is ${what}`, { hint });
  if (opened.kind === "event-log")
    throw refuse("an event log", `mosaik event-logs read ${quoteArguments(name)}`);
  if (opened.kind === "queue")
    throw refuse("a job queue", `mosaik queues jobs ${quoteArguments(name)}`);
  if (opened.kind === "consumer-group")
    throw refuse(
      "a consumer group",
      `mosaik event-logs show ${quoteArguments(name.split("#")[0] ?? name)}`,
    );
  return opened;
}

/** The error for a name that no collection has. */
export function noCollection(name: string): CliError {
  const message = `there is no collection '${name}'; a program creates it with node.open()`;
  return new CliError("NOT_FOUND", message, { hint: "mosaik collections ls" });
}

/** Lists the collections and job queues of the network. */
export async function printCollections(
  environment: Environment,
  options: DataListFlags,
): Promise<void> {
  await printListing<CollectionReport & Facts>(environment, options, {
    name: "collections",
    columns,
    rowOf: ({ name, kind, codec, size, ...rest }) => ({ name, kind, codec, size, ...rest }),
  });
}

function limitOf({ limit }: CollectionReport): string {
  if (limit === undefined) return "";
  const { entries, bytes, evicts } = limit;
  const parts = [entries && `${entries} entries`, bytes && formatBytes(bytes), evicts && "evicts"];
  return parts.filter(Boolean).join(", ");
}

const columns: readonly Column<CollectionReport>[] = [
  { title: "NAME", of: ({ name }) => name, style: () => "cyan" },
  { title: "KIND", importance: 3, of: ({ kind }) => kind },
  { title: "CODEC", importance: 1, of: ({ codec }) => codec },
  { title: "ENTRIES", of: ({ size }) => String(size), align: "right" },
  { title: "SIZE", importance: 2, of: ({ bytes }) => formatBytes(bytes), align: "right" },
  { title: "LIMIT", importance: 1, holds: "prose", of: limitOf },
];
