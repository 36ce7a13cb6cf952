import { MosaikError } from "@mosaik/primitives";
import { invariant, type Layout, layout } from "@mosaik/primitives/internal";
import {
  holdersPerPeerMax,
  leaseBatchMax,
  leaseMsCapDefault,
  leaseMsMax,
  leaseMsMin,
  lockNameBytesMax,
} from "../../config.ts";
import {
  collectionLayout,
  defineRead,
  defineWrite,
  type EndedLease,
  type EngineRef,
  keyLayout,
  type NeedScope,
  type ReadContext,
  type ReadOperation,
  type Requirement,
  type WriteContext,
  type WriteOperation,
} from "../operation.ts";
import { type LockSort, need, textOf } from "../rights.ts";
import type { Signature } from "../signature.ts";
import type { Subject } from "../spaces/names.ts";
import {
  type Entry,
  type Key,
  prefixRange,
  type ReadonlyTable,
  type Table,
  take,
} from "../table.ts";

/**
 * The collection of all leases, by their ids. Locks, elections, schedules and workers all hold leases from here.
 *
 * A lease is written once. It lasts for its own duration from the last renewal of its {@link LeaseHolder}.
 *
 * It has no expiry in the time of the key space, because that time may jump. Instead, each data node notes on its
 * own monotonic clock when it applied that renewal, and the leader ends a lease whose duration has passed since.
 * That is always later than the holder's own deadline, which counts from when it sent the renewal.
 */
export const leasesCollection: EngineRef = { name: "mosaik/leases", kind: "lease", codec: "" };

/** The {@link LeaseHolder} records, by their ids. */
export const holdersCollection: EngineRef = {
  name: "mosaik/holders",
  kind: "holder",
  codec: "",
};

/**
 * For each lease that was revoked or ended without its holder asking for it, the reason. The holder gets these notices
 * in the answer to its renewal, and removes each by giving the lease back.
 */
export const noticesCollection: EngineRef = {
  name: "mosaik/lease-notices",
  kind: "holder",
  codec: "",
};

/** The layout of a notice. It completes the sentence "the lease was lost, because". */
export const noticeLayout: Layout<string> = layout.text();

/** The duration and the purpose of a lease. */
export interface LeaseTerms {
  /** How long the lease lasts after each renewal, in milliseconds. */
  readonly leaseMs: number;
  /** The collection and the key that it guards. The kind of that collection is told when the lease ends. */
  readonly collection: EngineRef;
  readonly key: Key;
  /**
   * True if the holder relies on the lease alone. Such a lease always lasts its full duration, even
   * after a restore. Any other lease also ends when the leader has
   * evidence that its holder has crashed.
   */
  readonly isExclusive: boolean;
}

/** The value of an entry of {@link leasesCollection}. */
export interface StoredLease extends LeaseTerms {
  readonly peer: string;
}

const storedLeaseLayout: Layout<StoredLease> = layout.struct({
  leaseMs: layout.uint(),
  collection: collectionLayout,
  key: keyLayout,
  isExclusive: layout.flag,
  peer: layout.text(),
});

/** The queue or the lock that a lease is for. */
export function subjectOfLease({
  collection,
  key,
}: Pick<LeaseTerms, "collection" | "key">): Subject {
  if (collection.kind !== "lock") return { sort: "collection", name: collection.name };
  return { sort: sortOf(collection), name: textOf(key) };
}

/** What the locks of a collection of the kind `lock` are used for. */
export function sortOf({ name }: EngineRef): LockSort {
  if (name === "mosaik/elections") return "election";
  return name === "mosaik/schedulers" ? "schedule" : "lock";
}

/** Decodes an entry of {@link leasesCollection}. */
export function readLease({ value }: Entry): StoredLease {
  return layout.decode(storedLeaseLayout, value);
}

/** One run of a node in one epoch, which renews all its leases together. */
export interface LeaseHolder {
  readonly peer: string;
  /** The version at which this record was created. Any lease of the holder from before has ended. */
  readonly createdAt: number;
  /** The version of its last renewal or grant. */
  readonly renewedAt: number;
  /** None of its leases is shorter or longer than these durations. A release does not update them. */
  readonly shortestMs: number;
  readonly longestMs: number;
  /** The number of its leases that are not exclusive. */
  readonly nonExclusive: number;
  /** The number of revoked leases that it still holds. It cannot renew until it has given them back. */
  readonly revoked: number;
  /** True if nobody relies on its leases any more, and the leader is removing what is left. */
  readonly isOver: boolean;
}

const holderLayout: Layout<LeaseHolder> = layout.struct({
  peer: layout.text(),
  createdAt: layout.uint64,
  renewedAt: layout.uint64,
  shortestMs: layout.uint(),
  longestMs: layout.uint(),
  nonExclusive: layout.uint(),
  revoked: layout.uint(),
  isOver: layout.flag,
});

