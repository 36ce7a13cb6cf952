// A producer keeps the items that a consumer has not confirmed, so that a lost connection loses none of them. Each
// subscription has a claim on those items:
//
//   open() ──► connected ── its link is lost ──► absent ── the consumer is back, or 30 seconds have passed ──► ended
//                  └── its subscription ends on purpose, or the node has too many absent consumers ─────────► ended
//
// A consumer that is back gets a new claim, which begins where it continues.
import type { PeerId, Timer } from "@mosaik/primitives";
import { absentConsumerMs, type StreamsEnvironment } from "../../config.ts";
import type { BacklogBytes } from "../backlog-budget.ts";
import type { EncodedPack, Lag } from "../outgoing-queue.ts";
import type { BudgetedItems } from "./kept-budget.ts";
import { KeptPacks } from "./kept-packs.ts";

/** Finding the oldest claimed item reads all claims. With more claims than this, the changes of a while share one search. */
const crowd = { claims: 32, searchDelayMs: 50 } as const;

/** The consumer that items are kept for. */
export interface Claimant {
  readonly peer: PeerId;
  /** Tells the consumers of that peer apart. It is missing if the peer's release does not send it. */
  readonly consumerId: string | undefined;
}

type ClaimPhase =
  | { readonly state: "connected" }
  /** `place` counts the consumer against the node's budget. */
  | { readonly state: "absent"; readonly expiry: Timer; readonly place: Disposable }
  | { readonly state: "ended" };

/** A consumer's right to the items from a sequence on. Only {@link KeptItems} changes its other fields. */
export interface Claim extends Claimant {
  /** The first item that the consumer has not confirmed, and that the budget has not taken away. */
  from: number;
  /** The first item that has not been sent to the consumer. Its subscription sets this function. */
  unsentFrom: () => number;
  phase: ClaimPhase;
}

/**
 * The items that a producer keeps for its consumers, in packs that all of them share.
 *
 * Invariants:
 * 1. A pack is kept only while a claim covers one of its items, and within a window, the lag limits and the node's budget.
 * 2. A claim never reaches back before the item with which its consumer was accepted, so no consumer gets an item
 *    only because it was kept for another.
 */
export class KeptItems implements BudgetedItems {
  readonly #environment: StreamsEnvironment;
  readonly #onExpiry: () => void;
  readonly #packs: KeptPacks;
  /** The claims that have not ended. */
  readonly #claims = new Set<Claim>();
  readonly #budgeted: Disposable;
  /** The bytes that the budget knows of. */
  #countedBytes = 0;
  #search: Timer | undefined;

  /** @param onExpiry - Called when an absent consumer was given up. */
  constructor(environment: StreamsEnvironment, lag: Lag, onExpiry: () => void) {
    this.#environment = environment;
    this.#onExpiry = onExpiry;
    this.#packs = new KeptPacks(lag);
    this.#budgeted = environment.keptBudget.add(this);
  }

  /** True if the next item must be passed to {@link push}, even if no consumer is connected. */
  get hasClaims(): boolean {
    return this.#claims.size > 0;
  }

  get bytes(): number {
    return this.#packs.bytes;
  }

  /** Where the items of {@link packsFrom} lie, for the budget of backlogs. */
  get place(): BacklogBytes {
    return this.#packs.place;
  }

  /** Adds the producer's next pack, whose first item has this sequence. */
  push(pack: EncodedPack, sequence: number): void {
    if (!this.hasClaims) return;
    this.#packs.push(pack, sequence);
    this.#updateBudget();
  }

  /** Begins to keep the items from a sequence on for a consumer that has just subscribed. */
  open({ peer, consumerId }: Claimant, from: number, windowBytes: number): Claim {
    const phase = { state: "connected" } as const;
    const claim: Claim = { peer, consumerId, from, unsentFrom: () => from, phase };
    this.#packs.allowFor(windowBytes);
    this.#claims.add(claim);
    return claim;
  }

