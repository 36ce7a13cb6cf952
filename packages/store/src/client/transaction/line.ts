import type { MosaikError } from "@mosaik/primitives";
import { abortable, detached, sleep, waitAtMost } from "@mosaik/primitives/internal";
import { lineLimits, reservationLimits, reservationMs } from "../../config.ts";
import type { CollectionKeys } from "../../engine/head.ts";
import { bytesOfKeys } from "../../engine/reservations.ts";
import { spanOf } from "../../engine/transaction/range-set.ts";
import type { KeyspaceClient } from "../client.ts";
import type { HeldReservation } from "../reserver.ts";
import type { SpaceClient } from "../space-client.ts";
import type { EarlierWrites } from "../unfinished-writes.ts";
import { Attempt } from "./attempt.ts";
import { behindOthers, type EntryRef, entryId, RoundView } from "./round.ts";
import { RoundPlan, type WriteOutcome } from "./round-plan.ts";
import { Snapshot } from "./snapshot.ts";
import { Turn, type TurnRequest, Turns } from "./turns.ts";

// The transactions of one node that read and write a busy key would only defeat each other, so they take turns. A line
// decides when their attempts run and what they read. Each transaction still runs its own loop and sends its own commit,
// which the data nodes validate, so the order and the timing in this file affect only speed.

/** What a transaction needs for its next attempt. */
export interface Retry {
  /** The keys that its last attempt has read. */
  readonly reads: readonly EntryRef[];
  /** The keys to reserve, and the space that has them. */
  readonly wanted: readonly CollectionKeys[];
  readonly home: SpaceClient;
  /** How long its last callback has taken. */
  readonly ranMs: number;
  /** Whether it is so slow that it may need a turn. */
  readonly isSlow: boolean;
  /** The turn to take if the attempt runs alone, and without a reservation. */
  readonly turn: TurnRequest | undefined;
  /** The pause before an attempt without a reservation. */
  readonly pauseMs: number;
  /** Whether its commit may overtake the other writes of its client, as one under a reservation does. */
  readonly mayOvertake: boolean;
  /** Whether it has to go first in its round, where it depends on nobody. */
  readonly mustLead: boolean;
}

/** An attempt that may begin, in a round or alone. */
export interface ScheduledAttempt {
  readonly attempt: Attempt;
  readonly reservation: HeldReservation | undefined;
  /** The space in which the reservation is held. */
  readonly home: SpaceClient | undefined;
  /** On the monotonic clock. The fetch of its round counts as a part of the attempt. */
  readonly startedMs: number;
  readonly round?: RoundSignals;
  readonly turn?: Turn | undefined;
}

/** How an attempt and its round wait for each other. */
interface RoundSignals {
  /** Resolves when the commits of the round are to be sent. They must leave in one turn of the event loop. */
  readonly closed: Promise<void>;
  /** Is resolved when the callback has ended, with whether its writes are to be committed. */
  readonly ran: PromiseWithResolvers<boolean>;
  /** Is resolved when the attempt is over, with whether another one follows. */
  readonly ended: PromiseWithResolvers<boolean>;
}

/** A transaction that waits for its turn. */
interface Waiter extends Retry {
  readonly contender: Contender;
  /** Without a scheduled attempt, the transaction makes its next attempt alone. */
  start(scheduled: ScheduledAttempt | undefined): void;
}

/** The lines of one client, by their entries, and its turns. */
interface Lines {
  readonly byEntry: Map<string, Line>;
  readonly turns: Turns;
  lastMark: number;
  lastOrder: number;
}

const linesOfClients = new WeakMap<KeyspaceClient, Lines>();

/** One transaction, as it competes in the lines of its client. It stands in at most one at a time. */
export class Contender implements Disposable {
  readonly signal: AbortSignal;
  readonly earlier: EarlierWrites | undefined;
  readonly #client: KeyspaceClient;
  readonly #lines: Lines;
  readonly #order: number;
  /** On the monotonic clock. The second half of its time is its own, so that giving way does not make it time out. */
  readonly #givesWayUntilMs: number;
  #line: Line | undefined;
  #scheduled: ScheduledAttempt | undefined;
  #hasLeft = false;

  constructor(
    client: KeyspaceClient,
    signal: AbortSignal,
    earlier: EarlierWrites | undefined,
    timeoutMs: number,
  ) {
    const { clock } = client.context;
    this.#client = client;
    this.signal = signal;
    this.earlier = earlier;
    this.#lines = linesOfClients.get(client) ?? {
      byEntry: new Map(),
      turns: new Turns(clock),
      lastMark: 0,
      lastOrder: 0,
    };
    linesOfClients.set(client, this.#lines);
    this.#order = ++this.#lines.lastOrder;
    this.#givesWayUntilMs = clock.monotonic() + timeoutMs / 2;
  }

