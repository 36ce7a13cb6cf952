import type { HandlerTimes } from "./handler-times.ts";

/** For how many milliseconds of work a member holds items, beyond those that cover its round trips. */
const aheadMs = 50;

/** The longest round trip that counts, in milliseconds. A producer whose event loop is blocked seems very far away. */
const rttMaxMs = 1_000;

/** The part of a batch that is not worth holding a whole batch for, which another member might begin sooner. */
const negligibleBatches = 0.05;

/**
 * How many milliseconds must lie between two batches, for each producer, if a member is to say when it
 * is busy. It takes two messages to each producer, so this limits them to about 1,000 a second.
 */
const busyNoticeMs = 2;

/** How many items a member takes from all of its producers together. A running batch counts as a full one. */
export interface Room {
  readonly items: number;
  /** How many of those items may come unasked. It is only less than `items` if the member says when it is busy. */
  readonly unaskedItems: number;
  /** How long the items that fit into the room may ordinarily wait for a handler, in milliseconds. */
  readonly waitMs: number;
  /** The most items of one key that a producer may send at a time. */
  readonly parcelMax: number;
  /** True if the member takes unused credit back when it is busy, so that items go to idle members. */
  readonly saysWhenBusy: boolean;
  /** True if the items of several producers gather at the member for its next batch. */
  readonly gathers: boolean;
}

/** What decides the {@link Room} of a member. */
export interface RoomFacts {
  readonly concurrency: number;
  readonly batchSize: number;
  readonly times: Pick<HandlerTimes, "usualMs" | "blockingMs">;
  readonly producers: number;
  /** The round trip to the farthest producer that has items for the member, in milliseconds. */
  readonly rttMs: number;
}

/** The room of a member that is leaving, or whose handlers are overdue. */
export function noRoom(batchSize: number): Room {
  const parcelMax = batchSize;
  return { items: 0, unaskedItems: 0, waitMs: 0, parcelMax, saysWhenBusy: true, gathers: false };
}

/** How long a member may have to wait for items after it has granted credit, in milliseconds. */
export function refillMs(rttMs: number): number {
  // Pings show the shortest round trip, so a second one allows for jitter and for a busy producer.
  return 2 * Math.min(rttMs, rttMaxMs) + aheadMs;
}

/**
 * A member has room for one batch for each handler, and for what it finishes in {@link refillMs} (Little's
 * law). A slow member finishes little in that time, so it does not hoard items that others could handle.
 */
export function measureRoom({ concurrency, batchSize, times, producers, rttMs }: RoomFacts): Room {
  const { usualMs = Number.POSITIVE_INFINITY, blockingMs } = times;
  const aheadOfOneHandler = refillMs(rttMs) / usualMs;
  // Handlers that compute do not run side by side, whatever their `concurrency` is.
  const aheadOfAll = Math.min(concurrency * aheadOfOneHandler, refillMs(rttMs) / blockingMs);

  // A batch never waits for more items, so it would only get those of the producer that answers first.
  const gathers = batchSize > 1 && producers > 1;
  const ahead = Math.max(aheadOfAll, gathers ? 1 : 0);
  const items = (concurrency + wholeBatches(ahead)) * batchSize;

  // A lone producer knows how busy its members are.
  const saysWhenBusy = producers > 1 && usualMs / concurrency >= busyNoticeMs * producers;
  return {
    items,
    // Rounded down, so that no item waits behind a slow handler while another member may be idle.
    unaskedItems: saysWhenBusy ? (concurrency + Math.floor(aheadOfAll)) * batchSize : items,
    waitMs: (times.usualMs ?? 0) + refillMs(rttMs),
    parcelMax: (1 + wholeBatches(aheadOfOneHandler)) * batchSize,
    saysWhenBusy,
    gathers,
  };
}

/** A part of a batch would occupy a handler for as long as a full one. */
function wholeBatches(batches: number): number {
  return Math.max(0, Math.ceil(batches - negligibleBatches));
}