/** Decodes an entry of {@link holdersCollection}. */
export function readHolder({ value }: Entry): LeaseHolder {
  return layout.decode(holderLayout, value);
}

/** The record of a holder, if it has one. */
export function findHolder(id: string, context: WriteContext): LeaseHolder | undefined {
  const entry = context.table(holdersCollection).get(id);
  return entry && readHolder(entry);
}

function storeHolder(id: string, holder: LeaseHolder, context: WriteContext): void {
  context.table(holdersCollection).put(id, layout.encode(holderLayout, holder));
}

/** Changes some fields of a holder that exists. */
export function changeHolder(
  id: string,
  context: WriteContext,
  change: (holder: LeaseHolder) => Partial<LeaseHolder>,
): void {
  const holder = findHolder(id, context);
  invariant(holder !== undefined, "the record of a holder outlasts its leases");
  storeHolder(id, { ...holder, ...change(holder) }, context);
}

// The id of a lease has the form `peer/run/` + `w` or `x` + duration + counter, and `peer/run/` is the id of its holder.
// So the collection of leases is its own index: it lists a holder's leases in the order in which they run out.

/** The text with which the ids of a peer's holders and leases begin. */
export function leasePrefix(peer: string): string {
  return `${peer.slice(0, 32)}/`;
}

/** The text with which the ids of a holder's exclusive leases begin, or those of its other leases. */
export function sortPrefix(holder: string, isExclusive: boolean): string {
  return holder + (isExclusive ? "x" : "w");
}

/** The text with which the ids of a holder's leases with these terms begin. */
export function termsPrefix(
  holder: string,
  terms: Pick<LeaseTerms, "isExclusive" | "leaseMs">,
): string {
  return sortPrefix(holder, terms.isExclusive) + terms.leaseMs.toString(36).padStart(6, "0");
}

/** The id of the holder of a lease. */
export function holderOf(lease: string): string {
  return lease.slice(0, lease.lastIndexOf("/") + 1);
}

/** The layout of the id of a lease or of a holder. */
export const leaseIdLayout: Layout<string> = layout.latin1(96);

/**
 * Names a lease together with what it guards. A data node checks the rights for a request before the request reaches
 * the log, when its own copy may not have the lease yet, so the request itself has to say which right it depends on.
 */
export interface LeaseRef extends Pick<LeaseTerms, "collection" | "key"> {
  readonly id: string;
}

const leaseRefLayout = layout.struct({
  id: leaseIdLayout,
  collection: collectionLayout,
  key: keyLayout,
});

/** The requirements for obtaining a lease, and for keeping it. */
export function needsOfLease(
  { collection, key }: Omit<LeaseRef, "id">,
  scope: Pick<NeedScope, "kindOf">,
): Requirement[] {
  return [scope.kindOf(collection).needToLease?.(key, collection) ?? need(collection, "work")];
}

/**
 * A node needs no right to end its own leases, so it can still give them back after it has lost a grant. A renewal
 * names no lease and needs none either. Instead, data nodes revoke the leases for which a node has lost the grant.
 */
function onlyOwnLeases(): Requirement[] {
  return [];
}

/**
 * Returns the entry of a lease, if the lease is held and guards what the client says. @throws
 * `NOT_ALLOWED` if the lease belongs to another peer.
 */
export function findOwnLease(
  leases: ReadonlyTable,
  { id, collection, key }: LeaseRef,
  context: ReadContext,
): Entry | undefined {
  checkHolder(id, context);
  const entry = leases.get(id);
  // A lease from before a restore only keeps others waiting until its holder must have stopped.
  if (entry === undefined || entry.version < context.epoch) return undefined;
  const terms = readLease(entry);
  const { name, kind, codec } = terms.collection;
  const isSame = name === collection.name && kind === collection.kind && codec === collection.codec;
  return isSame && terms.key === key ? entry : undefined;
}

/** The input of {@link grantLease}. */
interface LeaseRequest extends LeaseTerms {
  readonly id: string;
  readonly seen: number;
}

/** The signature of {@link grantLease}. */
export const grantLeaseSignature: Signature<LeaseRequest, void> = {
  name: "lease.grant",
  input: layout.struct({
    id: leaseIdLayout,
    seen: layout.uint64,
    leaseMs: layout.uint(leaseMsMin, leaseMsMax),
    collection: collectionLayout,
    key: layout.latin1(lockNameBytesMax),
    isExclusive: layout.flag,
  }),
  output: layout.nothing,
};

/**
 * Grants a lease under an id that its holder has chosen, and renews the holder's other leases. It fails with `CONFLICT`
 * while the holder cannot renew. `seen` is a version from the start of the holder's run.
 */
