import type { MeterScope, Span } from "@mosaik/primitives";
import type { Postponement } from "@mosaik/primitives/internal";
import type { KeyspaceClient } from "../../../client/client.ts";
import type { RunScope } from "../../../client/run-scope.ts";
import type { CollectionRef } from "../../../engine/operation.ts";
import type { Key } from "../../../engine/table.ts";
import type { JobSettings } from "../../queue/operations/records/job-record.ts";
import type { StepLog } from "../step-log.ts";

/** What the classes in this folder need to know about their run. */
export interface StepsInit {
  readonly client: KeyspaceClient;
  readonly meter: MeterScope;
  readonly queue: CollectionRef;
  readonly stepLog: StepLog;
  /** The id of the job, and its encoded form. */
  readonly id: string;
  readonly key: Key;
  readonly scope: RunScope;
  /** The number of the job's step log. No other job of the key space has it. */
  readonly stepLogNumber: number;
  readonly settings: JobSettings;
  /** Whether the job is handed over after each step, so that a test finds code that is unsafe to replay. */
  readonly replaysEveryStep: boolean;
  /** The token and the span of the run. They change whenever a suspended run is resumed. */
  token(): number;
  span(): Span | undefined;
  /** Resolves when an error that has just been thrown can be judged. See `WorkerCircuit.untilVerdict`. */
  untilVerdict(): Promise<void>;
  /** How long a step waits if what it has thrown costs no attempt. */
  postponementFor(thrown: unknown, step: string): Postponement | undefined;
  attemptSucceeded(step: string): void;
  /** An attempt has thrown or timed out. A postponement or a permanent error is an answer, and is not reported here. */
  attemptFailed(step: string, isRetry: boolean, thrown: unknown): void;
  /** Whether the worker has failed so often in a row that a retry should run elsewhere. */
  isWorkerFailing(): boolean;
  /** An attempt of a step has timed out. `returned` resolves when its function has returned or thrown. */
  timedOut(step: string, returned: Promise<void>): void;
}
