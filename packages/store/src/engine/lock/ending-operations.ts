import { MosaikError } from "@mosaik/primitives";
import { layout } from "@mosaik/primitives/internal";
import { leaseBatchMax } from "../../config.ts";
import { defineWrite, type Kind, type WriteContext, type WriteOperation } from "../operation.ts";
import { needToKeep, needToOperate } from "../rights.ts";
import { leaseEndedText } from "../stored-texts.ts";
import { prefixRange, take } from "../table.ts";
import {
  abandonLease,
  changeHolder,
  checkLease,
  endLease,
  findHolder,
  grantLease,
  holderOf,
  holdersCollection,
  leaseIdLayout,
  leasesCollection,
  noticeLayout,
  noticesCollection,
  readLease,
  releaseLease,
  renewLeases,
  sortPrefix,
} from "./lease-operations.ts";

/** What the leader has observed about a holder. */
export interface Silence {
  readonly holder: string;
  /** The renewal that was timed, and its epoch. A stalled former leader cannot end leases that were renewed since. */
  readonly renewedAt: number;
  readonly epoch: number;
  /** How long ago the leader applied that renewal, in milliseconds. */
  readonly silentMs: number;
  /** Whether the leases that are not exclusive end before their time, as they do after a crash or a restore. */
  readonly isCutShort: boolean;
}

/** Ends a bounded number of a holder's leases that have run out. The holder's record then shows whether more are due. */
export const expireLeases: WriteOperation<Silence, void> = defineWrite({
  name: "lease.expire",
  needs: () => [needToKeep],
  allowance: "always",
  input: layout.struct({
    holder: leaseIdLayout,
    renewedAt: layout.uint64,
    epoch: layout.uint64,
    silentMs: layout.uint(),
    isCutShort: layout.flag,
  }),
  output: layout.nothing,
  run: (table, { holder: id, renewedAt, epoch, silentMs, isCutShort }, context) => {
    if (context.peer !== "") throw new MosaikError("NOT_ALLOWED", "only data nodes expire leases");
    const holder = findHolder(id, context);
    if (holder?.renewedAt !== renewedAt || epoch !== context.epoch) return;
    // The end of a worker gives all its jobs back, so one worker is enough for a write.
    const shortest = (locks: number) => [
      ...take(table, prefixRange(sortPrefix(id, false)), 1),
      ...take(table, prefixRange(sortPrefix(id, true)), locks),
    ];
    for (const [lease, entry] of shortest(leaseBatchMax)) {
      const { leaseMs, isExclusive } = readLease(entry);
      const isEarly = holder.isOver || (isCutShort && !isExclusive);
      if (!isEarly && leaseMs > silentMs) continue;
      endLease(table, lease, isEarly ? "lost" : "expired", context, leaseEndedText);
    }
    const durations = shortest(1).map(([, entry]) => readLease(entry).leaseMs);
    if (durations.length === 0) removeHolder(id, context);
    else changeHolder(id, context, () => ({ shortestMs: Math.min(...durations) }));
  },
});

/** Removes some notices of a holder that has no leases, and its record with the last of them. */
function removeHolder(id: string, context: WriteContext): void {
  const notices = context.table(noticesCollection);
  const batch = take(notices, prefixRange(id), leaseBatchMax);
  for (const [lease] of batch) notices.delete(lease);
  if (batch.length < leaseBatchMax) context.table(holdersCollection).delete(id);
  else changeHolder(id, context, () => ({ isOver: true }));
}

/**
 * Stops the renewal of a lease, and returns whether the lease was held. It ends when its holder gives it back, or
 * when its time is over. With `force` it ends now, while its holder may still rely on it.
 */
export const revokeLease: WriteOperation<
  { readonly id: string; readonly reason: string; readonly force: boolean },
  boolean
> = defineWrite({
  name: "lease.revoke",
  needs: () => [needToOperate],
  allowance: "always",
  input: layout.struct({
    id: leaseIdLayout,
    reason: noticeLayout,
    force: layout.flag,
  }),
  output: layout.flag,
  run: (table, { id, reason, force }, context) => {
    if (table.get(id) === undefined) return false;
    const notices = context.table(noticesCollection);
    // Even a lease that ends now leaves a notice, because its holder may go on renewing its other leases.
    if (force) endLease(table, id, "lost", context, reason);
    else if (notices.get(id) === undefined) {
      notices.put(id, layout.encode(noticeLayout, reason));
      changeHolder(holderOf(id), context, ({ revoked }) => ({ revoked: revoked + 1 }));
    }
    return true;
  },
});

/** The kind of the records about holders. Only the operations on leases change them. */
export const holderKind: Kind = {
  name: "holder",
  ownCollections: [holdersCollection, noticesCollection],
  operations: [],
};

/** The kind of {@link leasesCollection}. */
export const leaseKind: Kind = {
  name: "lease",
  ownCollections: [leasesCollection],
  operations: [
    grantLease,
    renewLeases,
    releaseLease,
    abandonLease,
    checkLease,
    expireLeases,
    revokeLease,
  ],
};
