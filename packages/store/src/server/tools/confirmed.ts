/**
 * Changes that discard data after a person has confirmed them. Each takes what the person was shown, and discards
 * nothing beyond that. The check and the change are one transaction, so they need no operation of their own on the data
 * nodes. `pinnedAttemptsMax` has the one exception.
 *
 * @module
 */

import { MosaikError } from "@mosaik/primitives";
import { quoteArguments, quoteForShell } from "@mosaik/primitives/internal";
import type { KeyspaceClient, WaitOptions } from "../../client/client.ts";
import type { TransactionExecutor } from "../../client/definition.ts";
import type { ClientHolder } from "../../client/keyspace.ts";
import { runTransaction } from "../../client/transaction/transaction.ts";
import { RemoteTable } from "../../collections/collection/remote-table.ts";
import { checkedEntriesMax } from "../../config.ts";
import { countEntries, dropCollection, exists, getEntry } from "../../engine/common-operations.ts";
import { encodeKey } from "../../engine/encoding/key-format.ts";
import { type Call, type CollectionRef, call } from "../../engine/operation.ts";
import { isQueueOrLog } from "../../engine/stored-collection.ts";
import { type Key, prefixRange } from "../../engine/table.ts";
import { checkReads } from "../../engine/transaction/operations.ts";
import type { JobStatus } from "../../jobs/queue/job.ts";
import { encodeJobId } from "../../jobs/queue/job-format.ts";
import { decodeJob, hasEnded } from "../../jobs/queue/operations/records/job-record.ts";
import type { QueueStatus } from "../../jobs/queue/operations/records/queue-head.ts";
import { isOutputKey, queueKeys } from "../../jobs/queue/operations/records/queue-keys.ts";
import { cancelJobs, removeJobs } from "../../jobs/queue/operations/transitions/managing.ts";
import { restartJob } from "../../jobs/workflow/operations/restarting.ts";
import { groupOf } from "../../replay/consumer-groups/consumer-group.ts";
import { moveGroup } from "../../replay/consumer-groups/operations/group-operations.ts";
import { previewSeek } from "../../replay/consumer-groups/seek-preview.ts";
import { readStart } from "../../replay/event-log/event-format.ts";
import { logKeys } from "../../replay/event-log/operations/log-layout.ts";
import { describeCollection } from "./collections.ts";
import { type FindOptions, findByName } from "./find.ts";
import { type NamedQueue, openByName, openQueueByName } from "./open.ts";
import type { CollectionReport } from "./operations.ts";

/**
 * No reservation holds up a queue or a log, so busy workers would defeat a transaction for ever. After this many
 * attempts, the write follows its check without a condition. Only a change within that one round trip goes unnoticed.
 */
const pinnedAttemptsMax = 3;

/** The largest queue whose jobs are read before a drop. Each attempt reads them, and all must fit into one transaction. */
const checkedQueueBytesMax = 8 * 2 ** 20;

/** What it means that a mark of an {@link Extent} has risen. */
const growth = {
  entries: "has got more entries",
  version: "has been written to",
  events: "has got more events",
  groups: "has got another consumer group",
  jobs: "has got more jobs",
  schedules: "has got another schedule",
  failed: "has got more dead letters",
  revived: "has had dead letters retried or removed",
  rewound: "has been moved back",
} as const;

/** Marks that rise when a collection gets something more to lose. Workers that only finish their work raise none. */
export type Extent = { readonly [Mark in keyof typeof growth]?: number };

/** The extent of a queue, an event log or a consumer group. Other collections need {@link describeWithExtent}. */
export function extentOf({
  log,
  group,
  queue,
}: Pick<CollectionReport, "log" | "group"> & {
  readonly queue?: Pick<QueueStatus, "counts" | "totals"> | undefined;
}): Extent {
  if (log !== undefined) return { events: log.nextOffset, groups: log.groups };
  if (queue === undefined) return {};
  const { counts, totals } = queue;
  if (group !== undefined) {
    const { failed } = totals;
    return { rewound: -group.nextOffset, revived: failed - counts.failed, failed };
  }
  // The retention lowers the counts of ended jobs, which would hide new jobs.
  const kept = { ...counts, completed: totals.completed, failed: totals.failed };
  return { jobs: Object.values(kept).reduce((sum, count) => sum + count) };
}

