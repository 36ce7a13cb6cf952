import { type Clock, type Logger, MosaikError } from "@mosaik/primitives";
import {
  abortable,
  checkOptions,
  checkType,
  Deadline,
  detached,
  ignoreRejectionsWith,
  type OptionNames,
  waitAtMost,
} from "@mosaik/primitives/internal";
import { closeShares, closeStorageMs, leftSignalMs, nodeCloseMsDefault } from "./config.ts";

/** Options of `node.close()`. */
export interface CloseOptions {
  /**
   * How long the whole shutdown may take, in milliseconds. It may be 0 or `Infinity`. Default: 25,000, which fits into
   * the 30 seconds that Kubernetes allows.
   */
  readonly timeoutMs?: number | undefined;
}

/** A hook for `node.beforeClose()`. Its signal aborts when the node stops waiting for it. */
export type CloseHook = (signal: AbortSignal) => unknown;

/**
 * The steps that follow the last handler when a node terminates, in this order:
 *
 * - `hand-over`: whatever is queued is sent, and the members of the application's groups leave them.
 * - `storage`: the data node closes. It comes late, because the program still uses it.
 * - `leave`: the node tells the network that it has left.
 */
export type TerminationStep = "hand-over" | "storage" | "leave";

/** How a service takes part in the graceful shutdown of its node, and in hot reloads. */
export interface Lifecycle {
  /**
   * True for a node of `sharedNode()`. Modules run again while it lives, so starting something a second time must
   * replace or reuse the first instead of failing.
   */
  readonly hasHotReloads: boolean;
  /** True from the first step of the shutdown on, while the services still work as usual. */
  readonly isClosing: boolean;
  /**
   * True if the node is closing, or waits for other nodes of its process before it closes. The signal that stops a
   * process often ends its child processes too, so an error of a handler then says nothing about its work.
   *
   * @internal
   */
  readonly isStopping: boolean;
  /**
   * True if the process has been told to stop. If that signal was left to another listener, the node may never close,
   * so this lasts only for two minutes, and does not imply {@link isStopping}.
   *
   * @internal
   */
  readonly isSignalled: boolean;
  /**
   * Registers a listener for the call of `node.close()` that begins the shutdown. It runs inside that call, so it can
   * tell who has made it.
   *
   * @internal
   */
  onCloseCall(listener: () => void): Disposable;
  /**
   * Resolves once the process has handled the signals that it has received so far. Await it between an error and
   * {@link isStopping}, because the end of a child process can be seen before the signal that has caused it.
   *
   * @internal
   */
  afterPendingSignals(): Promise<void>;
  /**
   * Registers something that runs the application's code, such as a worker. Dispose of the result when it has ended.
   *
   * @param finish - stops taking work, and resolves when the running work has ended, which it aborts after `withinMs`.
   * A closing node calls all of these at the same time, before it closes any service.
   * @param name - says which work this is. With hot reloads, earlier work of the same name is finished now.
   * @param isCaller - says whether the running code is a part of this work, and so must not wait for the node to close.
   */
  addWork(
    finish: (withinMs: number) => Promise<unknown>,
    name?: string,
    isCaller?: () => boolean,
  ): Disposable;
  /** Shortens a wait for peers, in milliseconds, to what the deadline of a closing node leaves for it. */
  limitMs(ms: number): number;
  /**
   * Records that the shutdown has failed, so that `closeOnSignals` exits with 1. The caller logs the reason. It does
   * nothing unless the node is closing.
   *
   * @internal
   */
  failShutdown(): void;
  /**
   * True once the node shuts down for a SIGTERM that the program does not handle. The program's own code runs on until
   * the process ends, and must see no sign of that: it would take a loop that ends for complete, or pass an error on.
   *
   * So a terminating node closes neither its services nor its connections, and keeps renewing its locks. It only
   * finishes its work and runs the steps of {@link onTerminate}. Whatever those stop must conceal that it has stopped.
   *
   * @internal
   */
  readonly isTerminating: boolean;
  /**
   * Registers what a service has to do before its process ends, although it is not closed. The functions of one step
   * run at the same time.
   *
   * @internal
   */
  onTerminate(step: TerminationStep, run: () => Promise<unknown>): void;
  /**
   * What a terminating node answers instead of `CLOSED`: a promise that stays pending, unless `signal` aborts.
   *
   * @internal
   */
  untilExit(signal?: AbortSignal): Promise<never>;
  /**
   * Notes that a terminating node leaves a call such as `"send()"` pending. Only the first one is logged.
   *
   * @internal
   */
  warnOfPending(call: string): void;
}

interface Work {
  readonly finish: (withinMs: number) => Promise<unknown>;
  readonly name: string | undefined;
  readonly isCaller: (() => boolean) | undefined;
  finishing?: Promise<unknown>;
}

const optionNames: OptionNames<CloseOptions> = { timeoutMs: true };

/**
 * Reads the timeout from the options of a `close()` call, in milliseconds.
 *
 * @throws `TypeError` or `RangeError` if the options are not valid.
 */
