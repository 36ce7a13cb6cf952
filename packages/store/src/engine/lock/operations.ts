import { MosaikError } from "@mosaik/primitives";
import { hashText, type Layout, layout, rendezvousScore } from "@mosaik/primitives/internal";
import type { LongLock } from "../commands.ts";
import {
  defineWrite,
  type EngineRef,
  type Kind,
  keyLayout,
  ownersOf,
  type WriteContext,
  type WriteOperation,
} from "../operation.ts";
import { type LockSort, needToHold } from "../rights.ts";
import type { Signature } from "../signature.ts";
import {
  counterKey,
  counterKeyBytes,
  type Entry,
  isWithin,
  type Key,
  prefixRange,
  type Table,
  take,
  textKey,
} from "../table.ts";
import {
  findOwnLease,
  leaseIdLayout,
  leasesCollection,
  readLease,
  sortOf,
  subjectOfLease,
} from "./lease-operations.ts";

/** The locks of `node.lock`. */
export const locksCollection: EngineRef = { name: "mosaik/locks", kind: "lock", codec: "" };
/** The locks of `node.lead`. */
export const electionsCollection: EngineRef = { ...locksCollection, name: "mosaik/elections" };
/** The locks that decide which node runs a schedule of `node.schedule`. */
export const schedulersCollection: EngineRef = {
  ...locksCollection,
  name: "mosaik/schedulers",
};

/** Where each sort of lock is stored. */
export const lockCollections: Readonly<Record<LockSort, EngineRef>> = {
  lock: locksCollection,
  election: electionsCollection,
  schedule: schedulersCollection,
};

/**
 * The classes of claims that wait, in the order in which they get the lock.
 *
 * - `in-order` are the claims without `spread`, which go by their arrival. Each other class goes by rank.
 * - A `ready` candidate has stood for a while, and makes a leader with a worse rank step down.
 * - A `recovering` candidate has stood as long, but its function has thrown lately.
 * - A `new` candidate goes last, or the dead claims of a process in a crash loop could keep all others waiting.
 */
const standings = ["ready", "in-order", "recovering", "new"] as const;

/** The class of a claim, which is one of {@link standings}. */
export type Standing = (typeof standings)[number];

const standingLayout: Layout<Standing> = layout.oneOf(standings);

/** A lease's place in the queue of a lock. The first claim of the queue gets the lock. */
export interface Claim {
  /** Earlier claims have lower tickets. */
  readonly ticket: number;
  readonly standing: Standing;
  /** True if it holds the lock, and should step down for a ready candidate with a better rank. */
  readonly isOutranked: boolean;
  /** The fencing token, or `null` while it waits. */
  readonly token: number | null;
  /** When it got the lock, or began to wait, in milliseconds since 1970. Only tools look at it. */
  readonly sinceMs: number;
}

const claimLayout: Layout<Claim> = layout.struct({
  ticket: layout.uint64,
  standing: standingLayout,
  isOutranked: layout.flag,
  token: layout.nullable(layout.uint64),
  sinceMs: layout.uint64,
});

// A table of locks has three sorts of entries, and none for a lock that nobody holds or waits for:
//
// - `c`, name, lease: the claim of that lease. A waiter watches only this key, so a handover wakes one node.
// - `q`, name, class and rank, ticket: the id of the lease that has this place in the queue. The holder is first.
// - `t`, name: an empty entry whose expiry marks the end of the grace period after a restore.

/** The key of a lease's claim. Ids of leases have no `.`, so no such key is a prefix of another. */
export function claimKey(name: Key, lease: string): Key {
  return `${claimsPrefix(name)}${lease}.`;
}

/** The text with which the keys of a lock's claims begin. */
export function claimsPrefix(name: Key): Key {
  return `c${withLength(name)}`;
}

/** Decodes the entry under a {@link claimKey}. */
export function readClaim({ value }: Entry): Claim {
  return layout.decode(claimLayout, value);
}

/** The text with which the keys of all queues begin. */
export const queuesPrefix: Key = "q";

/** The text with which the keys of a lock's queue begin. Their values are the ids of leases. */
export function queuePrefix(name: Key): Key {
  return `${queuesPrefix}${withLength(name)}`;
}

/** The number of ranks. */
const ranks = 2 ** 32;