  /** Begins an attempt outside the lines. Its reservation or its turn ends with it. */
  beginAlone(reservation?: HeldReservation, home?: SpaceClient, turn?: Turn): ScheduledAttempt {
    const attempt = new Attempt(this.#client, this.signal, this.earlier);
    if (turn !== undefined) attempt.beforeFirstRead = () => turn.take();
    this.#scheduled = {
      attempt,
      reservation,
      home,
      turn,
      startedMs: this.#client.context.clock.monotonic(),
    };
    return this.#scheduled;
  }

  /** If the commit of an attempt has to wait for a turn, returns a promise after which to ask again. */
  waitToCommit(
    { attempt, round, reservation }: ScheduledAttempt,
    ranMs: number,
  ): Promise<unknown> | undefined {
    // A round or a reservation would hold up others meanwhile, so such an attempt gives way by losing.
    if (round !== undefined || reservation !== undefined || attempt.conflict) return undefined;
    return this.#waitForTurn(attempt, ranMs);
  }

  /**
   * Call it right before a commit. It returns a conflict for an attempt that would defeat a turn, and for one from
   * outside that has changed a key with a line, because that would lose, or defeat a whole round.
   */
  giveWay({ attempt, reservation, turn }: ScheduledAttempt): MosaikError | undefined {
    const defeated = this.#turnDefeatedBy(attempt);
    if (defeated !== undefined) {
      const isCovered = ([{ name }, key]: EntryRef) =>
        defeated.keys.overlaps([{ name, spans: [spanOf(key)] }]);
      const entry = attempt.reads("written").find(isCovered);
      return behindOthers(entry?.[0].name, entry?.[1]);
    }
    const mayGoFirst = reservation !== undefined || turn !== undefined;
    const busy = mayGoFirst ? undefined : this.#busyEntryOf(attempt);
    if (busy !== undefined) return behindOthers(busy[0].name, busy[1]);
    this.#lines.turns.commitBegins(attempt);
    return undefined;
  }

