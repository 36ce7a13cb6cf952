import { MosaikError } from "../error.ts";
import type { Logger } from "../telemetry/log.ts";
import type { Clock } from "../time/clock.ts";
import { waitAtMost } from "../time/deadline.ts";
import { isPromise, onAbort } from "./cleanup.ts";
import { detached } from "./detached.ts";
import { AmbientScope } from "./outside.ts";
import { interrupt } from "./rejections.ts";

/** Tells the leaders of one group or election apart from those of all others, and puts them in order. */
export interface LeadershipIdentity {
  /**
   * Names the group or the election, and is the same on all nodes. Only tokens with the same id compare, so it changes
   * whenever they may begin again, as in a group that was founded again.
   */
  readonly id: string;
  /** The fencing token, which is higher for each later leader. */
  readonly token: number;
}

/** What a {@link LeaderRun} needs. */
export interface LeaderRunInit {
  readonly log: Pick<Logger, "info" | "warn" | "error">;
  readonly lifecycle: { readonly isClosing: boolean };
  /** Names the function in messages, as in `the function of the election "importer"`. */
  readonly title: string;
  readonly identity: LeadershipIdentity;
  /** Controls the signal that the function gets. The run aborts it when the function has ended. */
  readonly controller: AbortController;
  /** Is asked once, when that signal aborts: true if the node has lost the lead, and false if it gives the lead up. */
  readonly isLost: () => boolean;
  /** How long a planned hand-over waits for the function and the handlers, in milliseconds. */
  readonly stopMs: number;
  /** Whatever the creator of the run wants to find again through {@link currentLeadership}. */
  readonly fence?: unknown;
  /** Is told of {@link LeaderRun.misuse}. */
  readonly onMisuse: (error: TypeError) => void;
}

/** A worker or a served function, as its leadership sees it. */
interface AdoptedWork {
  /** Names it in messages, as in `the worker of the queue "imports"`. */
  readonly name: string;
  /** The `signal` option that it was opened with. */
  readonly signal: AbortSignal | undefined;
  /**
   * Makes it take nothing new. It is never called before {@link adoptWork} has returned.
   *
   * @param stopMs - how long the hand-over waits for its running handlers, which should get at least that time.
   */
  close(stopMs: number): unknown;
}

const scopes = /* @__PURE__ */ new AmbientScope<LeaderScope>();

/**
 * Returns the running function of a leader, or the running handler of a leader's work, that has led to the calling code.
 *
 * @example
 * ```ts
 * import { currentLeadership } from "@mosaik/primitives/internal";
 *
 * console.log(currentLeadership()?.leader.identity.token); // undefined
 * ```
 */
export function currentLeadership(): LeaderScope | undefined {
  const scope = scopes.current;
  return scope?.isRunning ? scope : undefined;
}

/**
 * Gives a worker or a served function to the leadership whose code is opening it. Returns `undefined` if there is none.
 *
 * @example
 * ```ts
 * import { adoptWork } from "@mosaik/primitives/internal";
 *
 * const owned = adoptWork({ name: "the poller", signal: undefined, close: () => console.log("closing") });
 * owned?.closed();
 * ```
 */
export function adoptWork(work: AdoptedWork): OwnedWork | undefined {
  const leader = currentLeadership()?.leader;
  return leader?.adopt(new OwnedWork(leader, work));
}

/**
 * One run of the function of `group.lead` or `node.elect`. It owns the workers and served functions that the function
 * and their handlers open, and closes them when the function's signal aborts, which it does at the latest when the
 * function ends.
 */
export class LeaderRun {
  readonly identity: LeadershipIdentity;
  readonly stopMs: number;
  readonly fence: unknown;
  readonly #init: LeaderRunInit;
  /** The work that has not begun to close. */
  readonly #open = new Set<OwnedWork>();
  /** The function and the handlers that a planned hand-over waits for. */
  readonly #awaited = new Set<LeaderScope>();
  readonly #ended = Promise.withResolvers<void>();
  #state: "leading" | "handing-over" | "lost" = "leading";
  #misuse: TypeError | undefined;

