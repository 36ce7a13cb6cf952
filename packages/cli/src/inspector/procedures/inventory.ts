import type { CollectionInfo } from "@mosaik/store";
import { describeListed, inventoryPages } from "@mosaik/store/internal";
import { inspectorLimits } from "../config.ts";
import type { ProcedureContext } from "../procedure.ts";
import { reachSpaces } from "./spaces.ts";

/** The most characters of a prefix that choose where a scan starts. The inventory refuses a start that is too long for a name. */
const soughtLengthMax = 100;

/** Queues and event logs have an index of their own, so no number of other collections can hide them. */
type InventoryPart = "all" | "queues-and-logs";

/**
 * Reads the inventory of each space that answers, until it has `max` records that match or has looked at `scannedMax`.
 * Beyond those, it still looks at the names that begin with `prefix`, so a search reaches every record.
 */
export async function scanInventory(
  context: ProcedureContext,
  part: InventoryPart,
  matches: (record: CollectionInfo) => boolean = () => true,
  max = Number.POSITIVE_INFINITY,
  prefix = "",
) {
  const { spaces, silentSpaces } = await reachSpaces(context);
  const scans = await Promise.all(
    spaces.map(async (space) => {
      const first = await scanSpace(context, space, part, matches, max);
      if (!first.isCut || !/^[!-~]+$/.test(prefix)) return first;
      const known = new Set(first.records.map(({ name }) => name));
      const isNew = (record: CollectionInfo) => !known.has(record.name) && matches(record);
      const rest = await scanSpace(context, space, part, isNew, max - known.size, prefix);
      return { records: [...first.records, ...rest.records], isCut: true };
    }),
  );
  return {
    records: scans.flatMap(({ records }) => records),
    isCut: scans.some(({ isCut }) => isCut),
    silentSpaces,
  };
}

async function scanSpace(
  { node, signal }: ProcedureContext,
  space: string,
  part: InventoryPart,
  matches: (record: CollectionInfo) => boolean,
  max: number,
  prefix = "",
): Promise<{ records: CollectionInfo[]; isCut: boolean }> {
  const records: CollectionInfo[] = [];
  let scanned = 0;
  const after = prefix === "" ? "" : justBefore(prefix);
  const options = { onlyQueuesAndLogs: part === "queues-and-logs", after, space, signal };
  for await (const page of inventoryPages(node.data.client, options)) {
    for (const record of page) {
      if (record.name > prefix && !record.name.startsWith(prefix)) return { records, isCut: false };
      if (scanned++ === inspectorLimits.scannedMax) return { records, isCut: true };
      if (!matches(record)) continue;
      if (records.length === max) return { records, isCut: true };
      records.push(record);
    }
  }
  return { records, isCut: false };
}

/** A text that sorts shortly before all names with this prefix. */
function justBefore(prefix: string): string {
  const start = prefix.slice(0, soughtLengthMax);
  return `${start.slice(0, -1)}${String.fromCharCode(start.charCodeAt(start.length - 1) - 1)}~`;
}

/** Describes the first collections that match. Only these cost a read, and only if they are queues or event logs. */
export async function listMatching(
  context: ProcedureContext,
  part: InventoryPart,
  matches: (record: CollectionInfo) => boolean,
  prefix = "",
) {
  const { node, signal } = context;
  const { records, ...scan } = await scanInventory(
    context,
    part,
    matches,
    inspectorLimits.listedMax,
    prefix,
  );
  const reports = await Promise.all(
    records.map((record) => describeListed(node.data.client, record, { signal })),
  );
  return { reports: reports.filter((report) => report !== null), ...scan };
}
