import type { CollectionInfo } from "@mosaik/store";
import { describeListed, inventoryPages } from "@mosaik/store/internal";
import { inspectorLimits } from "../config.ts";
import type { ProcedureContext } from "../procedure.ts";
import { reachSpaces } from "./spaces.ts";

/** Queues and event logs have an index of their own, so no number of other collections can hide them. */
type InventoryPart = "all" | "queues-and-logs";

/** Reads the inventory of each space that answers, until it has `max` records that match or has looked at `scannedMax`. */
export async function scanInventory(
  context: ProcedureContext,
  part: InventoryPart,
  matches: (record: CollectionInfo) => boolean = () => true,
  max = Number.POSITIVE_INFINITY,
) {
  const { spaces, silentSpaces } = await reachSpaces(context);
  const scans = await Promise.all(
    spaces.map((space) => scanSpace(context, space, part, matches, max)),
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
): Promise<{ records: CollectionInfo[]; isCut: boolean }> {
  const records: CollectionInfo[] = [];
  let scanned = 0;
  const options = { onlyQueuesAndLogs: part === "queues-and-logs", space, signal };
  for await (const page of inventoryPages(node.data.client, options)) {
    for (const record of page) {
      if (scanned++ === inspectorLimits.scannedMax) return { records, isCut: true };
      if (!matches(record)) continue;
      if (records.length === max) return { records, isCut: true };
      records.push(record);
    }
  }
  return { records, isCut: false };
}

/** Describes the first collections that match. Only these cost a read, and only if they are queues or event logs. */
export async function listMatching(
  context: ProcedureContext,
  part: InventoryPart,
  matches: (record: CollectionInfo) => boolean,
) {
  const { node, signal } = context;
  const { records, ...scan } = await scanInventory(
    context,
    part,
    matches,
    inspectorLimits.listedMax,
  );
  const reports = await Promise.all(
    records.map((record) => describeListed(node.data.client, record, { signal })),
  );
  return { reports: reports.filter((report) => report !== null), ...scan };
}
