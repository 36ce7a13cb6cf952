import { MosaikError } from "@mosaik/primitives";
import { layout } from "@mosaik/primitives/internal";
import type { WriteContext } from "../../../engine/operation.ts";
import {
  childDroppedText,
  childEndedText,
  childTooLargeText,
} from "../../../engine/stored-texts.ts";
import {
  counterKey,
  type Key,
  keyAfter,
  prefixRange,
  type Table,
  take,
} from "../../../engine/table.ts";
import { queueLimits } from "../../queue/operations/limits.ts";
import { readOutput } from "../../queue/operations/records/job-output.ts";
import {
  hasEnded,
  type JobRecord,
  readJobRecord,
} from "../../queue/operations/records/job-record.ts";
import {
  type FamilyLink,
  familyLinkLayout,
  type JobRef,
  parentKey,
  readLink,
} from "../../queue/operations/records/parent-link.ts";
import { queueKeys } from "../../queue/operations/records/queue-keys.ts";
import type { NoticeRelay, QueueWrite } from "../../queue/operations/transitions/queue-write.ts";
import {
  type Cascade,
  type ChildFailure,
  cascadeLayout,
  childKey,
  childrenPrefix,
  encodeChild,
  relativeKey,
  relativeLayout,
} from "./family-layout.ts";
import { flowOf, type StepWriter } from "./step-writer.ts";

/** How a child has ended. */
export type ChildEnd =
  | { readonly output: Uint8Array | null }
  | { readonly failure: ChildFailure; readonly error: string };

/**
 * The part of a write to a queue that connects parents and children.
 *
 * 1. The write that ends a child, in any way, also ends its record in the step log of its parent. Only after a queue was
 *    dropped does that take several writes.
 * 2. A parent hears of one end for each start of a child, because the first end removes the link in the parent's queue.
 * 3. A parent that will not complete cancels its children. One operation visits a bounded number of links, at all
 *    depths together, and a timer continues with the rest. None of those starts in the meantime.
 */
export class Family {
  readonly #table: Table;
  readonly #context: WriteContext;
  readonly #host: QueueWrite;
  readonly #relay: NoticeRelay;
  readonly #stepWriter: StepWriter;
  readonly #familyOf: (queue: QueueWrite) => Family;

  /** @param familyOf - finds the family of a queue to which a notice is delivered. */
  constructor(host: QueueWrite, stepWriter: StepWriter, familyOf: (queue: QueueWrite) => Family) {
    this.#table = host.table;
    this.#context = host.context;
    this.#host = host;
    this.#relay = host.relay;
    this.#stepWriter = stepWriter;
    this.#familyOf = familyOf;
  }

  /** Makes a job of this queue the child of a parent. */
  becomeChild(link: FamilyLink, job: JobRecord): void {
    this.#link(parentKey(job.order), link);
    this.#host.change(link.child.id, { ...job, flow: { ...flowOf(job), hasParent: true } });
    if (hasEnded(job.state)) this.#tellParent(link, endOf(this.#table, link.child.id, job));
  }

  /** Makes a job of this queue wait for the end of a child. @throws `TOO_LARGE` if its step log is full, or it is nested too deeply. */
  becomeParent(link: FamilyLink): void {
    const { parent, child, name } = link;
    if (this.#ancestry(this.#host.indexedJob(parent.id)).depth === queueLimits.ancestors) {
      const message =
        `children may be nested at most ${queueLimits.ancestors} levels deep, so this one was not started; ` +
        "let one parent start them one after the other";
      throw new MosaikError("TOO_LARGE", message, { data: { field: "ancestors" } });
    }
    if (!this.#stepWriter.beginChild(parent.id, name, encodeChild(child))) {
      const message =
        `a job may have at most ${queueLimits.steps} steps, waits and children, with ${queueLimits.stepLogBytes} ` +
        "bytes in all; let each of several children start a part of the others";
      throw new MosaikError("TOO_LARGE", message, { data: { field: "steps" } });
    }
    this.#link(childKey(link), link);
  }

