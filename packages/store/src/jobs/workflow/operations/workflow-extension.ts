import type { Key } from "../../../engine/table.ts";
import type { QueueExtension, Suspension } from "../../queue/operations/extension.ts";
import { noteDiscardedSignals } from "../../queue/operations/records/duplicates.ts";
import {
  hasEnded,
  type JobRecord,
  type JobState,
} from "../../queue/operations/records/job-record.ts";
import type { QueueWrite } from "../../queue/operations/transitions/queue-write.ts";
import { applyCompensations } from "./compensation.ts";
import { Family } from "./family.ts";
import { type Leftovers, leftoversOf, settleOwedSignals, warnOfSignals } from "./leftovers.ts";
import { StepWriter } from "./step-writer.ts";

/** What turns the jobs of a queue into workflows: steps, waits, children and compensations. */
export class WorkflowExtension implements QueueExtension {
  readonly stepWriter: StepWriter;
  readonly family: Family;
  /** The signals that stay with the jobs whose handlers have returned in this write. */
  readonly leftovers: Leftovers[] = [];
  readonly #queue: QueueWrite;

  constructor(queue: QueueWrite) {
    this.#queue = queue;
    this.stepWriter = new StepWriter(queue.table, queue.context, queue);
    this.family = new Family(queue, this.stepWriter, familyOf);
  }

  /** A job that has steps to undo waits for the runs that undo them, instead of ending. */
  redirect(job: JobRecord, id: Key): JobRecord {
    if (job.flow === null || !hasEnded(job.state)) return job;
    const queue = this.#queue;
    const undone = applyCompensations(queue.table, job, queue.context.now);
    const ended = undone.state === "completed" ? settleOwedSignals(queue, id, undone) : undone;
    if (undone.state === "completed" && job.flow.signals > 0 && ended.successorIn === 0)
      this.leftovers.push(leftoversOf(queue, id, ended));
    return ended;
  }

  moved(
    _before: JobRecord | undefined,
    job: JobRecord,
    intended: JobState | "uncompensated",
    id: Key,
  ): void {
    if (job.flow === null) return;
    if ((job.state === "failed" || job.state === "cancelled") && job.successorIn === 0)
      warnOfSignals(this.#queue, id, job, "kept");
    if (hasEnded(job.state)) this.family.ended(job);
    // The children are cancelled at once, even if the job ends only after its compensations.
    const hasGivenUp = intended === "failed" || intended === "cancelled";
    if (hasGivenUp && job.state !== "completed") this.family.cancelChildren(job);
  }

  removed(job: JobRecord, how: "removed" | "replaced", id: Key): void {
    if (job.flow === null) return;
    // A job that had ended before it was replaced has listed its signals, and they were not meant for the new job.
    const isContinued = how === "replaced" && (job.successorIn > 0 || !hasEnded(job.state));
    if (isContinued) this.stepWriter.carryOver(id, job);
    else {
      warnOfSignals(this.#queue, id, job, "deleted");
      if (job.state !== "completed" && job.flow.inbox !== 0)
        noteDiscardedSignals(this.#queue.table, this.#queue.context, id);
      this.stepWriter.discard(job);
    }
    this.family.gone(job, how);
  }

  retrying(job: JobRecord): void {
    if (job.flow?.ending === null) this.family.keepChildren(job);
  }

  isAboutToBeCancelled(job: JobRecord): boolean {
    return job.flow?.hasParent === true && this.family.isAboutToBeCancelled(job);
  }

  suspend(id: Key, suspension: Suspension): void {
    this.stepWriter.suspend(id, suspension);
  }

  promote(id: Key, job: JobRecord): boolean {
    if (this.stepWriter.endBackoffs(id)) return true;
    if (job.state !== "sleeping") return false;
    // A new release may no longer have the wait in which the job sleeps, and only a run can find that out.
    this.stepWriter.wake(id);
    return true;
  }
}

/** The steps, waits and signals of the jobs of a queue. */
export function stepWriterOf(queue: QueueWrite): StepWriter {
  return queue.extension(WorkflowExtension).stepWriter;
}

/** The signals that jobs have left in this write, for their worker to log. */
export function leftoversIn(queue: QueueWrite): readonly Leftovers[] {
  return queue.extension(WorkflowExtension).leftovers;
}

/** The parents and children of the jobs of a queue. */
export function familyOf(queue: QueueWrite): Family {
  return queue.extension(WorkflowExtension).family;
}
