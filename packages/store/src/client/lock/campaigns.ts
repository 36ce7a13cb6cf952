import { isMosaikError, MosaikError, type Timer } from "@mosaik/primitives";
import {
  backoffMs,
  detached,
  inspectable,
  interrupt,
  onAbort,
  sleep,
  waitAtMost,
} from "@mosaik/primitives/internal";
import { dialBackoff, electedStopMs, electionBackoff } from "../../config.ts";
import type { CollectionRef } from "../../engine/operation.ts";
import type { SpaceOptions } from "../../engine/spaces/names.ts";
import type { KeyspaceClient } from "../client.ts";
import type { Lease } from "../leases.ts";
import { ElectionBlocked } from "../problems.ts";
import { checkLeaseMs, type LockRequest, queueForLock, waitForTurn } from "./acquire.ts";
import type { Leadership } from "./lock.ts";
import { lockRef, nameKey } from "./names.ts";

/** Options of `node.elect`. */
export interface ElectionOptions extends SpaceOptions {
  /**
   * How long the other nodes wait after the leader has crashed or was cut off, in milliseconds,
   * from 500 ms to 10 minutes. Choose a value above the longest pause of the process. Default: 10,000.
   */
  readonly leaseMs?: number | undefined;
  /**
   * Withdraws this node from the election when it aborts. If the function is running here, its
   * signal aborts too.
   */
  readonly signal?: AbortSignal | undefined;
}

/** The elections that a node takes part in. Each is a loop that takes a lock and runs a function under it. */
export class Campaigns {
  readonly #client: KeyspaceClient;
  readonly #collection: CollectionRef;
  readonly #noun: "election" | "schedule";
  readonly #running = new Map<string, { stop: AbortController; done: Promise<unknown> }>();
  #closed: MosaikError | undefined;

  /** @param noun - the word for an election in error and log messages. */
  constructor(client: KeyspaceClient, collection: CollectionRef, noun: "election" | "schedule") {
    this.#client = client;
    this.#collection = collection;
    this.#noun = noun;
  }

