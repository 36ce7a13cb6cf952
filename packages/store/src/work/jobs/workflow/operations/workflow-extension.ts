import type { Key } from "../../../../engine/table.ts";
import type { QueueExtension, Suspension } from "../../queue/operations/extension.ts";
import { hasEnded, type JobRecord, type JobState } from "../../queue/operations/job-record.ts";
import type { QueueWrite } from "../../queue/operations/queue-write.ts";
import { applyCompensations } from "./compensation.ts";
import { Family } from "./family.ts";
import { StepLogs } from "./step-logs.ts";

/** What turns the jobs of a queue into workflows: steps, waits, children and compensations. */
export class WorkflowExtension implements QueueExtension {
  readonly stepLogs: StepLogs;
  readonly family: Family;
  readonly #queue: QueueWrite;

  constructor(queue: QueueWrite) {
    this.#queue = queue;
    this.stepLogs = new StepLogs(queue.table, queue.context, queue);
    this.family = new Family(queue, this.stepLogs, familyOf);
  }

  /** A job that has steps to undo waits for the runs that undo them, instead of ending. */
  redirect(job: JobRecord): JobRecord {
    if (job.flow === null || !hasEnded(job.state)) return job;
    return applyCompensations(this.#queue.table, job, this.#queue.context.now);
  }

  moved(_before: JobRecord | undefined, job: JobRecord, intended: JobState | "shelved"): void {
    if (job.flow === null) return;
    if (hasEnded(job.state)) this.family.ended(job);
    // The children are cancelled at once, even if the job ends only after its compensations.
    const hasGivenUp = intended === "failed" || intended === "cancelled";
    if (hasGivenUp && job.state !== "completed") this.family.cancelChildren(job);
  }

  removed(job: JobRecord, how: "removed" | "replaced"): void {
    if (job.flow === null) return;
    this.stepLogs.discard(job);
    this.family.gone(job, how);
  }

  retrying(job: JobRecord): void {
    if (job.flow?.ending === null) this.family.keepChildren(job);
  }

  isDoomed(job: JobRecord): boolean {
    return job.flow?.hasParent === true && this.family.isDoomed(job);
  }

  suspend(id: Key, suspension: Suspension): void {
    this.stepLogs.suspend(id, suspension);
  }

  promote(id: Key, job: JobRecord): boolean {
    if (this.stepLogs.endBackoffs(id)) return true;
    if (job.state !== "sleeping") return false;
    // A new release may no longer have the wait in which the job sleeps, and only a run can find that out.
    this.stepLogs.wake(id);
    return true;
  }
}

/** The steps, waits and signals of the jobs of a queue. */
export function stepLogsOf(queue: QueueWrite): StepLogs {
  return queue.extension(WorkflowExtension).stepLogs;
}

/** The parents and children of the jobs of a queue. */
export function familyOf(queue: QueueWrite): Family {
  return queue.extension(WorkflowExtension).family;
}