  constructor(init: LeaderRunInit) {
    this.#init = init;
    this.identity = init.identity;
    this.stopMs = init.stopMs;
    this.fence = init.fence;
    onAbort(init.controller.signal, () => this.#stop());
  }

  /** It is `leading` until the signal aborts, and does not change again after that. */
  get state(): "leading" | "handing-over" | "lost" {
    return this.#state;
  }

  /** The error with which {@link call} has rejected because the function only started its work. Do not run it again. */
  get misuse(): TypeError | undefined {
    return this.#misuse;
  }

  /** True if the signal has aborted, and the function and the handlers of its work have ended or are excused. */
  get hasEnded(): boolean {
    return this.#state !== "leading" && this.#awaited.size === 0;
  }

  /** Resolves when {@link hasEnded} becomes true. A function that hangs keeps it pending, so limit the wait. */
  get ended(): Promise<void> {
    return this.#ended.promise;
  }

  /**
   * Calls the function, once, in an asynchronous context of its own. It settles when the function does, without waiting
   * for handlers.
   *
   * @throws what the function throws, or {@link misuse}.
   */
  async call<Result>(run: () => Result | PromiseLike<Result>): Promise<Result> {
    const { controller, lifecycle, title, onMisuse } = this.#init;
    const scope = this.begin(undefined);
    let result: Result;
    let leftOpen: readonly OwnedWork[];
    try {
      result = await detached(() => scope.run(run));
      // A function may return because its node has begun to close.
      leftOpen = controller.signal.aborted || lifecycle.isClosing ? [] : [...this.#open];
    } finally {
      interrupt(controller, new MosaikError("CLOSED", "the function has ended"));
      scope.end();
    }
    // Only the abort reveals which signals were derived from that of the function.
    const names = leftOpen.filter(({ work }) => !work.signal?.aborted).map(({ work }) => work.name);
    if (names.length === 0) return result;
    const others = names.length > 1 ? ` and ${names.length - 1} more` : "";
    this.#misuse = new TypeError(
      `${title} has returned before its signal aborted, which has closed ${names[0]}${others}. To run work on the ` +
        "leader only, wait for the signal before you return. To keep it open on this node, start it in node.outside()",
    );
    onMisuse(this.#misuse);
    throw this.#misuse;
  }

  /** Use {@link adoptWork}. */
  adopt(owned: OwnedWork): OwnedWork {
    this.#open.add(owned);
    if (this.#state !== "leading") queueMicrotask(() => this.#closeWork());
    return owned;
  }

  /** Begins the scope of a handler of some work, or else that of the function. */
  begin(owned: OwnedWork | undefined): LeaderScope {
    const scope = new LeaderScope(this, owned);
    this.#awaited.add(scope);
    return scope;
  }

  /** Waits for a scope again. */
  awaitAgain(scope: LeaderScope): void {
    if (scope.isRunning) this.#awaited.add(scope);
  }

  /** Stops waiting for a scope. */
  excuse(scope: LeaderScope): void {
    this.#awaited.delete(scope);
    if (this.hasEnded) this.#ended.resolve();
  }

  /** Notes that some work has begun to close, or has closed. */
  release(owned: OwnedWork, phase: "closing" | "closed"): void {
    this.#open.delete(owned);
    if (phase === "closing") return;
    // The work has given up on these handlers, which may never end.
    for (const scope of this.#awaited) if (scope.owned === owned) this.excuse(scope);
  }

  #stop(): void {
    this.#state = this.#init.isLost() ? "lost" : "handing-over";
    // A closing node stops all its work in this turn, and must come first, because the first time limit applies.
    if (this.#init.lifecycle.isClosing) queueMicrotask(() => this.#closeWork());
    else this.#closeWork();
    if (this.hasEnded) this.#ended.resolve();
  }

  #closeWork(): void {
    const { log, lifecycle, title } = this.#init;
    const stopMs = this.#state === "lost" ? 0 : this.stopMs;
    for (const owned of this.#open) {
      const { work } = owned;
      this.#open.delete(owned);
      detached(async () => work.close(stopMs)).catch((error: unknown) =>
        log.error(`${work.name} has failed to close`, { error }),
      );
      owned.closedByLeader();
      // A signal that follows that of the function may abort after this listener has run.
      queueMicrotask(() => {
        if (work.signal?.aborted) return;
        log[lifecycle.isClosing ? "info" : "warn"](
          `${work.name} was closed, because it belongs to ${title}, whose leadership is ending. Pass it that ` +
            "function's signal if you intend this, or start it in node.outside() to keep it open",
        );
      });
    }
  }
}

/** The link between a worker or a served function and the leadership that owns it. */
export class OwnedWork {
  readonly leader: LeaderRun;
  readonly work: AdoptedWork;
  /** Resolves with the time limit that replaces that of the leadership. */
  readonly #newLimitMs = Promise.withResolvers<number>();
  #isClosedByLeader = false;
  /** The latest of its handlers that has asked for a hand-over, and so may be waiting for it. */
  asker: LeaderScope | undefined;

  constructor(leader: LeaderRun, work: AdoptedWork) {
    this.leader = leader;
    this.work = work;
  }

  /** Calls a handler inside the leadership, until its result has settled. Returns what the handler returns. */
  runHandler<Result>(handler: () => Result): Result {
    const scope = this.beginHandler();
    const end = (): void => scope.end();
    let isPending = false;
    try {
      const result = scope.run(handler);
      if (!isPromise(result)) return result;
      // A thenable may do its work when it is awaited, so it is awaited only once, and inside the scope.
      const pending = scope.run(() => Promise.resolve(result));
      pending.then(end, end);
      isPending = true;
      return pending as Result; // it settles like the handler's own promise
    } finally {
      if (!isPending) end();
    }
  }

  /** Begins a handler that runs in several parts, such as a generator. Call `end()` of the result after the last. */
  beginHandler(): LeaderScope {
    return this.leader.begin(this);
  }

  /** Call it when the work begins to close, for whatever reason. */
  closing(): void {
    this.leader.release(this, "closing");
  }

  /** Notes that the leadership has begun to close the work, with a time limit that the application has not chosen. */
  closedByLeader(): void {
    this.#isClosedByLeader = true;
  }

  /**
   * Call it for each `close()`. The first time limit replaces that of the leadership, which closes the work before a
   * function that waits for its signal can do so.
   */
  closeCalled(timeoutMs?: number): void {
    if (this.#isClosedByLeader && timeoutMs !== undefined) this.#newLimitMs.resolve(timeoutMs);
    // The caller now waits for a handler that waits for the hand-over, so the hand-over cannot wait for the caller.
    const caller = currentLeadership();
    if (this.asker?.isRunning && caller?.leader === this.leader) caller.excuse();
  }

  /** Waits for the handlers of the closing work. Resolves with the time limit if that has run out. */
  async drain(
    clock: Clock,
    timeoutMs: number,
    idle: Promise<unknown>,
  ): Promise<number | undefined> {
    const first = Promise.race([idle.then(() => undefined), this.#newLimitMs.promise]);
    if (!(await waitAtMost(clock, timeoutMs, first))) return timeoutMs;
    const newMs = await first;
    return newMs === undefined || (await waitAtMost(clock, newMs, idle)) ? undefined : newMs;
  }

  /** Call it when the work has closed. A hand-over then no longer waits for the handlers that it has left running. */
  closed(): void {
    this.leader.release(this, "closed");
  }
}

/** One call of a leader's function, or of a handler of its work. Timers inherit it, so it knows when the call has ended. */
export class LeaderScope {
  readonly leader: LeaderRun;
  /** The work whose handler this is; `undefined` for the leader's function. */
  readonly owned: OwnedWork | undefined;
  #isRunning = true;

  constructor(leader: LeaderRun, owned: OwnedWork | undefined) {
    this.leader = leader;
    this.owned = owned;
  }

  get isRunning(): boolean {
    return this.#isRunning;
  }

  /** Calls a part of the function or handler. Returns what that part returns. */
  run<Result>(part: () => Result): Result {
    return scopes.run(this, part);
  }

  /** Keeps a hand-over from waiting for this call, which sleeps or waits for the hand-over. It stays in the leadership. */
  excuse(): void {
    this.leader.excuse(this);
  }

  /** Notes that this call has asked for a hand-over, which must therefore not wait for it. */
  asksForHandOver(): void {
    if (this.owned !== undefined) this.owned.asker = this;
    this.excuse();
  }

  /** Undoes {@link excuse}. */
  awaitAgain(): void {
    this.leader.awaitAgain(this);
  }

  /** Ends the call. What it has left running belongs to no leadership from now on. */
  end(): void {
    this.#isRunning = false;
    this.leader.excuse(this);
  }
}
