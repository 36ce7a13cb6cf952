import { MosaikError } from "@mosaik/primitives";
import { type Layout, layout } from "@mosaik/primitives/binary";
import { leaseMsMax, leaseMsMin } from "../config.ts";
import {
  type CollectionRef,
  collectionLayout,
  defineRead,
  defineWrite,
  type EndedLease,
  type Kind,
  keyLayout,
  type NeedScope,
  type ReadContext,
  type ReadOperation,
  type Requirement,
  type WriteContext,
  type WriteOperation,
} from "../engine/operation.ts";
import { need, needToKeep } from "../engine/rights.ts";
import {
  type Entry,
  type Key,
  prefixRange,
  type ReadonlyTable,
  type Table,
  take,
} from "../engine/table.ts";

/**
 * The collection of all leases, by their ids. Locks, elections, schedules and workers all hold leases from here.
 *
 * A lease has no expiry in the time of the key space, because that time may jump. Instead, each data node notes on its
 * own monotonic clock when it applied the last renewal, and the leader ends a lease whose duration has passed since.
 * That is always later than the holder's own deadline, which counts from when it sent the renewal.
 */
export const leasesCollection: CollectionRef = { name: "mosaik/leases", kind: "lease", codec: "" };

/** The duration and the purpose of a lease. */
export interface LeaseTerms {
  /** How long the lease lasts after each renewal, in milliseconds. */
  readonly leaseMs: number;
  /** The collection and the key that it guards. The kind of that collection is told when the lease ends. */
  readonly collection: CollectionRef;
  readonly key: Key;
  /**
   * True if the holder relies on the lease alone. Such a lease always lasts its full duration, and
   * a restored key space waits until it has expired. Any other lease also ends when the leader has
   * evidence that its holder has crashed.
   */
  readonly isExclusive: boolean;
}

/**
 * The value of an entry of {@link leasesCollection}. The entry has the version of the last renewal.
 */
export interface StoredLease extends LeaseTerms {
  readonly peer: string;
  /** The version at which it was granted. */
  readonly grantedAt: number;
}

const storedLeaseLayout: Layout<StoredLease> = layout.struct({
  leaseMs: layout.uint(),
  collection: collectionLayout,
  key: keyLayout,
  isExclusive: layout.flag,
  peer: layout.text(),
  grantedAt: layout.uint64,
});

/** Decodes an entry of {@link leasesCollection}. */
export function readLease({ value }: Entry): StoredLease {
  return layout.decode(storedLeaseLayout, value);
}

/** The text with which the ids of a peer's leases begin. The id of the peer's run and a counter follow. */
export function leasePrefix(peer: string): string {
  return `${peer.slice(0, 32)}/`;
}

/** The layout of the id of a lease. */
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

function needsOfLease({ collection, key }: LeaseRef, { kindOf }: NeedScope): Requirement[] {
  return [kindOf(collection).needToLease?.(key, collection) ?? need(collection, "work")];
}

/** A node needs no right to end its own leases, so it can still give them back after it has lost a grant. */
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
  if (entry === undefined) return undefined;
  const terms = readLease(entry);
  const { name, kind, codec } = terms.collection;
  const isSame = name === collection.name && kind === collection.kind && codec === collection.codec;
  return isSame && terms.key === key ? entry : undefined;
}

/** Grants a lease under an id that its holder has chosen. */
export const grantLease: WriteOperation<LeaseTerms & { readonly id: string }, void> = defineWrite({
  name: "lease.grant",
  needs: needsOfLease,
  allowance: "locks",
  input: layout.struct({
    id: leaseIdLayout,
    leaseMs: layout.uint(leaseMsMin, leaseMsMax),
    collection: collectionLayout,
    key: keyLayout,
    isExclusive: layout.flag,
  }),
  output: layout.nothing,
  run: (table, { id, ...terms }, context) => {
    checkHolder(id, context);
    if (table.get(id) !== undefined)
      throw new MosaikError("ALREADY_EXISTS", `the lease ${id} exists`);
    context.table(terms.collection); // refuses a collection that cannot exist
    const lease: StoredLease = { ...terms, peer: context.peer, grantedAt: context.version };
    table.put(id, layout.encode(storedLeaseLayout, lease));
  },
});

