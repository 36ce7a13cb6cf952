import type { SentValue } from "./sent-errors.ts";
import type { ThreadRun } from "./thread-api.ts";

/** What a thread runs. */
export interface ThreadInit {
  /** The module whose default export is the handler. */
  readonly module: URL;
  readonly maxHeapBytes: number | undefined;
}

/** What a thread tells its pool. */
export interface ThreadListener {
  /** The thread has loaded its module, and can run jobs. */
  loaded(): void;
  /** The thread has ended. This is called before a pending {@link HandlerThread.run} rejects. */
  exited(error: unknown): void;
}

/** How a handler has ended. It is `unsendable` if its result cannot be copied. */
export type ThreadOutcome =
  | { readonly kind: "returned"; readonly value: unknown }
  | { readonly kind: "threw" | "unsendable"; readonly thrown: SentValue };

/** A thread that runs one job at a time. */
export interface HandlerThread {
  /** Calls the handler. If the thread is stopped or crashes, it rejects once the thread has ended. */
  run(value: unknown, run: ThreadRun): Promise<ThreadOutcome>;
  /** Aborts the signal of the handler, if one is running, and terminates the thread. */
  stop(reason: unknown): void;
}

/** The port for threads. `#threads` has the adapter of the platform. */
export type StartThread = (init: ThreadInit, listener: ThreadListener) => HandlerThread;
