import { MosaikError, RetryLaterError } from "@mosaik/primitives";
import { backoffMs, inspectable, onAbort, sleep } from "@mosaik/primitives/internal";
import type { ProblemReporter, ServiceContext } from "@mosaik/transport";
import { threadBackoff } from "../config.ts";
import { ThreadFailed } from "../problems.ts";
import { UnsendableResult } from "../queue/unstored-result.ts";
import { restoreThrown } from "./sent-errors.ts";
import type { ThreadRun } from "./thread-api.ts";
import type { HandlerThread, StartThread, ThreadInit } from "./thread-port.ts";

/** The settings of a {@link ThreadPool}. */
export interface ThreadPoolInit extends ThreadInit {
  readonly context: ServiceContext;
  readonly queue: string;
  readonly concurrency: number;
  readonly loadAdapter: () => Promise<{ readonly startThread: StartThread }>;
}

/**
 * The threads of one worker.
 *
 * 1. Only a thread that has loaded its module counts as a slot. So a module that cannot be loaded gets no jobs, and the
 *    time that loading takes does not count against a job's `timeoutMs`.
 * 2. A thread whose run was aborted is never used again, because it may still be working on that job.
 * 3. A thread is replaced only after it has ended, so there are never more threads than `concurrency`.
 *
 * piscina 5.4 and tinypool 2.2 cannot keep the first rule. Both also start their threads from a file of their package, which
 * a bundler does not carry, drop the name and the fields of an error, and take a thrown `null` for a success.
 */
export class ThreadPool {
  readonly #init: ThreadPoolInit;
  readonly #loaded = new Set<HandlerThread>();
  readonly #idle = new Set<HandlerThread>();
  readonly #closing = new AbortController();
  /** The threads that have not ended, including those that are still loading. */
  readonly #alive = new Set<HandlerThread>();
  #keepers: Promise<void>[] = [];
  readonly #problems: ProblemReporter;

  constructor(init: ThreadPoolInit) {
    this.#init = init;
    this.#problems = init.context.diagnostics.problems();
  }

  /** How many jobs can run at the same time now. */
  get slots(): number {
    return this.#loaded.size;
  }

  /** Starts the threads. `changed` is called whenever {@link slots} changes. */
  start(changed: () => void): void {
    this.#keepers = Array.from({ length: this.#init.concurrency }, () => this.#keepThread(changed));
  }

  /** Runs a job in an idle thread. It is the handler of the worker. */
  async handle(value: unknown, run: ThreadRun): Promise<unknown> {
    run.signal.throwIfAborted();
    const [thread] = this.#idle;
    if (thread === undefined)
      throw new RetryLaterError("the thread for this job has just ended", { delayMs: 0 });
    this.#idle.delete(thread);
    const listening = onAbort(run.signal, (reason) => thread.stop(reason));
    try {
      const running = thread.run(value, run);
      this.#init.context.clock.waitForThread?.(running);
      const outcome = await running;
      if (outcome.kind === "returned") return outcome.value;
      const thrown = restoreThrown(outcome.thrown);
      if (outcome.kind === "threw") throw thrown;
      return new UnsendableResult(thrown);
    } finally {
      listening[Symbol.dispose]();
      if (this.#loaded.has(thread) && !run.signal.aborted) this.#idle.add(thread);
    }
  }

  /** Terminates all threads, and resolves once they have ended. */
  async close(): Promise<void> {
    this.#closing.abort(new MosaikError("CLOSED", "the worker is closed"));
    this.#problems.clear(ThreadFailed);
    for (const thread of this.#alive) thread.stop(this.#closing.signal.reason);
    const ended = Promise.all(this.#keepers);
    this.#init.context.clock.waitForThread?.(ended);
    await ended;
  }

  /** Keeps one thread running until the pool is closed. It never rejects. */
  async #keepThread(changed: () => void): Promise<void> {
    const { clock, random } = this.#init.context;
    const { signal } = this.#closing;
    for (let failures = 0; !signal.aborted; ) {
      try {
        await this.#runThread(changed);
        failures = 0;
      } catch (error) {
        if (signal.aborted) return;
        this.#reportProblem(error);
        await sleep(clock, backoffMs(threadBackoff, ++failures, random), signal).catch(() => {});
      }
    }
  }

  /** Starts a thread. It resolves if the thread ends during a job, and rejects if no job is to blame. */
  async #runThread(changed: () => void): Promise<void> {
    const { clock } = this.#init.context;
    const { startThread } = await clock.load(this.#init.loadAdapter());
    this.#closing.signal.throwIfAborted();
    return new Promise((resolve, reject) => {
      const loading = Promise.withResolvers<void>();
      const thread = startThread(this.#init, {
        loaded: () => {
          loading.resolve();
          this.#problems.clear(ThreadFailed);
          this.#loaded.add(thread);
          this.#idle.add(thread);
          changed();
        },
        exited: (error) => {
          loading.resolve();
          if (this.#loaded.has(thread) && !this.#idle.has(thread)) resolve();
          else reject(error);
          for (const threads of [this.#alive, this.#loaded, this.#idle]) threads.delete(thread);
          changed();
        },
      });
      this.#alive.add(thread);
      clock.waitForThread?.(loading.promise);
    });
  }

  #reportProblem(error: unknown): void {
    const { queue, module } = this.#init;
    const message = `a thread for the queue "${queue}" cannot run ${module}, so it takes no jobs and keeps trying: ${error}`;
    this.#problems.set(ThreadFailed, { queue }, message, { error: inspectable(error) });
  }
}
