import type { Clock } from "@mosaik/primitives";
import { budgets, fairnessLimits } from "../../config.ts";
import type { FairScheduler } from "./fair-scheduler.ts";
import type { PeerLoad } from "./peer-loads.ts";
import type { Piece } from "./write-queue.ts";

/**
 * Decides whose writes enter the log next.
 *
 * Renewals and the writes of polite peers enter it at once. Busy peers share a window, whose room
 * goes to the peer that has cost the least so far (start-time fair queueing). Beside polite peers,
 * the window is small, and is filled again only after it has emptied and the busy peers have rested.
 */
export class WriteScheduler {
  readonly #clock: Clock;
  readonly #scheduler: FairScheduler;
  /** The busy peers that may have writes to propose. */
  readonly #waiting = new Set<PeerLoad>();
  /** The pieces of busy peers that are in the log and not yet applied. */
  readonly #window = new Set<Piece>();
  /**
   * When the window was last empty, and the cost of the pieces that have left it since. Only a small round is followed
   * by a rest. The large window may not have been empty for minutes, during which it was in nobody's way.
   */
  #round = { startMs: 0, cost: 0, isSmall: true };
  /** The `servedCost` with which the latest turn began. A peer that was idle has saved nothing up. */
  #servedCostMin = 0;

  constructor(clock: Clock, scheduler: FairScheduler) {
    this.#clock = clock;
    this.#scheduler = scheduler;
  }

  /** Proposes the writes of a peer, now or in its turn. Call it whenever its queue has changed. */
  serve(peer: PeerLoad): void {
    const { writes } = peer;
    if (writes.isEmpty) return;
    this.#scheduler.demanded(peer, writes.expectedCost);
    const isBusy = this.#scheduler.isBusy(peer);
    for (;;) {
      // With a count of 0, only renewals are taken.
      const piece = writes.take(isBusy ? 0 : this.#allowedWrites(peer), Number.POSITIVE_INFINITY);
      if (piece === undefined) break;
      void this.#propose(peer, piece);
    }
    if (!isBusy) return;
    peer.servedCost = Math.max(peer.servedCost, this.#servedCostMin);
    this.#waiting.add(peer);
    this.#fillWindow();
  }

  readonly #fillWindow = (): void => {
    if (this.#waiting.size === 0) return;
    const { hasPolitePeers } = this.#scheduler;
    if (hasPolitePeers && (this.#window.size > 0 || !this.#scheduler.admit(this.#fillWindow)))
      return;
    if (this.#window.size === 0)
      this.#round = { startMs: this.#clock.monotonic(), cost: 0, isSmall: true };
    let room = hasPolitePeers ? fairnessLimits.smallWindowCost : fairnessLimits.windowCost;
    for (const { expectedCost } of this.#window) room -= expectedCost;
    while (room > 0 && this.#waiting.size > 0) {
      const peer = [...this.#waiting].reduce((a, b) => (b.servedCost < a.servedCost ? b : a));
      const costMax = hasPolitePeers ? room : budgets.entry;
      const piece = peer.writes.take(this.#allowedWrites(peer), costMax);
      if (piece === undefined) {
        this.#waiting.delete(peer);
        continue;
      }
      this.#servedCostMin = peer.servedCost;
      peer.servedCost += piece.expectedCost;
      room -= piece.expectedCost;
      this.#window.add(piece);
      this.#round.isSmall &&= hasPolitePeers;
      void this.#propose(peer, piece);
    }
  };

  #allowedWrites(peer: PeerLoad): number {
    return peer.writes.isEmpty ? 0 : peer.writes.rate.available(() => this.serve(peer));
  }

  async #propose(peer: PeerLoad, piece: Piece): Promise<void> {
    const result = await piece.lane.source.propose(piece);
    const cost = typeof result === "string" ? 0 : result.cost;
    peer.writes.settle(piece, result);
    this.#scheduler.demanded(peer, cost);
    if (this.#window.delete(piece)) {
      peer.servedCost += cost - piece.expectedCost;
      this.#round.cost += cost;
      if (this.#window.size === 0 && this.#round.isSmall) {
        // The time beyond what the cost can explain was spent waiting for disks and other data nodes.
        const tookMs = this.#clock.monotonic() - this.#round.startMs;
        this.#scheduler.worked(Math.min(tookMs, this.#round.cost * fairnessLimits.msPerCostMax));
      }
    }
    this.serve(peer);
    this.#fillWindow();
  }
}
