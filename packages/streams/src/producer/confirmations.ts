import { type PeerPredicate, safePredicate } from "@mosaik/discovery";
import {
  type Clock,
  invariant,
  type Logger,
  MosaikError,
  type PeerId,
  type Timer,
} from "@mosaik/primitives";
import { confirmTimeoutMs, keeperWaitMs } from "../config.ts";
import { PendingCalls } from "../pending-calls.ts";
import type { EncodedBatch, Lag, Space } from "./outgoing-queue.ts";

/** The keepers that must sync an item before its `send()` resolves. */
export interface ConfirmOptions {
  /** How many different nodes must have synced the item. Default: 1. */
  readonly keepers?: number;
  /**
   * Decides which nodes count as keepers, in addition to the stream's `retain` right. The function
   * is called when a keeper subscribes. A producer has to trust what a keeper says about its disk.
   * Default: every keeper that has the `retain` right and may subscribe, including this node.
   */
  readonly peers?: PeerPredicate;
}

/**
 * A keeper's subscription and the items that it has synced, from `from` up to but not including
 * `to`, counted over all runs.
 */
export interface Keeper {
  readonly peer: PeerId;
  /** Size of the largest item that it stores. */
  readonly itemBytesMax: number;
  from: number;
  to: number;
}

interface UnconfirmedBatch {
  readonly batch: EncodedBatch;
  readonly sequence: number;
  readonly sentAtMs: number;
}

/** Settings of {@link Confirmations}. */
export interface ConfirmationsInit extends ConfirmOptions {
  /** The limits of the unconfirmed items. */
  readonly limits: Pick<Lag, "itemsMax" | "bytesMax">;
  readonly clock: Clock;
  readonly log: Logger;
  /** Called when there is room for more items. */
  readonly onProgress: () => void;
}

/**
 * Holds the items that a producer has sent and too few keepers have synced. A keeper that
 * subscribes starts with the oldest of these items instead of the next new item, and skips the
 * items that it already has.
 *
 * Invariants:
 * 1. A call resolves only if enough currently subscribed keepers have reported a range that
 *    contains its item. Reports from an earlier subscription do not count, because its disk may
 *    have been replaced or moved to another keeper.
 * 2. Calls are settled in order, unless they are aborted.
 * 3. The batches are consecutive, and contain all distributed items from `#settled` on.
 */
export class Confirmations {
  readonly clock: Clock;
  /** Decides which nodes count as keepers. */
  readonly matches: PeerPredicate;
  readonly #needed: number;
  readonly #init: ConfirmationsInit;
  readonly #keepers = new Map<PeerId, Keeper>();
  readonly #calls = new PendingCalls<{ readonly sequence: number; readonly item: unknown }>();
  /** Calls of {@link whenSettled}, each with the sequence that it waits for. */
  readonly #waits = new PendingCalls<number>();
  #batches: UnconfirmedBatch[] = [];
  #bytes = 0;
  /** The items before this sequence were confirmed or given up. */
  #settled = 0;
  /** The sequence after the last batch. */
  #end = 0;
  /** Since when there have been too few keepers. */
  #lackingSinceMs: number | undefined;
  #timer: Timer | undefined;

  constructor(init: ConfirmationsInit) {
    this.#init = init;
    this.clock = init.clock;
    this.matches = init.peers ? safePredicate(init.peers, init.log) : () => true;
    this.#needed = init.keepers ?? 1;
    this.#lackingSinceMs = init.clock.monotonic();
  }

  /** True if enough keepers are subscribed to confirm an item. */
  get hasKeepers(): boolean {
    return this.#lackingSinceMs === undefined;
  }

