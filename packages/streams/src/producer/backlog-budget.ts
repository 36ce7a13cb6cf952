import type { Clock, PeerId } from "@mosaik/primitives";
import type { QueueSpace } from "./outgoing-queue.ts";

/** Beyond these limits, a node prepares no further backlog for a peer. */
const backlogLimits = {
  /** The bytes that may wait in all backlogs, which is enough for eight of the largest states. */
  bytesMax: 128 * 1024 * 1024,
  /** The bytes that may wait for one peer, so that it cannot crowd out the others. */
  bytesPerPeerMax: 16 * 1024 * 1024,
  /** The cost of the items that are encoded or decoded for one peer per second, on average. */
  costPerSecond: 4 * 1024 * 1024,
  /** How far a peer may be ahead of that rate, so that a node can start many consumers at once. */
  debtMsMax: 4_000,
} as const;

/**
 * Limits the memory and the work that all producers of a node spend on backlogs. Without it, a peer
 * could ask for an initial state again and again, or ask for many and read none.
 */
export class BacklogBudget {
  readonly #clock: Clock;
  /** The backlogs that have not been sent completely, each with the peer that it is for. */
  readonly #unsent = new Map<QueueSpace, PeerId>();
  /** When each peer will have paid off the work that it has caused, by the monotonic clock. */
  readonly #paidAtMs = new Map<PeerId, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** True if another backlog may be prepared for a peer now. */
  hasRoomFor(peer: PeerId): boolean {
    let [all, ofPeer] = [0, 0];
    for (const [{ waiting }, owner] of this.#unsent) {
      all += waiting.bytes;
      if (owner === peer) ofPeer += waiting.bytes;
    }
    const debtMs = (this.#paidAtMs.get(peer) ?? 0) - this.#clock.monotonic();
    const { bytesMax, bytesPerPeerMax, debtMsMax } = backlogLimits;
    return all < bytesMax && ofPeer < bytesPerPeerMax && debtMs < debtMsMax;
  }

  /** Charges a peer for encoding or decoding items with this cost. See `itemCost`. */
  charge(peer: PeerId, cost: number): void {
    const now = this.#clock.monotonic();
    for (const [each, paidAtMs] of this.#paidAtMs) if (paidAtMs <= now) this.#paidAtMs.delete(each);
    const ms = (cost / backlogLimits.costPerSecond) * 1_000;
    this.#paidAtMs.set(peer, (this.#paidAtMs.get(peer) ?? now) + ms);
  }

  /** Counts what waits in a backlog against its peer, until {@link release} is called. */
  hold(backlog: QueueSpace, peer: PeerId): void {
    this.#unsent.set(backlog, peer);
  }

  release(backlog: QueueSpace): void {
    this.#unsent.delete(backlog);
  }
}
