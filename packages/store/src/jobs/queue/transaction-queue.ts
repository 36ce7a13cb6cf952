import { checkOptions, inSpan } from "@mosaik/primitives/internal";
import type { KeyspaceClient } from "../../client/client.ts";
import type { TransactionExecutor } from "../../client/definition.ts";
import { type CollectionRef, call } from "../../engine/operation.ts";
import type { Key } from "../../engine/table.ts";
import { withSpanContext } from "../../items/span-context.ts";
import { jobIdAttribute } from "../spans.ts";
import type { AddResult, JobOptions } from "./job.ts";
import { decodeJobId, type JobFormat, jobOptions } from "./job-format.ts";
import { queueLimits } from "./operations/limits.ts";
import { checkOriginals, findOriginal } from "./operations/records/duplicates.ts";
import { addManyJobs, type NewJob } from "./operations/transitions/adding.ts";

/** A queue inside a transaction, as returned by `tx.open`. */
export interface TransactionQueue<Input> {
  /**
   * Adds a job if, and only if, the transaction commits. If the job is a duplicate, the transaction
   * commits without adding it. If the queue is draining or full, the transaction fails with
   * `REJECTED`.
   *
   * A job with an `id` or a `unique` name costs a read, and the transaction runs again if that id
   * or name is taken or freed before the commit. Other jobs never cause a conflict.
   *
   * @returns The id of the job, and whether the commit adds it.
   * @throws `INVALID_VALUE` or `TOO_LARGE` for a bad value, and `TypeError` or `RangeError` for a
   * bad option.
   * @example
   * ```ts
   * await node.transaction(async (tx) => {
   *   await tx.open(Statuses).set(to, "registered");
   *   await tx.open(Mails).add({ to });
   * });
   * ```
   */
  add(value: Input, options?: JobOptions): Promise<AddResult>;
}

/** What one attempt of a transaction has added to one queue so far, which the data nodes do not know yet. */
interface QueueDraft {
  readonly ids: Set<Key>;
  /** The id of the job with each `unique` name. */
  readonly names: Map<Key, Key>;
  /** Settles when the latest call has its answer. */
  latest: Promise<unknown>;
}

const drafts = new WeakMap<TransactionExecutor, Map<string, QueueDraft>>();

/** Creates the handle of a queue for one attempt of a transaction. */
export function createTransactionQueue<Input>(
  transaction: TransactionExecutor,
  client: KeyspaceClient,
  queue: CollectionRef,
  format: JobFormat<unknown, unknown>,
): TransactionQueue<Input> {
  /** Predicts what the commit does with a job, and makes the commit depend on the prediction. */
  async function predict(job: NewJob, draft: QueueDraft): Promise<AddResult> {
    const { id, unique, replace } = job;
    const [stored] = await Promise.all([
      replace ? undefined : transaction.readLatest(call(queue, findOriginal, { id, unique })),
      // The commit adds the jobs in the order of the calls, whichever read is answered first.
      draft.latest,
    ]);
    if (!replace) {
      const check = call(queue, checkOriginals, [{ id, unique, original: stored }]);
      transaction.require(check, queueLimits.batchJobs);
      const original = draft.ids.has(id) ? id : (stored ?? (unique && draft.names.get(unique)));
      if (original !== undefined) return { id: decodeJobId(original), isNew: false };
    }
    draft.ids.add(id);
    if (unique !== undefined) draft.names.set(unique, id);
    return { id: decodeJobId(id), isNew: true };
  }

  return {
    add: async (value, options) => {
      checkOptions("add()", options, jobOptions);
      const job = format.newJob(value, options, client.context);
      const id = decodeJobId(job.id);
      const span = client.context.tracer?.start(format.spans.addInTransaction);
      span?.set(jobIdAttribute, id);
      const adding = call(queue, addManyJobs, [withSpanContext(job, span)]);
      inSpan(span, () => transaction.defer(adding, queueLimits.batchJobs));
      if (options?.id === undefined && job.unique === undefined) return { id, isNew: true };
      const draft = draftOf(transaction, queue);
      const result = predict(job, draft);
      draft.latest = result;
      return result;
    },
  };
}

function draftOf(transaction: TransactionExecutor, { name }: CollectionRef): QueueDraft {
  const ofQueues = drafts.get(transaction) ?? new Map<string, QueueDraft>();
  drafts.set(transaction, ofQueues);
  const draft = ofQueues.get(name) ?? {
    ids: new Set(),
    names: new Map(),
    latest: Promise.resolve(),
  };
  ofQueues.set(name, draft);
  return draft;
}
