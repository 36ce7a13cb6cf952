import { MosaikError } from "@mosaik/primitives";
import { layout } from "@mosaik/primitives/internal";
import {
  definedCollectionLayout,
  defineWrite,
  type EngineRef,
  keyLayout,
  type WriteContext,
  type WriteOperation,
} from "../../../engine/operation.ts";
import { need } from "../../../engine/rights.ts";
import { type Key, prefixRange, type Table } from "../../../engine/table.ts";
import { runFields, stepNameLayout } from "../../queue/operations/records/fields.ts";
import {
  hasEnded,
  isCompensating,
  type JobRecord,
  mustRestart,
} from "../../queue/operations/records/job-record.ts";
import { type FamilyLink, readLink } from "../../queue/operations/records/parent-link.ts";
import { readQueueHead } from "../../queue/operations/records/queue-head.ts";
import { queueKeys } from "../../queue/operations/records/queue-keys.ts";
import { heldJob } from "../../queue/operations/records/workers.ts";
import {
  checkIdOwner,
  enqueue,
  type NewJob,
  newJobLayout,
} from "../../queue/operations/transitions/adding.ts";
import { change } from "../../queue/operations/transitions/change.ts";
import { retryJob } from "../../queue/operations/transitions/managing.ts";
import type { QueueWrite } from "../../queue/operations/transitions/queue-write.ts";
import { decodeChild, relativeLayout } from "./family-layout.ts";
import { readStepRecord } from "./step-layout.ts";
import { flowOf } from "./step-writer.ts";
import { familyOf } from "./workflow-extension.ts";

/** A child that a run starts. */
export interface ChildStart {
  /** The parent, and the token of its run. */
  readonly id: Key;
  readonly token: number;
  /** The name of the child's record. */
  readonly name: Key;
  /** The queue of the child, with the bounds that it gets if it is new. */
  readonly queue: EngineRef;
  /** Its `replace`, `unique` and `opensWindow` are ignored. */
  readonly job: NewJob;
}

function queueOf({ name, codec }: EngineRef): EngineRef {
  return { name, kind: "queue", codec };
}

/**
 * Adds a job to any queue, and records it in the step log of the job that a run holds. Returns the id of the child.
 * Repeating it has no further effect.
 */
export const startChild: WriteOperation<ChildStart, Key> = defineWrite({
  name: "queue.start-child",
  keysOf: () => [],
  needs: ({ queue }, { collection }) => [need(collection, "work"), need(queue, "add")],
  input: layout.struct({
    ...runFields,
    name: stepNameLayout,
    queue: layout.checked(definedCollectionLayout, ({ kind }) => kind === "queue"),
    job: newJobLayout,
  }),
  output: keyLayout,
  run: (table, start: ChildStart, context, collection) => {
    const { id, name, job } = start;
    const held = heldJob(table, start, context.peer);
    const record = readStepRecord(table, held, name);
    // A record without a target is a refusal, which stands until a retry of the job forgets it.
    const isRefused = record?.target === null && record.attempts > 0;
    if (record !== undefined && (record.kind !== "child" || isRefused)) {
      throw new MosaikError(
        "ALREADY_EXISTS",
        "the job has a step or a wait with the name of the child",
      );
    }
    const earlier = record?.target ? decodeChild(record.target) : undefined;
    if (earlier !== undefined && record?.attempts !== 0) return earlier.id;
    const queue = queueOf(start.queue);
    checkIdOwner(job, queue, context);
    const sharesKey = queue.name === collection.name && held.key !== null && held.key === job.key;
    // Under any limit, waiting parents could hold all shares of the key.
    if (sharesKey && readQueueHead(table).rules?.keyConcurrency !== Number.MAX_SAFE_INTEGER) {
      const message =
        "a child cannot have the key of its parent in the same queue, because the parent holds that key until it " +
        "ends; give the child another key or none, or set perKey.concurrency to Infinity";
      throw new MosaikError("INVALID_VALUE", message, { data: { field: "key" } });
    }
    const parent = { queue: queueOf(collection), id, order: held.order };
    const childTable = context.table(start.queue);
    const linkTo = (childId: Key, { order }: JobRecord): FamilyLink => ({
      parent,
      child: { queue, id: childId, order },
      stepLog: flowOf(held).stepLog,
      name,
    });
    // A parent that was replaced or restarted may find its former children under the same ids, and may replace them.
    const isLeftOver = (link: FamilyLink): boolean => {
      if (link.parent.queue.name !== parent.queue.name || link.parent.id !== id) return false;
      const isOwn = link.stepLog === flowOf(held).stepLog;
      return !isOwn || link.name === name || readStepRecord(table, held, link.name) === undefined;
    };
    const link = change(childTable, context, (children) => {
      const kept = earlier && children.job(earlier.id);
      if (earlier !== undefined && kept?.order === earlier.order) {
        if (!mustRestart(kept))
          return linkTo(earlier.id, reuseChild(children, earlier.id, job.capacity));
        // A child whose steps were undone cannot be continued, so a new job replaces it.
        return linkTo(earlier.id, add(children, { ...job, id: earlier.id }, isLeftOver));
      }
      return linkTo(job.id, add(children, job, isLeftOver));
    });
    change(table, context, (parents) => familyOf(parents).becomeParent(link));
    // This comes last, because a child that has completed already tells its parent so at once.
    change(childTable, context, (children) =>
      familyOf(children).becomeChild(link, children.indexedJob(link.child.id)),
    );
    return link.child.id;
  },
});

