import { MosaikError } from "@mosaik/primitives";
import type { KeyspaceClient } from "../../client/client.ts";
import { readPatiently } from "../../client/patient-read.ts";
import { type CollectionRef, call } from "../../engine/operation.ts";
import { withoutStacks } from "../error-stack.ts";
import { firstLine } from "../failure.ts";
import { type End, JobEnds } from "./job-ends.ts";
import { encodeJobId } from "./job-format.ts";
import { missingJob } from "./missing-job.ts";
import { getJob } from "./operations/reads/reading.ts";
import { hasEnded } from "./operations/records/job-record.ts";
import { isLatestAt } from "./operations/records/successors.ts";

/** The job to wait for. `version` is any version at which the job existed. */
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

  const end = async (): Promise<End> => {
    for (;;) {
      // The subscription comes first. The read may wait behind thousands of others, and by then the retention may have
      // removed the job, and the data node may have forgotten how it ended.
      using live = new JobEnds(client, queue, key, undefined);
      // A job may take days, so the wait must outlast outages of the data nodes.
      const { output, point } = await readPatiently(client, call(queue, getJob, key), { signal });
      const job = output?.record;
      if (job !== undefined && (version === undefined || job.addedIn <= version)) {
        const existedAt = version ?? point.version;
        if (hasEnded(job.state) && isLatestAt(job, existedAt)) return job;
        await live.until(() => live.firstAfter(point.version, existedAt) !== undefined, signal);
        const next = live.firstAfter(point.version, existedAt);
        if (next !== undefined) return next;
        continue; // changes were missed
      }
      // The job is gone, and another may have its id. The recent changes may still show how it has ended.
      if (!version) return "gone";
      const seen = live.endOf(version);
      if (seen !== undefined) return seen;
      using replay = new JobEnds(client, queue, key, version - 1);
      await replay.until(() => replay.reached >= point.version, signal);
      return replay.endOf(version) ?? live.endOf(version) ?? "gone";
    }
  };

  const job = await end();
  if (job === "gone") throw missingJob(queue.name, id);
  if (job.state === "completed") return job.output;
  if (job.state === "cancelled") {
    throw new MosaikError("JOB_CANCELLED", `the job "${id}" in "${queue.name}" was cancelled`, {
      data,
    });
  }
  const message = `the job "${id}" in "${queue.name}" has failed: ${firstLine(job.error)}`;
  throw new MosaikError("JOB_FAILED", message, {
    data: { ...data, error: withoutStacks(job.error) },
  });
}
