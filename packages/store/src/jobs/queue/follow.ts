import { isMosaikError, type MosaikError } from "@mosaik/primitives";
import { abortable } from "@mosaik/primitives/internal";
import type { KeyspaceClient } from "../../client/client.ts";
import { readPatiently } from "../../client/patient-read.ts";
import { type CollectionRef, call } from "../../engine/operation.ts";
import type { Key } from "../../engine/table.ts";
import type { Change } from "../../engine/wire.ts";
import type { JobStatus } from "./job.ts";
import { decodeJobId, type JobFormat } from "./job-format.ts";
import { missingJob } from "./missing-job.ts";
import { getJobStatus, type StoredStatus } from "./operations/reads/reading.ts";
import { decodeWatchedJob, hasEnded } from "./operations/records/job-record.ts";
import { isOutputKey, queueKeys } from "./operations/records/queue-keys.ts";

/** Yields the status of one job until it has ended. Its cost does not depend on the traffic of the queue. */
export async function* followJob<Result>(
  client: KeyspaceClient,
  queue: CollectionRef,
  format: JobFormat<unknown, Result>,
  { id, mayComeLater }: { readonly id: Key; readonly mayComeLater: boolean },
  signal: AbortSignal,
): AsyncGenerator<JobStatus<Result> | undefined> {
  let last: StoredStatus | "absent" | undefined;
  try {
    for (;;) {
      const reading = call(queue, getJobStatus, id);
      const { output, point } = await readPatiently(client, reading, { signal });
      using changes = new LatestChange(client, queue, id, point.version, signal);
      let news: JobUpdate =
        output.job ?? (mayComeLater && !output.wasRemoved ? "absent" : "removed");
      for (; news !== "missed"; news = await changes.next()) {
        if (news === "removed" || (news === "absent" && typeof last === "object"))
          throw missingJob(queue.name, decodeJobId(id));
        const isNew = last === undefined || versionOf(news) !== versionOf(last);
        last = news;
        if (isNew) yield news === "absent" ? undefined : format.status({ id, ...news });
        if (isFinal(news)) return;
      }
    }
  } catch (error) {
    if (!isMosaikError(error, "CLOSED")) throw error;
  }
}

/** What is known of a job. After `missed`, it has to be read again. */
type JobUpdate = StoredStatus | "absent" | "removed" | "missed";

function versionOf(job: StoredStatus | "absent"): number {
  return job === "absent" ? 0 : job.version;
}

/** Whether the job has ended, and no replacement waits to take over its id. */
function isFinal(news: JobUpdate | undefined): boolean {
  return typeof news === "object" && hasEnded(news.record.state) && news.record.successorIn === 0;
}

/** Keeps the latest change of a job after a version, so a slow reader needs no buffer. */
class LatestChange implements Disposable {
  readonly #subscription: Disposable;
  readonly #signal: AbortSignal;
  #latest: JobUpdate | undefined;
  #error: MosaikError | undefined;
  #wake = (): void => {};

  constructor(
    client: KeyspaceClient,
    queue: CollectionRef,
    id: Key,
    after: number,
    signal: AbortSignal,
  ) {
    this.#signal = signal;
    this.#subscription = client.subscribe(
      queue,
      { prefix: queueKeys.job + id, after },
      {
        changes: (changes) => {
          for (const [at, change] of changes.entries()) this.#receive(change, changes[at - 1]);
        },
        resync: () => this.#note("missed"),
        failed: (error) => {
          this.#error = error;
          this.#wake();
        },
      },
    );
  }

  /** @throws the error with which the subscription has failed; the reason of the signal. */
  async next(): Promise<JobUpdate> {
    this.#signal.throwIfAborted();
    while (this.#latest === undefined) {
      if (this.#error !== undefined) throw this.#error;
      const { promise, resolve } = Promise.withResolvers<void>();
      this.#wake = resolve;
      await abortable(promise, this.#signal);
    }
    const news = this.#latest;
    this.#latest = undefined;
    return news;
  }

  [Symbol.dispose](): void {
    this.#subscription[Symbol.dispose]();
  }

  #receive(change: Change, previous: Change | undefined): void {
    if (change.kind !== "cleared" && isOutputKey(change.key)) return;
    if (change.kind !== "put") return this.#note("removed");
    const record = decodeWatchedJob(change.entry.value, previous);
    this.#note(record === undefined ? "missed" : { record, version: change.version });
  }

  #note(news: JobUpdate): void {
    // The reader must see how the job has ended, even if the retention removes it or its id is used again.
    if (isFinal(this.#latest) || this.#latest === "removed") return;
    this.#latest = news;
    this.#wake();
  }
}
