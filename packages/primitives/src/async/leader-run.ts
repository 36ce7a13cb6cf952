import { MosaikError } from "../error.ts";
import type { Logger } from "../telemetry/log.ts";
import type { Clock, Timer } from "../time/clock.ts";
import { waitAtMost } from "../time/deadline.ts";
import { isPromise, onAbort } from "./cleanup.ts";
import { detached } from "./detached.ts";
import { AmbientScope } from "./outside.ts";
import { ignoreRejectionsWith } from "./rejections.ts";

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
interface LeaderRunInit {
  readonly clock: Clock;
  readonly log: Pick<Logger, "info" | "warn" | "error">;
  readonly lifecycle: { readonly isClosing: boolean };
  /** Names the function in messages, as in `the function of the election "importer"`. */
  readonly title: string;
  readonly identity: LeadershipIdentity;
  /** Ends the leadership when it aborts. The function gets its reason, which must be an error of our own. */
  readonly interrupted: AbortSignal;
  /** Is asked once, when the run ends: true if the node has lost the lead, and false if it gives the lead up. */
  readonly isLost: () => boolean;
  /** How long a planned hand-over waits for the function and the handlers, in milliseconds. */
  readonly stopMs: number;
  /** Whatever the creator of the run wants to find again through {@link currentLeadership}. */
  readonly fence?: unknown;
}

/** A worker or a served function, as its leadership sees it. */
interface AdoptedWork {
  /** Names it in messages, as in `the worker of the queue "imports"`. */
  readonly name: string;
  /** True if each of its tasks has a lease of its own, so that the commands of its handlers are right in any term. */
  readonly hasOwnLease?: boolean;
  /** The `signal` option that it was opened with. */
  readonly signal: AbortSignal | undefined;
  /**
   * Makes it take nothing new. It is never called before {@link adoptWork} has returned.
   *
   * @param stopMs - how long the hand-over waits for its running handlers, which should get at least that time.
   */
  close(stopMs: number): unknown;
}

/**
 * How long a hand-over waits for a call that has called `node.close()`, in milliseconds. If the call awaits that, this
 * time is lost. If it does not, the time is enough for a last command.
 */
const closerStopMs = 250;

const scopes = /* @__PURE__ */ new AmbientScope<LeaderScope>();

/**
 * Returns the call of a leader's function, or of a handler of a leader's work, that has led to the calling code. That
 * call may have ended, and so may its leadership.
 *
 * @example
 * ```ts
 * import { currentLeadership } from "@mosaik/primitives/internal";
 *
 * console.log(currentLeadership()?.leader.identity.token); // undefined
 * ```
 */
