import type { PeerId } from "@mosaik/primitives";
import { inBatches } from "@mosaik/primitives/internal";
import { compareVersions, type EntryId } from "../catalog/entry.ts";
import { gossipLimits } from "../config.ts";
import type { EntryVersion } from "../discovery.ts";

/** An action that the broadcast asks for. */
export type BroadcastEffect =
  /** Send the newest signed entry of `peer`. */
  | { readonly kind: "push"; readonly to: PeerId; readonly peer: PeerId }
  | { readonly kind: "have"; readonly to: PeerId; readonly ids: readonly EntryId[] }
  | { readonly kind: "graft"; readonly to: PeerId; readonly ids: readonly EntryId[] }
  | { readonly kind: "prune"; readonly to: PeerId };

interface Neighbour {
  /**
   * True if entries are sent to this neighbour immediately, and false if it only gets their ids.
   */
  isEager: boolean;
  /** The ids to send to this neighbour, by peer. Only the newest version of each peer is kept. */
  readonly pendingIds: Map<PeerId, EntryVersion>;
}

interface Missing {
  readonly version: EntryVersion;
  /** The neighbours that have the entry, in the order in which they said so. */
  readonly holders: PeerId[];
  dueAtMs: number;
}

/**
 * Broadcasts entries to all nodes, following Plumtree (Leitao, Pereira, Rodrigues, SRDS 2007,
 * section 3). Entries are pushed along a tree, and their ids are sent to all other neighbours. If
 * an id arrives but its entry does not, the tree is repaired. The newest entry of a peer replaces
 * its older entries, so the catalog is the only store.
 *
 * Invariants:
 * 1. If the graph of neighbours is connected and no message is lost, every entry reaches every
 *    node.
 * 2. An entry is never sent back to its sender, and an id is sent to each neighbour at most once.
 * 3. Memory is bounded by `missingMax` ids, plus one id for each peer and neighbour.
 */
export class Broadcast {
  readonly #neighbours = new Map<PeerId, Neighbour>();
  readonly #missing = new Map<PeerId, Missing>();
  /** The times at which ids must be sent and missing entries requested; `Infinity` for never. */
  #sendIdsAtMs = Number.POSITIVE_INFINITY;
  #graftAtMs = Number.POSITIVE_INFINITY;
  readonly #calmDelayMs: number;
  /** Until this time, a repeated entry may be the refutation of a suspicion. */
  #urgentUntilMs = Number.NEGATIVE_INFINITY;

  /** @param calmDelayMs - How long the ids of repeated entries are collected while no peer is suspected. */
  constructor(calmDelayMs: number = gossipLimits.repeatedDelayMs) {
    this.#calmDelayMs = calmDelayMs;
  }

