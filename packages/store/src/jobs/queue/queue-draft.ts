import { MosaikError } from "@mosaik/primitives";
import type { TransactionExecutor } from "../../client/definition.ts";
import { type Call, type CollectionRef, call } from "../../engine/operation.ts";
import type { Key } from "../../engine/table.ts";
import type { AddResult } from "./job.ts";
import { decodeJobId } from "./job-format.ts";
import { queueLimits } from "./operations/limits.ts";
import { checkOriginals, findOriginal } from "./operations/records/duplicates.ts";
import type { NewJob } from "./operations/transitions/adding.ts";

/** Adds a condition that the commit checks right before it adds a job. */
type AddCondition = (condition: Call) => void;

/** What the data nodes have said about the id and the `unique` name of a job. */
interface Lookup {
  readonly id: Key;
  readonly unique: Key | undefined;
  readonly original: Key | undefined;
}

/** The drafts of one attempt. */
interface Drafts {
  readonly byQueue: Map<string, QueueDraft>;
  /** Whether it has cancelled a job. That also ends the job's children, which may be in any queue. */
  hasCancelled: boolean;
}

const draftsOfAttempts = new WeakMap<TransactionExecutor, Drafts>();

/** How many of the signalled jobs an error names. */
const namedJobsMax = 5;

/** What one attempt of a transaction has done to one queue so far, which the data nodes do not know yet. */
export class QueueDraft {
  readonly #transaction: TransactionExecutor;
  readonly #queue: CollectionRef;
  readonly #drafts: Drafts;
  readonly #ids = new Set<Key>();
  /** The id of the job with each `unique` name. */
  readonly #names = new Map<Key, Key>();
  readonly #cancelled = new Set<Key>();
  readonly #signalled = new Set<string>();
  readonly #lookups: Lookup[] = [];
  /** Whether a prediction rests on what a cancel will do. */
  #dependsOnCancel = false;
  /** Settles when the latest call has its answer. */
  #latest: Promise<unknown> = Promise.resolve();

  static of(transaction: TransactionExecutor, queue: CollectionRef): QueueDraft {
    const drafts = draftsOfAttempts.get(transaction) ?? { byQueue: new Map(), hasCancelled: false };
    draftsOfAttempts.set(transaction, drafts);
    const draft = drafts.byQueue.get(queue.name) ?? new QueueDraft(transaction, queue, drafts);
    drafts.byQueue.set(queue.name, draft);
    return draft;
  }

  private constructor(transaction: TransactionExecutor, queue: CollectionRef, drafts: Drafts) {
    this.#transaction = transaction;
    this.#queue = queue;
    this.#drafts = drafts;
    transaction.explainRefusal((error) => this.#explain(error));
  }

  /** Leaves the adding of a job with an id or a name to the commit. Pass the result to {@link predict}. */
  defer(adding: Call): AddCondition | undefined {
    if (this.#drafts.hasCancelled) return this.#transaction.deferWithCondition(adding);
    this.#transaction.defer(adding, queueLimits.batchJobs);
    return undefined;
  }

  /** Predicts what the commit does with a job, and makes the commit depend on the prediction. */
  predict(job: NewJob, addCondition: AddCondition | undefined): Promise<AddResult> {
    const result = this.#predict(job, addCondition);
    this.#latest = result;
    return result;
  }

  noteSignal(id: string): void {
    this.#signalled.add(id);
  }

  noteCancel(id: Key): void {
    this.#drafts.hasCancelled = true;
    this.#latest = this.#latest.then(() => {
      this.#cancelled.add(id);
      for (const [name, holder] of this.#names) if (holder === id) this.#names.delete(name);
    });
    // The earlier call reports its own failure.
    this.#latest.catch(() => {});
  }

  async #predict(job: NewJob, addCondition: AddCondition | undefined): Promise<AddResult> {
    const { id, unique, replace } = job;
    const [stored] = await Promise.all([
      replace ? undefined : this.#findOriginal(job),
      // The commit adds the jobs in the order of the calls, whichever read is answered first.
      this.#latest,
    ]);
    if (!replace) {
      const lookup = { id, unique, original: stored };
      this.#lookups.push(lookup);
      this.#transaction.require(call(this.#queue, checkOriginals, [lookup]), queueLimits.batchJobs);
      // A cancelled job usually keeps its id and frees its name. Only the commit can tell whether this one does.
      const isFreed = stored !== undefined && stored !== id && this.#cancelled.has(stored);
      const holder = (isFreed ? undefined : stored) ?? (unique && this.#names.get(unique));
      const original = this.#ids.has(id) ? id : holder;
      if (addCondition !== undefined) {
        this.#dependsOnCancel = true;
        addCondition(call(this.#queue, checkOriginals, [{ id, unique, original }]));
      }
      if (original !== undefined) return { id: decodeJobId(original), isNew: false };
    }
    this.#ids.add(id);
    this.#cancelled.delete(id);
    if (unique !== undefined) this.#names.set(unique, id);
    return { id: decodeJobId(id), isNew: true };
  }

  #findOriginal({ id, unique }: Pick<NewJob, "id" | "unique">): Promise<Key | undefined> {
    return this.#transaction.readLatest(call(this.#queue, findOriginal, { id, unique }));
  }

  async #explain(error: MosaikError): Promise<MosaikError | undefined> {
    if (error.data["collection"] !== this.#queue.name) return undefined;
    if (error.code === "CONFLICT") return this.#explainConflict(error);
    const isOfSignal =
      error.code === "NOT_FOUND" ||
      (error.code === "REJECTED" && ["ended", "replacing"].includes(String(error.data["reason"])));
    if (!isOfSignal || this.#signalled.size === 0) return undefined;
    // The refusal does not say which call it is about.
    const ids = [...this.#signalled];
    const named = ids.slice(0, namedJobsMax).map((id) => JSON.stringify(id));
    const message =
      `${error.message}. The transaction has signalled ${named.join(", ")}${ids.length > namedJobsMax ? " and others" : ""}, ` +
      "and has written nothing. If it should commit without the signal, call queue.signal() after it";
    const data = {
      ...error.data,
      queue: this.#queue.name,
      ...(ids.length === 1 && { id: ids[0] }),
    };
    return new MosaikError(error.code, message, { data, cause: error });
  }

  /** If nobody else has taken or freed an id or a name, a prediction about a cancel was wrong, and would be so again. */
  async #explainConflict(cause: MosaikError): Promise<MosaikError | undefined> {
    if (!this.#dependsOnCancel) return undefined;
    const originals = await Promise.all(this.#lookups.map((lookup) => this.#findOriginal(lookup)));
    if (this.#lookups.some(({ original }, at) => original !== originals[at])) return undefined;
    const { name } = this.#queue;
    const message =
      `collection "${name}": the transaction adds a job after cancel(), which has not had the usual effect on the id or ` +
      "the unique name of that job, as when the cancelled job has steps to undo. Nothing was written. Cancel the job " +
      "first, and add the new job when it has ended";
    const data = { collection: name, reason: "cancelling" };
    return new MosaikError("REJECTED", message, { data, cause });
  }
}
