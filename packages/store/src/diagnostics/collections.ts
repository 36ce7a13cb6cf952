import type { Infer } from "@mosaik/primitives";
import { reservedPrefix } from "../config.ts";
import type { KeyspaceMachine } from "../engine/machine.ts";
import type { CollectionInfo } from "../engine/operation.ts";
import { jobStates } from "../jobs/queue/operations/job-record.ts";
import { readQueueStatus } from "../jobs/queue/operations/queue-head.ts";
import { layouts } from "./layouts.ts";
import { browseLimits } from "./limits.ts";
import type { CollectionReport, CollectionsSection } from "./sections.ts";

/** The collections and queues of the application, sorted by name. */
export function applicationCollections(machine: KeyspaceMachine): CollectionInfo[] {
  return machine.store.list().filter(({ name }) => !name.startsWith(reservedPrefix));
}

/** The application's collection or queue with a name, if there is one. */
export function findCollection(machine: KeyspaceMachine, name: string): CollectionInfo | undefined {
  return applicationCollections(machine).find((collection) => collection.name === name);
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
  start = "",
): Infer<typeof CollectionsSection.value> {
  const all = applicationCollections(machine).filter(({ name }) => name >= start);
  const next = all[browseLimits.collections]?.name;
  const collections = all
    .slice(0, browseLimits.collections)
    .map((one) => reportOf(machine, one, now));
  return { collections, ...(next !== undefined && { next }) };
}

function reportOf(
  machine: KeyspaceMachine,
  collection: CollectionInfo,
  now: number,
): CollectionReport {
  const { name, kind, codec, bytes, limit } = collection;
  const shared = { name, kind, codec, bytes, ...(limit && { limit }) };
  const table = machine.view(collection);
  if (kind !== "queue") {
    const size = layouts.get(kind)?.size(table) ?? table.count();
    return { ...shared, size };
  }
  const queue = readQueueStatus(table, now);
  const size = jobStates.reduce((sum, state) => sum + queue.counts[state], 0);
  return { ...shared, size, queue };
}
