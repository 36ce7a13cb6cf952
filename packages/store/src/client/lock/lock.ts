// biome-ignore-all lint/style/useShorthandFunctionType: editors show the docstring of a call signature
import { isMosaikError, MosaikError } from "@mosaik/primitives";
import {
  checkInteger,
  checkOptions,
  Deadline,
  type OptionNames,
  onAbort,
} from "@mosaik/primitives/internal";
import type { ServiceFactory } from "@mosaik/transport";
import { lockWaitMsDefault } from "../../config.ts";
import { locksCollection } from "../../engine/lock/operations.ts";
import type { KeyspaceClient } from "../client.ts";
import type { Keyspace } from "../keyspace.ts";
import type { Lease } from "../leases.ts";
import { currentCaller } from "../run-scope.ts";
import { checkLeaseMs, type QueuedClaim, queueForLock, waitForLock } from "./acquire.ts";
import { lockRef, nameKey } from "./names.ts";

/**
 * The right to act alone, which the holder of a lock, the leader of an election and a scheduled run
 * all have.
 */
export interface Leadership {
  /**
   * The fencing token. It is unique, and higher than the token of every earlier holder, even after
   * a restore. Send it with each request to an external resource, and have that resource refuse
   * tokens below the highest it has seen.
   */
  readonly token: number;
  /**
   * Aborts when the holder must stop: the lease could not be renewed (the reason is then
   * `LEASE_LOST`), it was released, or the node is closing. Unless this process was paused, the
   * signal aborts before any other node takes over.
   */
  readonly signal: AbortSignal;
  /** The lease, which `node.transaction(fn, { lock })` checks when it commits. */
  readonly lease: Lease;
}

/** A lock that this node holds. It is renewed until it is released, or until the node closes. */
export interface Lock extends Leadership, AsyncDisposable {
  /**
   * Aborts `signal` and hands the lock to the next waiter. Await the writes that the lock protects
   * before you call it. It never rejects, and calling it again is harmless. If no data node
   * answers, the lock becomes free when one answers again, or when its lease expires.
   * @example
   * ```ts
   * const lock = await node.lock("invoice:7");
   * try {
   *   console.log("sending invoice 7");
   * } finally {
   *   await lock.release(); // or declare the lock with `await using`
   * }
   * ```
   */
  release(): Promise<void>;
}

/** Options of `node.lock`. */
export interface LockOptions {
  /**
   * How long to wait while others hold the lock, in milliseconds. With 0, the call fails at once if
   * the lock is taken. With `Infinity`, it waits forever. A request that is under way is still
   * awaited for up to ten seconds, so use `signal` for a hard limit. Default: 30 seconds.
   */
  readonly waitMs?: number | undefined;
  /**
   * How long the lock stays taken after its holder has crashed or was cut off, in milliseconds,
   * from 500 ms to 10 minutes. This does not limit how long you can hold the lock. Choose a value
   * above the longest pause of the process. Default: 10,000.
   */
  readonly leaseMs?: number | undefined;
  /** Ends the wait with the signal's reason. It has no effect once the lock is held. */
  readonly signal?: AbortSignal | undefined;
  /**
   * The key space that keeps the lock. It must be that of the collections in any transaction that the lock guards.
   * **The space is a part of the lock's identity**, so move a lock with `mosaik data move` before you change it.
   * Default: `"default"`.
   */
  readonly space?: string | undefined;
}

const optionNames: OptionNames<LockOptions> = {
  waitMs: true,
  leaseMs: true,
  signal: true,
  space: true,
};

/** The type of `node.lock`. */
export interface Locks {
  /**
   * Takes a distributed lock, and renews it until you release it. Waiters get the lock in the order
   * in which they asked. Taking a free lock costs one commit.
   *
   * Locks are not re-entrant: a second call with the same name waits until the first lock is
   * released, even on the same node. A lock that is never released stays held until its node closes
   * or dies.
   *
   * @param name - any string of 1 to 512 bytes.
   * @throws `TIMEOUT` after `waitMs`, `UNAVAILABLE` or `NO_QUORUM` if the data nodes do not answer,
   * `CLOSED` if the node closes, or the reason of `signal`. In each case this node neither holds
   * the lock nor waits for it any longer.
   * @throws `NOT_ALLOWED` if `leaseMs` is above ten minutes, or above the `maxLeaseMs` of this node's
   * ticket if it has one.
   * @throws `TypeError` or `RangeError` if the name or an option is invalid.
   * @example
   * ```ts
   * const Invoices = defineMap("invoices", { schema: z.string() });
   *
   * const lock = await node.lock("invoice:7", { waitMs: 5_000 });
   * try {
   *   // Send the invoice here. The transaction commits only if the lock is still held.
   *   await node.transaction((tx) => tx.open(Invoices).set("7", "sent"), { lock });
   * } finally {
   *   await lock.release();
   * }
   * ```
   */
  (name: string, options?: LockOptions): Promise<Lock>;
}

