import type { PeerId } from "@mosaik/primitives";
import type { KnownKeepers } from "@mosaik/streams/advanced";
import type { Offset } from "../position.ts";
import type { RetainedRun } from "../retention/retained-blocks.ts";

/** A node, and the items of one run that it retains. */
export interface Holder extends RetainedRun {
  readonly peer: PeerId;
}

interface HolderState {
  /** Time of the request for its latest report; `undefined` if there is no report. */
  askedAt: number | undefined;
  /** The reported runs by producer and incarnation. A producer has none if the node only expects its items. */
  readonly runs: Map<PeerId, Map<string, RetainedRun>>;
  /**
   * For some producers, a run from which the node has no items yet. The node will add nothing from
   * earlier runs.
   */
  readonly reached: Map<PeerId, string>;
}

function withoutReport(): HolderState {
  return { askedAt: undefined, runs: new Map(), reached: new Map() };
}

/**
 * The items that other nodes retain of a stream, as they reported.
 *
 * Invariant: each report of a node replaces its previous one completely.
 */
export class Holdings {
  readonly #holders = new Map<PeerId, HolderState>();

  /** The nodes that keep the stream on a disk, including those that have left the catalog. */
  readonly keepers: KnownKeepers;

  /**
   * True while peers are still being asked which nodes retain the stream, if the catalog does not
   * already say.
   */
  isAsking = false;

  constructor(keepers: KnownKeepers) {
    this.keepers = keepers;
  }

  /** Number of nodes that retain the stream. */
  get size(): number {
    return this.#holders.size;
  }

  /** The nodes that retain the stream. */
  get peers(): PeerId[] {
    return [...this.#holders.keys()];
  }

  /** Sets the nodes that retain the stream. Returns true if some are new. */
  setPeers(peers: ReadonlySet<PeerId>): boolean {
    for (const peer of this.#holders.keys()) if (!peers.has(peer)) this.#holders.delete(peer);
    const kept = this.#holders.size;
    for (const peer of peers) {
      if (!this.#holders.has(peer)) this.#holders.set(peer, withoutReport());
    }
    return this.#holders.size > kept;
  }

  /** Takes a node's report. */
  report(peer: PeerId, askedAt: number, reported: readonly RetainedRun[]): void {
    const holder = this.#holders.get(peer);
    if (holder === undefined) return;
    holder.askedAt = askedAt;
    holder.runs.clear();
    holder.reached.clear();
    for (const run of reported) {
      const runs = holder.runs.get(run.producer) ?? new Map<string, RetainedRun>();
      if (run.end > 0) runs.set(run.incarnation, run);
      else holder.reached.set(run.producer, run.incarnation);
      holder.runs.set(run.producer, runs);
    }
  }

  /** Removes the report of a node that failed, and moves the node to the end of the order. */
  fail(peer: PeerId): void {
    if (!this.#holders.delete(peer)) return;
    this.#holders.set(peer, withoutReport());
  }

  /** True if every node has answered a request that was made at this time or later. */
  isFresh(since: number): boolean {
    for (const { askedAt } of this.#holders.values()) {
      if (askedAt === undefined || askedAt < since) return false;
    }
    return true;
  }

  /**
   * Summarizes which known keepers have answered since a time. `silentSeenAt` is the latest time at
   * which any of the silent keepers was heard from, or `undefined` if all have answered.
   */
  answersOfKeepers(
    since: number,
    now: number,
  ): { hasAny: boolean; silentSeenAt: number | undefined } {
    let hasAny = false;
    let silentSeenAt: number | undefined;
    for (const [peer, seenAt] of this.keepers.at(now)) {
      const askedAt = this.#holders.get(peer)?.askedAt;
      if (askedAt !== undefined && askedAt >= since) hasAny = true;
      else silentSeenAt = Math.max(silentSeenAt ?? seenAt, seenAt);
    }
    return { hasAny, silentSeenAt };
  }

  /**
   * True if some node retains a producer's items and has not reached this item yet. A history only
   * appends, so such a node may still get the item, while the other nodes never will. With
   * `nextRun`, the runs between the two also count.
   */
  isAnyBefore(producer: PeerId, { incarnation, sequence }: Offset, nextRun?: string): boolean {
    const isPast = (run: RetainedRun): boolean =>
      run.incarnation > incarnation || (run.incarnation === incarnation && run.end > sequence);
    return [...this.#holders.values()].some(({ runs, reached }) => {
      const reachedRun = reached.get(producer) ?? "";
      if (reachedRun > incarnation && reachedRun >= (nextRun ?? "")) return false;
      const own = runs.get(producer);
      return own !== undefined && ![...own.values()].some(isPast);
    });
  }

  /** The producers of retained items. */
  get producers(): Set<PeerId> {
    const producers = new Set<PeerId>();
    for (const { runs } of this.#holders.values()) {
      for (const [producer, { size }] of runs) if (size > 0) producers.add(producer);
    }
    return producers;
  }

  /** The runs of a producer of which items are or were retained, in order. */
  incarnations(producer: PeerId): string[] {
    const found = new Set<string>();
    for (const { runs } of this.#holders.values()) {
      for (const incarnation of runs.get(producer)?.keys() ?? []) found.add(incarnation);
    }
    return [...found].sort();
  }

  /**
   * The nodes that retain or retained items of a run. The node that failed most recently comes
   * last.
   */
  holders(producer: PeerId, incarnation: string): Holder[] {
    const holders: Holder[] = [];
    for (const [peer, { runs }] of this.#holders) {
      const run = runs.get(producer)?.get(incarnation);
      if (run !== undefined) holders.push({ ...run, peer });
    }
    return holders;
  }
}

/** Items of a run that a node does not have, although its report includes them. `to` is exclusive. */
interface MissingRange {
  readonly peer: PeerId;
  readonly from: number;
  readonly to: number;
}

/** The missing ranges of the run that is being read. */
export class MissingRanges {
  #ranges: MissingRange[] = [];

  add(range: MissingRange): void {
    this.#ranges.push(range);
  }

  /** Removes the ranges before an item, because the reader has passed them. */
  removeBefore(sequence: number): void {
    if (this.#ranges.length > 0) this.#ranges = this.#ranges.filter(({ to }) => to > sequence);
  }

  /** True if a node may have an item. */
  mayHold(holder: Holder, sequence: number): boolean {
    return (
      holder.first <= sequence &&
      sequence < holder.end &&
      this.#firstHeld(holder, sequence) === sequence
    );
  }

  /** The next item after a missing one that a node may have. */
  nextHeld(sequence: number, holders: readonly Holder[]): number | undefined {
    let nearest: number | undefined;
    for (const holder of holders) {
      const at = this.#firstHeld(holder, Math.max(holder.first, sequence));
      if (at > sequence && at < holder.end && at < (nearest ?? at + 1)) nearest = at;
    }
    return nearest;
  }

  /** The first item at or after a sequence that is not missing at a node. */
  #firstHeld({ peer }: Holder, sequence: number): number {
    let at = sequence;
    for (const range of this.#ranges) {
      if (range.peer === peer && range.from <= at && at < range.to) at = range.to;
    }
    return at;
  }
}
