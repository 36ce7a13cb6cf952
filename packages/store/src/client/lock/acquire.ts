import { abortable, backoffMs, checkInteger, onAbort, sleep } from "@mosaik/primitives/internal";
import { leaseMsDefault, leaseMsMax, leaseMsMin, retryBackoff } from "../../config.ts";
import { getEntry } from "../../engine/common-operations.ts";
import {
  type Claim,
  claimKey,
  claimLockSignature,
  readClaim,
  type Standing,
} from "../../engine/lock/operations.ts";
import { type CollectionRef, call } from "../../engine/operation.ts";
import { remoteWrite } from "../../engine/signature.ts";
import type { Entry, Key } from "../../engine/table.ts";
import type { KeyspaceClient } from "../client.ts";
import type { Lease } from "../leases.ts";

const claimLock = remoteWrite(claimLockSignature);

/** Which lock to request, and how long each renewal holds it. */
export interface LockRequest {
  readonly collection: CollectionRef;
  readonly key: Key;
  readonly leaseMs: number;
}

/** A place in the queue of a lock. Releasing the lease gives it up. */
export interface QueuedClaim {
  readonly collection: CollectionRef;
  /** The key of the lock's name. */
  readonly name: Key;
  readonly lease: Lease;
  /** The fencing token if the lock was free, and `null` otherwise. */
  readonly token: number | null;
  /** The version of the write that queued it. */
  readonly version: number;
}

/** Returns the option `leaseMs` or its default. @throws `RangeError` if it is out of range. */
export function checkLeaseMs(leaseMs: number = leaseMsDefault): number {
  checkInteger("leaseMs", leaseMs, leaseMsMin, leaseMsMax);
  return leaseMs;
}

/** How a claim joins its queue. */
interface QueueOptions {
  readonly mayWait: boolean;
  readonly signal: AbortSignal;
  readonly waitMs?: number;
  readonly standing?: Standing | undefined;
}

/**
 * Joins the queue of a lock under a new lease, in one commit.
 *
 * @throws the errors of any write, `TIMEOUT` if the lock is taken and `mayWait` is false, or the
 * signal's reason. After an error, neither a lease nor a place in the queue is left behind.
 */
export async function queueForLock(
  client: KeyspaceClient,
  request: LockRequest,
  { mayWait, signal, waitMs, standing = "in-order" }: QueueOptions,
): Promise<QueuedClaim> {
  signal.throwIfAborted();
  const { collection, key: name } = request;
  const granting = client.grant(
    { ...request, isExclusive: true },
    (lease) => call(collection, claimLock, { name, lease, mayWait, standing }),
    waitMs,
  );
  // A write cannot be cancelled, so a lease that arrives after the caller has left is released.
  const giveBack = (): void =>
    void granting.then(
      ({ lease }) => lease.release(),
      () => {},
    );
  const { lease, output } = await abortable(granting, signal, giveBack);
  // The claim is watched in the space that has granted the lease, which may not be the one that was asked first.
  const { space } = lease.check.collection;
  return { collection: { ...collection, space, subject: undefined }, name, lease, ...output };
}

/**
 * Waits until a queued claim gets the lock, and returns the fencing token. Returns `undefined` if
 * the lease was lost first.
 *
 * @throws the signal's reason, `NOT_ALLOWED`, `CLOSED` or `DATA_LOST`. The lease is released unless
 * a token is returned.
 */
export async function waitForLock(
  client: KeyspaceClient,
  place: QueuedClaim,
  signal: AbortSignal,
): Promise<number | undefined> {
  try {
    const token = place.token ?? (await watchClaim(client, place, signal));
    signal.throwIfAborted();
    if (token !== undefined && place.lease.isHeld) return token;
  } catch (error) {
    void place.lease.release();
    throw error;
  }
  void place.lease.release();
  return undefined;
}

/** Resolves with the token once the claim has one, or with `undefined` once the claim or its lease has ended. */
async function watchClaim(
  client: KeyspaceClient,
  place: QueuedClaim,
  signal: AbortSignal,
): Promise<number | undefined> {
  const { promise, resolve, reject } = Promise.withResolvers<number | undefined>();
  const look = (claim: Claim | undefined): void => {
    if (claim?.token !== null) resolve(claim?.token);
  };
  using _following = followClaim(client, place, look, reject);
  using _lost = onAbort(place.lease.signal, () => resolve(undefined));
  return await abortable(promise, signal);
}

/** Reports the changes of a claim until the result is disposed. The claim is `undefined` once it has ended. */
export function followClaim(
  client: KeyspaceClient,
  { collection, name, lease, version }: QueuedClaim,
  changed: (claim: Claim | undefined) => void,
  failed: (error: unknown) => void,
): Disposable {
  const { clock, random } = client.context;
  const key = claimKey(name, lease.id);
  let seenVersion = 0;
  let isDisposed = false;
  const look = (entry: Entry | undefined): void => {
    // The answer to a read may arrive after a later change.
    const itsVersion = entry?.version ?? Number.POSITIVE_INFINITY;
    if (isDisposed || itsVersion < seenVersion) return;
    seenVersion = itsVersion;
    changed(entry && readClaim(entry));
  };
  // After a resync, the handover may be among the changes that were missed.
  const readAgain = async (): Promise<void> => {
    for (let failures = 1; ; failures++) {
      try {
        return look(await client.run(call(collection, getEntry, key), { signal: lease.signal }));
      } catch {
        await sleep(clock, backoffMs(retryBackoff, failures, random), lease.signal);
      }
    }
  };
  const subscription = client.subscribe(
    collection,
    { prefix: key, after: version },
    {
      changes: (changes) => {
        const last = changes.at(-1);
        if (last !== undefined) look(last.kind === "put" ? last.entry : undefined);
      },
      resync: () => void readAgain().catch(() => look(undefined)),
      failed,
    },
  );
  return {
    [Symbol.dispose]: () => {
      subscription[Symbol.dispose]();
      isDisposed = true;
    },
  };
}
