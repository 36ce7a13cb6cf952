import { decodeUtf8, type Infer } from "@mosaik/primitives";
import { lockNameBytesMax } from "../config.ts";
import type { KeyspaceMachine } from "../engine/machine.ts";
import { compareKeys, type Key } from "../engine/table.ts";
import { leasesCollection, readLease } from "../lock/lease-operations.ts";
import {
  type Claim,
  claimKey,
  electionsCollection,
  locksCollection,
  readClaim,
  schedulersCollection,
} from "../lock/operations.ts";
import { browseLimits } from "./limits.ts";
import type { LockReport, LocksSection } from "./sections.ts";

const lockCollections = [
  ["lock", locksCollection],
  ["election", electionsCollection],
  ["schedule", schedulersCollection],
] as const;

interface Claimant extends Claim {
  readonly name: Key;
  readonly peer: string;
  readonly leaseMs: number;
}

/** The locks and elections, with their holders and waiters. */
export function describeLocks(machine: KeyspaceMachine): Infer<typeof LocksSection.value> {
  const leases = [...machine.view(leasesCollection).scan({})];
  const locks = lockCollections.flatMap(([kind, collection]) => {
    const table = machine.view(collection);
    const claimants = leases.flatMap(([id, lease]): Claimant[] => {
      const { key: name, peer, leaseMs } = readLease(lease);
      const claim = table.get(claimKey(name, id));
      if (claim === undefined) return [];
      return [{ ...readClaim(claim), name, peer, leaseMs }];
    });
    const queues = Map.groupBy(claimants, ({ name }) => name);
    return [...queues].map(([name, queue]) => ({ kind, name, queue }));
  });
  locks.sort((a, b) => compareKeys(a.name, b.name));
  return { locks: locks.slice(0, browseLimits.rows).map(reportOf), total: locks.length };
}

function reportOf(lock: { kind: LockReport["kind"]; name: Key; queue: Claimant[] }): LockReport {
  const queue = lock.queue.sort((a, b) => a.ticket - b.ticket);
  const waiters = queue.filter(({ token }) => token === null);
  const [holder] = queue.flatMap(({ peer, token, leaseMs }) =>
    token === null ? [] : [{ peer, token, leaseMs }],
  );
  return {
    name: decodeUtf8(
      Uint8Array.from(lock.name.slice(0, lockNameBytesMax), (byte) => byte.charCodeAt(0)),
    ),
    kind: lock.kind,
    ...(holder && { holder }),
    waiting: waiters.length,
    waiters: waiters.slice(0, browseLimits.waiters).map(({ peer }) => peer),
  };
}
