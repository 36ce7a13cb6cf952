import { type Clock, isMosaikError, type PeerId } from "@mosaik/primitives";
import { unreachableReportMs } from "../config.ts";
import type { Diagnostics } from "../diagnostics/diagnostics.ts";
import type { ProblemReporter } from "../diagnostics/problem.ts";
import { failedDials, formatAddress, wasRefused } from "../failed-dials.ts";
import type { PeerNames } from "../peer-names.ts";
import { PeerUnreachable } from "../problems.ts";

/**
 * Tracks the peers in the catalog that do not answer at their addresses. It reports one peer at a
 * time, as an example for the others.
 */
export class UnreachablePeers {
  readonly #clock: Clock;
  readonly #problems: ProblemReporter;
  readonly #names: PeerNames;
  /** For each peer, the monotonic time of the first failure since it was last connected. */
  readonly #since = new Map<PeerId, number>();
  /** The peers whose last connection broke. */
  readonly #lost = new Set<PeerId>();

  constructor(init: {
    readonly clock: Clock;
    readonly diagnostics: Diagnostics;
    readonly names: PeerNames;
  }) {
    this.#clock = init.clock;
    this.#problems = init.diagnostics.problems();
    this.#names = init.names;
  }

  /** The last connection to a peer broke. */
  lost(peer: PeerId): void {
    this.#lost.add(peer);
  }

  /** A dial to a peer failed. */
  failed(peer: PeerId, addresses: readonly string[], error: unknown): void {
    if (!isMosaikError(error, "UNAVAILABLE", "unreachable")) return;
    // Its process has ended, which is reported elsewhere. Nothing is wrong with its address.
    if (this.#lost.has(peer) && wasRefused(error)) return;
    const nowMs = this.#clock.monotonic();
    const sinceMs = this.#since.get(peer) ?? nowMs;
    this.#since.set(peer, sinceMs);
    if (this.#problems.has(PeerUnreachable) || nowMs - sinceMs < unreachableReportMs) return;
    const [{ address, reason } = { address: addresses[0] ?? "", reason: error.message }] =
      failedDials(error);
    const remedy =
      "check that it runs, let it `listen` or `announce` where others reach it, and open its port in firewalls";
    const message = `cannot connect to the peer ${this.#names.of(peer)} at ${formatAddress(address)}: ${reason}; ${remedy}`;
    this.#problems.set(PeerUnreachable, { peer }, message, { error });
  }

  /** A peer is connected, or has left the catalog. */
  settled(peer: PeerId): void {
    this.#since.delete(peer);
    this.#lost.delete(peer);
    this.#problems.clear(PeerUnreachable, { peer });
  }
}