  /** When the next `tick` is due, in monotonic milliseconds, or `undefined` if none is needed. */
  get dueAtMs(): number | undefined {
    const dueAtMs = Math.min(this.#sendIdsAtMs, this.#graftAtMs);
    return Number.isFinite(dueAtMs) ? dueAtMs : undefined;
  }

  /** Adds a neighbour. */
  neighbourUp(peer: PeerId): void {
    this.#neighbours.set(peer, { isEager: true, pendingIds: new Map() });
  }

  /** Removes a neighbour. */
  neighbourDown(peer: PeerId): void {
    this.#neighbours.delete(peer);
    for (const [missed, { holders }] of this.#missing) {
      const index = holders.indexOf(peer);
      if (index >= 0) holders.splice(index, 1);
      if (holders.length === 0) this.#missing.delete(missed);
    }
  }

  /** Sends a new entry of this node. It is `repeated` if its content has not changed. */
  published(id: EntryId, outcome: "new" | "repeated", nowMs: number): BroadcastEffect[] {
    return this.#spread(id, undefined, outcome, nowMs);
  }

  /**
   * Handles an entry from a neighbour. The entry is `new`, is `repeated` with the same content, or
   * is a duplicate of the entry that we have.
   */
  received(
    id: EntryId,
    from: PeerId,
    outcome: "new" | "repeated" | "duplicate",
    nowMs: number,
  ): BroadcastEffect[] {
    const sender = this.#neighbours.get(from);
    if (outcome === "duplicate") {
      if (sender === undefined) return [];
      sender.isEager = false;
      return [{ kind: "prune", to: from }];
    }
    if (sender !== undefined) sender.isEager = true;
    this.#removeMissing(id);
    return this.#spread(id, from, outcome, nowMs);
  }

  /** Handles an entry that did not arrive by gossip. The neighbours get only its id. */
  synced(id: EntryId, from: PeerId, nowMs: number): void {
    this.#removeMissing(id);
    for (const [peer, { pendingIds }] of this.#neighbours) {
      if (peer === from) continue;
      pendingIds.set(id.peer, id.version);
      this.#sendIdsAtMs = Math.min(this.#sendIdsAtMs, nowMs + gossipLimits.syncedDelayMs);
    }
  }

  /**
   * Handles the ids of entries that a neighbour has and we lack. `areUnknown` is true if their
   * peers are new to us.
   */
  advertised(ids: readonly EntryId[], from: PeerId, areUnknown: boolean, nowMs: number): void {
    if (!this.#neighbours.has(from)) return;
    for (const { peer, version } of ids) {
      const known = this.#missing.get(peer);
      const order = known === undefined ? 1 : compareVersions(version, known.version);
      if (known !== undefined && order === 0) {
        if (!known.holders.includes(from)) known.holders.push(from);
      } else if (
        order > 0 &&
        (known !== undefined || this.#missing.size < gossipLimits.missingMax)
      ) {
        const { graftAfterMs, graftUnknownAfterMs } = gossipLimits;
        const dueAtMs = known?.dueAtMs ?? nowMs + (areUnknown ? graftUnknownAfterMs : graftAfterMs);
        this.#missing.set(peer, { version, holders: [from], dueAtMs });
        this.#graftAtMs = Math.min(this.#graftAtMs, dueAtMs);
      }
    }
  }

  /** Handles a request for entries, which also puts the neighbour into the tree. */
  grafted(ids: readonly EntryId[], from: PeerId): BroadcastEffect[] {
    const neighbour = this.#neighbours.get(from);
    if (neighbour === undefined) return [];
    neighbour.isEager = true;
    return ids.map(({ peer }) => ({ kind: "push", to: from, peer }));
  }

  /** Notes that a peer is suspected. Its refutation looks like any repeated entry, so these become urgent. */
  suspected(nowMs: number): void {
    this.#urgentUntilMs = nowMs + gossipLimits.refutationMs;
    this.#sendIdsAtMs = Math.min(this.#sendIdsAtMs, nowMs + gossipLimits.repeatedDelayMs);
  }

  /** Handles a request to leave the tree. */
  pruned(from: PeerId): void {
    const neighbour = this.#neighbours.get(from);
    if (neighbour !== undefined) neighbour.isEager = false;
  }

  /** Queues the id for a neighbour whose link is too full to take the entry now. */
  defer(to: PeerId, id: EntryId, nowMs: number, delayMs: number = gossipLimits.lazyDelayMs): void {
    this.#neighbours.get(to)?.pendingIds.set(id.peer, id.version);
    this.#sendIdsAtMs = Math.min(this.#sendIdsAtMs, nowMs + delayMs);
  }

  /** Sends what is due. Neighbours without room get it later. */
  tick(nowMs: number, hasRoom: (peer: PeerId) => boolean): BroadcastEffect[] {
    const effects = this.#graft(nowMs);
    if (this.#sendIdsAtMs > nowMs) return effects;
    this.#sendIdsAtMs = Number.POSITIVE_INFINITY;
    for (const [to, { pendingIds }] of this.#neighbours) {
      if (pendingIds.size === 0) continue;
      if (hasRoom(to)) {
        const ids = [...pendingIds].map(([peer, version]) => ({ peer, version }));
        pendingIds.clear();
        for (const part of parts(ids)) effects.push({ kind: "have", to, ids: part });
      } else this.#sendIdsAtMs = nowMs + gossipLimits.lazyDelayMs;
    }
    return effects;
  }

  #spread(
    id: EntryId,
    from: PeerId | undefined,
    outcome: "new" | "repeated",
    nowMs: number,
  ): BroadcastEffect[] {
    const effects: BroadcastEffect[] = [];
    const { lazyDelayMs, repeatedDelayMs } = gossipLimits;
    const ifRepeatedMs = nowMs < this.#urgentUntilMs ? repeatedDelayMs : this.#calmDelayMs;
    const delayMs = outcome === "new" ? lazyDelayMs : ifRepeatedMs;
    for (const [to, { isEager, pendingIds }] of this.#neighbours) {
      if (to === from) pendingIds.delete(id.peer);
      else if (isEager) effects.push({ kind: "push", to, peer: id.peer });
      else this.defer(to, id, nowMs, delayMs);
    }
    return effects;
  }

  #removeMissing({ peer, version }: EntryId): void {
    const missing = this.#missing.get(peer);
    if (missing !== undefined && compareVersions(missing.version, version) <= 0) {
      this.#missing.delete(peer);
    }
  }

  #graft(nowMs: number): BroadcastEffect[] {
    if (this.#graftAtMs > nowMs) return [];
    this.#graftAtMs = Number.POSITIVE_INFINITY;
    const wanted = new Map<PeerId, EntryId[]>();
    for (const [peer, missing] of this.#missing) {
      if (missing.dueAtMs <= nowMs) {
        const holder = missing.holders.shift();
        if (holder === undefined) {
          this.#missing.delete(peer);
          continue;
        }
        missing.dueAtMs = nowMs + gossipLimits.graftRetryMs;
        const ids = wanted.get(holder) ?? [];
        ids.push({ peer, version: missing.version });
        wanted.set(holder, ids);
      }
      this.#graftAtMs = Math.min(this.#graftAtMs, missing.dueAtMs);
    }
    return [...wanted].flatMap(([to, ids]) => {
      const neighbour = this.#neighbours.get(to);
      if (neighbour !== undefined) neighbour.isEager = true;
      return parts(ids).map((part) => ({ kind: "graft" as const, to, ids: part }));
    });
  }
}

function parts(ids: readonly EntryId[]): (readonly EntryId[])[] {
  return [...inBatches(ids, { itemsMax: gossipLimits.idsMax })];
}
