import type { Clock, PeerId } from "@mosaik/primitives";
import type { QueueSpace } from "../items/outgoing-queue.ts";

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

/** Where the bytes of a backlog lie. Backlogs with the same source share their bytes where they overlap. */
export interface BacklogBytes {
  /** Stands for an encoded state, or for the recent items of a producer. */
  readonly source: symbol;
  /** The offset in the source at which the backlog ends. */
  readonly end: number;
}

/** A backlog that has not been sent completely. */
interface HeldBacklog extends BacklogBytes {
  readonly queue: Pick<QueueSpace, "waiting">;
  readonly peer: PeerId;
}

/**
 * Limits the memory and the work that all producers of a node spend on backlogs. Without it, a peer
 * could ask for an initial state again and again, or ask for many and read none.
 */
export class BacklogBudget {
  readonly #clock: Clock;
  readonly #unsent = new Set<HeldBacklog>();
  /** When each peer will have paid off the work that it has caused, by the monotonic clock. */
  readonly #paidAtMs = new Map<PeerId, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** True if another backlog may be prepared for a peer now. */
  hasRoomFor(peer: PeerId): boolean {
    const debtMs = (this.#paidAtMs.get(peer) ?? 0) - this.#clock.monotonic();
    const { bytesMax, debtMsMax } = backlogLimits;
    return debtMs < debtMsMax && this.mayShare(peer) && waitingBytes(this.#unsent) < bytesMax;
  }

  /**
   * True if a peer may get a backlog that has been prepared for another consumer. That takes no more work or memory,
   * but a peer that reads nothing must not keep the backlogs of all others in memory.
   */
  mayShare(peer: PeerId, source?: symbol): boolean {
    const others = [...this.#unsent].filter((held) => held.peer === peer && held.source !== source);
    return waitingBytes(others) < backlogLimits.bytesPerPeerMax;
  }

  /** Charges a peer for encoding or decoding items with this cost. See `itemCost`. */
  charge(peer: PeerId, cost: number): void {
    const now = this.#clock.monotonic();
    for (const [each, paidAtMs] of this.#paidAtMs) if (paidAtMs <= now) this.#paidAtMs.delete(each);
    const ms = (cost / backlogLimits.costPerSecond) * 1_000;
    this.#paidAtMs.set(peer, (this.#paidAtMs.get(peer) ?? now) + ms);
  }

  /** Counts what waits in a backlog against its peer, until the result is disposed. */
  hold(backlog: HeldBacklog): Disposable {
    this.#unsent.add(backlog);
    return { [Symbol.dispose]: () => void this.#unsent.delete(backlog) };
  }
}

/** The bytes that wait in some backlogs. Shared bytes count once. */
function waitingBytes(backlogs: Iterable<HeldBacklog>): number {
  const ranges = [...backlogs]
    .map(({ source, end, queue }) => ({ source, start: end - queue.waiting.bytes, end }))
    .filter(({ start, end }) => start < end)
    .sort((one, other) => one.start - other.start);
  const countedUpTo = new Map<symbol, number>();
  let bytes = 0;
  for (const { source, start, end } of ranges) {
    const from = Math.max(start, countedUpTo.get(source) ?? start);
    if (from >= end) continue;
    bytes += end - from;
    countedUpTo.set(source, end);
  }
  return bytes;
}
