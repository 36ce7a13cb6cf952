// A member of a consumer group decides who may send it items, because only the member knows its load.
// This is credit-based flow control (Kung and Morris, 1995), with one buffer for all senders.
//
//   producer                            member
//      │ ◄──── settle { limit } ───────── │  It has room, so it invites every producer to use all of it.
//      │ ───── assign ──────────────────► │  A light load is sent unasked, and waits for no round trip.
//      │ ◄──── settle { limit: 0 } ────── │  It is busy, and takes the credit back: another member may be idle.
//      │ ───── demand { isWaiting } ────► │  The producer has items and no credit, and joins the line.
//      │ ◄──── settle { limit } ───────── │  Its turn has come, and it gets a share of the room.
//      │ ───── assign ──────────────────► │
//      │ ───── demand { !isWaiting } ───► │  It leaves the line. Once that is empty, all are invited again.
//
// Invitations overbook the room, and items may cross a message that takes credit back. So the member
// accepts whatever arrives, and gives back what it cannot begin in time.
import { invariant } from "@mosaik/primitives/internal";
import { passedOverIdleMs } from "../config.ts";
import { type Room, refillMs } from "./room.ts";

/** What a member knows of one producer. Only the {@link CreditLedger} changes it. */
export interface CreditAccount {
  /** The shortest of the last few round trips to the producer, in milliseconds. */
  readonly rttMs: number;
  /** The number of its items that the member has. */
  held: number;
  /** How many more items it may send. */
  credit: number;
  /** A counter value that says how recently it had a turn. */
  servedAt: number;
  /** What `servedAt` was when a handler last began one of its items. */
  usedAt: number;
  /** When it should have used its credit if it waits, in milliseconds of the monotonic clock. */
  dueAtMs: number;
}

/** How busy the handlers of a member are, in items. */
export interface HandlerLoad {
  /** What the running batches lack to be full. */
  readonly unfilled: number;
  /** What the handlers that have nothing to do could begin now. */
  readonly idle: number;
}

/**
 * The credit of the producers of one member.
 *
 * Invariants:
 * 1. Producers that wait get room before any other gets new credit, and the one whose last turn is longest ago
 *    gets it first.
 * 2. The credit of a producer that does not use it in time is not counted, because that producer may be frozen.
 * 3. If a handler is idle and no producer waits, every producer has credit.
 * 4. A member that says when it is busy takes back the credit of those that do not wait. If items gather for its
 *    next batch, it takes back only the invitations while that batch has room, and leaves what was asked for.
 *
 * They are asserted with counts, so that a member with many idle producers need not visit them in each turn.
 */
export class CreditLedger<Account extends CreditAccount> {
  readonly #accounts = new Set<Account>();
  /** The producers that have items and too little credit. */
  readonly #line = new Set<Account>();
  /** The producers of which the member has items. */
  readonly #holders = new Set<Account>();
  /** The producers whose credit is to be renewed as soon as there is room for everybody. */
  readonly #uninvited = new Set<Account>();
  /** How often the items of a producer have gone back since its last turn, if they have. */
  readonly #passedOver = new Map<Account, number>();
  /** The producers that have to be told their limit. */
  #changed = new Set<Account>();
  #held = 0;
  /** The number of producers that have credit. */
  #withCredit = 0;
  #turns = 0;
  /** Since when a handler has been idle, in milliseconds of the monotonic clock. */
  #idleSinceMs: number | undefined;
  /** True if a producer has been invited since the member last said that it is busy. */
  #hasInvited = true;