export const grantLease: WriteOperation<LeaseRequest, void> = defineWrite({
  ...grantLeaseSignature,
  needs: needsOfLease,
  allowance: "locks",
  run: (table, { id, seen, ...terms }, context) => {
    checkHolder(id, context);
    checkDuration(terms.leaseMs, context);
    // Exclusive leases are ended many at a time, and delay locks after a restore.
    if (terms.isExclusive && terms.collection.kind !== "lock")
      throw new MosaikError("INVALID_VALUE", "only the lease of a lock can be exclusive");
    const holderId = holderOf(id);
    if (!/^\w+\/\w+\/\w+$/.test(id) || !id.startsWith(termsPrefix(holderId, terms)))
      throw new MosaikError("INVALID_VALUE", `the id ${id} does not match the terms of its lease`);
    if ((table.get(id) ?? context.table(noticesCollection).get(id)) !== undefined)
      throw new MosaikError("ALREADY_EXISTS", `the lease ${id} exists`);
    context.table(terms.collection); // refuses a collection that cannot exist
    context.checkPlace(subjectOfLease(terms), "lease");
    const holder = findHolder(holderId, context) ?? beginRun(table, seen, context);
    if (!isCurrent(holder, context) || holder.revoked > 0)
      throw new MosaikError(
        "CONFLICT",
        "this node must first give back the leases that it has lost",
      );
    const renewed: LeaseHolder = {
      ...holder,
      renewedAt: context.version,
      shortestMs: Math.min(holder.shortestMs, terms.leaseMs),
      longestMs: Math.max(holder.longestMs, terms.leaseMs),
      nonExclusive: holder.nonExclusive + (terms.isExclusive ? 0 : 1),
    };
    storeHolder(holderId, renewed, context);
    table.put(id, layout.encode(storedLeaseLayout, { ...terms, peer: context.peer }));
  },
});

function checkDuration(leaseMs: number, { limits }: WriteContext): void {
  const capMs = limits?.maxLeaseMs ?? leaseMsCapDefault;
  if (leaseMs <= capMs) return;
  const message =
    `leaseMs is ${leaseMs}, but this node may ask for at most ${capMs}, so it got no lease. ` +
    "Lower leaseMs, which does not limit how long a lease is held, or use a ticket with a higher maxLeaseMs";
  throw new MosaikError("NOT_ALLOWED", message, { data: { leaseMs, maxLeaseMs: capMs } });
}

/** Ends the client's earlier runs, and returns the record of a holder without leases. */
function beginRun(leases: Table, seen: number, context: WriteContext): LeaseHolder {
  const { peer, version, epoch } = context;
  const runs = take(
    context.table(holdersCollection),
    prefixRange(leasePrefix(peer)),
    holdersPerPeerMax,
  );
  if (runs.length === holdersPerPeerMax) {
    const message = `${runs.length} processes with this node's key hold leases already; give each process its own key`;
    throw new MosaikError("OVERLOADED", message);
  }
  for (const [id, entry] of runs) {
    const holder = readHolder(entry);
    // A delayed request from an earlier run must not end a later run.
    if (holder.createdAt > Math.max(seen, epoch)) continue;
    storeHolder(id, { ...holder, isOver: true }, context);
    // This very write may ask for one of these locks. The leader ends the remaining leases in a moment.
    if (context.isBudgetLow()) continue;
    for (const [lease] of take(leases, prefixRange(sortPrefix(id, true)), leaseBatchMax))
      if (!context.isBudgetLow()) endLease(leases, lease, "lost", context);
  }
  return {
    peer,
    createdAt: version,
    renewedAt: version,
    shortestMs: leaseMsMax,
    longestMs: 0,
    nonExclusive: 0,
    revoked: 0,
    isOver: false,
  };
}

function isCurrent({ isOver, createdAt }: LeaseHolder, { epoch }: ReadContext): boolean {
  return !isOver && createdAt > epoch;
}

/** The answer to a renewal. */
export interface Renewal {
  /** The holder has lost the leases that were granted before this version. */
  readonly lostBefore: number;
  /** It has lost these leases too, and must give them back. */
  readonly lost: readonly (readonly [id: string, reason: string])[];
  /** Whether all its other leases were renewed. If not, it has to give those back first. */
  readonly isRenewed: boolean;
}

/** Stands for the leases that a {@link Renewal} has named as lost. Their ids would make a renewal too large to pass queues. */
export interface HeardLosses {
  /** The version of that renewal. */
  readonly version: number;
  /** The last lease that it has named. */
  readonly lastId: string;
}

/** The input of {@link renewLeases}. */
interface RenewalRequest {
  readonly holder: string;
  readonly heard?: HeardLosses | undefined;
}