export function closeTimeoutOf(owner: string, options: CloseOptions | undefined): number {
  checkOptions(owner, options, optionNames);
  const { timeoutMs = nodeCloseMsDefault } = options ?? {};
  if (typeof timeoutMs === "number" && timeoutMs >= 0) return timeoutMs;
  throw new RangeError(`timeoutMs of ${owner} must be a number of at least 0, got ${timeoutMs}`);
}

/** The graceful shutdown of a node: the order of its steps, and their shares of the one deadline. */
export class NodeLifecycle implements Lifecycle {
  readonly hasHotReloads: boolean;
  readonly #onFailedShutdown: (() => void) | undefined;
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #hooks = new Set<{ readonly run: CloseHook; readonly name: string | undefined }>();
  readonly #work = new Set<Work>();
  readonly #closeCallListeners = new Set<() => void>();
  #deadline: { readonly startMs: number; readonly timeoutMs: number } | undefined;
  #isShutdownAnnounced = false;
  /** When a stop signal was left to another listener, on the monotonic clock. */
  #signalLeftMs = Number.NEGATIVE_INFINITY;
  #isFinishing = false;
  /** Resolves when the hooks and the work of a terminating node have ended. */
  #finished: Promise<void> | undefined;
  #isTerminating = false;
  #hasWarnedOfPending = false;
  readonly #terminationSteps: { step: TerminationStep; run: () => Promise<unknown> }[] = [];
  /** The share of the deadline by which waits for peers must end. */
  #peersShare: "handOver" | "peers" = "peers";

  constructor(init: {
    clock: Clock;
    log: Logger;
    hasHotReloads?: boolean | undefined;
    onFailedShutdown?: (() => void) | undefined;
  }) {
    this.#onFailedShutdown = init.onFailedShutdown;
    this.#clock = init.clock;
    this.#log = init.log;
    this.hasHotReloads = init.hasHotReloads ?? false;
  }

