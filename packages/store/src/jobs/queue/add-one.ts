import { isMosaikError } from "@mosaik/primitives";
import type { KeyspaceClient } from "../../client/client.ts";
import { waitOutOutage } from "../../client/patience.ts";
import { gatheredBytesMax } from "../../config.ts";
import { type CollectionRef, call } from "../../engine/operation.ts";
import { getJob, type StoredJob } from "./operations/reads/reading.ts";
import {
  type AddReceipt,
  addSingleJobs,
  type NewJob,
  scheduleNameIn,
} from "./operations/transitions/adding.ts";
import type { Original } from "./operations/transitions/originals.ts";

/**
 * Adds a job, or resolves with the job that was there first. If it can, the job shares a write with the others of its
 * turn. Only that first write can add it, so the order of the calls is kept.
 */
export async function addOne(
  client: KeyspaceClient,
  queue: CollectionRef,
  job: NewJob,
  signal: AbortSignal | undefined,
): Promise<AddReceipt | StoredJob> {
  const isShared = signal === undefined && canShare(job);
  const hasName = job.opensWindow === true || job.unique !== undefined;
  const knownVersion = hasName ? client.at(queue).version : 0;
  let output: AddReceipt | Original;
  try {
    output = await (isShared
      ? client.runGathered(queue, addSingleJobs, job, sizeOf(job))
      : client.runAlone(queue, addSingleJobs, job, { signal }));
  } catch (error) {
    const lacksRoom = isMosaikError(error, "REJECTED") || isMosaikError(error, "QUOTA_EXCEEDED");
    if (!isShared || !hasName || !lacksRoom) throw error;
    // A duplicate needs no room, so it may have been refused only for the other jobs of its write. Without any
    // capacity, this write can find its original, but cannot add it behind later jobs.
    const finding = client.runAlone(queue, addSingleJobs, { ...job, capacity: 0 });
    output = await finding.catch(() => Promise.reject(error));
    // A later call may have added the job that was found, and must not overtake this one.
    if ("existing" in output && output.existing.record.addedIn > knownVersion) throw error;
  }
  if (!("existing" in output)) return output;
  const { existing, omits } = output;
  if (omits === "contents") {
    const whole = await waitOutOutage(client, signal, () =>
      client.run(call(queue, getJob, existing.id)),
    );
    // Otherwise the original has just been removed, and is returned like any other that is gone.
    if (whole?.record.addedIn === existing.record.addedIn) return whole;
  }
  return omits === "nothing" ? existing : { ...existing, value: job.value };
}

/** The approximate size of a job in a write, in bytes. */
export function sizeOf({ id, key, unique, value, trace }: NewJob): number {
  return (
    id.length +
    (unique?.length ?? 0) +
    (key?.length ?? 0) +
    value.byteLength +
    (trace?.byteLength ?? 0)
  );
}

/** A job that can be refused for a reason of its own would take the other jobs of its write with it. */
function canShare(job: NewJob): boolean {
  return (
    job.replace !== true &&
    job.capacity === undefined &&
    sizeOf(job) <= gatheredBytesMax &&
    scheduleNameIn(job.id) === undefined
  );
}
