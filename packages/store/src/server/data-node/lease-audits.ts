import type { PeerId, Timer } from "@mosaik/primitives";
import type { ServiceContext } from "@mosaik/transport";
import { leaseAuditMs, leaseBatchMax } from "../../config.ts";
import { unlessEngineFails } from "../../engine/engine.ts";
import { revokeLease } from "../../engine/lock/ending-operations.ts";
import {
  leasePrefix,
  leasesCollection,
  needsOfLease,
  noticesCollection,
  readLease,
} from "../../engine/lock/lease-operations.ts";
import { call } from "../../engine/operation.ts";
import type { Registry } from "../../engine/registry.ts";
import { encodeWrite } from "../../engine/requests.ts";
import {
  type Entry,
  type Key,
  keyAfter,
  prefixRange,
  type Range,
  take,
} from "../../engine/table.ts";
import { ClientRights, unmetError } from "./client-rights.ts";
import type { KeyspaceMember } from "./member.ts";

/** One pass over the leases of a peer. */
interface Audit {
  /** The leases that are still to be checked. */
  readonly range: Range;
  /** True if the last batch had to wait, because the grants of the peer were not known. */
  readonly isStalled: boolean;
  readonly timer: Timer;
}

/**
 * Revokes the leases for which a peer has lost the grant. A renewal does not name its leases, so its rights cannot be
 * checked like those of other requests. Instead, a data node keeps going through the leases of the peers that write to
 * it, a batch at a time.
 */
export class LeaseAudits implements Disposable {
  readonly #context: ServiceContext;
  readonly #member: KeyspaceMember;
  readonly #registry: Registry;
  readonly #audits = new Map<PeerId, Audit>();

  constructor(context: ServiceContext, member: KeyspaceMember, registry: Registry) {
    this.#context = context;
    this.#member = member;
    this.#registry = registry;
  }

  /** Call this before a frame of the peer enters the log, so that a revocation gets ahead of a renewal in it. */
  beforeFrameOf(peer: PeerId): void {
    if (!this.#context.gate.checksGrants) return;
    const audit = this.#audits.get(peer);
    if (audit?.isStalled === false) return;
    audit?.timer.cancel();
    this.#checkBatch(peer, audit?.range ?? prefixRange(leasePrefix(peer)));
  }

  [Symbol.dispose](): void {
    for (const { timer } of this.#audits.values()) timer.cancel();
  }

  #checkBatch(peer: PeerId, range: Range): void {
    const { clock, connections, gate, peer: me } = this.#context;
    const rights = new ClientRights(gate, this.#registry, peer);
    // The audit keeps its place while the peer is away, or reconnecting would hide the later leases.
    const isStalled = (peer !== me && !connections.value.has(peer)) || rights.pending !== undefined;
    const limit = isStalled ? 1 : leaseBatchMax;
    const last = unlessEngineFails(() => {
      const leases = take(this.#member.machine.view(leasesCollection), range, limit);
      if (!isStalled) this.#revokeForbidden(leases, rights);
      return leases[limit - 1];
    });
    const rest = last === undefined || isStalled ? range : { ...range, start: keyAfter(last[0]) };
    const timer = clock.after(leaseAuditMs, () => {
      if (last === undefined) this.#audits.delete(peer);
      else this.#checkBatch(peer, rest);
    });
    this.#audits.set(peer, { range: rest, isStalled, timer });
  }

  #revokeForbidden(leases: readonly (readonly [Key, Entry])[], rights: ClientRights): void {
    const { clock, group, machine } = this.#member;
    const writes = leases.flatMap(([id, entry]) => {
      const unmet = needsOfLease(readLease(entry), this.#registry).find(
        (one) => !rights.meets(one),
      );
      if (unmet === undefined || machine.view(noticesCollection).get(id) !== undefined) return [];
      const reason = `its renewal was refused: ${unmetError(unmet).message}`;
      return [encodeWrite([call(leasesCollection, revokeLease, { id, reason, force: false })])];
    });
    const stamp = clock.stamp();
    if (writes.length === 0 || stamp === undefined) return;
    group.propose({ kind: "tick", ...stamp, writes }).catch(() => {}); // The next pass tries again.
  }
}
