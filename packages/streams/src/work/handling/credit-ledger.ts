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
  /** How often items have gone back while it was waiting, since it last used a turn or was awaited in vain. */
  passedOver: number;
  /** When it should have used its credit if it waits, or asked for some if its items went back, in milliseconds of the monotonic clock. */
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
 * 5. After items have gone back, no other producer gets credit while one that was passed over most often may still
 *    send items. This comes before 1 and 3.
 */
export class CreditLedger<Account extends CreditAccount> {
  readonly #accounts = new Set<Account>();
  /** The producers that have items and too little credit. */
  readonly #line = new Set<Account>();
  /** The producers of which the member has items. */
  readonly #holders = new Set<Account>();
  /** The producers whose credit is to be renewed as soon as there is room for everybody. */
  readonly #uninvited = new Set<Account>();
  /** The producers that get room before all others because they were passed over, until they send or are overdue. */
  #awaited = new Set<Account>();
  /** The producers that have to be told their limit. */
  #changed = new Set<Account>();
  #held = 0;
  #turns = 0;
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
    this.#uninvited.add(account);
    this.#hasInvited = true;
  }

  remove(account: Account): void {
    this.#held -= account.held;
    for (const accounts of [
      this.#accounts,
      this.#line,
      this.#holders,
      this.#uninvited,
      this.#awaited,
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
    this.#awaited.delete(account);
    account.credit = Math.max(0, account.credit - count);
    account.servedAt = ++this.#turns;
    account.dueAtMs = now + refillMs(account.rttMs);
    if (account.credit === 0 && !this.#line.has(account)) this.#uninvited.add(account);
  }

  /** Records that items were finished or given back, or that there is other news for their producer. */
  settle(account: Account, count: number): void {
    account.held -= count;
    this.#held -= count;
    if (account.held === 0) this.#holders.delete(account);
    this.#changed.add(account);
    if (!this.#line.has(account)) this.#uninvited.add(account);
  }

  /** Records that a handler has begun an item of a producer. */
  useTurn(account: Account): void {
    account.usedAt = account.servedAt;
    account.passedOver = 0;
  }

  /**
   * Records that the waiting items of these producers have gone back, so their unused turns do not count. They and
   * the others that wait lose their credit. Those that were passed over most often, and more than once, get the next
   * room alone. Otherwise the nearest producer would refill it first after each stall, and the items of the others
   * would go back for ever.
   */
  passOver(accounts: ReadonlySet<Account>, now: number): void {
    this.#giveUpOnOverdue(now);
    for (const account of accounts) {
      account.servedAt = account.usedAt;
      account.dueAtMs = now + refillMs(account.rttMs);
    }
    const passed = [...new Set([...accounts, ...this.#waiting(now)])];
    for (const account of passed) {
      account.passedOver++;
      this.#setCredit(account, 0);
    }
    const most = Math.max(2, ...passed.map(({ passedOver }) => passedOver));
    this.#awaited = new Set(passed.filter(({ passedOver }) => passedOver === most));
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
    this.#giveUpOnOverdue(now);
    const isAwaiting = this.#awaited.size > 0;
    const waiting = this.#waiting(now).filter((one) => !isAwaiting || this.#awaited.has(one));

    if (waiting.length > 0) this.#serve(waiting, Math.max(room.items, load.idle), free, now);
    else if (!isBusy && !isAwaiting) this.#invite(room, load);
    if (isBusy && room.saysWhenBusy) this.#takeCreditBack(room, free);

    const changed = this.#changed;
    this.#changed = new Set();
    return changed;
  }

  /** When the next producer that waits will be taken for frozen, or infinity if no answer is awaited. */
  nextDueAtMs(now: number): number {
    let atMs = Number.POSITIVE_INFINITY;
    for (const { credit, dueAtMs } of this.#line)
      if (credit > 0 && dueAtMs > now) atMs = Math.min(atMs, dueAtMs);
    for (const { dueAtMs } of this.#awaited) if (dueAtMs > now) atMs = Math.min(atMs, dueAtMs);
    return atMs;
  }

  /** An awaited producer misses its turn if it sends nothing in time. It may be frozen, or have used another member. */
  #giveUpOnOverdue(now: number): void {
    for (const account of this.#awaited) {
      if (now < account.dueAtMs || this.#waits(account, now)) continue;
      this.#awaited.delete(account);
      account.passedOver = 0;
    }
  }

  #waiting(now: number): Account[] {
    return [...this.#line].filter((account) => this.#waits(account, now));
  }

  /** True if the producer is in the line, and is not taken for frozen. */
  #waits(account: Account, now: number): boolean {
    return this.#line.has(account) && (account.credit === 0 || now < account.dueAtMs);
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
  }

  /** Lets each producer fill the room, because it is not known which of them will have items next. */
  #invite(room: Room, load: HandlerLoad): void {
    for (const account of this.#uninvited) {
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
    account.credit = credit;
  }
}