/** Like `describeCollection`, but with the extent that {@link dropAsSeen} needs. */
export async function describeWithExtent(
  data: ClientHolder,
  name: string,
  options?: FindOptions,
): Promise<(CollectionReport & { readonly extent: Extent }) | undefined> {
  const found = await findByName(data.client, name, options);
  if (found === undefined) return undefined;
  // The version is read first, so that the report counts every entry that is not newer.
  const { point } = await data.client.read(call(found, exists, null), { signal: options?.signal });
  const report = await describeCollection(data, name, options);
  if (report === undefined) return undefined;
  const { version } = point;
  const sizes = isQueueOrLog(found) ? extentOf(report) : { entries: report.size };
  return { ...report, extent: { ...sizes, version } };
}

/**
 * Drops a collection, a queue, an event log or a consumer group, and returns whether it was there. Of a collection with
 * more than `checkedEntriesMax` stored entries, or a queue with more than `checkedQueueBytesMax`, only the size is
 * compared. The schedules of a queue are counted if `seen` has their number. They are stored apart from the queue, so one
 * that is added within the last round trip is missed.
 *
 * @throws `REJECTED` if it has grown beyond the extent that was `seen`, or if the client uses a copy in another space
 * than the given `space`. Nothing is changed then.
 */
export async function dropAsSeen(
  data: ClientHolder,
  name: string,
  seen: Extent,
  options?: FindOptions,
): Promise<boolean> {
  const found = await findByName(data.client, name, options);
  if (found === undefined) return false;
  const refuse = (mark: keyof Extent): MosaikError => {
    const isWrittenTo = ["entries", "version", "events", "jobs"].includes(mark);
    const remedy = `, or if programs keep writing to it, use: mosaik collections drop ${quoteArguments(name)}`;
    return refusal(name, growth[mark], isWrittenTo ? remedy : "");
  };
  const before = await describeCollection(data, name, options);
  const checksJobs = before?.kind === "queue" && before.bytes <= checkedQueueBytesMax;
  let countBefore: number | undefined;
  const dropped = await writeIf(data.client, found, options, async ({ pin, transaction }) => {
    if (isQueueOrLog(found)) {
      const head = found.kind === "queue" ? queueKeys.head : logKeys.head;
      await pin(found, head);
    } else {
      const count = await transaction.run(call(found, countEntries, null));
      // A conflict that no removal explains has come from the condition below.
      if (count === countBefore) throw refuse("version");
      countBefore = count;
      const ranges = count <= checkedEntriesMax ? [["", null, count] as const] : [];
      const reads = { version: seen.version ?? 0, present: [], absent: [], ranges };
      transaction.require(call(found, checkReads, reads));
    }
    // A transaction goes to where the client has last found the name. The read above has followed any move.
    const space = options?.space;
    if (space !== undefined && data.client.at(found) !== data.client.inSpace(space)) {
      const message = `this node uses "${name}" in the space "${data.client.spaceOf(found)}", not in "${space}", so nothing was dropped; use: mosaik collections drop --space ${quoteForShell(space)} ${quoteArguments(name)}`;
      throw new MosaikError("REJECTED", message);
    }
    // The counts miss the jobs that have taken the place of others.
    if (checksJobs && (await hasJobAfter(data.client, found, seen.version ?? 0, options)))
      throw refuse("jobs");
    const report = await describeCollection(data, name, options);
    if (report === undefined) return undefined;
    if (seen.schedules !== undefined && report.kind === "queue") {
      const queue = await openQueueByName(data, name, options);
      let left = seen.schedules;
      for await (const _ of queue.schedules({ signal: options?.signal }))
        if (--left < 0) throw refuse("schedules");
    }
    const now: Extent = isQueueOrLog(found) ? extentOf(report) : { entries: report.size };
    const marks = Object.keys(now) as (keyof Extent)[]; // an extent has no other keys
    const risen = marks.find((mark) => (now[mark] ?? 0) > (seen[mark] ?? -Infinity));
    if (risen !== undefined) throw refuse(risen);
    return call(found, dropCollection, null);
  });
  return dropped !== undefined;
}

