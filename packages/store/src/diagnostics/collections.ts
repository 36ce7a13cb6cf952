import type { Infer } from "@mosaik/primitives";
import { isEngineFailure } from "../engine/engine.ts";
import type { KeyspaceMachine } from "../engine/machine.ts";
import type { CollectionInfo } from "../engine/operation.ts";
import { describeGroup } from "../event-log/group-report.ts";
import { readLogHead } from "../event-log/operations/log-layout.ts";
import { jobStates } from "../jobs/queue/operations/job-record.ts";
import { readQueueStatus } from "../jobs/queue/operations/queue-head.ts";
import { countItems } from "../priority-queue/operations.ts";
import { browseLimits } from "./limits.ts";
import type { CollectionReport, CollectionsSection } from "./sections.ts";

/** The application's collection or queue with a name, if there is one. */
export function findCollection(machine: KeyspaceMachine, name: string): CollectionInfo | undefined {
  const [first] = machine.store.catalog.list({ start: name, limit: 1 });
  return first?.name === name ? first : undefined;
}

/** @throws `RangeError` if the application has no collection or queue with this name. */
export function getCollection(machine: KeyspaceMachine, name: string): CollectionInfo {
  const found = findCollection(machine, name);
  if (found === undefined) throw new RangeError(`there is no collection or queue "${name}"`);
  return found;
}

/** A page of the application's collections and queues, from the name `start` on. */
export function describeCollections(
  machine: KeyspaceMachine,
  now: number,
  query: Infer<typeof CollectionsSection.query>,
): Infer<typeof CollectionsSection.value> {
  const limit = query?.limit ?? browseLimits.collections;
  const page = machine.store.catalog.list({ ...query, limit: limit + 1 });
  const next = page[limit]?.name;
  const collections = page.slice(0, limit).map((one) => reportOf(machine, one, now));
  return { collections, ...(next !== undefined && { next }) };
}

/** Describes a collection. If its entries make no sense, the report says so, and the listing around it goes on. */
function reportOf(
  machine: KeyspaceMachine,
  collection: CollectionInfo,
  now: number,
): CollectionReport {
  const { entries, ...stored } = collection;
  try {
    return { ...stored, ...contentsOf(machine, collection, now) };
  } catch (error) {
    if (isEngineFailure(error)) throw error;
    const message = error instanceof Error ? error.message : String(error);
    return { ...stored, size: entries, problem: message.slice(0, browseLimits.textLength) };
  }
}

function contentsOf(
  machine: KeyspaceMachine,
  collection: CollectionInfo,
  now: number,
): Pick<CollectionReport, "kind" | "size" | "queue" | "log" | "group"> {
  const { kind, entries } = collection;
  if (kind === "queue") {
    const queue = readQueueStatus(machine.view(collection), now);
    const size = jobStates.reduce((sum, state) => sum + queue.counts[state], 0);
    const group = describeGroup(machine, collection, now);
    return group ? { kind: "consumer-group", size, queue, group } : { kind, size, queue };
  }
  if (kind === "event-log") {
    const { first, next, groups, retain } = readLogHead(machine.view(collection));
    const { forMs, bytes } = retain ?? {};
    const limits = { ...(forMs && { forMs }), ...(bytes && { bytes }) };
    const log = { firstOffset: first, nextOffset: next, groups, retain: limits };
    return { kind, size: next - first, log };
  }
  // Leaving out the expired entries that are not removed yet could take thousands of steps for each collection.
  const size = kind === "priority-queue" ? countItems(entries) : entries;
  if (!Number.isInteger(size))
    throw new RangeError("a client has stored a malformed item; clear or drop the collection");
  return { kind, size };
}
