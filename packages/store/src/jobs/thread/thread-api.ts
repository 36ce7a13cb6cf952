import type { JobRun, WorkOptions } from "../worker/worker-api.ts";

/**
 * The second argument of a handler that runs in a worker thread. It has no steps and no
 * transactions, because the thread has no node. If a workflow needs a thread, start a child job in
 * the queue of that thread.
 *
 * When `signal` aborts, the handler has half a second to clean up, for example to kill a child
 * process. Its thread is then terminated. A value that `progress` cannot store fails the attempt.
 *
 * @example
 * ```ts
 * import type { ThreadRun } from "mosaik";
 *
 * // The default export of the module that is passed to `queue.workInThreads`.
 * function render(month: string, run: ThreadRun): string {
 *   run.progress({ stage: "rendering" });
 *   return `sales in ${month}`;
 * }
 * ```
 */
export type ThreadRun = Pick<
  JobRun,
  | "id"
  | "idempotencyKey"
  | "addedAt"
  | "attempt"
  | "maxAttempts"
  | "token"
  | "scheduledAt"
  | "signal"
  | "progress"
  | "log"
>;

/** Options of {@link Queue.workInThreads}. */
export interface ThreadWorkOptions extends Omit<WorkOptions, "steps" | "replayEveryStep"> {
  /**
   * The limit of each thread's JavaScript heap, in bytes, at least 16 MiB. A handler that exceeds it
   * fails its attempt. Buffers and the memory of native addons do not count, and
   * `--max-old-space-size` overrides it. In Bun, which cannot enforce it, it is a `TypeError`.
   * Default: the limit of the main thread.
   */
  readonly maxHeapBytes?: number | undefined;
}