/** Whether a queue holds a job or a waiting replacement that was added after a version of its space. */
async function hasJobAfter(
  client: KeyspaceClient,
  queue: CollectionRef,
  version: number,
  options: WaitOptions | undefined,
): Promise<boolean> {
  const table = new RemoteTable(client, queue);
  const wait = { signal: options?.signal };
  const jobs = table.scan(prefixRange(queueKeys.job), Infinity, wait, (key, { value }) =>
    isOutputKey(key) ? undefined : decodeJob(value),
  );
  // A replacement inherits `addedIn`, but it gets a new order, and orders are drawn from the versions.
  for await (const job of jobs)
    if (job !== undefined && Math.max(job.order, job.successorIn) > version) return true;
  return false;
}

/** What a person was told about a move: the fields of `previewSeek`, and the mark `revived` of the group's extent. */
export type SeenMove = Readonly<Record<"from" | "to" | "discarded" | "revived", number>>;

/**
 * Moves a consumer group, and returns the number of discarded events. If the start or the end of the log has advanced
 * since it was `seen`, the group is moved to the offset that was seen.
 *
 * @throws `REJECTED` if the move would discard other events than were seen. Nothing is changed then.
 */
export async function moveAsSeen(
  data: ClientHolder,
  move: { readonly log: string; readonly group: string; readonly to: "first" | "latest" | number },
  seen: SeenMove,
  options?: WaitOptions,
): Promise<number> {
  const { client, codec, space } = await openByName(data, move.log, options);
  const log = { name: move.log, kind: "event-log", codec, space };
  const queue = groupOf(log, move.group);
  const preview = async (to: typeof move.to) => {
    const found = await previewSeek(client, log, move.group, to, options);
    if (found !== undefined) return found;
    throw new MosaikError("NOT_FOUND", "the event log has no consumer group with this name");
  };
  const moved = await writeIf(client, queue, options, async ({ pin, isPinned }) => {
    await Promise.all([pin(queue, queueKeys.head), pin(log, logKeys.head)]);
    const [asked, report] = await Promise.all([
      preview(move.to),
      describeCollection(data, queue.name, options),
    ]);
    // Unless it is pinned, the end of the log can advance before the write.
    const mayAdvance = move.to === "latest" && !isPinned;
    const to = !mayAdvance && (asked.to === seen.to || asked.discarded === 0) ? move.to : seen.to;
    const now = to === move.to ? asked : await preview(to);
    // The workers have passed what was the end of the log. A seek would hand them the later events a second time.
    const isPassed = move.to === "latest" && to !== "latest" && now.from >= seen.to;
    if (now.discarded > 0 || (isPassed && seen.discarded > 0)) {
      if (now.from < seen.from) throw refusal(queue.name, growth.rewound);
      if ((extentOf(report ?? {}).revived ?? 0) > seen.revived)
        throw refusal(queue.name, growth.revived);
      if (now.discarded > seen.discarded) throw refusal(queue.name, "has more events to lose");
    }
    if (isPassed) return undefined;
    return call(queue, moveGroup, readStart(typeof to === "number" ? { offset: to } : to));
  });
  if (moved !== undefined) return moved.discarded;
  return discardUnfinished(await openQueueByName(data, queue.name, options), seen, options);
}

/** Discards the running and pending events before the offset that was seen, and no more than were seen. */
async function discardUnfinished(
  queue: NamedQueue,
  seen: SeenMove,
  options: WaitOptions | undefined,
): Promise<number> {
  const signal = options?.signal;
  let discarded = 0;
  // An event that waits for its key becomes a job only when the event before it has gone.
  for (let before = -1; before < discarded && discarded < seen.discarded; ) {
    before = discarded;
    for (const state of ["delayed", "declined", "waiting", "running"] as const) {
      let cursor: string | undefined;
      do {
        const page = await queue.page({ state }, { cursor, signal });
        const ids = page.jobs.map(({ id }) => id).filter((id) => Number(id) < seen.to);
        const chosen = ids.slice(0, seen.discarded - discarded);
        discarded += (await queue.removeMany(chosen, { ifState: state, signal })).length;
        cursor = page.cursor;
      } while (cursor !== undefined);
    }
  }
  return discarded;
}

