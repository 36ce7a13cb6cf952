import { layout } from "@mosaik/primitives/internal";
import { countItems } from "../../collections/priority-queue/operations.ts";
import type { CollectionLimit } from "../../engine/bounds.ts";
import { lookUpCollection } from "../../engine/common-operations.ts";
import {
  type CollectionInfo,
  collectionLayout,
  defineRead,
  type EngineRef,
  type Kind,
  type ReadContext,
  type ReadOperation,
} from "../../engine/operation.ts";
import { need, needToList } from "../../engine/rights.ts";
import { jobStates } from "../../jobs/queue/operations/records/job-record.ts";
import {
  type RawQueueStatus,
  readQueueStatus,
} from "../../jobs/queue/operations/records/queue-head.ts";
import {
  type ConsumerGroupReport,
  describeGroup,
} from "../../replay/consumer-groups/operations/group-report.ts";
import { readLogHead, readMissingItems } from "../../replay/event-log/operations/log-layout.ts";
import { findLeases, readLockPage, readLocks } from "./lock-operations.ts";

/** A collection, a job queue, an event log or a consumer group, with its size and its status. */
export interface CollectionReport {
  readonly name: string;
  /** Its space, unless that is the default space. */
  readonly space?: string | undefined;
  /** `map`, `set`, `cell`, `once`, `list`, `priority-queue`, `queue`, `event-log` or `consumer-group`. */
  readonly kind: string;
  readonly codec: string;
  /** The number of its entries, jobs or events. A consumer group counts the events that it has taken and still holds. */
  readonly size: number;
  /** The size of what is stored for it, including its indexes. */
  readonly bytes: number;
  readonly limit?: CollectionLimit | undefined;
  /** Why its contents could not be described, such as a missing grant. `size` then counts its records. */
  readonly problem?: string;
  /** Present for an event log. */
  readonly log?: {
    readonly firstOffset: number;
    readonly nextOffset: number;
    /** How many items of recorded streams it lacks. It is absent at level 1, which counts none. */
    readonly missingItems?: number;
    readonly groups: number;
    readonly retain: { readonly forMs?: number; readonly bytes?: number };
  };
  /** Present for a consumer group, whose name is `LOG#GROUP`. */
  readonly group?: ConsumerGroupReport;
  /** Present for a job queue, and for a consumer group, whose jobs are events with their offsets as ids. */
  readonly queue?: RawQueueStatus;
}

/** Describes a collection by its record in the inventory alone, which is enough unless it is a queue or an event log. */
export function reportOfRecord({ entries, ...stored }: CollectionInfo): CollectionReport {
  // Leaving out the expired entries that are not removed yet could take thousands of steps for each collection.
  const size = stored.kind === "priority-queue" ? countItems(entries) : entries;
  if (Number.isInteger(size)) return { ...stored, size };
  const problem = "a client has stored a malformed item; clear or drop the collection";
  return { ...stored, size: entries, problem };
}

/** Describes a collection of any kind. */
export function reportOf(
  collection: CollectionInfo,
  context: Pick<ReadContext, "level" | "now" | "table">,
): CollectionReport {
  const report = reportOfRecord(collection);
  if (collection.kind === "queue") {
    const queue = readQueueStatus(context.table(collection), context.now);
    const size = jobStates.reduce((sum, state) => sum + queue.counts[state], 0);
    const group = describeGroup(collection, context);
    return { ...report, size, queue, ...(group && { kind: "consumer-group", group }) };
  }
  if (collection.kind === "event-log") {
    const table = context.table(collection);
    const { first, next, groups } = readLogHead(table);
    const [forMs, bytes] = [table.bound("retain.forMs"), table.bound("retain.bytes")];
    const limits = {
      ...(Number.isFinite(forMs) && { forMs }),
      ...(Number.isFinite(bytes) && { bytes }),
    };
    const missing = context.level >= 2 && { missingItems: readMissingItems(table) };
    const log = { firstOffset: first, nextOffset: next, ...missing, groups, retain: limits };
    return { ...report, size: next - first, log };
  }
  return report;
}

/** Finds the kind and the codec of a collection. A client that may read a name could learn both from an error too. */
export const findCollection: ReadOperation<string, EngineRef | undefined> = defineRead({
  ...lookUpCollection,
  name: "tools.find",
  needs: (name) => {
    const { anyOf: ofQueueOrGroup } = need({ name, kind: "queue" }, "read");
    return [
      {
        anyOf: [
          `read:collection:${name}`,
          ...ofQueueOrGroup,
          `read:log:${name}`,
          ...needToList.anyOf,
        ],
      },
    ];
  },
});

/** Describes one collection. The output is `null` if there is none with this name and this kind. */
export const readCollectionReport: ReadOperation<EngineRef, CollectionReport | null> = defineRead({
  name: "tools.report",
  needs: (collection) => [need(collection, "read")],
  input: collectionLayout,
  output: layout.cbor(),
  run: (_table, { name, kind }, context) => {
    const [found] = context.collections({ start: name, limit: 1 });
    // The grant was checked for this kind, so it must not reveal another kind that has the name.
    return found?.name === name && found.kind === kind ? reportOf(found, context) : null;
  },
});

/** The reads of tools span several collections. They are addressed to this one, which has no entries. */
export const toolsCollection: EngineRef = { name: "mosaik/tools", kind: "tools", codec: "" };

/** The kind of {@link toolsCollection}. */
export const toolsKind: Kind = {
  name: "tools",
  ownCollections: [toolsCollection],
  operations: [findCollection, readCollectionReport, readLocks, readLockPage, findLeases],
};
