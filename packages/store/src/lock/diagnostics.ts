import { type Infer, invariant } from "@mosaik/primitives";
import { layout } from "@mosaik/primitives/binary";
import { getCollection } from "../diagnostics/collections.ts";
import { browseLimits } from "../diagnostics/limits.ts";
import type { EndLeaseAction, LockReport, LocksSection } from "../diagnostics/sections.ts";
import type { KeyspaceMachine } from "../engine/machine.ts";
import { type Call, type CollectionRef, call } from "../engine/operation.ts";
import { textOf } from "../engine/rights.ts";
import { compareKeys, type Key, prefixRange, take } from "../engine/table.ts";
import { queueKeys } from "../jobs/queue/operations/queue-keys.ts";
import { revokeLease } from "./ending-operations.ts";
import {
  leaseIdLayout,
  leasePrefix,
  leasesCollection,
  readLease,
  type StoredLease,
} from "./lease-operations.ts";
import { nameKey } from "./names.ts";
import {
  type Claim,
  claimKey,
  claimsPrefix,
  electionsCollection,
  locksCollection,
  queuePrefix,
  queuesPrefix,
  readClaim,
  schedulersCollection,
} from "./operations.ts";

const lockCollections = {
  lock: locksCollection,
  election: electionsCollection,
  schedule: schedulersCollection,
};

/** The most holders and waiters that a listing reads for each kind of lock. */
const claimantsMax = 1_024;

type Claimant = Claim & StoredLease & { readonly id: string };
type LeaseChoice = Infer<typeof EndLeaseAction.input>;

/** The locks and elections, with their holders and waiters. */
export function describeLocks(machine: KeyspaceMachine): Infer<typeof LocksSection.value> {
  let unread = 0;
  const locks = (["lock", "election", "schedule"] as const).flatMap((kind) => {
    const collection = lockCollections[kind];
    const claimants = readClaimants(machine, collection, queuesPrefix, claimantsMax);
    // Each claimant has two entries.
    if (claimants.length === claimantsMax)
      unread += Math.floor(machine.view(collection).count() / 2) - claimantsMax;
    return [...Map.groupBy(claimants, ({ key }) => key)].map(([name, queue]) => ({
      kind,
      name,
      queue,
    }));
  });
  locks.sort((a, b) => compareKeys(a.name, b.name));
  return { locks: locks.slice(0, browseLimits.rows).map(reportOf), total: locks.length + unread };
}

/** The calls that end the leases which an operator has chosen. */
export function endLeaseCalls(machine: KeyspaceMachine, choice: LeaseChoice): Call<boolean>[] {
  const { force = false } = choice;
  return chosenLeases(machine, choice).map((id) =>
    call(leasesCollection, revokeLease, { id, reason: "an operator has ended it", force }),
  );
}

function chosenLeases(
  machine: KeyspaceMachine,
  { kind, name, peer, token }: LeaseChoice,
): string[] {
  const idsUnder = (collection: CollectionRef, prefix: Key): string[] => {
    // The start of a peer id is enough, because listings show no more.
    const range = prefixRange(prefix + (peer === undefined ? "" : leasePrefix(peer).slice(0, -1)));
    return take(machine.view(collection), range, browseLimits.rows).map(([key]) =>
      key.slice(prefix.length),
    );
  };
  if (kind === "worker") {
    const queue = getCollection(machine, name);
    return queue.kind === "queue" && token === undefined ? idsUnder(queue, queueKeys.lease) : [];
  }
  const [collection, key] = [lockCollections[kind], nameKey("a lock", name)];
  if (peer !== undefined && token === undefined)
    return idsUnder(collection, claimsPrefix(key)).map((idWithDot) => idWithDot.slice(0, -1));
  return readClaimants(machine, collection, queuePrefix(key), 1)
    .filter(
      (first) =>
        first.token !== null &&
        first.token === (token ?? first.token) &&
        first.peer.startsWith(peer ?? ""),
    )
    .map(({ id }) => id);
}

/** The first claimants in the queues under a prefix, each queue in its order. */
function readClaimants(
  machine: KeyspaceMachine,
  collection: CollectionRef,
  prefix: Key,
  limit: number,
): Claimant[] {
  const [table, leases] = [machine.view(collection), machine.view(leasesCollection)];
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
  const [holder] = lock.queue.flatMap(({ peer, token, leaseMs }) =>
    token === null ? [] : [{ peer, token, leaseMs }],
  );
  return {
    name: textOf(lock.name),
    kind: lock.kind,
    ...(holder && { holder }),
    waiting: waiters.length,
    waiters: waiters.slice(0, browseLimits.waiters).map(({ peer }) => peer),
  };
}