/** A parent that is retried goes on with the child that it had, so that the child keeps its own steps. */
function reuseChild(children: QueueWrite, id: Key, capacity: number | undefined): JobRecord {
  refuseIfCompensating(children.indexedJob(id));
  retryJob(children, id, capacity);
  return children.indexedJob(id);
}

function add(
  children: QueueWrite,
  job: NewJob,
  isLeftOver: (link: FamilyLink) => boolean,
): JobRecord {
  const existing = children.job(job.id);
  const link = existing && readLink(children.table, existing);
  const replace = link !== undefined && isLeftOver(link);
  if (existing !== undefined && replace) refuseIfUnfinished(existing);
  // The parent's step log already prevents duplicates. A duplicate window would only keep a retry from starting the
  // child again.
  const child = { ...job, replace, unique: undefined, opensWindow: undefined };
  if (enqueue(children, child) === undefined) return children.indexedJob(job.id);
  const message =
    "the queue of the child has another job with its id, which this parent has not started or has started under " +
    "another name; remove that job, leave the id out, or make it from run.id and the name of the child";
  throw new MosaikError("ALREADY_EXISTS", message);
}

/** Replacing such a child would skip its compensations, or end work that a completed parent has left running. */
function refuseIfUnfinished(child: JobRecord): void {
  refuseIfCompensating(child);
  if (hasEnded(child.state)) return;
  const message =
    "a child with this id, which an earlier job with the parent's id has started, has not ended yet; wait for it, " +
    "or cancel it";
  throw new MosaikError("REJECTED", message, { data: { reason: "unfinished" } });
}

function refuseIfCompensating(child: JobRecord): void {
  if (!isCompensating(child)) return;
  const message = "the child is still undoing its steps, and can start again only after that";
  throw new MosaikError("REJECTED", message, { data: { reason: "compensating" } });
}

/** Lets the other queues know that a queue is being dropped, if it has parents or children. */
export function tellRelatives(table: Table, context: WriteContext, dropped: EngineRef): void {
  const { parent, children } = queueKeys;
  for (const [own, theirs] of [
    [parent, children],
    [children, parent],
  ] as const) {
    for (const [, { value }] of [...table.scan(prefixRange(queueKeys.relative + own))]) {
      const { queue } = layout.decode(relativeLayout, value);
      if (!context.has(queue)) continue;
      change(context.table(queue), context, (other) =>
        familyOf(other).dropped(dropped.name, theirs),
      );
    }
  }
}
