import type { Clock, Timer } from "@mosaik/primitives";
import { reservationMs, turnLimits } from "../../config.ts";
import type { CollectionKeys } from "../../engine/head.ts";
import { KeysByCollection } from "../../engine/reservations.ts";
import type { Attempt } from "./attempt.ts";

// A transaction that is too slow for a line or a reservation would lose to the others of its node forever. So it takes
// a turn on the keys on which it has lost, during which the newer transactions of the node hold back their commits to
// those keys. Like a line, a turn affects only speed.
//
// Nothing can deadlock: a transaction gives way only to older ones, it gets all keys of a turn at once, and a turn ends
// by a timer if its callback hangs or waits for a transaction that gives way.

/** What a slow transaction asks for. */
export interface TurnRequest {
  /** The keys on which it has lost. */
  readonly keys: readonly CollectionKeys[];
  /** The keys that its last attempt has written. */
  readonly written: readonly CollectionKeys[];
  /** How long its last callback has taken. */
  readonly ranMs: number;
}

/** The turns of one client. A transaction is known by its `order`, which rises with each transaction that begins. */
export class Turns {
  readonly clock: Clock;
  /** The turns that wait, are held or rest. */
  readonly active: Set<Turn> = new Set();
  /** The slow transactions that have lost, and so may soon take a turn. */
  readonly losers: Set<number> = new Set();
  /** The commits that are under way. They are noted only while there are losers. */
  readonly #commits = new Map<Attempt, PromiseWithResolvers<void>>();

  constructor(clock: Clock) {
    this.clock = clock;
  }

  /** The turn of an older transaction that the commit of an attempt would defeat, if there is one. */
  defeatedBy(attempt: Attempt, order: number): Turn | undefined {
    if (this.active.size === 0) return undefined;
    const written = attempt.writtenKeys();
    return [...this.active].find(
      (turn) => turn.state === "held" && turn.order < order && turn.keys.overlaps(written),
    );
  }

  commitBegins(attempt: Attempt): void {
    if (this.losers.size > 0) this.#commits.set(attempt, Promise.withResolvers());
  }

  attemptEnded(attempt: Attempt): void {
    if (this.#commits.size === 0) return;
    this.#commits.get(attempt)?.resolve();
    this.#commits.delete(attempt);
  }

  /** Resolves when the commits to some keys that are under way now have ended. */
  commitsTo(keys: KeysByCollection): Promise<unknown> {
    const commits = [...this.#commits].filter(([attempt]) => keys.overlaps(attempt.writtenKeys()));
    return Promise.all(commits.map(([, { promise }]) => promise));
  }
}

/** The precedence of one attempt over the newer transactions of its client. */
export class Turn {
  readonly order: number;
  readonly keys: KeysByCollection = new KeysByCollection();
  /** While a turn is `resting`, its keys belong to the fast transactions, and no other turn begins on them. */
  state: "waiting" | "held" | "resting" | "over" = "waiting";
  /** How long {@link take} has held up the callback. */
  waitedMs = 0;
  readonly #turns: Turns;
  readonly #request: TurnRequest;
  readonly #released = Promise.withResolvers<void>();
  readonly #over = Promise.withResolvers<void>();
  #held: { readonly sinceMs: number; readonly limit: Timer } | undefined;
  #hasDelayedFastOne = false;
  /** Whether the attempt is expected to leave the keys unchanged. If it writes them after all, the oldest turn goes first. */
  #onlyReads: boolean;

  constructor(turns: Turns, order: number, request: TurnRequest) {
    this.#turns = turns;
    this.order = order;
    this.#request = request;
    for (const { name, spans } of request.keys) for (const span of spans) this.keys.add(name, span);
    this.#onlyReads = !this.keys.overlaps(request.written);
  }

  /**
   * Waits until the attempt may read, or has ended. The turn begins only with the first read, because no write can defeat
   * the attempt before that, and its callback may first wait for a lock whose holder has to commit.
   */
  async take(): Promise<void> {
    if (this.state !== "waiting") return;
    const { clock, active } = this.#turns;
    const askedMs = clock.monotonic();
    active.add(this);
    for (let ahead = this.#turnAhead(); ahead !== undefined; ahead = this.#turnAhead()) {
      await Promise.race([ahead.#over.promise, this.#released.promise]);
      if (this.state !== "waiting") return;
    }
    // The commits that are under way may themselves be waiting for a reservation.
    const limitMs = Math.min(2 * this.#request.ranMs + reservationMs, turnLimits.longestMs);
    this.state = "held";
    this.#held = { sinceMs: clock.monotonic(), limit: clock.after(limitMs, () => this.release()) };
    await Promise.race([this.#turns.commitsTo(this.keys), this.#released.promise]);
    this.waitedMs = clock.monotonic() - askedMs;
  }

  /** Notes that a transaction whose callback takes `ranMs` gives way, and resolves when it may go on. */
  delay(ranMs: number): Promise<void> {
    // Slow transactions get turns of their own. A rest for them would only make all of them wait longer.
    this.#hasDelayedFastOne ||= ranMs < this.#request.ranMs / 2;
    return this.#released.promise;
  }

  /**
   * Notes the last attempt of the transaction. If that has not written the keys as expected, as when a stock is sold out,
   * the turns that wait will probably not write them either, and need not find that out one by one.
   */
  noteLastAttempt(attempt: Attempt): void {
    if (this.state !== "held" || this.#onlyReads) return;
    if (attempt.isCommitted && this.keys.overlaps(attempt.writtenKeys())) return;
    for (const other of this.#turns.active)
      if (other.state === "waiting" && other.keys.overlaps(this.#request.keys))
        other.#onlyReads = true;
  }

  /** Lets the others go on. It may be called more than once. */
  release(): void {
    if (this.state === "resting" || this.state === "over") return;
    const { clock, active } = this.#turns;
    const end = (): void => {
      this.state = "over";
      active.delete(this);
      this.#over.resolve();
    };
    this.#released.resolve();
    this.#held?.limit.cancel();
    if (this.#held === undefined || !this.#hasDelayedFastOne) return end();
    this.state = "resting";
    clock.after(turnLimits.restFactor * (clock.monotonic() - this.#held.sinceMs), end);
  }

  #turnAhead(): Turn | undefined {
    return [...this.#turns.active].findLast(
      (other) =>
        (other.state !== "waiting" || other.order < this.order) &&
        !this.#mayShareWith(other) &&
        other.keys.overlaps(this.#request.keys),
    );
  }

  /** Readers do not defeat each other. But none joins once a fast writer waits, or that would wait for one after another. */
  #mayShareWith(other: Turn): boolean {
    return this.#onlyReads && other.#onlyReads && !other.#hasDelayedFastOne;
  }
}