  /** @throws `CLOSED` if the node has begun to close. */
  addHook(run: CloseHook, options?: { readonly name?: string | undefined }): Disposable {
    checkType("the argument of beforeClose()", "a function", run, typeof run === "function");
    checkOptions("beforeClose()", options, { name: true });
    const { name } = options ?? {};
    checkType(
      "name of beforeClose()",
      "a string",
      name,
      name === undefined || typeof name === "string",
    );
    if (this.isClosing && !this.#isTerminating) {
      throw new MosaikError("CLOSED", "the node has already begun to close");
    }
    if (this.hasHotReloads && name !== undefined) {
      for (const earlier of this.#hooks) if (earlier.name === name) this.#hooks.delete(earlier);
    }
    const hook = { run, name };
    this.#hooks.add(hook);
    return { [Symbol.dispose]: () => void this.#hooks.delete(hook) };
  }

  get isClosing(): boolean {
    return this.#deadline !== undefined;
  }

  get isStopping(): boolean {
    return this.#isShutdownAnnounced || this.isClosing;
  }

  /** Notes that the process has been told to stop, although it may not be this node's turn yet. */
  announceShutdown(): void {
    this.#isShutdownAnnounced = true;
  }

  get isSignalled(): boolean {
    return this.#isShutdownAnnounced || this.#clock.monotonic() - this.#signalLeftMs < leftSignalMs;
  }

  /** Notes that the process has been told to stop, and that another listener has taken charge of that. */
  noteLeftSignal(): void {
    this.#signalLeftMs = this.#clock.monotonic();
  }

  onCloseCall(listener: () => void): Disposable {
    this.#closeCallListeners.add(listener);
    return { [Symbol.dispose]: () => void this.#closeCallListeners.delete(listener) };
  }

  /** Notes that the running code calls `node.close()`. */
  noteCloseCall(): void {
    if (!this.isClosing) for (const listener of this.#closeCallListeners) listener();
  }

  afterPendingSignals(): Promise<void> {
    // A signal that has arrived during a blocking call such as `execSync()` is read only after the first of these turns.
    return new Promise((resolve) => this.#clock.soon(() => this.#clock.soon(resolve)));
  }

  get isTerminating(): boolean {
    return this.#isTerminating;
  }

  /** Whether the running code is a part of some work that a closing node waits for. */
  get isCalledByWork(): boolean {
    return [...this.#work].some(({ isCaller }) => isCaller?.());
  }

  addWork(finish: Work["finish"], name?: string, isCaller?: () => boolean): Disposable {
    if (this.hasHotReloads && name !== undefined) {
      for (const earlier of this.#work) {
        if (earlier.name === name) void this.#finish(earlier, nodeCloseMsDefault);
      }
    }
    const work = { finish, name, isCaller };
    this.#work.add(work);
    // A handler that is being drained has started this. It is stopped once its creator has returned.
    if (this.#isFinishing) queueMicrotask(() => void this.#finish(work, this.#leftMs("work")));
    return { [Symbol.dispose]: () => void this.#work.delete(work) };
  }

  limitMs(ms: number): number {
    return Math.min(ms, this.#leftMs(this.#peersShare));
  }

  failShutdown(): void {
    if (this.isClosing) this.#onFailedShutdown?.();
  }

  onTerminate(step: TerminationStep, run: () => Promise<unknown>): void {
    this.#terminationSteps.push({ step, run });
  }

  untilExit(signal?: AbortSignal): Promise<never> {
    return abortable(new Promise<never>(() => {}), signal);
  }

  warnOfPending(call: string): void {
    if (this.#hasWarnedOfPending) return;
    this.#hasWarnedOfPending = true;
    this.#log.warn(
      `a call of ${call} stays pending until the process ends, because the node has shut down after SIGTERM: if an HTTP request has made it, pass your server to drainOnClose(), so that its requests finish first`,
    );
  }

  /** Begins to terminate: runs the hooks and finishes the work. */
  beginTermination(timeoutMs: number): Promise<void> {
    this.#isTerminating = true;
    this.#deadline = { startMs: this.#clock.monotonic(), timeoutMs };
    // A hook may call `node.close()`, which must find this promise.
    this.#finished = Promise.resolve().then(() => this.#finishAll());
    return this.#finished;
  }

  /** Runs a further step of the termination. It never rejects, and ends by the deadline. */
  async runTerminationStep(step: TerminationStep): Promise<void> {
    this.#peersShare = step === "hand-over" ? "handOver" : "peers";
    const running = this.#terminationSteps
      .filter((each) => each.step === step)
      .map(({ run }) =>
        run().catch((error: unknown) => this.#log.error("the node failed to close", { error })),
      );
    const leftMs =
      step === "hand-over" ? this.#leftMs("peers") : Math.max(this.#leftMs("all"), closeStorageMs);
    if (await waitAtMost(this.#clock, leftMs, Promise.all(running))) return;
    this.#log.error("a step of the shutdown has not ended within the node's deadline", { step });
  }

  /** Runs the hooks, finishes the work and then calls `leave`, which closes the services and the connections. */
  async close(timeoutMs: number, leave: () => Promise<void>): Promise<void> {
    // A program may close a node that is terminating. The first deadline then applies.
    this.#deadline ??= { startMs: this.#clock.monotonic(), timeoutMs };
    using _ = this.#clock.preventSkips?.(timeoutMs);
    await (this.#finished ?? this.#finishAll());
    const leaving = leave();
    // Every wait for peers ends by itself before this. What remains is a disk that hangs, or a service of the
    // application. No step is skipped, because the folder must stay locked while its files are being written.
    const leftMs = Math.max(this.#leftMs("all"), closeStorageMs);
    if (await waitAtMost(this.#clock, leftMs, leaving)) return;
    this.#log.error(
      "the node has not closed within its deadline, because a storage or a service is still busy; it goes on closing in the background",
      { timeoutMs },
    );
    leaving.catch((error: unknown) => this.#log.error("the node failed to close", { error }));
  }

  async #finishAll(): Promise<void> {
    if (this.#hooks.size > 0) await this.#runHooks();
    await this.#finishWork();
  }

  async #runHooks(): Promise<void> {
    const withinMs = this.#leftMs("hooks");
    const reason = (): MosaikError => {
      const error = new MosaikError("TIMEOUT", "the closing node cannot wait any longer");
      ignoreRejectionsWith(error);
      return error;
    };
    using deadline = new Deadline(this.#clock, withinMs, { reason });
    const running = [...this.#hooks].map(async ({ run }) => {
      try {
        await detached(() => run(deadline.signal));
      } catch (error) {
        if (deadline.signal.aborted) return; // the warning below tells of it
        this.failShutdown();
        this.#log.error("a function of beforeClose() failed", { error });
      }
    });
    // The timer of the deadline was set first, so the signal has aborted by the time that this gives up.
    await waitAtMost(this.#clock, withinMs, Promise.all(running));
    if (!deadline.signal.aborted) return;
    this.#log.warn(
      "the node closes although a function of beforeClose() has not finished: drop the connections of endless responses when node.closing aborts, which on SIGTERM needs the option closeOnSignals, and allow for slow requests in timeoutMs",
      { waitedMs: withinMs },
    );
  }

  async #finishWork(): Promise<void> {
    this.#isFinishing = true;
    const withinMs = this.#leftMs("work");
    const finishing = [...this.#work].map((work) => this.#finish(work, withinMs));
    await waitAtMost(this.#clock, this.#leftMs("reports"), Promise.all(finishing));
  }

  #finish(work: Work, withinMs: number): Promise<unknown> {
    work.finishing ??= work
      .finish(withinMs)
      .catch((error: unknown) => this.#log.error("a worker failed to close", { error }));
    return work.finishing;
  }

  /** The time until a step must have ended, in whole milliseconds. It is unlimited until the node begins to close. */
  #leftMs(step: keyof typeof closeShares): number {
    if (this.#deadline === undefined) return Number.POSITIVE_INFINITY;
    const { startMs, timeoutMs } = this.#deadline;
    const elapsedMs = this.#clock.monotonic() - startMs;
    return Math.max(0, Math.floor(timeoutMs * closeShares[step] - elapsedMs));
  }
}
