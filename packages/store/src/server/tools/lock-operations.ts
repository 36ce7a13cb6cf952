import { invariant, layout } from "@mosaik/primitives/internal";
import {
  leaseIdLayout,
  leasePrefix,
  leasesCollection,
  readLease,
  type StoredLease,
} from "../../engine/lock/lease-operations.ts";
import {
  type Claim,
  claimKey,
  claimsPrefix,
  lockCollections,
  queuePrefix,
  queuesPrefix,
  readClaim,
} from "../../engine/lock/operations.ts";
import {
  collectionLayout,
  defineRead,
  type EngineRef,
  keyLayout,
  noInput,
  type ReadContext,
  type ReadOperation,
} from "../../engine/operation.ts";
import { type LockSort, needToList, needToOperate, textOf } from "../../engine/rights.ts";
import {
  compareKeys,
  counterKeyBytes,
  type Key,
  keyAfter,
  prefixRange,
  take,
} from "../../engine/table.ts";
import { queueKeys } from "../../jobs/queue/operations/records/queue-keys.ts";

/** The most locks or leases in one answer. */
export const rowsMax = 256;
/** The most waiters of a lock that are named. */
const waitersMax = 8;
/** The most holders and waiters that a listing reads for each sort of lock. */
const claimantsMax = 1_024;

/** A lock or an election that is held or waited for. */
export interface LockReport {
  readonly name: string;
  /** Whether the lock belongs to `node.lock`, to `node.lead`, or to a `node.schedule` schedule. */
  readonly kind: LockSort;
  /** The current holder. For a few seconds after a restore, there is no holder. */
  readonly holder?: {
    readonly peer: string;
    readonly token: number;
    readonly leaseMs: number;
    /** When it got the lock, in milliseconds since 1970. */
    readonly sinceMs: number;
  };
  /** The number of waiters, and the peer ids of the first eight in the order of their turn. */
  readonly waiting: number;
  readonly waiters: readonly string[];
}

/**
 * Locks by name, and how many there are in all. {@link readLocks} has only the first 256, and beyond 1,024 holders and
 * waiters of one kind, it counts each further one as a lock of its own.
 */
export interface LockListing {
  readonly locks: readonly LockReport[];
  readonly total: number;
}

type Claimant = Claim & StoredLease & { readonly id: string };

/** Lists the locks and elections, with their holders and waiters. */
export const readLocks: ReadOperation<null, LockListing> = defineRead({
  name: "lock.list",
  needs: () => [needToList],
  input: noInput,
  output: layout.cbor(),
  run: (_table, _input, context) => {
    let unread = 0;
    const locks = (["lock", "election", "schedule"] as const).flatMap((kind) => {
      const collection = lockCollections[kind];
      const claimants = readClaimants(context, collection, queuesPrefix, claimantsMax);
      // Each claimant has two entries.
      if (claimants.length === claimantsMax)
        unread += Math.floor(context.table(collection).count() / 2) - claimantsMax;
      const queues = Map.groupBy(claimants, ({ key }) => key);
      return [...queues].map(([name, queue]) => ({ kind, name, queue }));
    });
    locks.sort((a, b) => compareKeys(a.name, b.name));
    return { locks: locks.slice(0, rowsMax).map(reportOf), total: locks.length + unread };
  },
});

/** Selects a page of the locks of one sort. */
interface LockPageQuery {
  readonly kind: LockSort;
  /** Only the lock with this name. */
  readonly name?: Key | undefined;
  /** The `next` of the page before. */
  readonly start?: Key | undefined;
}

/** Some locks in the order in which they are stored, which is by the length of their names first. */
export interface LockPage {
  readonly locks: readonly LockReport[];
  readonly next?: Key;
}