  /** Waits after a conflict: in a line if there is one to join or to begin, or else for a reservation or a pause. */
  async nextAttempt(lost: Attempt, conflict: MosaikError, retry: Retry): Promise<ScheduledAttempt> {
    const { turns } = this.#lines;
    this.#endAttempt(true);
    if (retry.isSlow) turns.losers.add(this.#order);
    const givingWay = this.#waitForTurn(lost, retry.ranMs);
    if (givingWay !== undefined) {
      this.#moveTo(undefined);
      await givingWay;
    }
    const line = this.#lineAfter(lost, conflict);
    const scheduled = line && (await this.#waitIn(line, retry));
    if (scheduled !== undefined) return scheduled;
    const { wanted, home, pauseMs } = retry;
    const reservation =
      wanted.length > 0 ? await home.reserver.reserve(wanted, this.signal) : undefined;
    if (reservation !== undefined) return this.beginAlone(reservation, home);
    await sleep(this.#client.context.clock, pauseMs, this.signal);
    return this.beginAlone(undefined, home, retry.turn && new Turn(turns, this.#order, retry.turn));
  }

  /** Leaves for good. An attempt that is running goes on. */
  leave(): void {
    this.#hasLeft = true;
    this.#moveTo(undefined);
  }

  [Symbol.dispose](): void {
    this.leave();
    this.#scheduled?.turn?.noteLastAttempt(this.#scheduled.attempt);
    this.#endAttempt(false);
    this.#lines.turns.losers.delete(this.#order);
  }

  #turnDefeatedBy(attempt: Attempt): Turn | undefined {
    const turn = this.#lines.turns.defeatedBy(attempt, this.#order);
    return turn && this.#client.context.clock.monotonic() < this.#givesWayUntilMs
      ? turn
      : undefined;
  }

  #waitForTurn(attempt: Attempt, ranMs: number): Promise<unknown> | undefined {
    const turn = this.#turnDefeatedBy(attempt);
    if (turn === undefined) return undefined;
    const { clock } = this.#client.context;
    const released = abortable(turn.delay(ranMs), this.signal);
    return waitAtMost(clock, Math.ceil(this.#givesWayUntilMs - clock.monotonic()), released);
  }

  #endAttempt(hasLost: boolean): void {
    const round = this.#scheduled?.round;
    if (round === undefined) this.#scheduled?.reservation?.[Symbol.dispose]();
    if (this.#scheduled !== undefined) this.#lines.turns.attemptEnded(this.#scheduled.attempt);
    this.#scheduled?.turn?.release();
    round?.ran.resolve(false);
    round?.ended.resolve(hasLost);
    this.#scheduled = undefined;
  }

  #moveTo(line: Line | undefined): void {
    if (line !== this.#line) this.#line?.remove(this);
    this.#line = line;
  }

  #waitIn(line: Line, retry: Retry): Promise<ScheduledAttempt | undefined> {
    const { promise, resolve } = Promise.withResolvers<ScheduledAttempt | undefined>();
    const start = (scheduled: ScheduledAttempt | undefined): void => {
      this.#scheduled = scheduled;
      if (scheduled === undefined) this.#moveTo(undefined);
      resolve(scheduled);
    };
    this.#moveTo(line);
    line.add({ ...retry, contender: this, start });
    return abortable(promise, this.signal);
  }

  #busyEntryOf(attempt: Attempt): EntryRef | undefined {
    const { byEntry } = this.#lines;
    if (this.#hasLeft || this.#line !== undefined || byEntry.size === 0) return undefined;
    return attempt.reads("written").find((entry) => byEntry.has(entryId(entry)));
  }

  #lineAfter(lost: Attempt, { data }: MosaikError): Line | undefined {
    if (this.#hasLeft) return undefined;
    const isLost = ([{ name }, key]: EntryRef) =>
      name === data["collection"] && key === data["encodedKey"];
    // Transactions that only read the key do not defeat each other.
    const entry = lost.reads("written").find(isLost) ?? this.#busyEntryOf(lost);
    if (entry === undefined) return this.#line;
    const id = entryId(entry);
    return this.#lines.byEntry.get(id) ?? new Line(this.#client, this.#lines, id);
  }
}

/**
 * Runs the transactions that wait for one entry in rounds, each with one snapshot and one frame of commits.
 *
 * Each transaction keeps its own commit, version, watch event, limits, timeout, lock and asynchronous context. A read
 * whose key changes with each attempt takes a round trip of its own. A callback shares no round trip if it reads a
 * range, a size, the result of an `incrementAtCommit` or an entry with a new TTL that a transaction before it writes,
 * because it waits for that commit. A slow link makes no transaction leave the line, and a callback that takes longer
 * than 500 ms reserves nothing.
 */
class Line {
  readonly #client: KeyspaceClient;
  readonly #lines: Lines;
  readonly #id: string;
  /** In the order of their arrival. One that loses keeps its position. */
  readonly #waiters = new Map<Contender, Waiter>();
  readonly #emptied = new AbortController();
  readonly #plan = new RoundPlan();

  constructor(client: KeyspaceClient, lines: Lines, id: string) {
    this.#client = client;
    this.#lines = lines;
    this.#id = id;
    lines.byEntry.set(id, this);
    // Those that have lost in the same frame arrive first.
    detached(() => client.context.clock.soon(() => void this.#work()));
  }

  add(waiter: Waiter): void {
    this.#waiters.set(waiter.contender, waiter);
  }

  remove(contender: Contender): void {
    if (!this.#waiters.delete(contender) || this.#waiters.size > 0) return;
    this.#lines.byEntry.delete(this.#id);
    // Nobody sees the reason, but without one the signal would create an error.
    this.#emptied.abort("emptied");
  }

  async #work(): Promise<void> {
    const { signal } = this.#emptied;
    try {
      for (let [first] = this.#waiters.values(); first; [first] = this.#waiters.values()) {
        const reservation =
          first.wanted.length > 0
            ? await first.home.reserver.reserve(this.#keysToReserve(), signal)
            : undefined;
        if (reservation === undefined && this.#plan.hasLost)
          await sleep(this.#client.context.clock, first.pauseMs, signal);
        await this.#runRound(reservation, first.home);
      }
    } catch (error) {
      if (!signal.aborted)
        this.#client.context.log.error("a line of transactions has failed", { error });
      this.#dissolve();
    }
  }

  #dissolve(): void {
    for (const waiter of this.#waiters.values()) waiter.start(undefined);
  }

  #nextRound(isReserved: boolean): Waiter[] {
    const round: Waiter[] = [];
    for (const waiter of this.#waiters.values()) {
      if (round.length === this.#plan.size || (waiter.mustLead && round.length > 0)) break;
      if (!isReserved || waiter.mayOvertake) round.push(waiter);
    }
    return round;
  }

  /** The keys of the first transaction, and of as many others as fit into a reservation. */
  #keysToReserve(): readonly CollectionKeys[] {
    const [first, ...others] = this.#nextRound(true);
    let keys = first?.wanted ?? [];
    for (const { wanted } of others) {
      const byName = Map.groupBy([...keys, ...wanted], ({ name }) => name);
      const more = Array.from(byName, ([name, parts]) => ({
        name,
        spans: parts.flatMap(({ spans }) => spans),
      }));
      if (
        more.length > reservationLimits.collections ||
        bytesOfKeys(more) > reservationLimits.bytes
      )
        break;
      keys = more;
    }
    return keys;
  }

  async #runRound(reservation: HeldReservation | undefined, home: SpaceClient): Promise<void> {
    const client = this.#client;
    const { clock } = client.context;
    // Nobody joins later, because the snapshot may lack a write that had ended before that transaction began.
    const waiters = this.#nextRound(reservation !== undefined);
    const missed = waiters.map(({ contender }) => contender.earlier?.missedFromNow());
    const view = new RoundView(new Snapshot(client, this.#emptied.signal));
    const fetchedFromMs = clock.monotonic();
    await view.prefetch(waiters.flatMap(({ reads }) => reads));
    const fetchMs = clock.monotonic() - fetchedFromMs;
    // The data nodes are in trouble, which each transaction has to find out and report for itself.
    if (view.base.version === undefined && waiters.length > 0) this.#dissolve();

    const closing = Promise.withResolvers<void>();
    const roundMs = Math.max(lineLimits.roundMs, reservation ? 0 : lineLimits.roundTrips * fetchMs);
    const closesAtMs = clock.monotonic() + roundMs;
    // A callback that is still reading then misses the frame, but keeps its position, and so leads the next round.
    const overrun = clock.after(2 * roundMs, closing.resolve);
    const { isSideBySide } = this.#plan;
    const callbacks: Promise<unknown>[] = [];
    const ends: Promise<WriteOutcome>[] = [];
    const slowEnds: Promise<unknown>[] = [];
    for (const [at, { contender, start, mustLead }] of waiters.entries()) {
      if (!this.#waiters.has(contender)) continue;
      const shared = { view, mark: ++this.#lines.lastMark, missed: missed[at] };
      const attempt = new Attempt(client, contender.signal, contender.earlier, shared);
      const [ran, ended] = [Promise.withResolvers<boolean>(), Promise.withResolvers<boolean>()];
      // With a promise for each, the commits leave in the order of the line, whichever callback ends first.
      const round = { closed: closing.promise.then(), ran, ended };
      start({ attempt, reservation, home, startedMs: clock.monotonic() - fetchMs, round });
      const endsSoon = this.#endsSoon(attempt, ran.promise, fetchMs).then((hasEnded) => {
        if (hasEnded) ends.push(this.#outcomeOf(attempt, round));
        else {
          // It may be waiting for others in this line. It still reads the view, to which nobody may add any more.
          contender.leave();
          slowEnds.push(ended.promise);
        }
        return hasEnded;
      });
      callbacks.push(endsSoon);
      // One that must lead takes its turn all the same, so that no other can overtake and defeat it.
      if (isSideBySide && !mustLead) continue;
      if (!(await endsSoon) || attempt.conflict !== undefined) break;
      if (await ran.promise) attempt.showWrites();
      if (clock.monotonic() >= closesAtMs || view.writtenBytes >= lineLimits.bytes) break;
    }
    await Promise.all(callbacks);
    overrun.cancel();
    closing.resolve();
    this.#plan.adapt(await Promise.all(ends), waiters.length);
    if (slowEnds.length === 0) reservation?.[Symbol.dispose]();
    else void Promise.all(slowEnds).then(() => reservation?.[Symbol.dispose]());
  }

  async #outcomeOf(attempt: Attempt, { ran, ended }: RoundSignals): Promise<WriteOutcome> {
    if (await ended.promise) return "lost";
    const writes = (await ran.promise) ? attempt.reads("written") : [];
    if (!writes.some((entry) => entryId(entry) === this.#id)) return "none";
    return attempt.isCommitted ? "committed" : "refused";
  }

  /** Waits for a callback. It counts ticks instead of reading the clock, so a pause of the process counts only once. */
  async #endsSoon(attempt: Attempt, ran: Promise<unknown>, fetchMs: number): Promise<boolean> {
    const tickMs = lineLimits.callbackMs / 2;
    let readingMs = Math.max(reservationMs, lineLimits.callbackTrips * fetchMs);
    let otherMs = lineLimits.callbackMs;
    while (readingMs > 0 && otherMs > 0) {
      if (await waitAtMost(this.#client.context.clock, tickMs, ran)) return true;
      if (attempt.isWorking) readingMs -= tickMs;
      else otherMs -= tickMs;
    }
    return false;
  }
}