/** `node.lock` as a service. */
export function lockService(): ServiceFactory<Locks, { data: Keyspace }> {
  return {
    dependencies: ["data"],
    create: (_context, { data: { client } }) => {
      const waits = new Set<AbortController>();
      let closed: MosaikError | undefined;
      const lock = async (name: string, options?: LockOptions): Promise<Lock> => {
        checkOptions("lock()", options, optionNames);
        if (closed !== undefined) throw closed;
        const wait = new AbortController();
        using _ = onAbort(options?.signal, (reason) => wait.abort(reason));
        waits.add(wait);
        // A workflow must know of the locks around its steps, because it cannot keep them while it sleeps.
        const caller = currentCaller();
        const unlocked = caller?.step === undefined ? caller?.scope.addLock(name) : undefined;
        try {
          const held = await takeLock(client, name, { ...options, signal: wait.signal });
          if (unlocked !== undefined) onAbort(held.signal, unlocked);
          return held;
        } catch (error) {
          unlocked?.();
          throw error;
        } finally {
          waits.delete(wait);
        }
      };
      // Held locks are released by the client, once the writes that were made under them are done.
      const close = async (): Promise<void> => {
        closed ??= new MosaikError("CLOSED", "the node is closed");
        for (const wait of waits) wait.abort(closed);
      };
      return Object.assign(lock, { close });
    },
  };
}

async function takeLock(
  client: KeyspaceClient,
  name: string,
  {
    waitMs = lockWaitMsDefault,
    leaseMs,
    signal,
    space,
  }: LockOptions & { readonly signal: AbortSignal },
): Promise<Lock> {
  const key = nameKey("a lock", name);
  const collection = lockRef(locksCollection, { sort: "lock", name }, { space });
  const request = { collection, key, leaseMs: checkLeaseMs(leaseMs) };
  if (waitMs !== Number.POSITIVE_INFINITY) checkInteger("waitMs", waitMs, 0);
  const { clock } = client.context;
  const endMs = clock.monotonic() + waitMs;
  const leftMs = (): number => Math.max(0, Math.ceil(endMs - clock.monotonic()));
  let hasQueued = false;
  let isMoving = false;
  do {
    let place: QueuedClaim;
    try {
      place = await queueForLock(client, request, {
        mayWait: waitMs > 0,
        signal,
        waitMs: leftMs(),
      });
    } catch (error) {
      signal.throwIfAborted();
      if (isMosaikError(error, "TIMEOUT")) break;
      isMoving = isMosaikError(error, "UNAVAILABLE", "moving");
      if (isMoving) continue;
      // The lease was given back whether or not the write was applied, so the outcome that matters
      // is known: the lock is not held.
      const cause = isMosaikError(error, "UNKNOWN_OUTCOME") ? error.cause : error;
      if (cause === undefined) continue;
      const isOutage = isMosaikError(cause, "NO_QUORUM") || isMosaikError(cause, "UNAVAILABLE");
      // A first request fails like any other call. A waiter that has lost its place in the queue
      // keeps trying until `waitMs`.
      if (isOutage && hasQueued && leftMs() > 0) continue;
      throw cause;
    }
    hasQueued = true;
    isMoving = false;
    using deadline = place.token === null ? new Deadline(clock, leftMs(), { signal }) : undefined;
    try {
      const token = await waitForLock(client, place, deadline?.signal ?? signal);
      if (token !== undefined) return heldLock(place.lease, token);
    } catch (error) {
      if (signal.aborted || deadline?.signal.aborted !== true) throw error;
      break;
    }
  } while (leftMs() > 0);
  const cause = isMoving ? ", because it is being moved to another space" : "";
  const message = `the lock "${name}" did not become free within ${waitMs} ms${cause}; try again later, or raise waitMs`;
  throw new MosaikError("TIMEOUT", message, { detail: "no-effect", data: { name, waitMs } });
}

function heldLock(lease: Lease, token: number): Lock {
  const release = (): Promise<void> => lease.release();
  return { token, signal: lease.signal, lease, release, [Symbol.asyncDispose]: release };
}