  /** Called when a job has reached an end state. */
  ended(job: JobRecord): void {
    const link = readLink(this.#table, job);
    if (link !== undefined) this.#tellParent(link, endOf(this.#table, link.child.id, job));
  }

  /** Called when a job has been removed or replaced. */
  gone(job: JobRecord, failure: "removed" | "replaced"): void {
    const link = readLink(this.#table, job);
    if (link !== undefined) this.#unlink(parentKey(job.order), link);
    const isUnfinished = !hasEnded(job.state);
    if (isUnfinished && link !== undefined)
      this.#tellParent(link, { failure, error: childEndedText(failure) });
    if (isUnfinished || job.flow?.skipsCompensation) this.cancelChildren(job);
  }

  /** Cancels the unfinished children of a job. */
  cancelChildren({ flow }: JobRecord): void {
    if (!flow?.hasChildren) return;
    this.#advance(cascadeKey(flow.stepLog), { kind: "cancel", stepLog: flow.stepLog });
  }

  /** Whether an unfinished cascade is going to cancel a job, because one of its ancestors will not complete. */
  isAboutToBeCancelled(job: JobRecord): boolean {
    // This operation can visit no more links, so its undelivered cancellations may leave a cascade for any child.
    // Assume that they do.
    if (this.#relay.linksLeft === 0 && this.#relay.notices.length > 0) return true;
    return this.#ancestry(job).isAboutToBeCancelled;
  }

  /** Counts the unfinished ancestors of a job, up to the first that is cancelling its children. */
  #ancestry(job: JobRecord): { readonly depth: number; readonly isAboutToBeCancelled: boolean } {
    let table = this.#table;
    let link = readLink(table, job);
    let depth = 0;
    for (; link !== undefined && depth < queueLimits.ancestors; depth++) {
      const { parent, stepLog } = link;
      const above = this.#context.has(parent.queue) ? this.#context.table(parent.queue) : undefined;
      if (above?.get(childKey(link)) === undefined)
        return { depth, isAboutToBeCancelled: isOrphanedByDrop(table, link) };
      if (above.get(cascadeKey(stepLog)) !== undefined)
        return { depth, isAboutToBeCancelled: true };
      const ancestor = readJobRecord(above, parent.id);
      if (ancestor?.order !== parent.order || hasEnded(ancestor.state)) break;
      table = above;
      link = readLink(table, ancestor);
    }
    return { depth, isAboutToBeCancelled: false };
  }

  /** Called when a job is retried with the step log that it had. The children that are not cancelled yet may go on. */
  keepChildren({ flow }: JobRecord): void {
    if (flow?.hasChildren) this.#table.delete(cascadeKey(flow.stepLog));
  }

  /** Ends the links with a prefix that lead to a queue which is being dropped. */
  dropped(queue: string, prefix: Key): void {
    const before = this.#context.nextToken();
    this.#postpone(cascadeKey(before), { kind: "dropped", queue, before, prefix, start: prefix });
  }

  /** Goes on with the cascades that earlier writes have left. */
  resume(): void {
    const found = take(this.#table, prefixRange(queueKeys.cascade), queueLimits.batchJobs);
    for (const [key, { value }] of found) {
      if (!this.#advance(key, layout.decode(cascadeLayout, value))) return;
    }
    if (found.length === queueLimits.batchJobs) this.#host.wakeBy(this.#context.now);
  }

  #link(key: Key, link: FamilyLink): void {
    if (this.#table.get(key) === undefined) this.#countLink(key, link, 1);
    this.#table.put(key, layout.encode(familyLinkLayout, link));
  }

  /** Returns whether the link was stored. */
  #unlink(key: Key, link: FamilyLink): boolean {
    const wasStored = this.#table.delete(key);
    if (wasStored) this.#countLink(key, link, -1);
    return wasStored;
  }

  #countLink(linkKey: Key, { parent, child }: FamilyLink, added: 1 | -1): void {
    if (parent.queue.name === child.queue.name) return;
    const prefix = linkKey.charAt(0);
    const { queue } = prefix === queueKeys.parent ? parent : child;
    const key = relativeKey(prefix, queue);
    const entry = this.#table.get(key);
    const before = entry ? layout.decode(relativeLayout, entry.value) : { queue, links: 0 };
    // An old link may lead to a dropped queue with the same name and another codec.
    const after = { queue: added > 0 ? queue : before.queue, links: before.links + added };
    if (after.links === 0) this.#table.delete(key);
    else this.#table.put(key, layout.encode(relativeLayout, after));
  }

  /** Returns whether the cascade is finished. */
  #advance(key: Key, cascade: Cascade): boolean {
    const range =
      cascade.kind === "cancel"
        ? prefixRange(childrenPrefix(cascade.stepLog))
        : { ...prefixRange(cascade.prefix), start: cascade.start };
    const limit = this.#relay.linksLeft;
    const entries = take(this.#table, range, limit);
    this.#relay.linksLeft -= entries.length;
    for (const [, { value }] of entries) {
      const link = layout.decode(familyLinkLayout, value);
      if (cascade.kind === "cancel") this.#abandon(link);
      else if (link.child.order < cascade.before) this.#endDroppedLink(link, cascade);
    }
    if (entries.length < limit) {
      this.#table.delete(key);
      return true;
    }
    const [last] = entries.at(-1) ?? [];
    const hasMoved = cascade.kind === "dropped" && last !== undefined;
    this.#postpone(key, hasMoved ? { ...cascade, start: keyAfter(last) } : cascade);
    return false;
  }

  #postpone(key: Key, cascade: Cascade): void {
    this.#table.put(key, layout.encode(cascadeLayout, cascade));
    this.#host.wakeBy(this.#context.now);
  }

  /** Cancels a child and removes its link, so that the parent is not notified when the child ends. */
  #abandon(link: FamilyLink): void {
    const { parent, child, stepLog, name } = link;
    this.#unlink(childKey(link), link);
    const job = this.#host.job(parent.id);
    if (job?.flow?.stepLog === stepLog) this.#stepWriter.abandonChild(job, name);
    this.#relay.notices.push({
      queue: child.queue,
      deliver: (other) => this.#familyOf(other).#cancel(child),
    });
  }

  /** Ends a link if its other end was in a queue that has been dropped. */
  #endDroppedLink(
    link: FamilyLink,
    { queue, prefix }: { readonly queue: string; readonly prefix: Key },
  ): void {
    if (prefix === queueKeys.parent) {
      if (link.parent.queue.name === queue) this.#cancel(link.child);
    } else if (link.child.queue.name === queue) {
      this.#recordChildEnd(link, {
        failure: "removed",
        error: childDroppedText,
      });
    }
  }

  #cancel({ id, order }: JobRef): void {
    if (this.#host.job(id)?.order === order) this.#host.cancel(id);
  }

  #tellParent(link: FamilyLink, end: ChildEnd): void {
    const { queue } = link.parent;
    this.#relay.notices.push({
      queue,
      deliver: (other) => this.#familyOf(other).#recordChildEnd(link, end),
    });
  }

  /** Stores the end of a child in the step log of its parent, where the child's retention cannot reach it. */
  #recordChildEnd(link: FamilyLink, reported: ChildEnd): void {
    if (!this.#unlink(childKey(link), link)) return;
    const { parent, child, stepLog, name } = link;
    const job = this.#host.job(parent.id);
    const flow = job?.flow;
    // A completed job never changes. Its watchers would otherwise see it complete once more for each child that it left.
    if (flow?.stepLog !== stepLog || job?.state === "completed") return;
    const bytes = "output" in reported ? (reported.output?.byteLength ?? 0) : 0;
    const end = bytes > 0 && flow.bytes + bytes > queueLimits.stepLogBytes ? tooLarge : reported;
    this.#stepWriter.end(
      parent.id,
      name,
      "output" in end
        ? { state: "completed", output: end.output }
        : {
            state: "failed",
            error: end.error,
            target: encodeChild({ ...child, failure: end.failure }),
          },
    );
  }
}