/**
 * Tells a job from a later job with its id, and one end of it from the next. It stays while the job makes progress, but
 * not if a replacement begins to wait for it, which a cancellation would discard too.
 */
export function revisionOfJob({ addedAt, state, at, hasSuccessor }: JobStatus): string {
  return JSON.stringify(hasEnded(state) ? [addedAt, state, at] : [addedAt, hasSuccessor]);
}

/** Cancels, removes or restarts a job. Returns false, and changes nothing, if the job no longer has the `revision`. */
export async function changeJobAsSeen(
  data: ClientHolder,
  seen: {
    readonly queue: string;
    readonly id: string;
    readonly revision: string;
    readonly change: "cancel" | "remove" | "restart";
    readonly fromStep?: string | undefined;
  },
  options?: WaitOptions,
): Promise<boolean> {
  const handle = await openQueueByName(data, seen.queue, options);
  const queue = await findByName(data.client, seen.queue, options);
  if (queue === undefined) return false;
  const id = encodeJobId(seen.id);
  const write = <Output>(change: Call<Output>): Promise<Output | undefined> =>
    writeIf(data.client, queue, options, async ({ pin }) => {
      await pin(queue, queueKeys.job + id);
      const job = await handle.get(seen.id, options);
      return job && revisionOfJob(job) === seen.revision ? change : undefined;
    });
  switch (seen.change) {
    case "cancel":
      return (await write(call(queue, cancelJobs, { ids: [id] }))) === 1;
    case "remove":
      return (await write(call(queue, removeJobs, { ids: [id] })))?.length === 1;
    case "restart": {
      const fromStep = seen.fromStep === undefined ? undefined : encodeKey(seen.fromStep);
      const page = await write(call(queue, restartJob, { id, fromStep, start: "" }));
      // After the first write, nobody can retry the job until its restart is complete.
      if (page?.next !== undefined)
        await handle.restart(seen.id, { fromStep: seen.fromStep, signal: options?.signal });
      return page !== undefined && page !== null;
    }
  }
}

/** One attempt to check a change. */
interface Check {
  readonly transaction: TransactionExecutor;
  /** Makes the write depend on an entry of a queue or a log staying as it is now, if `isPinned` is true. */
  readonly pin: (collection: CollectionRef, key: Key) => Promise<unknown>;
  readonly isPinned: boolean;
}

/**
 * Makes the write that `decide` returns, if any, and returns its output. `decide` first pins the entries that must not
 * change, and may then ask the data nodes what they mean. It runs again if one of them has changed.
 */
async function writeIf<Output>(
  client: KeyspaceClient,
  collection: CollectionRef,
  options: WaitOptions | undefined,
  decide: (check: Check) => Promise<Call<Output> | undefined>,
): Promise<Output | undefined> {
  let output: Output | undefined;
  let attempts = 0;
  const createTransactionHandle = (transaction: TransactionExecutor) => async () => {
    const isPinned = ++attempts <= pinnedAttemptsMax;
    const pin: Check["pin"] = async (of, key) =>
      isPinned && transaction.run(call(of, getEntry, key));
    const write = await decide({ transaction, pin, isPinned });
    if (write === undefined) return;
    // Unlike `defer`, this hands over the output. Nothing touches the key later, so the write runs in the commit.
    transaction.postpone("", write, (committed) => {
      output = committed;
    });
  };
  const definition = { ...collection, createHandle: () => undefined, createTransactionHandle };
  await runTransaction(client, (tx) => tx.open(definition)(), { signal: options?.signal });
  return output;
}

function refusal(name: string, what: string, remedy = ""): MosaikError {
  const message = `"${name}" ${what} in the meantime, so nothing was discarded; check it and try again${remedy}`;
  return new MosaikError("REJECTED", message);
}