/** The rank of a claim, of which the lowest is best. It is the same for all claims that go by their arrival. */
function rankOf(name: Key, lease: string, { standing }: Claim): number {
  if (standing === "in-order") return 0;
  const node = lease.slice(0, lease.indexOf("/"));
  return ranks - 1 - rendezvousScore(hashText(name), hashText(node));
}

/** The key of a claim's place in its queue. */
function placeKey(name: Key, lease: string, claim: Claim): Key {
  const waitsAt = (1 + standings.indexOf(claim.standing)) * ranks + rankOf(name, lease, claim);
  return (
    queuePrefix(name) + counterKey(claim.token === null ? waitsAt : 0) + counterKey(claim.ticket)
  );
}

/** Stores a claim and its place, instead of those that the lease had `before`. */
function putClaim(table: Table, name: Key, lease: string, claim: Claim, before?: Claim): void {
  if (before !== undefined) table.delete(placeKey(name, lease, before));
  table.put(placeKey(name, lease, claim), layout.encode(leaseIdLayout, lease));
  table.put(claimKey(name, lease), layout.encode(claimLayout, claim));
}

/** Prefixes a name with its length in two bytes, so that no name is a prefix of another. */
function withLength(name: Key): Key {
  return counterKey(name.length).slice(counterKeyBytes - 2) + name;
}

/** The input of {@link claimLock}. */
interface ClaimRequest {
  readonly name: Key;
  readonly lease: string;
  readonly mayWait: boolean;
  readonly standing: Standing;
}

/** The output of {@link claimLock}. */
interface ClaimResult {
  readonly token: number | null;
  readonly version: number;
}

/** The signature of {@link claimLock}. */
export const claimLockSignature: Signature<ClaimRequest, ClaimResult> = {
  name: "lock.claim",
  input: layout.struct({
    name: keyLayout,
    lease: leaseIdLayout,
    mayWait: layout.flag,
    standing: standingLayout,
  }),
  output: layout.struct({ token: layout.nullable(layout.uint64), version: layout.uint64 }),
};

/**
 * Queues a lease for the lock that it was granted for. It returns the token if the lock was free, and the version after
 * which a waiter has to watch its claim. Unless `mayWait` is set, it fails with `TIMEOUT` instead of waiting.
 */
export const claimLock: WriteOperation<ClaimRequest, ClaimResult> = defineWrite({
  ...claimLockSignature,
  needs: ({ name }, { collection }) => [needToHold(sortOf(collection), name)],
  allowance: "locks",
  run: (table, { name, lease, mayWait, standing }, context, collection) => {
    const leases = context.table(leasesCollection);
    const entry = findOwnLease(leases, { id: lease, collection, key: name }, context);
    // The end of any other lease would not reach this table, and the lock would be held forever.
    const isFit =
      entry !== undefined &&
      readLease(entry).isExclusive &&
      table.get(claimKey(name, lease)) === undefined;
    if (!isFit)
      throw new MosaikError("NOT_ALLOWED", "a lock needs a new exclusive lease of the same node");
    if (standing !== "in-order" && sortOf(collection) !== "election")
      throw new MosaikError("NOT_ALLOWED", "only the candidates of an election go by rank");
    const isFree =
      context.now >= graceEnd(table, name, context) &&
      take(table, prefixRange(queuePrefix(name)), 1).length === 0;
    if (!isFree && !mayWait) throw new MosaikError("TIMEOUT", "the lock is not free");
    const ticket = context.nextToken();
    const token = isFree ? ticket : null;
    putClaim(table, name, lease, {
      ticket,
      standing,
      isOutranked: false,
      token,
      sinceMs: context.now,
    });
    if (!isFree) handOver(table, name, context);
    markName(collection, name, context);
    return { token, version: context.version };
  },
});

/** The input of {@link promoteClaim}. */
interface Promotion {
  readonly name: Key;
  readonly lease: string;
  readonly standing: "ready" | "recovering";
}

/** The signature of {@link promoteClaim}. */
export const promoteClaimSignature: Signature<Promotion, void> = {
  name: "lock.promote",
  input: layout.struct({
    name: keyLayout,
    lease: leaseIdLayout,
    standing: layout.oneOf(["ready", "recovering"]),
  }),
  output: layout.nothing,
};