const tooLarge: ChildEnd = {
  failure: "too-large",
  error: childTooLargeText(queueLimits.stepLogBytes),
};

/** Whether the parent's queue was dropped, and an unfinished cascade is still cancelling its children. */
function isOrphanedByDrop(table: Table, { parent, child }: FamilyLink): boolean {
  const cascades = take(table, prefixRange(queueKeys.cascade), queueLimits.batchJobs);
  // That cascade may be among the unread ones, so the child waits until the timer has finished some.
  if (cascades.length === queueLimits.batchJobs) return true;
  return cascades.some(([, { value }]) => {
    const cascade = layout.decode(cascadeLayout, value);
    return (
      cascade.kind === "dropped" &&
      cascade.prefix === queueKeys.parent &&
      cascade.queue === parent.queue.name &&
      child.order < cascade.before
    );
  });
}

function endOf(table: Table, id: Key, job: JobRecord): ChildEnd {
  const { state, error, flow } = job;
  if (state === "completed") return { output: readOutput(table, id, job) };
  if (flow?.skipsCompensation && flow.ending === null) return { failure: "uncompensated", error };
  if (state === "failed") return { failure: "failed", error };
  return { failure: "cancelled", error: childEndedText("cancelled") };
}

/** Step logs and tokens are numbered by one counter, so their cascades never share a key. */
function cascadeKey(number: number): Key {
  return queueKeys.cascade + counterKey(number);
}