/** Renews a lease, and returns false if it has ended. */
export const renewLease: WriteOperation<LeaseRef, boolean> = defineWrite({
  name: "lease.renew",
  needs: needsOfLease,
  allowance: "always",
  input: leaseRefLayout,
  output: layout.flag,
  run: (table, lease, context) => {
    const entry = findOwnLease(table, lease, context);
    if (entry !== undefined) table.put(lease.id, entry.value);
    return entry !== undefined;
  },
});

/** Gives a lease back. It has no effect if the lease has ended. */
export const releaseLease: WriteOperation<string, void> = defineWrite({
  name: "lease.release",
  needs: onlyOwnLeases,
  allowance: "always",
  input: leaseIdLayout,
  output: layout.nothing,
  run: (table, id, context) => {
    checkHolder(id, context);
    endLease(table, id, "released", context);
  },
});

/** Ends a lease that its holder could no longer rely on. Its work was cut short, as if the lease had expired. */
export const abandonLease: WriteOperation<string, void> = defineWrite({
  name: "lease.abandon",
  needs: onlyOwnLeases,
  allowance: "always",
  input: leaseIdLayout,
  output: layout.nothing,
  run: (table, id, context) => {
    checkHolder(id, context);
    endLease(table, id, "lost", context);
  },
});

/** Fails with `LEASE_LOST` unless a lease is still held. As a part of a write, it fences the whole write. */
export const checkLease: ReadOperation<LeaseRef, void> = defineRead({
  name: "lease.check",
  needs: needsOfLease,
  input: leaseRefLayout,
  output: layout.nothing,
  run: (table, lease, context) => {
    if (findOwnLease(table, lease, context) !== undefined) return;
    throw new MosaikError("LEASE_LOST", "the lease has ended, so nothing was written");
  },
});

/**
 * Ends the leases of the client's earlier runs. `seen` is a version from the start of the current
 * run. Only leases from before it end, so a delayed request from an earlier run cannot end the
 * leases of a later run.
 */
export const endEarlierRuns: WriteOperation<{ readonly seen: number }, void> = defineWrite({
  name: "lease.end-earlier-runs",
  needs: onlyOwnLeases,
  allowance: "always",
  input: layout.struct({ seen: layout.uint() }),
  output: layout.nothing,
  run: (table, { seen }, context) => {
    const own = take(table, prefixRange(leasePrefix(context.peer)), Number.POSITIVE_INFINITY);
    for (const [id, entry] of own) {
      if (readLease(entry).grantedAt <= seen) endLease(table, id, "lost", context);
    }
  },
});

/**
 * Ends a lease that has run out. It names the renewal that the leader has timed, so the request of a stalled former
 * leader cannot end a lease that was renewed since.
 */
export const expireLease: WriteOperation<
  { readonly id: string; readonly renewedAt: number },
  void
> = defineWrite({
  name: "lease.expire",
  needs: () => [needToKeep],
  allowance: "always",
  input: layout.struct({ id: leaseIdLayout, renewedAt: layout.uint() }),
  output: layout.nothing,
  run: (table, { id, renewedAt }, context) => {
    if (context.peer !== "") throw new MosaikError("NOT_ALLOWED", "only data nodes expire leases");
    if (table.get(id)?.version === renewedAt) endLease(table, id, "lost", context);
  },
});

/** Ends a lease, and tells the kind that owns it. */
export function endLease(
  leases: Table,
  id: string,
  reason: EndedLease["reason"],
  context: WriteContext,
): void {
  const entry = leases.get(id);
  if (entry === undefined) return;
  leases.delete(id);
  const { collection, key } = readLease(entry);
  context.leaseEnded({ id, collection, key, reason });
}

/** The kind of {@link leasesCollection}. */
export const leaseKind: Kind = {
  name: "lease",
  ownCollections: [leasesCollection],
  operations: [
    grantLease,
    renewLease,
    releaseLease,
    abandonLease,
    checkLease,
    endEarlierRuns,
    expireLease,
  ],
};

function checkHolder(id: string, { peer }: ReadContext): void {
  if (id.startsWith(leasePrefix(peer))) return;
  throw new MosaikError("NOT_ALLOWED", `the lease ${id} belongs to another node`);
}
