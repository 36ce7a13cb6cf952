import type { Key } from "../../engine/table.ts";
import type { JobAssignment } from "../queue/operations/records/mailbox.ts";
import type { Registration } from "./registration.ts";
import type { Run } from "./run.ts";

/** A job that was assigned to this worker, until its run ends or is suspended, or the job is given back. */
export class HeldJob<Value> {
  readonly registration: Registration;
  readonly key: Key;
  readonly attempt: number;
  /** The latest time at which its handler may start. */
  readonly startBy: number;
  /** Whether the queue may have been told that its handler starts. */
  isStartReported = false;
  #phase:
    | { readonly state: "assigned"; readonly waitingRun: Run<Value> | undefined }
    | { readonly state: "started"; readonly run: Run<Value> }
    | { readonly state: "released" };

  constructor(
    registration: Registration,
    assignment: JobAssignment,
    startBy: number,
    waitingRun: Run<Value> | undefined,
  ) {
    this.registration = registration;
    this.key = assignment.id;
    this.attempt = assignment.attempt;
    this.startBy = startBy;
    this.#phase = { state: "assigned", waitingRun };
  }

  /** The run that was parked for this job, and now waits for a slot. */
  get waitingRun(): Run<Value> | undefined {
    return this.#phase.state === "assigned" ? this.#phase.waitingRun : undefined;
  }

  /** The run that has started or resumed. */
  get run(): Run<Value> | undefined {
    return this.#phase.state === "started" ? this.#phase.run : undefined;
  }

  start(run: Run<Value>): void {
    this.#phase = { state: "started", run };
  }

  /** Lets go of the run, which is large. The tables that a `Map` has outgrown keep this object until a full collection. */
  release(): void {
    this.#phase = { state: "released" };
  }
}
