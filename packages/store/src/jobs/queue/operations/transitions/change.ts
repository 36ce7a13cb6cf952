import { invariant } from "@mosaik/primitives/internal";
import type { WriteContext } from "../../../../engine/operation.ts";
import type { Table } from "../../../../engine/table.ts";
import { queueLimits } from "../limits.ts";
import { assignJobs } from "./assigning.ts";
import { sendFailureNotices } from "./failure-notices.ts";
import { type NoticeRelay, type QueueNotice, QueueWrite } from "./queue-write.ts";
import { trimEndedJobs } from "./retention.ts";

/** Makes changes to a queue as one {@link QueueWrite}, and delivers the notices that they cause. */
export function change<Output>(
  table: Table,
  context: WriteContext,
  run: (queue: QueueWrite) => Output,
): Output {
  const relay: NoticeRelay = { notices: [], linksLeft: queueLimits.batchJobs };
  const queue = new QueueWrite(table, context, relay);
  const output = run(queue);
  finish(queue);
  while (relay.notices.length > 0) deliver(relay.notices.splice(0), context, relay);
  return output;
}

/** Starts the jobs that can start, applies the retention, and stores the records. */
function finish(queue: QueueWrite): void {
  queue.startSuccessors();
  queue.keys.forgetStarts();
  // Whether more jobs may start depends on the room that these results leave.
  queue.storeResults();
  assignJobs(queue);
  trimEndedJobs(queue);
  sendFailureNotices(queue);
  queue.store();
}

/** Each write is finished before the next begins, because two of them may be to the same queue. */
function deliver(notices: readonly QueueNotice[], context: WriteContext, relay: NoticeRelay): void {
  // The name of a queue that was dropped may be in other use now.
  const deliverable = notices.filter(({ queue }) => context.has(queue));
  for (const [first, ...others] of Map.groupBy(deliverable, ({ queue }) => queue.name).values()) {
    invariant(first !== undefined, "a group has a member");
    const queue = new QueueWrite(context.table(first.queue), context, relay);
    for (const notice of [first, ...others]) notice.deliver(queue);
    finish(queue);
  }
}
