import { type CollectionRef, call, type KeyspaceClient } from "@mosaik/keyspace";
import { decodeJob, getJob, hasEnded, type JobRecord, queueKeys } from "@mosaik/keyspace/queue";
import { abortable, isMosaikError, MosaikError, sleep } from "@mosaik/primitives";
import { workerBackoff } from "./config.ts";
import { encodeJobId } from "./job-format.ts";

/** The job to wait for. `version` is one at which it existed. */
export interface AwaitedJob {
  readonly id: string;
  readonly version?: number | undefined;
}

/**
 * Waits until a job is completed, and returns its encoded result. It follows the changes of that job alone, so its cost
 * does not depend on the traffic of the queue.
 *
 * @throws `JOB_FAILED`, `JOB_CANCELLED`, `NOT_FOUND`, `CLOSED` or `DATA_LOST`; the reason of the signal.
 */
export async function waitForOutput(
  client: KeyspaceClient,
  queue: CollectionRef,
  { id, version }: AwaitedJob,
  signal: AbortSignal | undefined,
): Promise<Uint8Array | null> {
  const key = encodeJobId(id);
  const data = { queue: queue.name, id };

  /** Follows the job after a version, until it ends or `until` is reached. */
  const follow = (after: number, until: number): Promise<JobRecord | "gone" | "resync"> => {
    const { promise, resolve, reject } = Promise.withResolvers<JobRecord | "gone" | "resync">();
    const subscription = client.subscribe(
      queue,
      { prefix: queueKeys.job + key, after },
      {
        changes: (changes, reached) => {
          for (const change of changes) {
            // The write that added the job may first have removed an ended job with the same id.
            if (change.kind === "deleted" && change.version === version) continue;
            if (change.kind !== "put") return resolve("gone");
            const job = decodeJob(change.entry.value);
            if (hasEnded(job.state)) return resolve(job);
          }
          if (reached >= until) resolve("gone");
        },
        resync: () => resolve("resync"),
        failed: reject,
      },
    );
    return abortable(promise, signal).finally(() => subscription[Symbol.dispose]());
  };

  const read = async () => {
    for (;;) {
      try {
        return await client.read(call(queue, getJob, key), { signal });
      } catch (error) {
        // A job may take days, so its wait outlasts the times in which the data nodes are away.
        if (!isMosaikError(error) || !error.retryable) throw error;
        await sleep(client.context.clock, workerBackoff.longestMs, signal);
      }
    }
  };

  const end = async (): Promise<JobRecord | "gone"> => {
    for (;;) {
      const { output, point } = await read();
      const job = output && decodeJob(output.record);
      if (job === undefined || (version !== undefined && job.addedIn > version)) {
        // The job is gone, and another may have its id. The recent changes may still show how it has ended.
        const replayed = version ? await follow(version - 1, point.version) : "gone";
        return replayed === "resync" ? "gone" : replayed;
      }
      const followed = hasEnded(job.state)
        ? job
        : await follow(point.version, Number.POSITIVE_INFINITY);
      if (followed !== "resync") return followed;
    }
  };

  const job = await end();
  if (job === "gone") {
    const message =
      `the queue "${queue.name}" has no job "${id}". It was never added, it was removed, or it has ended too ` +
      "long ago for the queue's retention";
    throw new MosaikError("NOT_FOUND", message, { data });
  }
  if (job.state === "completed") return job.output;
  if (job.state === "cancelled") {
    throw new MosaikError("JOB_CANCELLED", `the job "${id}" in "${queue.name}" was cancelled`, {
      data,
    });
  }
  const message = `the job "${id}" in "${queue.name}" has failed: ${job.error.split("\n", 1)[0]}`;
  throw new MosaikError("JOB_FAILED", message, { data: { ...data, error: job.error } });
}