/** The signature of {@link renewLeases}. */
export const renewLeasesSignature: Signature<RenewalRequest, Renewal> = {
  name: "lease.renew",
  input: layout.struct({
    holder: leaseIdLayout,
    heard: layout.optional(layout.struct({ version: layout.uint64, lastId: leaseIdLayout })),
  }),
  output: layout.struct({
    lostBefore: layout.uint64,
    lost: layout.list(layout.tuple(leaseIdLayout, noticeLayout)),
    isRenewed: layout.flag,
  }),
};

/**
 * Renews all leases of a holder, at a cost that does not depend on their number. It first gives back the leases of
 * whose loss the holder has `heard`.
 */
export const renewLeases: WriteOperation<RenewalRequest, Renewal> = defineWrite({
  ...renewLeasesSignature,
  needs: onlyOwnLeases,
  allowance: "always",
  run: (table, { holder: id, heard }, context) => {
    checkHolder(id, context);
    const notices = () => take(context.table(noticesCollection), prefixRange(id), leaseBatchMax);
    if (heard !== undefined) {
      for (const [lease, { version }] of notices()) {
        if (lease > heard.lastId || context.isBudgetLow()) break;
        if (version < heard.version) endLease(table, lease, "lost", context);
      }
    }
    const holder = findHolder(id, context);
    if (holder === undefined || !isCurrent(holder, context))
      return { lostBefore: context.version, lost: [], isRenewed: true };
    const lost = notices().map(
      ([lease, { value }]) => [lease, layout.decode(noticeLayout, value)] as const,
    );
    // If the list is incomplete, the holder would take the leases that it omits for renewed.
    const isRenewed = holder.revoked === 0 && lost.length < leaseBatchMax;
    if (isRenewed) storeHolder(id, { ...holder, renewedAt: context.version }, context);
    return { lostBefore: holder.createdAt, lost, isRenewed };
  },
});

/** The signature of {@link releaseLease}. */
export const releaseLeaseSignature: Signature<string, void> = {
  name: "lease.release",
  input: leaseIdLayout,
  output: layout.nothing,
};

/** Gives a lease back. It has no effect if the lease has ended. */
export const releaseLease: WriteOperation<string, void> = defineWrite({
  ...releaseLeaseSignature,
  needs: onlyOwnLeases,
  allowance: "always",
  run: (table, id, context) => {
    checkHolder(id, context);
    endLease(table, id, "released", context);
  },
});

/** The signature of {@link abandonLease}. */
export const abandonLeaseSignature: Signature<string, void> = {
  name: "lease.abandon",
  input: leaseIdLayout,
  output: layout.nothing,
};

/** Ends a lease that its holder could no longer rely on. Its work was cut short, as if the lease had expired. */
export const abandonLease: WriteOperation<string, void> = defineWrite({
  ...abandonLeaseSignature,
  needs: onlyOwnLeases,
  allowance: "always",
  run: (table, id, context) => {
    checkHolder(id, context);
    endLease(table, id, "expired", context);
  },
});

/** The signature of {@link checkLease}. */
export const checkLeaseSignature: Signature<LeaseRef, void> = {
  name: "lease.check",
  input: leaseRefLayout,
  output: layout.nothing,
};

/** Fails with `LEASE_LOST` unless a lease is still held. As a part of a write, it fences the whole write. */
export const checkLease: ReadOperation<LeaseRef, void> = defineRead({
  ...checkLeaseSignature,
  needs: needsOfLease,
  run: (table, lease, context) => {
    // Checking where the lock is also records its affinity with the collections that the write changes.
    if (findOwnLease(table, lease, context) !== undefined)
      return context.checkPlace(subjectOfLease(lease));
    throw new MosaikError("LEASE_LOST", "the lease has ended, so nothing was written");
  },
});

/** Ends a lease, removes its notice or replaces it with the given one, and tells the kind that owns the lease. */
export function endLease(
  leases: Table,
  id: string,
  reason: EndedLease["reason"],
  context: WriteContext,
  notice?: string,
): void {
  const notices = context.table(noticesCollection);
  const hadNotice = notices.delete(id);
  if (notice !== undefined) notices.put(id, layout.encode(noticeLayout, notice));
  const entry = leases.get(id);
  if (entry === undefined) return;
  const { collection, key, leaseMs, isExclusive } = readLease(entry);
  leases.delete(id);
  if (hadNotice) changeHolder(holderOf(id), context, ({ revoked }) => ({ revoked: revoked - 1 }));
  if (!isExclusive)
    changeHolder(holderOf(id), context, ({ nonExclusive }) => ({ nonExclusive: nonExclusive - 1 }));
  context.leaseEnded({ id, collection, key, leaseMs, reason });
}

function checkHolder(id: string, { peer }: ReadContext): void {
  if (id.startsWith(leasePrefix(peer))) return;
  throw new MosaikError("NOT_ALLOWED", `the lease ${id} belongs to another node`);
}