  /** The room for further unconfirmed items. */
  get space(): Space {
    const { itemsMax, bytesMax } = this.#init.limits;
    return { itemsLeft: itemsMax - (this.#end - this.#settled), bytesLeft: bytesMax - this.#bytes };
  }

  /** The batches that a keeper starts with, and the sequence of their first item. */
  get unconfirmed(): { readonly sequence: number; readonly batches: readonly EncodedBatch[] } {
    const sequence = this.#batches[0]?.sequence ?? this.#end;
    return { sequence, batches: this.#batches.map(({ batch }) => batch) };
  }

  /**
   * Waits for the confirmation of the item that is being sent with this sequence number. Rejects
   * with `UNKNOWN_OUTCOME`.
   */
  add(sequence: number, item: unknown, signal: AbortSignal | undefined): Promise<void> {
    const confirmed = this.#calls.add({ sequence, item }, signal);
    if (signal === undefined) return confirmed;
    return confirmed.catch((error: unknown) => {
      // The reason of the signal alone would tell the caller that the item was not sent.
      const isAbort = signal.aborted && error === signal.reason;
      throw isAbort ? unknownOutcome("the signal aborted", item, error) : error;
    });
  }

  /** Waits until the items that were distributed so far are confirmed or given up. */
  async whenSettled(signal?: AbortSignal): Promise<void> {
    if (this.#settled < this.#end) await this.#waits.add(this.#end, signal);
  }

  /** Keeps a batch until it is confirmed. `sequence` is the number of its first item. */
  push(batch: EncodedBatch, sequence: number): void {
    invariant(sequence === this.#end, "every item of a confirming producer is in a batch");
    batch.buffer?.hold();
    this.#batches.push({ batch, sequence, sentAtMs: this.clock.monotonic() });
    this.#bytes += batch.frames.byteLength;
    this.#end += batch.items;
    this.#watch();
  }

  /**
   * Adds a keeper's subscription. It replaces an earlier subscription from the same node, which may
   * not be known to have ended.
   */
  join(peer: PeerId, itemBytesMax: number): Keeper {
    const keeper = { peer, itemBytesMax, from: 0, to: 0 };
    this.#keepers.set(peer, keeper);
    if (this.#keepers.size >= this.#needed) this.#lackingSinceMs = undefined;
    return keeper;
  }

  /** Removes the subscription of a keeper. */
  leave(keeper: Keeper): void {
    if (this.#keepers.get(keeper.peer) !== keeper) return;
    this.#keepers.delete(keeper.peer);
    if (this.#keepers.size < this.#needed) this.#lackingSinceMs ??= this.clock.monotonic();
  }

  /** Takes a keeper's report of the items that it has synced. Returns false if it names items that were not sent. */
  report(keeper: Keeper, from: number, to: number): boolean {
    if (from >= to || to > this.#end) return false;
    keeper.from = from;
    keeper.to = to;
    this.#confirm();
    return true;
  }

  /** Removes a keeper whose storage has failed. It does not come back by itself, so it is not waited for. */
  fail(keeper: Keeper): void {
    this.leave(keeper);
    if (!this.hasKeepers) this.giveUp(`the storage of the keeper ${keeper.peer} failed`);
  }

  /** Rejects all calls whose items were distributed. */
  giveUp(reason: string): void {
    this.#settle(this.#end, reason);
  }

  /**
   * Returns the error for an item that has been waiting since `sinceMs`, if there have been too few
   * keepers for too long.
   */
  refusalOf(item: unknown, sinceMs: number): MosaikError | undefined {
    const lackingMs = this.clock.monotonic() - Math.max(sinceMs, this.#lackingSinceMs ?? Infinity);
    if (lackingMs < keeperWaitMs) return undefined;
    const [keepers, needed] = [this.#keepers.size, this.#needed];
    const message = `the item was not sent: ${keepers} of the ${needed} keepers that must confirm it were subscribed within ${keeperWaitMs} ms; call history.retain() for the stream on enough nodes that have a \`dir\``;
    return new MosaikError("UNAVAILABLE", message, { data: { item, keepers, needed } });
  }

  /** The error for an encoded item that too few of the keepers have room for, even in an empty history. */
  tooLargeError({ byteLength: bytes }: Uint8Array): MosaikError | undefined {
    let keepers = 0;
    for (const { itemBytesMax } of this.#keepers.values()) if (bytes <= itemBytesMax) keepers++;
    if (keepers >= this.#needed || !this.hasKeepers) return undefined;
    const message = `the item was not sent: it has ${bytes} bytes, and ${keepers} of the ${this.#needed} keepers that must confirm it can retain that much; increase \`bytes\` of history.retain()`;
    return new MosaikError("TOO_LARGE", message, {
      data: { bytes, keepers, needed: this.#needed },
    });
  }

  /** Resolves the oldest calls, as far as enough keepers have their items. */
  #confirm(): void {
    let next = this.#settled;
    for (;;) {
      const holders = [...this.#keepers.values()].filter(
        ({ from, to }) => from <= next && next < to,
      );
      const end = holders.map(({ to }) => to).sort((a, b) => b - a)[this.#needed - 1];
      if (end === undefined) break;
      next = end;
    }
    this.#settle(next, undefined);
  }

  /**
   * Settles the calls before the sequence number `end`. They are rejected if there is a `reason`,
   * and resolved otherwise.
   */
  #settle(end: number, reason: string | undefined): void {
    if (end <= this.#settled) return;
    this.#settled = end;
    for (const { call, resolve, reject } of this.#calls) {
      if (call.sequence >= end) break;
      if (reason === undefined) resolve();
      else reject(unknownOutcome(reason, call.item));
    }
    for (const wait of this.#waits) if (wait.call <= end) wait.resolve();
    let done = 0;
    for (const { batch, sequence } of this.#batches) {
      if (sequence + batch.items > end) break;
      this.#bytes -= batch.frames.byteLength;
      batch.buffer?.release();
      done++;
    }
    this.#batches = this.#batches.slice(done);
    this.#init.onProgress();
  }

  /** Gives up the oldest batch when its time is over. One timer serves all batches. */
  #watch(): void {
    const [oldest] = this.#batches;
    if (oldest === undefined || this.#timer !== undefined) return;
    const leftMs = oldest.sentAtMs + confirmTimeoutMs - this.clock.monotonic();
    this.#timer = this.clock.after(Math.max(1, leftMs), () => {
      this.#timer = undefined;
      const dueMs = this.clock.monotonic() - confirmTimeoutMs;
      const end = this.#batches.find(({ sentAtMs }) => sentAtMs > dueMs)?.sequence ?? this.#end;
      this.#settle(end, `too few keepers confirmed it within ${confirmTimeoutMs} ms`);
      this.#confirm(); // keepers may have the later items although one of them lacks an earlier one
      this.#watch();
    });
  }

  /** Rejects all calls, and stops the timer. */
  close(): void {
    this.giveUp("the producer was closed");
    this.#timer?.cancel();
  }
}

function unknownOutcome(reason: string, item: unknown, cause?: unknown): MosaikError {
  const message = `the item was sent but not confirmed, because ${reason}; it may or may not be stored, so sending it again can duplicate it`;
  return new MosaikError("UNKNOWN_OUTCOME", message, { cause, data: { item } });
}