  /** Records that a consumer has received all items before a sequence. */
  confirm(claim: Claim, sequence: number): void {
    if (sequence <= claim.from) return;
    claim.from = sequence;
    this.#dropUnclaimedSoon();
  }

  /** Goes on keeping the items of a consumer whose link was lost, if the node has room for another absent consumer. */
  lose(claim: Claim): void {
    if (claim.phase.state !== "connected") return;
    const { context, keptBudget } = this.#environment;
    const place = keptBudget.admitAbsent(claim.peer);
    if (place === undefined) return this.end(claim);
    const unsentFrom = claim.unsentFrom();
    claim.unsentFrom = () => unsentFrom; // which lets go of the subscription
    const expiry = context.clock.after(absentConsumerMs, () => {
      this.end(claim);
      this.#onExpiry();
    });
    claim.phase = { state: "absent", expiry, place };
  }

  /**
   * Returns the earlier claim of a consumer that subscribes and wants to continue at a sequence. It may still be
   * connected, because a consumer can notice a loss before its producer does. Of several claims, it is the last that
   * reaches back far enough, which leaves the longer claims to consumers without an id that need them.
   */
  find(claimant: Claimant, wanted: number): Claim | undefined {
    const claims = this.#claimsOf(claimant).sort((one, other) => one.from - other.from);
    return claims.findLast(({ from }) => from <= wanted) ?? claims[0];
  }

  /** The sequence of the oldest item that is still kept for a claim. It is infinite if there is none. */
  oldestOf(claim: Claim): number {
    return Math.max(claim.from, this.#packs.oldestFor(claim.unsentFrom()));
  }

  /** Returns the items from a sequence on, which must not be before {@link oldestOf} the consumer's claim. */
  packsFrom(sequence: number): EncodedPack[] {
    return this.#packs.packsFrom(sequence);
  }

  /** Gives up an absent consumer that has come back without the right to its items. */
  revoke(claimant: Claimant): void {
    for (const claim of this.#claimsOf(claimant)) {
      if (claim.phase.state === "absent") this.end(claim);
    }
  }

  /** Ends a claim in any phase. */
  end(claim: Claim): void {
    const { phase } = claim;
    if (phase.state === "absent") {
      phase.expiry.cancel();
      phase.place[Symbol.dispose]();
    }
    claim.phase = { state: "ended" };
    this.#claims.delete(claim);
    this.#dropUnclaimedSoon();
  }

  close(): void {
    for (const claim of this.#claims) this.end(claim);
    this.#budgeted[Symbol.dispose]();
  }

  bytesByPeer(): ReadonlyMap<PeerId, number> {
    const bytes = new Map<PeerId, number>();
    for (const { peer, from } of this.#claims)
      bytes.set(peer, Math.max(bytes.get(peer) ?? 0, this.#packs.bytesFrom(from)));
    return bytes;
  }

  shrinkTo(bytes: number, peer?: PeerId): void {
    const first = this.#packs.firstWithin(bytes);
    for (const claim of this.#claims) {
      if (peer === undefined || claim.peer === peer) claim.from = Math.max(claim.from, first);
    }
    this.#dropUnclaimed();
  }

  #claimsOf({ peer, consumerId }: Claimant): Claim[] {
    return [...this.#claims].filter((each) => each.peer === peer && each.consumerId === consumerId);
  }

  #dropUnclaimedSoon(): void {
    if (this.#claims.size <= crowd.claims) return this.#dropUnclaimed();
    const { clock } = this.#environment.context;
    this.#search ??= clock.after(crowd.searchDelayMs, () => this.#dropUnclaimed());
  }

  #dropUnclaimed(): void {
    this.#search?.cancel();
    this.#search = undefined;
    let first = Number.POSITIVE_INFINITY;
    for (const { from } of this.#claims) first = Math.min(first, from);
    this.#packs.dropBefore(first);
    this.#updateBudget();
  }

  #updateBudget(): void {
    const added = this.bytes - this.#countedBytes;
    this.#countedBytes += added; // first, because the budget may shrink these items
    this.#environment.keptBudget.count(added);
  }
}
