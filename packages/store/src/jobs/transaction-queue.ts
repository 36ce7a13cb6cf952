import { checkOptions, inSpan } from "@mosaik/primitives/internal";
import type { KeyspaceClient } from "../client/client.ts";
import type { TransactionExecutor } from "../client/definition.ts";
import { type CollectionRef, call } from "../engine/operation.ts";
import { withSpanContext } from "../items/span-context.ts";
import type { AddResult, JobOptions, JobOrId } from "./queue/job.ts";
import {
  decodeJobId,
  encodeIdToChange,
  encodeJobId,
  idOfJob,
  type JobFormat,
  jobOptions,
} from "./queue/job-format.ts";
import { queueLimits } from "./queue/operations/limits.ts";
import { addManyJobs } from "./queue/operations/transitions/adding.ts";
import { cancelJobs } from "./queue/operations/transitions/managing.ts";
import { QueueDraft } from "./queue/queue-draft.ts";
import { jobIdAttribute } from "./spans.ts";
import { encodeSignal, type SignalDefinition } from "./workflow/define-signal.ts";
import { signalJob } from "./workflow/operations/step-operations.ts";
import type { SendSignalOptions } from "./workflow/step-api.ts";

/** A queue inside a transaction, as returned by `tx.open`. The commit carries out its calls in their order. */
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
  /**
   * Sends a signal to a job if, and only if, the transaction commits. The arguments are those of `queue.signal`, and the
   * node needs the grant `manage:queue:NAME`. The job may be one that the transaction has added, or the job that runs it.
   *
   * This call returns nothing, because only the commit finds the job. If the transaction commits, the signal is stored,
   * or was stored earlier with the same `options.id`. Otherwise **the whole transaction fails**, and writes nothing:
   *
   * - with `NOT_FOUND` if the queue has no such job.
   * - with `REJECTED` if the job has ended or is `compensating`, where `queue.signal` returns false. `data.reason` is
   *   then `ended`, or `replacing` if a replacement waits for the id.
   * - with `REJECTED` and the reason `full` or `discarded` where `queue.signal` throws that.
   *
   * Catch these errors around the transaction, not in its callback. A signal never causes a conflict.
   *
   * @throws `INVALID_VALUE` or `TOO_LARGE` for a bad value, and `TypeError` or `RangeError` for a bad argument.
   * @example
   * ```ts
   * const Shipments = defineQueue("shipments", { schema: z.string() });
   * const Payments = defineMap("payments", { schema: z.int() });
   * const Paid = defineSignal("paid", { schema: z.int() });
   * await (await node.open(Shipments)).add("tea", { id: "order-7" });
   *
   * await node.transaction(async (tx) => {
   *   await tx.open(Payments).set("order-7", 900);
   *   await tx.open(Shipments).signal("order-7", Paid, 900);
   * });
   * ```
   */
  signal<SignalValue = unknown, SignalInput = unknown>(
    job: JobOrId,
    signal: SignalDefinition<SignalValue, SignalInput> | string,
    value: NoInfer<SignalInput>,
    options?: Pick<SendSignalOptions, "id">,
  ): Promise<void>;
  /**
   * Cancels a job as `queue.cancel` does if, and only if, the transaction commits. The node needs the grant
   * `manage:queue:NAME`. It never causes a conflict.
   *
   * If the job has ended, is `compensating` or does not exist, the transaction commits all the same. This call returns
   * nothing, so **a commit does not mean that the job has not done its work**. `queue.get` tells afterwards how it has
   * ended. If your writes depend on that, as a refund does, let the job record its work with `run.transaction` or
   * `step.transaction`, and read that record here: a run cannot commit once its job is cancelled.
   *
   * A job may cancel itself. Its transaction commits, and `run.signal` aborts a moment later. After a `step.transaction`,
   * that step counts as completed, so it is compensated, and no later step runs.
   *
   * A later {@link add} of the transaction can take the `unique` name of the job. If the name stays taken, as by a job that
   * has steps to undo, the transaction fails with `REJECTED`. To use the id again, pass `replace: true`.
   *
   * @throws `TypeError` or `RangeError` for a bad id.
   * @example
   * ```ts
   * await node.transaction(async (tx) => {
   *   await tx.open(Statuses).set(to, "confirmed");
   *   await tx.open(Mails).cancel(`reminder:${to}`);
   * });
   * ```
   */
  cancel(id: string): Promise<void>;
}

/** Creates the handle of a queue for one attempt of a transaction. */
export function createTransactionQueue<Input>(
  transaction: TransactionExecutor,
  client: KeyspaceClient,
  queue: CollectionRef,
  format: JobFormat<unknown, unknown>,
): TransactionQueue<Input> {
  return {
    add: async (value, options) => {
      checkOptions("add()", options, jobOptions);
      const job = format.newJob(value, options, client.context);
      const id = decodeJobId(job.id);
      const span = client.context.tracer?.start(format.spans.addInTransaction);
      span?.set(jobIdAttribute, id);
      const adding = call(queue, addManyJobs, [withSpanContext(job, span)]);
      if (options?.id !== undefined || job.unique !== undefined) {
        const draft = QueueDraft.of(transaction, queue);
        return draft.predict(
          job,
          inSpan(span, () => draft.defer(adding)),
        );
      }
      inSpan(span, () => transaction.defer(adding, queueLimits.batchJobs));
      return { id, isNew: true };
    },
    signal: async (job, signal, value, options) => {
      checkOptions("signal()", options, { id: true });
      const id = idOfJob(job);
      const sent = encodeSignal("signal()", queue.name, id, signal, value, options);
      transaction.defer(call(queue, signalJob, { id: encodeJobId(id), ...sent }));
      QueueDraft.of(transaction, queue).noteSignal(id);
    },
    cancel: async (id) => {
      const key = encodeIdToChange("cancel()", id);
      transaction.defer(call(queue, cancelJobs, { ids: [key] }));
      QueueDraft.of(transaction, queue).noteCancel(key);
    },
  };
}
