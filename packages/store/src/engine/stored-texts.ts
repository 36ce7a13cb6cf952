// The texts that the state machine itself writes into the data, such as the error of a job whose worker has crashed.
// Unlike the message of a refusal, they are rules: they count against quotas, dead letters are grouped by them, and
// they become the values of failure notices and the history of workflows. So another wording needs a new level, and
// the recorded logs hold each of them. An operation must store no sentence that is not in this file.

/** The notice for the holder of a lease that has run out. */
export const leaseEndedText = "the data nodes have ended it";

/** The title of the dead letters that have no group of their own. */
export const otherErrorsText = "other errors";

/** The error of an attempt whose worker has lost its lease. */
export const lostRunText =
  "the run was lost, because its worker crashed, was cut off, or was blocked for longer than its leaseMs";

/** The error of a job that has lost too many workers. */
export function lostWorkersText(losses: number): string {
  return (
    `the job has lost its worker ${losses} times. It may be crashing the process, or blocking the event loop for ` +
    "longer than the worker's leaseMs"
  );
}

/** The error of an interrupted job that must not run again by itself. */
export function interruptedText(cause: "released" | "moved" | "expired" | "lost"): string {
  const because = {
    released: "its worker was shut down",
    moved: "its worker lost its lease while the queue was being moved",
    expired: "its worker lost its lease, as after a crash, a partition or a blocked event loop",
    lost: "its worker crashed, or the lease of its worker was ended",
  }[cause];
  return (
    `the run was interrupted, because ${because}. The job has interrupted: "fail", so check what it ` +
    "has done before you retry it"
  );
}

/** The error of a workflow that has failed during its compensations. */
export function notUndoneText(error: string): string {
  return `${error}. Not all of its steps were undone`;
}

/** The error of a job that all workers have declined for too long. */
export function declinedText(
  days: number,
  isCompensating: boolean,
  reason: string | undefined,
): string {
  return (
    `no worker could run the job for ${days} days` +
    `${isCompensating ? ", so not all of its steps were undone" : ""}. ` +
    `Retrying it continues where it has stopped. The last reason was: ${reason}`
  );
}

/** The error of a job that has missed its deadline. */
export function overdueText(totalTimeoutMs: number | undefined, state: string): string {
  return `the job did not end within its totalTimeoutMs of ${totalTimeoutMs} ms, and was ${state} at the deadline`;
}

/** The error of a job that was started for leftover signals, and has received none. */
export const tookNoSignalText: string =
  "the job was started for the signals that the previous job with its id had left, but has returned without " +
  "receiving any; it keeps them, and steps() lists them, so deploy a handler that waits for them and retry the job, " +
  "or remove it";

/** What a parent is told about a child that somebody has ended. */
export function childEndedText(how: string): string {
  return `the child was ${how}`;
}

/** What a parent is told about a child whose queue is gone. */
export const childDroppedText = "the queue of the child was dropped";

/** What a parent is told about a child whose result it cannot store. */
export function childTooLargeText(bytesMax: number): string {
  return (
    `the child has completed, but with its result the steps of the parent would exceed ${bytesMax} ` +
    "bytes; let children return references in place of large results"
  );
}
