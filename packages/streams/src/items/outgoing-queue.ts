import type { SharedBuffer } from "@mosaik/primitives/internal";

/**
 * A pack: encoded items, framed and stored back to back. All consumers share the bytes, which do
 * not change while one of them holds the buffer.
 */
export interface EncodedPack {
  readonly frames: Uint8Array;
  readonly items: number;
  /** The buffer that holds the frames, if it is reused. */
  readonly buffer?: SharedBuffer;
  /** The items that were left out, if the consumers do not want all. */
  readonly selected?: SelectedItems;
}

/** Positions of the selected items of a pack among all items. */
export interface SelectedItems {
  /**
   * How many items a filter left out before each selected item, and after the last selected item.
   */
  readonly before: readonly number[];
  readonly after: number;
  /** The offset and the length of each selected item's frame in the pack of all items. */
  readonly places?: readonly number[];
  /**
   * The newest selected item of each key, if only those items are wanted. The pack then has no
   * frames.
   */
  readonly newest?: readonly NewestItem[];
}

/** The newest item of its key in a pack. */
export interface NewestItem {
  readonly key: unknown;
  readonly frame: Uint8Array;
  /**
   * The number of selected items before this item in the pack, and the number of items before it
   * that the filter left out.
   */
  readonly index: number;
  readonly skipped: number;
}

/** What a consumer with `latestBy` has missed while its connection was lost. */
export interface KeptNewest {
  /** In order. An item may be followed by a newer item with its key. */
  readonly newest: readonly NewestItem[];
  /** The number of all items in that time, and how many of them its filter has left out. */
  readonly items: number;
  readonly skipped: number;
}

/** Frames that were taken from a send queue, and the number of items dropped before them. */
export interface TakenFrames {
  readonly gap: number;
  readonly frames: Uint8Array;
  readonly sent?: () => void;
  /**
   * Runs of items, three numbers each: items that the filter left out, dropped items, and items that follow them
   * in the frames. Includes `gap`. Missing if no item was left out by a filter.
   */
  readonly runs?: readonly number[];
}

/** What happens when a send queue is full. For `latest`, see `NewestQueue`. */
export type LagPolicy = "disconnect" | "drop-oldest" | "wait" | "latest";

/** Limits of a send queue, and what happens to a consumer that reaches them. */
export interface Lag {
  readonly policy: LagPolicy;
  readonly maxItems: number;
  readonly maxBytes: number;
}

/** The queues of a producer, for the purpose of measuring their memory. */
export interface MeasuredQueues {
  /** The bytes that wait for consumers. Bytes that wait for several consumers count only once. */
  readonly queuedBytes: number;
}

/** A producer's share of the node's queue memory. */
export interface MemoryShare extends Disposable {
  /** The limits of the producer's queues. The byte limit shrinks when little memory is free. */
  readonly lag: Lag;
}

/** The common limit of the queues of all producers. */
export interface QueueLimits {
  /** Adds the queues of a producer with their limits, until the result is disposed. */
  add(queues: MeasuredQueues, lag: Lag): MemoryShare;
  /** Returns further limits for queues that were already added. They shrink in the same way. */
  limit(lag: Lag): Lag;
  /** Counts bytes that were queued, and measures all queues from time to time. */
  count(bytes: number): void;
}

/** Free space for items and for bytes of frames. There is none if either is 0 or less. */
export interface Space {
  readonly itemsLeft: number;
  readonly bytesLeft: number;
}

/** Queue of the items that a producer has yet to send to one consumer, whatever its policy. */
export interface OutgoingQueue extends QueueSpace {
  /** Items sent, and bytes of these items without framing. */
  readonly items: number;
  readonly bytes: number;
  /** Items dropped. */
  readonly dropped: number;
  /** Items that the consumer's filter left out. */
  readonly filtered: number;
  /** The sequence number of the oldest waiting item, or of the next item if the queue is empty. */
  readonly position: number;
  readonly empty: boolean;
  /** True if {@link takeSkipped} would take any items. */
  readonly hasSkipped: boolean;
  readonly isOverLimit: boolean;
  /** True if there is an item and credit for it. */
  readonly ready: boolean;
  /** Adds a pack at the end. */
  push(pack: EncodedPack): void;
  /**
   * Takes the next frames to send. It takes at most `bytesMax` bytes, but always at least one item.
   */
  take(bytesMax?: number): TakenFrames | undefined;
  /**
   * Takes the number of items that the filter left out after the last item that was sent, if the queue is empty. A
   * queue that drops nothing also accepts an `end` up to its `position`, and then takes those before that sequence.
   */
  takeSkipped(end?: number): number;
  /** Adds credit that the consumer returned. Returns false if that is more than is outstanding. */
  addCredit(cost: number): boolean;
  /** Drops the oldest items until the queue is within its limits. */
  trim(): void;
  /** Drops all waiting items, and forgets the gaps and filtered items that the consumer has not been told of. */
  clear(): void;
}

/** The parts of a {@link OutgoingQueue} that the lag policies look at. */
export interface QueueSpace extends Space {
  readonly policy: LagPolicy;
  /** True if the consumer has read nearly everything, as far as its credit shows. */
  readonly isStarving: boolean;
  /** Items and bytes of frames that are waiting. */
  readonly waiting: { readonly items: number; readonly bytes: number };
}

/** The parts of a consumer that the lag policies look at. */
export interface LaggingConsumer {
  readonly queue: QueueSpace;
  /**
   * True if the consumer's next item is delayed by the producer's bandwidth limit and not by the
   * consumer.
   */
  readonly isPaced: boolean;
  /** True if it has ever returned credit. */
  readonly hasRead: boolean;
  /** True if it has returned no credit since its queue began to fill, a while ago. */
  readonly isStuck: boolean;
}