/** Reads a page of locks. Unlike {@link readLocks}, it reaches every lock, and counts all of its waiters. */
export const readLockPage: ReadOperation<LockPageQuery, LockPage> = defineRead({
  name: "lock.page",
  since: 2,
  needs: () => [needToList],
  input: layout.struct({
    kind: layout.oneOf(["lock", "election", "schedule"]),
    name: layout.optional(keyLayout),
    start: layout.optional(keyLayout),
  }),
  output: layout.cbor(),
  run: (_table, { kind, name, start = "" }, context) => {
    const collection = lockCollections[kind];
    const range = prefixRange(name === undefined ? queuesPrefix : queuePrefix(name));
    const rest = start > (range.start ?? "") ? { ...range, start } : range;
    const sizes = new Map<Key, number>();
    let next: Key | undefined;
    let scanned = 0;
    for (const [key] of context.table(collection).scan(rest)) {
      // The key of a place ends in its rank and its ticket.
      const prefix = key.slice(0, -2 * counterKeyBytes);
      const size = sizes.get(prefix) ?? 0;
      if (size === 0 && (sizes.size === rowsMax || scanned >= claimantsMax)) {
        next = prefix;
        break;
      }
      sizes.set(prefix, size + 1);
      scanned++;
    }
    const locks = [...sizes].map(([prefix, size]) => {
      const queue = readClaimants(context, collection, prefix, 1 + waitersMax);
      const report = reportOf({ kind, name: queue[0]?.key ?? "", queue });
      return { ...report, waiting: report.waiting + size - queue.length };
    });
    return { locks, ...(next !== undefined && { next }) };
  },
});

/** Selects leases among those of one lock, or of the workers of one queue. */
interface LeaseQuery {
  /** A queue, or one of {@link lockCollections}. */
  readonly collection: EngineRef;
  readonly lock: Key;
  /** The start of a peer id, which is enough because listings show no more. */
  readonly peer?: string | undefined;
  readonly token?: number | undefined;
  /** The last id of the previous page. */
  readonly after?: string | undefined;
}

/** Finds a page of the ids of the leases that an operator wants to end. */
export const findLeases: ReadOperation<LeaseQuery, readonly string[]> = defineRead({
  name: "lease.find",
  needs: () => [needToOperate],
  input: layout.struct({
    collection: collectionLayout,
    lock: keyLayout,
    peer: layout.optional(leaseIdLayout),
    token: layout.optional(layout.uint64),
    after: layout.optional(leaseIdLayout),
  }),
  output: layout.list(leaseIdLayout),
  run: (_table, { collection, lock, peer, token, after }, context) => {
    const idsUnder = (prefix: Key, suffix = ""): string[] => {
      const range = prefixRange(
        prefix + (peer === undefined ? "" : leasePrefix(peer).slice(0, -1)),
      );
      const rest =
        after === undefined ? range : { ...range, start: keyAfter(prefix + after + suffix) };
      return take(context.table(collection), rest, rowsMax).map(([key]) =>
        key.slice(prefix.length, key.length - suffix.length),
      );
    };
    if (collection.kind === "queue") return token === undefined ? idsUnder(queueKeys.lease) : [];
    if (collection.kind !== "lock") return [];
    if (peer !== undefined && token === undefined) return idsUnder(claimsPrefix(lock), ".");
    return readClaimants(context, collection, queuePrefix(lock), 1)
      .filter(
        (first) =>
          first.token !== null &&
          first.token === (token ?? first.token) &&
          first.peer.startsWith(peer ?? ""),
      )
      .map(({ id }) => id);
  },
});

/** The first claimants in the queues under a prefix, each queue in its order. */
function readClaimants(
  context: ReadContext,
  collection: EngineRef,
  prefix: Key,
  limit: number,
): Claimant[] {
  const table = context.table(collection);
  const leases = context.table(leasesCollection);
  return take(table, prefixRange(prefix), limit).map(([, { value }]) => {
    const id = layout.decode(leaseIdLayout, value);
    const entry = leases.get(id);
    const lease = entry && readLease(entry);
    const claim = lease && table.get(claimKey(lease.key, id));
    invariant(
      lease !== undefined && claim !== undefined,
      "a place in a queue has a lease and a claim",
    );
    return { id, ...lease, ...readClaim(claim) };
  });
}

function reportOf(lock: { kind: LockReport["kind"]; name: Key; queue: Claimant[] }): LockReport {
  const waiters = lock.queue.filter(({ token }) => token === null);
  const [holder] = lock.queue.flatMap(({ peer, token, leaseMs, sinceMs }) =>
    token === null ? [] : [{ peer, token, leaseMs, sinceMs }],
  );
  return {
    name: textOf(lock.name),
    kind: lock.kind,
    ...(holder && { holder }),
    waiting: waiters.length,
    waiters: waiters.slice(0, waitersMax).map(({ peer }) => peer),
  };
}