  /**
   * Takes part in an election until `lead` has returned without losing the lease, and resolves with its result. It
   * rejects only when it is stopped, with the reason, and nobody has to handle that rejection.
   *
   * @param lead - also gets the signal that ends the whole campaign.
   * @param runningWork - returns what a closing node lets finish before it stops the campaign, if there is anything.
   * @throws at once for invalid arguments, if the name is in use on this node, and after `close`.
   */
  start<Result>(
    name: string,
    lead: (leadership: Leadership, stopped: AbortSignal) => Result | PromiseLike<Result>,
    { leaseMs, signal, space }: ElectionOptions,
    runningWork: () => Promise<void> | undefined = () => undefined,
  ): Promise<Result> {
    const key = nameKey(`the ${this.#noun}`, name);
    const collection = lockRef(this.#collection, { sort: this.#noun, name }, { space });
    const request = { collection, key, leaseMs: checkLeaseMs(leaseMs) };
    if (this.#closed !== undefined) throw this.#closed;
    const { clock, lifecycle } = this.#client.context;
    const earlier = this.#running.get(name);
    if (lifecycle.hasHotReloads) {
      earlier?.stop.abort(new MosaikError("CLOSED", "a reloaded module has replaced the function"));
    }
    if (earlier?.stop.signal.aborted === false) {
      throw new RangeError(
        `this node already takes part in the ${this.#noun} "${name}"; use another name, or end that call first`,
      );
    }
    const stop = new AbortController();
    const listening = onAbort(signal, (reason) => stop.abort(reason));
    const run = async (): Promise<Result> => {
      // The function of a call that was just stopped may still be running.
      await earlier?.done.catch(() => {});
      return this.#repeat(name, request, lead, stop.signal);
    };
    const work = lifecycle.addWork(async (withinMs) => {
      const running = runningWork();
      if (running !== undefined) await waitAtMost(clock, withinMs, running);
      stop.abort(new MosaikError("CLOSED", "the node is closed"));
      await waitAtMost(clock, electedStopMs, Promise.allSettled([done]));
    });
    const done: Promise<Result> = detached(run).finally(() => {
      work[Symbol.dispose]();
      listening[Symbol.dispose]();
      if (this.#running.get(name)?.stop === stop) this.#running.delete(name);
    });
    done.catch(() => {});
    this.#running.set(name, { stop, done });
    return done;
  }

  /** Refuses new campaigns. The closing node has already stopped the others, and has waited for their functions. */
  async close(): Promise<void> {
    this.#closed ??= new MosaikError("CLOSED", "the node is closed");
    for (const { stop } of [...this.#running.values()]) stop.abort(this.#closed);
  }

  async #repeat<Result>(
    name: string,
    request: LockRequest,
    lead: (leadership: Leadership, stopped: AbortSignal) => Result | PromiseLike<Result>,
    stopped: AbortSignal,
  ): Promise<Result> {
    const { clock, log, random } = this.#client.context;
    for (let failures = 0; ; ) {
      const { lease, token } = await this.#win(name, request, stopped);
      const wonMs = clock.monotonic();
      const leadTerm = async (): Promise<{ readonly result: Result } | undefined> => {
        using term = this.#term(name, lease, stopped);
        term.signal.throwIfAborted();
        const result = await detached(() => lead({ token, signal: term.signal, lease }, stopped));
        // A function that returns because it has lost the lease has not finished its work.
        return lease.isHeld ? { result } : undefined;
      };
      try {
        const finished = await leadTerm();
        if (finished) return finished.result;
        continue;
      } catch (error) {
        stopped.throwIfAborted();
        if (!lease.isHeld) continue;
        log.error(`the function of the ${this.#noun} "${name}" failed, and will start again`, {
          name,
          error: inspectable(error),
        });
      } finally {
        // The client sends this before it closes, so the next node starts at once.
        void lease.release();
      }
      if (clock.monotonic() - wonMs > electionBackoff.longestMs) failures = 0;
      await sleep(clock, backoffMs(electionBackoff, ++failures, random), stopped);
    }
  }

  /** Waits for the lock for as long as it takes, and reports a problem while the data nodes cannot be asked. */
  async #win(
    name: string,
    request: LockRequest,
    stopped: AbortSignal,
  ): Promise<{ readonly lease: Lease; readonly token: number }> {
    const { clock, random, diagnostics } = this.#client.context;
    using problems = diagnostics.problems();
    for (let failures = 0; ; ) {
      try {
        const place = await queueForLock(this.#client, request, {
          mayWait: true,
          signal: stopped,
        });
        problems.clear(ElectionBlocked);
        failures = 0;
        const token = await waitForTurn(this.#client, place, stopped);
        if (token !== undefined) return { lease: place.lease, token };
      } catch (error) {
        stopped.throwIfAborted();
        if (!isMosaikError(error) || error.code === "CLOSED") throw error;
        // A request fails only after ten seconds of trying, unless a restore has interrupted it.
        const cause = error.code === "UNKNOWN_OUTCOME" ? error.cause : error;
        if (isMosaikError(cause)) {
          const message = `this node cannot take part in the ${this.#noun} "${name}", and keeps trying: ${cause.message}`;
          problems.set(ElectionBlocked, { name }, message, { error: cause });
        }
        await sleep(clock, backoffMs(dialBackoff, ++failures, random), stopped);
      }
    }
  }

  /** The signal for one run of the function. If the function ignores it for too long, the lease is given up. */
  #term(name: string, lease: Lease, stopped: AbortSignal): { signal: AbortSignal } & Disposable {
    const { clock, log } = this.#client.context;
    const term = new AbortController();
    let patience: Timer | undefined;
    const end = (reason: unknown): void => {
      if (term.signal.aborted) return;
      if (!stopped.aborted && isMosaikError(reason, "LEASE_LOST"))
        log.warn(`this node no longer leads the ${this.#noun} "${name}": ${reason.message}`, {
          name,
          error: reason,
        });
      patience = clock.after(electedStopMs, () => {
        const message = `the function of the ${this.#noun} "${name}" ignores its signal, so it may now run beside that of another node`;
        log.warn(message, { name });
        void lease.release();
      });
      interrupt(term, reason);
    };
    // The cause may be an error of the application, whose rejections must not be ignored.
    const stop = (cause: unknown): void =>
      end(new MosaikError("CLOSED", `this node has left the ${this.#noun} "${name}"`, { cause }));
    const listeners = [onAbort(stopped, stop), onAbort(lease.signal, end)];
    return {
      signal: term.signal,
      [Symbol.dispose]: () => {
        for (const listener of listeners) listener[Symbol.dispose]();
        patience?.cancel();
        // Work that the function has left running must stop before the next node starts.
        interrupt(term, new MosaikError("CLOSED", "the function has ended"));
      },
    };
  }
}
