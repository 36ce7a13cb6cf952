import {
  AmbientScope,
  currentLeadership,
  type LeaderScope,
  type OwnedWork,
} from "@mosaik/primitives/internal";

/**
 * What a run of a job shares with the code that its handler calls, such as `node.lock` and `worker.close`. Sockets and
 * timers inherit it and may live long, so it holds no lasting reference to the run.
 */
export class RunScope {
  /** The worker that is waiting for the handler; `undefined` once it no longer is. */
  worker: object | undefined;
  /** Is called once, when the handler next releases a lock. */
  onUnlock: (() => void) | undefined;
  /** Set if a leadership owns the worker. */
  readonly owned: OwnedWork | undefined;
  /** The call of the handler, as that leadership knows it. */
  handlerScope: LeaderScope | undefined;
  /** True if the handler has begun the shutdown of its own node. */
  hasClosedNode = false;
  #locks: string[] | undefined;

  constructor(owned: OwnedWork | undefined) {
    this.owned = owned;
  }

  /** The name of a lock that the handler holds or is waiting for, outside its steps. */
  get lock(): string | undefined {
    return this.#locks?.[0];
  }

  /** Notes a lock, and returns the function to call when it is released or refused. */
  addLock(name: string): () => void {
    this.#locks ??= [];
    const locks = this.#locks;
    locks.push(name);
    return () => {
      locks.splice(locks.indexOf(name), 1);
      const { onUnlock } = this;
      this.onUnlock = undefined;
      onUnlock?.();
    };
  }
}

/** The run, and the name of its step if there is one, whose function has led to the running code. */
export interface RunCaller {
  readonly scope: RunScope;
  readonly step?: string;
}

/** Code in `node.outside()` is still a part of its handler, so it must not wait for its own worker to close. */
const callers = /* @__PURE__ */ new AmbientScope<RunCaller>({ survivesOutside: true });

/** Calls a handler or the function of a step. */
export function callAs<Result>(caller: RunCaller, run: () => Result): Result {
  const { scope, step } = caller;
  const { owned } = scope;
  if (owned === undefined) return callers.run(caller, run);
  return callers.run(caller, () =>
    owned.runHandler(() => {
      if (step === undefined) scope.handlerScope = currentLeadership();
      return run();
    }),
  );
}

/** Who has led to the running code; `undefined` outside jobs. */
export function currentCaller(): RunCaller | undefined {
  return callers.current;
}
