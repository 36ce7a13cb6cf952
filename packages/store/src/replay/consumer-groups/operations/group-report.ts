import { decodeKey } from "../../../engine/encoding/key-format.ts";
import type { EngineRef, ReadContext } from "../../../engine/operation.ts";
import type { ReadonlyTable } from "../../../engine/table.ts";
import { listIds } from "../../../jobs/queue/operations/reads/listing.ts";
import { readJobRecord } from "../../../jobs/queue/operations/records/job-record.ts";
import { readQueueHead } from "../../../jobs/queue/operations/records/queue-head.ts";
import type { ConsumerGroupStatus } from "../../event-log/event-api.ts";
import { parseGroupName } from "../../event-log/group-names.ts";
import { logLimits } from "../../event-log/operations/limits.ts";
import { findBlock, readLogHead, timeOfBlock } from "../../event-log/operations/log-layout.ts";
import { jobIdOf } from "./feed.ts";
import { consumerGroupStatus, readProgress } from "./group-operations.ts";
import { countedSeeksLevel, readSeeks } from "./group-seek.ts";
import { readFirstWaiting } from "./key-cursors.ts";
import { readRemovalSummary } from "./removed-keys.ts";

/**
 * The status of a consumer group, with what tools and health checks need in addition. It never has `waitingKeys`,
 * because it reaches peers that may not read the log.
 */
export interface ConsumerGroupReport extends ConsumerGroupStatus {
  readonly log: string;
  /**
   * How long ago the oldest event that it still has to handle was appended, in milliseconds; 0 if
   * there is none. It may be too low if more than 64 events are pending.
   */
  readonly oldestMs: number;
  /**
   * The share of the retention, by age or by bytes, that the events take up which the group would miss.
   * At 1, it begins to miss them. The bytes are estimated from the average size of an event.
   */
  readonly retentionUsed: number;
  /** True if the retention has removed events that it needs, and no worker has been told yet. */
  readonly isOvertaken: boolean;
  /** How often it has been moved with `seek()`. It is absent below level 3, which counts no seeks. */
  readonly seeks?: number;
}

/** No index sorts the pending events by age, so the oldest is looked for among this many in each state. */
const examinedJobs = 64;

/** Describes a queue as a consumer group, or returns `undefined` if it is an ordinary queue. */
export function describeGroup(
  queue: EngineRef,
  context: Pick<ReadContext, "level" | "now" | "table">,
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
  const status = consumerGroupStatus(
    names.group,
    progress,
    head,
    readRemovalSummary(table, context).events,
  );
  const { nextOffset } = status;
  const ageOf = (offset: number): number =>
    offset < head.next ? now - timeOfBlock(findBlock(log, offset)) : 0;
  const [forMs, bytes] = [log.bound("retain.forMs"), log.bound("retain.bytes")];
  const eventBytes = head.bytes / (head.next - head.first || 1);
  const firstWaiting = Math.min(nextOffset, readFirstWaiting(table));
  // The group gets a copy of the events that it has taken, unless too many of them wait for their keys.
  const toSaveBytes =
    feed.savedBytes + feed.cursors.events * (eventBytes + logLimits.overheadBytes);
  const atRisk = toSaveBytes > logLimits.savedBytes ? firstWaiting : nextOffset;
  const backlogBytes = eventBytes * (head.next - atRisk);
  const oldest = Math.min(firstWaiting, ...feed.inFlight.map(({ offset }) => offset));
  const oldestMs = Math.max(ageOf(oldest), ageOfJobs(table, now));
  return {
    log: names.log,
    ...status,
    oldestMs: Math.max(0, Math.round(oldestMs)),
    retentionUsed: Math.max(0, ageOf(atRisk) / forMs, backlogBytes / bytes),
    isOvertaken: feed.cursor < head.first || feed.waitingGaps > 0,
    ...(context.level >= countedSeeksLevel && { seeks: readSeeks(table) }),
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