export function currentLeadership(): LeaderScope | undefined {
  return scopes.current;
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
 * One run of the function of `group.lead` or `node.lead`.
 *
 * 1. It lasts until it is interrupted or the function throws. A return ends nothing.
 * 2. Code that the function starts stays in the run for good, unless it is started in `outside`.
 * 3. The workers and served functions that this code opens close when the run ends, or at once if it has ended.
 */
export class LeaderRun {
  readonly identity: LeadershipIdentity;
  readonly stopMs: number;
  readonly fence: unknown;
  readonly #init: LeaderRunInit;
  readonly #controller = new AbortController();
  readonly #listening: Disposable | undefined;
  /** The work that has not begun to close. */
  readonly #open = new Set<OwnedWork>();
  /** The function and the handlers that a planned hand-over waits for. */
  readonly #awaited = new Set<LeaderScope>();
  readonly #ended = Promise.withResolvers<void>();
  #state: "leading" | "handing-over" | "lost" = "leading";
  /** Limits the wait for the function and the handlers, once the signal has aborted. */
  #deadline: Timer | undefined;

  constructor(init: LeaderRunInit) {
    this.#init = init;
    this.identity = init.identity;
    this.stopMs = init.stopMs;
    this.fence = init.fence;
    onAbort(this.signal, () => this.#stop());
    this.#listening = onAbort(init.interrupted, (reason) => this.#abort(reason));
  }

  /** The signal that the function gets. It aborts when the run ends. */
  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** It is `leading` until the signal aborts, and does not change again after that. */
  get state(): "leading" | "handing-over" | "lost" {
    return this.#state;
  }

  /** True if the signal has aborted, and the function and the handlers of its work have ended or are excused. */
  get hasEnded(): boolean {
    return this.#state !== "leading" && this.#awaited.size === 0;
  }

  /** Resolves when {@link hasEnded} becomes true, which is at most `stopMs` after the signal has aborted. */
  get ended(): Promise<void> {
    return this.#ended.promise;
  }

  /**
   * Calls the function, once, in an asynchronous context of its own. It resolves when the signal has aborted and the
   * function has returned, without waiting for handlers.
   *
   * @throws what the function throws.
   */
  async call(run: (signal: AbortSignal) => unknown): Promise<void> {
    const { log, title } = this.#init;
    const scope = this.begin(undefined);
    try {
      await detached(() => scope.run(() => run(this.signal)));
    } catch (error) {
      this.#abort(new MosaikError("CLOSED", "the function has failed"));
      throw error;
    } finally {
      scope.end();
    }
    if (this.#state === "leading" && this.#open.size === 0) {
      log.info(
        `${title} has returned with no worker or served function open, and its leadership goes on. To stop it, abort the option signal`,
      );
    }
    await new Promise((resolve) => onAbort(this.signal, resolve));
  }

  /** Use {@link adoptWork}. */
  adopt(owned: OwnedWork): OwnedWork {
    const { log, lifecycle, title } = this.#init;
    this.#open.add(owned);
    if (this.#state === "leading") return owned;
    queueMicrotask(() => this.#closeWork());
    // Its own signal, or its closing node, would have closed it anyway.
    if (owned.work.signal?.aborted || lifecycle.isClosing) return owned;
    log.warn(
      `${owned.work.name} was closed at once, because it was opened by code of ${title}, whose leadership has ended. To keep it open, open it in node.outside()`,
    );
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
    if (!this.hasEnded) return;
    this.#deadline?.cancel();
    this.#ended.resolve();
  }

  /** Stops waiting for some scopes, by default for all, because their time is up. It logs which they are. */
  stopWaiting(late: readonly LeaderScope[] = [...this.#awaited]): void {
    const { log, title } = this.#init;
    for (const scope of late) this.excuse(scope);
    if (late.length === 0 || this.#state !== "handing-over") return;
    const names = late.map(({ owned }) => (owned ? `a handler of ${owned.work.name}` : title));
    log.warn(
      `the time for a hand-over is up, so the next leader may run beside ${[...new Set(names)].join(" and ")}: end such work when its signal aborts`,
      { leader: title },
    );
  }

  /** Notes that a scope closes the node with this lifecycle. If that is its own node, it may be waiting for itself. */
  closesNode(scope: LeaderScope, lifecycle: object): void {
    if (lifecycle !== this.#init.lifecycle) return;
    onAbort(this.signal, () => {
      void waitAtMost(this.#init.clock, closerStopMs, this.ended).then(() => this.excuse(scope));
    });
  }

  /** Notes that some work has begun to close, or has closed. */
  release(owned: OwnedWork, phase: "closing" | "closed"): void {
    this.#open.delete(owned);
    if (phase === "closing") return;
    // The work has given up on these handlers, which may never end.
    const left = [...this.#awaited].filter((scope) => scope.owned === owned);
    // The time of a closing node may be up before that of the hand-over.
    if (this.#init.lifecycle.isClosing) this.stopWaiting(left);
    else for (const scope of left) this.excuse(scope);
  }

  /** The listeners of the signal are code of the function too, so they run inside the leadership. */
  #abort(reason: unknown): void {
    ignoreRejectionsWith(reason);
    const scope = this.begin(undefined);
    detached(() => scope.run(() => this.#controller.abort(reason)));
    scope.end();
    this.#listening?.[Symbol.dispose](); // it is missing if the run was interrupted before it was created
  }

  #stop(): void {
    const { clock, log, lifecycle, title, isLost } = this.#init;
    this.#state = isLost() ? "lost" : "handing-over";
    // This comes before the work's own timers, which may give up on the same handlers at the same time.
    this.#deadline = clock.after(this.stopMs, () => this.stopWaiting());
    for (const { work } of this.#open)
      log.info(`${work.name} closes, because it belongs to ${title}, whose leadership ends`);
    // A closing node stops all its work in this turn, and must come first, because the first time limit applies.
    if (lifecycle.isClosing) queueMicrotask(() => this.#closeWork());
    else this.#closeWork();
  }

  #closeWork(): void {
    const { log } = this.#init;
    const stopMs = this.#state === "lost" ? 0 : this.stopMs;
    for (const owned of this.#open) {
      const { work } = owned;
      this.#open.delete(owned);
      detached(async () => work.close(stopMs)).catch((error: unknown) =>
        log.error(`${work.name} has failed to close`, { error }),
      );
      owned.closedByLeader();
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

/** One call of a leader's function, or of a handler of its work. Timers inherit it, and may outlive the call. */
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
    if (this.owned !== undefined && this.#isRunning) this.owned.asker = this;
    this.excuse();
  }

  /** Undoes {@link excuse}. */
  awaitAgain(): void {
    this.leader.awaitAgain(this);
  }

  /** Ends the call. What it has left running stays in the leadership, but a hand-over does not wait for that. */
  end(): void {
    this.#isRunning = false;
    this.leader.excuse(this);
  }
}
