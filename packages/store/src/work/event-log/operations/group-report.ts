import { decodeKey } from "../../../engine/encoding/key-format.ts";
import type { CollectionRef, ReadContext } from "../../../engine/operation.ts";
import type { ReadonlyTable } from "../../../engine/table.ts";
import { readJobRecord } from "../../jobs/queue/operations/job-record.ts";
import { listIds } from "../../jobs/queue/operations/listing.ts";
import { readQueueHead } from "../../jobs/queue/operations/queue-head.ts";
import type { ConsumerGroupStatus } from "../event-api.ts";
import { parseGroupName } from "../group-names.ts";
import { jobIdOf } from "./feed.ts";
import { consumerGroupStatus, readProgress } from "./group-operations.ts";
import { findBlock, readLogHead, timeOfBlock } from "./log-layout.ts";

/** The status of a consumer group, with what tools and health checks need in addition. */
export interface ConsumerGroupReport extends ConsumerGroupStatus {
  readonly log: string;
  /**
   * How long ago the oldest event that it still has to handle was appended, in milliseconds; 0 if
   * there is none. It may be too low if more than 64 events are pending.
   */
  readonly oldestMs: number;
  /**
   * The share of the retention, by age or by bytes, that the events from `nextOffset` on take up. At
   * 1, the group begins to miss events. The bytes are estimated from the average size of an event.
   */
  readonly retentionUsed: number;
  /** True if the retention has removed its next events, and no worker has been told yet. */
  readonly isOvertaken: boolean;
}

/** No index sorts the pending events by age, so the oldest is looked for among this many in each state. */
const examinedJobs = 64;

/** Describes a queue as a consumer group, or returns `undefined` if it is an ordinary queue. */
export function describeGroup(
  queue: CollectionRef,
  context: Pick<ReadContext, "now" | "table">,
): ConsumerGroupReport | undefined {
  const { now } = context;
  const names = parseGroupName(queue.name);
  if (names === undefined) return undefined;
  const table = context.table(queue);
  const { feed } = readQueueHead(table);
  const progress = readProgress(table);
  if (feed === null || progress === undefined) return undefined;
  const log = context.table(feed.log);
  const head = readLogHead(log);
  const status = consumerGroupStatus(names.group, progress, head);
  const { nextOffset } = status;
  const ageOf = (offset: number): number =>
    offset < head.next ? now - timeOfBlock(findBlock(log, offset)) : 0;
  // Only the events from the cursor on are at risk, because the group gets a copy of those that it has taken.
  const [forMs, bytes] = [log.bound("retain.forMs"), log.bound("retain.bytes")];
  const backlogBytes = (head.bytes * (head.next - nextOffset)) / (head.next - head.first || 1);
  const oldestMs = Math.max(ageOf(feed.loans[0]?.offset ?? nextOffset), ageOfJobs(table, now));
  return {
    log: names.log,
    ...status,
    oldestMs: Math.max(0, Math.round(oldestMs)),
    retentionUsed: Math.max(0, ageOf(nextOffset) / forMs, backlogBytes / bytes),
    isOvertaken: feed.cursor < head.first,
  };
}

/** How long ago the oldest event that is an unfinished job was appended; 0 if there is none. */
function ageOfJobs(table: ReadonlyTable, now: number): number {
  const offsets = (["running", "waiting", "delayed", "declined"] as const)
    .flatMap(
      (state) => listIds(table, { source: { kind: "state", state }, limit: examinedJobs }).items,
    )
    .map((id) => Number(decodeKey(id)));
  if (offsets.length === 0) return 0;
  const oldest = readJobRecord(table, jobIdOf(Math.min(...offsets)));
  return now - (oldest?.settings?.event?.atMs ?? now);
}
