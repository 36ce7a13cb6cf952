import type { Clock } from "@mosaik/primitives";
import { OncePerTurn, onAbort } from "@mosaik/primitives/internal";
import type { CollectionRef } from "../../engine/operation.ts";
import { isAwaitedByCallback } from "./callback-frame.ts";

/**
 * The moments at which the checks in one run of a callback search their stacks. A refusal ends the callback's wait, and
 * the stacks then no longer show what else it has been waiting for. So all checks search in consecutive microtasks,
 * before any refusal can reach the callback.
 */
export class StackSearches {
  readonly #waiting: ((isDue: boolean) => void)[] = [];
  readonly #turnEnd: OncePerTurn;

  constructor(clock: Clock) {
    this.#turnEnd = new OncePerTurn(clock, () => {
      for (const resume of this.#waiting.splice(0)) resume(true);
    });
  }

  /** Asks for a search at the end of the turn, because callers attach themselves to a promise over several microtasks. */
  schedule(): void {
    this.#turnEnd.schedule();
  }

  /**
   * Resolves with true when the next search is due, or with false if some work ends first. Work that has ended has nothing
   * to wait for, and the clock of a closed node may have stopped.
   */
  next(work?: Promise<unknown>): Promise<boolean> {
    return new Promise((resolve) => {
      this.#waiting.push(resolve);
      const stop = (): void => resolve(false);
      work?.then(stop, stop);
    });
  }
}

/** Finds out whether the callback of a transaction waits for one plain write. That takes until the end of the turn. */
export class WriteCheck {
  readonly #searches: StackSearches;
  readonly #callerSignal: AbortSignal | undefined;
  readonly #judge: (isAwaited: boolean) => TypeError | undefined;
  readonly #controller = new AbortController();
  readonly #ended = Promise.withResolvers<void>();
  #isPending = true;

  /** @param judge - returns the error with which the write is refused, if it is. */
  constructor(
    searches: StackSearches,
    callerSignal: AbortSignal | undefined,
    judge: (isAwaited: boolean) => TypeError | undefined,
  ) {
    this.#searches = searches;
    this.#callerSignal = callerSignal;
    this.#judge = judge;
  }

  /** The write uses this signal instead of its caller's. It also aborts if the write is refused. */
  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  get isPending(): boolean {
    return this.#isPending;
  }

  /** Resolves when the write has been allowed or refused. */
  get ended(): Promise<void> {
    return this.#ended.promise;
  }

  /**
   * Carries out the check, and returns the result of the write, which must fail once {@link signal} aborts. The promise
   * must reach the application in a way that {@link isAwaitedByCallback} can follow.
   *
   * @throws `TypeError` if the callback of a transaction waits for that promise.
   */
  async decide<Result>(writing: Promise<Result>): Promise<Result> {
    using _following = onAbort(this.#callerSignal, (reason) => this.#controller.abort(reason));
    this.#searches.schedule();
    if (await this.#searches.next(writing)) {
      const refusal = this.#judge(isAwaitedByCallback());
      if (refusal !== undefined) this.#controller.abort(refusal);
    }
    this.#isPending = false;
    this.#ended.resolve();
    return await writing;
  }
}

/**
 * Finds out whether the callback of a transaction waits for another transaction. That one may write much later, when the
 * callback has failed or is being repeated, so the check takes part in every search, and remembers what it has found.
 */
export class NestedCheck {
  readonly #searches: StackSearches;
  readonly #judge: (collection: CollectionRef, isAwaited: boolean) => TypeError | undefined;
  #isAwaited = false;

  /** @param judge - returns the error with which a write to a collection is refused, if it is. */
  constructor(
    searches: StackSearches,
    judge: (collection: CollectionRef, isAwaited: boolean) => TypeError | undefined,
  ) {
    this.#searches = searches;
    this.#judge = judge;
  }

  /** Returns the result of the transaction. The promise must reach the application as that of a {@link WriteCheck} does. */
  async follow<Result>(transaction: Promise<Result>): Promise<Result> {
    this.#searches.schedule();
    while (!this.#isAwaited && (await this.#searches.next(transaction)))
      this.#isAwaited = isAwaitedByCallback();
    return await transaction;
  }

  /** Call it before the transaction commits a write to a collection. Returns the error with which it is refused, if it is. */
  async beforeCommit(collection: CollectionRef): Promise<TypeError | undefined> {
    // Even if the answer is known, the other checks of the callback must search before it sees the refusal.
    this.#searches.schedule();
    await this.#searches.next();
    return this.#judge(collection, this.#isAwaited);
  }
}