  /** The round trip to the farthest producer that is not idle, in milliseconds. */
  get rttMs(): number {
    let rttMs = 0;
    for (const accounts of [this.#holders, this.#changed, this.#line])
      for (const account of accounts) rttMs = Math.max(rttMs, account.rttMs);
    return rttMs;
  }

  /** The producers that have items at the member or wait for credit. A producer may be listed twice. */
  get active(): readonly Account[] {
    return [...this.#holders, ...this.#line];
  }

  /** Adds a producer with the credit that it assumes at the start. */
  add(account: Account): void {
    this.#accounts.add(account);
    this.#withCredit += Math.sign(account.credit);
    this.#uninvited.add(account);
    this.#hasInvited = true;
  }

  remove(account: Account): void {
    this.#held -= account.held;
    this.#withCredit -= Math.sign(account.credit);
    for (const accounts of [
      this.#accounts,
      this.#line,
      this.#holders,
      this.#uninvited,
      this.#passedOver,
      this.#changed,
    ])
      accounts.delete(account);
  }

  setWaiting(account: Account, isWaiting: boolean): void {
    (isWaiting ? this.#line : this.#uninvited).add(account);
    (isWaiting ? this.#uninvited : this.#line).delete(account);
  }

  /** True if any producer but this one waits for credit. */
  isAnotherWaiting(account: Account): boolean {
    return this.#line.size > (this.#line.has(account) ? 1 : 0);
  }

  /** Records that items have arrived. */
  receive(account: Account, count: number, now: number): void {
    account.held += count;
    this.#held += count;
    this.#holders.add(account);
    if (account.credit > 0 && account.credit <= count) this.#withCredit--;
    account.credit = Math.max(0, account.credit - count);
    account.servedAt = ++this.#turns;
    account.dueAtMs = now + refillMs(account.rttMs);
    if (account.credit === 0 && !this.#line.has(account)) this.#uninvited.add(account);
  }

  /** Records that items were finished or given back, or that there is other news for their producer. */
  settle(account: Account, count: number): void {
    account.held -= count;
    this.#held -= count;
    invariant(account.held >= 0 && account.held <= this.#held, "an item is settled once");
    if (account.held === 0) this.#holders.delete(account);
    this.#changed.add(account);
    if (!this.#line.has(account)) this.#uninvited.add(account);
  }

  /** Records that a handler has begun an item of a producer. */
  useTurn(account: Account): void {
    account.usedAt = account.servedAt;
    this.#passedOver.delete(account);
  }

  /** Records that waiting items of a producer have gone back, so its unused turns do not count. */
  passOver(account: Account): void {
    account.servedAt = account.usedAt;
    this.#passedOver.set(account, this.timesPassedOver(account) + 1);
  }

  /** How often a producer's items have gone back since one of them began, or a handler was idle for a while. */
  timesPassedOver(account: Account): number {
    return this.#passedOver.get(account) ?? 0;
  }

  /** How many items the member has, if its running batches count as full ones. */
  occupied(load: HandlerLoad): number {
    return this.#held + load.unfilled;
  }

  /** Shares the room among the producers, and returns those that have to get a report. */
  share(room: Room, load: HandlerLoad, now: number): ReadonlySet<Account> {
    const occupied = this.occupied(load);
    // Long parcels must not use up the room while handlers are idle: each parcel keeps only one of them busy.
    const free = Math.max(room.items - occupied, load.idle);
    const isBusy = load.idle === 0 && occupied >= room.unaskedItems;
    this.#trackIdleTime(load, now);
    const waiting = [...this.#line].filter((account) => !seemsFrozen(account, now));

    if (waiting.length > 0) this.#serve(waiting, Math.max(room.items, load.idle), free, now);
    else if (!isBusy) this.#invite(room, load);
    if (isBusy && room.saysWhenBusy) this.#takeCreditBack(room, free);

    if (load.idle > 0 && waiting.length === 0)
      invariant(this.#withCredit === this.#accounts.size, "an idle member invites every producer");
    if (isBusy && room.saysWhenBusy && !room.gathers)
      invariant(this.#withCredit <= this.#line.size, "a busy member takes its invitations back");

    const changed = this.#changed;
    this.#changed = new Set();
    return changed;
  }

  /** When the next producer that waits will be taken for frozen, or infinity if no answer is awaited. */
  nextDueAtMs(now: number): number {
    let atMs = Number.POSITIVE_INFINITY;
    for (const { credit, dueAtMs } of this.#line)
      if (credit > 0 && dueAtMs > now) atMs = Math.min(atMs, dueAtMs);
    return atMs;
  }

  /** An idle handler shows that nobody is kept out. Items would otherwise wait for a long call beside an idle member. */
  #trackIdleTime({ idle }: HandlerLoad, now: number): void {
    const idleMs = now - (this.#idleSinceMs ?? now);
    if (idleMs >= passedOverIdleMs && this.#passedOver.size > 0) this.#passedOver.clear();
    this.#idleSinceMs = idle > 0 ? (this.#idleSinceMs ?? now) : undefined;
  }

  /** Gives the free room to those that wait, in turn, and to each at most an equal share of the whole room. */
  #serve(waiting: Account[], whole: number, free: number, now: number): void {
    const share = Math.ceil(whole / waiting.length);
    let left = free;
    for (const { credit } of waiting) left -= Math.min(credit, share);
    if (left <= 0) return;
    for (const account of waiting.sort((one, other) => one.servedAt - other.servedAt)) {
      const more = Math.min(left, share - account.credit);
      if (more <= 0) continue;
      if (account.credit === 0) account.dueAtMs = now + refillMs(account.rttMs);
      account.servedAt = ++this.#turns;
      this.#setCredit(account, account.credit + more);
      left -= more;
    }
    invariant(
      left === 0 || waiting.every(({ credit }) => credit >= share),
      "room is only left over if every producer that waits has its share",
    );
  }

  /** Lets each producer fill the room, because it is not known which of them will have items next. */
  #invite(room: Room, load: HandlerLoad): void {
    for (const account of this.#uninvited) {
      invariant(!this.#line.has(account), "a producer that waits gets credit only in its turn");
      const credit = Math.max(room.unaskedItems - account.held, load.idle);
      this.#setCredit(account, credit);
      this.#uninvited.delete(account);
      this.#hasInvited = true;
    }
  }

  #takeCreditBack(room: Room, free: number): void {
    // A sink is busy all the time, so its producers would otherwise have to ask for every item.
    if (room.gathers && free > 0 && !this.#hasInvited) return;
    this.#hasInvited = false;
    for (const account of this.#accounts) {
      if (account.credit === 0) continue;
      const isInLine = this.#line.has(account);
      if (isInLine && room.items > 0) continue;
      this.#setCredit(account, 0);
      if (!isInLine) this.#uninvited.add(account);
    }
  }

  #setCredit(account: Account, credit: number): void {
    if (credit !== account.credit) this.#changed.add(account);
    this.#withCredit += Math.sign(credit) - Math.sign(account.credit);
    account.credit = credit;
  }
}

/** True if a producer that waits has not used its credit in time. */
function seemsFrozen({ credit, dueAtMs }: CreditAccount, now: number): boolean {
  return credit > 0 && now >= dueAtMs;
}
