import type { MeterScope } from "@mosaik/primitives";
import { checkInteger, type OwnedWork } from "@mosaik/primitives/internal";
import type { KeyspaceClient } from "../../client/client.ts";
import type { CollectionRef } from "../../engine/operation.ts";
import type { Start } from "../../items/log-start.ts";
import { workerLeaseMsDefault, workerLeaseMsMax, workerLeaseMsMin } from "../config.ts";
import type { JobFormat } from "../queue/job-format.ts";
import { queueLimits } from "../queue/operations/limits.ts";
import type { BlockingRead } from "../queue/operations/reads/stalls.ts";
import type { JobSettings } from "../queue/operations/records/job-record.ts";
import type { StatedRules } from "../queue/operations/records/queue-head.ts";
import type { QueueSpans } from "../spans.ts";
import type { ThreadPool } from "../thread/thread-pool.ts";
import type { StepNames } from "../workflow/step-names.ts";
import type { JobHandler, WorkOptions } from "./worker-api.ts";

/** How the runs of a worker read their jobs, and encode what they report. */
export interface RunFormat<Value>
  extends Pick<JobFormat<Value, unknown>, "encodeResult" | "encodeProgress"> {
  readonly spans: Pick<QueueSpans, "process">;
  /** @throws `UNREADABLE_VALUE`. */
  decodeValue(bytes: Uint8Array, id: string, settings: JobSettings | null): Value;
  /** The part of a decoded value that the worker's events carry. Default: all of it. */
  eventValue?(value: Value): unknown;
}

/** What all runs of a worker share. */
export interface RunInit<Value> {
  readonly client: KeyspaceClient;
  /** Owns the metrics of the worker. */
  readonly meter: MeterScope;
  readonly queue: CollectionRef;
  readonly format: RunFormat<Value>;
  readonly handler: JobHandler<Value, unknown, string>;
  /** The settings of the definition. */
  readonly settings: JobSettings;
  readonly replaysEveryStep: boolean;
  /** Set if the handler is a workflow. */
  readonly stepNames?: StepNames | undefined;
  /** Set if a leadership owns the worker. */
  readonly owned: OwnedWork | undefined;
}

/** The settings of a worker. */
export interface WorkerInit<Value> extends Omit<RunInit<Value>, "meter" | "owned"> {
  readonly rules: StatedRules;
  readonly concurrency: number;
  readonly leaseMs: number;
  /** Closes the worker when it aborts. */
  readonly signal: AbortSignal | undefined;
  /** The threads in which the handler runs, if it is a module. The worker starts and closes them. */
  readonly threads: ThreadPool | undefined;
  /** Set if the queue is a consumer group: where that begins if it is new. Such a worker prefetches events. */
  readonly start?: Start;
  /** Set if the queue is a consumer group: the most events of one key that the worker takes together. */
  readonly keyBatchSize?: number;
  /** Set if the queue has a backlog beside its jobs, as a consumer group has. */
  readonly findBlocking?: BlockingRead;
  /** Is called when the worker has closed. */
  readonly onEnd?: () => void;
}

/** Checks the options that all workers have, and fills in their defaults. @throws `RangeError`. */
export function readWorkOptions({
  concurrency = 1,
  leaseMs = workerLeaseMsDefault,
  signal,
}: WorkOptions): Pick<WorkerInit<unknown>, "concurrency" | "leaseMs" | "signal"> {
  checkInteger("concurrency", concurrency, 1, queueLimits.concurrency);
  checkInteger("leaseMs", leaseMs, workerLeaseMsMin, workerLeaseMsMax);
  return { concurrency, leaseMs, signal };
}
