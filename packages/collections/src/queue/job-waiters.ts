import { abortable, MosaikError } from "@mosaik/primitives";
import type { Collection } from "../collection.ts";
import type { Job } from "./job.ts";
import type { JobEvent } from "./job-machine.ts";

type AnyJob = Job<unknown>;
/** The part of a queue that {@link JobWaiters} reads. */
type Jobs = { get(key: string): AnyJob | undefined };
type Followed = Jobs & Pick<Collection<Jobs, JobEvent<AnyJob>>, "watch">;

/** The pending calls that wait for jobs of a queue. They share one watch, which runs only while there are any. */
export class JobWaiters {
  readonly #queue: Followed;
  readonly #pending = new Map<string, PromiseWithResolvers<unknown>>();
  #isFollowing = false;

  constructor(queue: Followed) {
    this.#queue = queue;
  }

  /** Resolves to the result of a job. @throws MosaikError as `waitFor` does. */
  wait(key: string, signal: AbortSignal | undefined): Promise<unknown> {
    let pending = this.#pending.get(key);
    if (pending === undefined) {
      pending = Promise.withResolvers();
      pending.promise.catch(() => {}); // all that wait for it may have aborted
      this.#pending.set(key, pending);
      this.#settle(key, this.#queue.get(key));
      if (this.#pending.size > 0 && !this.#isFollowing) void this.#follow();
    }
    return signal === undefined ? pending.promise : abortable(pending.promise, signal);
  }

  async #follow(): Promise<void> {
    this.#isFollowing = true;
    let reason: unknown = new MosaikError("CLOSED", "the queue was closed on this node");
    try {
      for await (const event of this.#queue.watch()) {
        if (event.kind === "resync")
          for (const key of [...this.#pending.keys()]) this.#settle(key, event.view.get(key));
        else
          for (const change of event.changes)
            if (change.kind === "set") this.#settle(change.job.key, change.job);
            else if (change.kind === "removed") this.#settle(change.job.key, undefined);
        if (this.#pending.size === 0) break;
      }
    } catch (error) {
      reason = error;
    }
    this.#isFollowing = false;
    for (const { reject } of this.#pending.values()) reject(reason);
    this.#pending.clear();
  }

  #settle(key: string, job: AnyJob | undefined): void {
    const pending = this.#pending.get(key);
    if (pending === undefined || (job && job.state !== "completed" && job.state !== "failed"))
      return;
    this.#pending.delete(key);
    if (job === undefined) {
      const message = `the queue has no job "${key}": it never had, or the job was removed`;
      pending.reject(new MosaikError("NOT_FOUND", message, { data: { key } }));
    } else if (job.state === "completed") pending.resolve(job.result);
    else {
      const { error, attempt } = job;
      const message = `the job "${key}" has failed: ${error.split("\n", 1)[0]}`;
      pending.reject(new MosaikError("JOB_FAILED", message, { data: { key, attempt, error } }));
    }
  }
}