/** Moves a candidate to an earlier class. It does nothing if that claim has ended, or has got the lock. */
const promoteClaim: WriteOperation<Promotion, void> = defineWrite({
  ...promoteClaimSignature,
  needs: ({ name }, { collection }) => [needToHold(sortOf(collection), name)],
  allowance: "locks",
  run: (table, { name, lease, standing }, context, collection) => {
    const leases = context.table(leasesCollection);
    if (findOwnLease(leases, { id: lease, collection, key: name }, context) === undefined) return;
    const claim = findClaim(table, name, lease);
    if (claim?.token !== null || claim.standing === "in-order" || claim.standing === "ready")
      return;
    putClaim(table, name, lease, { ...claim, standing }, claim);
    handOver(table, name, context);
  },
});

function findClaim(table: Table, name: Key, lease: string): Claim | undefined {
  const entry = table.get(claimKey(name, lease));
  return entry && readClaim(entry);
}

/** A free lock leaves nothing behind, but an election or a schedule must be found while it has no candidate. */
function markName(collection: EngineRef, key: Key, context: WriteContext): void {
  if (sortOf(collection) !== "lock")
    ownersOf(context).mark(subjectOfLease({ collection, key }), context);
}

/** Until this time, a holder of the lock from before a restore may not have heard of the restore. */
function graceEnd(table: Table, name: Key, { graceUntil }: WriteContext): number {
  return Math.max(graceUntil, table.get(`t${name}`)?.expiresAt ?? 0);
}

/** Extends the grace period of one lock, which was held in the state that a restore has replaced. */
export function withholdLock({ collection, key, leaseMs }: LongLock, context: WriteContext): void {
  const table = context.table(collection);
  const graceUntil = Math.max(graceEnd(table, key, context), context.now + leaseMs);
  table.put(`t${key}`, new Uint8Array(0), graceUntil);
}

/** Gives a lock to the first claim of its queue. If that claim has it already, tells it whether it is outranked. */
function handOver(table: Table, name: Key, context: WriteContext): void {
  const [first, second] = take(table, prefixRange(queuePrefix(name)), 2).map(([, { value }]) =>
    layout.decode(leaseIdLayout, value),
  );
  if (first === undefined) return;
  const graceUntil = graceEnd(table, name, context);
  if (context.now < graceUntil) {
    table.put(`t${name}`, new Uint8Array(0), graceUntil);
    return;
  }
  const claim = findClaim(table, name, first);
  if (claim === undefined) return;
  if (claim.token === null) {
    const granted = { ...claim, token: context.nextToken(), sinceMs: context.now };
    return putClaim(table, name, first, granted, claim);
  }
  const isOutranked =
    second !== undefined && outranks(table, name, second, rankOf(name, first, claim));
  if (isOutranked !== claim.isOutranked)
    table.put(claimKey(name, first), layout.encode(claimLayout, { ...claim, isOutranked }));
}

/** True if a lease is a ready candidate with a better rank than this. Nothing outranks a holder without `spread`. */
function outranks(table: Table, name: Key, lease: string, rank: number): boolean {
  if (rank === 0) return false;
  const claim = findClaim(table, name, lease);
  return claim?.standing === "ready" && rankOf(name, lease, claim) < rank;
}

/** Exclusive locks on leases. Locks, elections and schedules each have a collection of this kind. */
export const lockKind: Kind = {
  name: "lock",
  ownCollections: [locksCollection, electionsCollection, schedulersCollection],
  stores: ({ sort, name }, context) => {
    if (sort === "collection") return false;
    const claims = prefixRange(queuePrefix(textKey(name)));
    return take(context.table(lockCollections[sort]), claims, 1).length > 0;
  },
  operations: [claimLock, promoteClaim],
  needToLease: (name, collection) => needToHold(sortOf(collection), name),
  // A node that may hold a lock may follow the claims of that lock, in order to wait for its turn.
  needToRead: (range, collection) => {
    const { start = "" } = range;
    const name = start.slice(3, 3 + 256 * start.charCodeAt(1) + start.charCodeAt(2));
    const isOfClaims = isWithin(range, prefixRange(claimsPrefix(name)));
    return isOfClaims ? needToHold(sortOf(collection), name) : undefined;
  },
  expired: (table, key, _entry, context) => handOver(table, key.slice(1), context),
  leaseEnded: (table, { id, key: name, collection }, context) => {
    const claim = findClaim(table, name, id);
    if (claim === undefined) return;
    table.delete(claimKey(name, id));
    table.delete(placeKey(name, id, claim));
    handOver(table, name, context);
    markName(collection, name, context);
  },
};
