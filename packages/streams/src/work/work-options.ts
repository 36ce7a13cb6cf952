import type { PeerId } from "@mosaik/primitives";
import {
  checkInteger,
  checkOptions,
  checkType,
  type OptionNames,
} from "@mosaik/primitives/internal";
import { batchSizeDefault, batchSizeMax, concurrencyMax, groupNameLengthMax } from "../config.ts";
import type { ConsumeOptions } from "../consumer/raw-consumer.ts";
import type { StreamGap } from "../losses/gap.ts";

/**
 * Where an item of a consumer group comes from. The three fields together identify the item across redeliveries.
 *
 * Items can overtake each other, so skipping those below the highest `sequence` loses items. An item that an earlier
 * stage sends again, as after a crash, has a new origin. To deduplicate, give the items ids of your own.
 */
export interface ItemOrigin {
  /** The node that has sent the item. */
  readonly producer: PeerId;
  /** The id of the producer's run. It changes each time the producer starts. */
  readonly incarnation: string;
  /** The number of the item in that run, counted from 0. */
  readonly sequence: number;
}

/** One attempt to handle an item of a consumer group. */
export interface ItemRun extends ItemOrigin {
  /**
   * 1 for the first attempt, plus one for each time that a handler has thrown on this item. Crashes,
   * postponements and failed batches are not counted, so an item may be a redelivery even if this is 1.
   */
  readonly attempt: number;
  /**
   * Aborts when the handler's outcome no longer counts, because the connection was lost or
   * `close()` has stopped waiting. The item then goes to another member. With `partitionBy`, the
   * handler has four seconds to return before that can happen. If it takes longer, a warning is
   * logged, and it may overlap with later items of its key.
   *
   * It also aborts when the handler has thrown, which ends the calls that it has left running.
   */
  readonly signal: AbortSignal;
}

/**
 * Handles an item of a consumer group. The item is acknowledged when the handler returns or its
 * promise resolves. If the handler throws, the item is redelivered after a pause of one second, unless
 * the error is a `PermanentError` or a `RetryLaterError`.
 */
export type ItemHandler<Item> = (item: Item, run: ItemRun) => unknown;

/**
 * One attempt to handle a batch of a consumer group. A batch has no identity of its own, because its
 * items may be in different batches when they are delivered again.
 */
export interface BatchRun {
  /** Where each item comes from, in the order of the batch. A batch mixes the items of all producers. */
  readonly origins: readonly ItemOrigin[];
  /**
   * Aborts as the signal of an {@link ItemRun} does, and thus when the producer of any of the items is lost. Once
   * the handler has ended, it is then called with the items of the other producers.
   */
  readonly signal: AbortSignal;
  /**
   * 1, plus one for each time that a handler has thrown on an item alone. For several items, it is the
   * highest of their attempts. Crashes and failed batches are not counted.
   */
  readonly attempt: number;
}

/**
 * Handles from 1 to `size` items of any producers. All of them are acknowledged when the handler
 * returns or its promise resolves. If it throws on several items, it gets them again in batches of
 * 1, 2, 4 and so on, so that a bad item ends up alone.
 */
export type BatchHandler<Item> = (items: Item[], run: BatchRun) => unknown;

/**
 * Keeps an item on which the handler has thrown a `PermanentError`, for example in a table of rejected rows.
 * It gets the item as it was sent, that error, and a run with a fresh signal.
 */
export type DeadLetterHandler<Item> = (item: Item, error: Error, run: ItemRun) => unknown;

/** Options of {@link Streams.work}. */
export interface StreamWorkOptions<Item = unknown> extends Pick<ConsumeOptions, "peers" | "own"> {
  /**
   * How many items this member handles at a time, up to 65,536. Items with the same key are still
   * handled one at a time. Default: 1.
   */
  readonly concurrency?: number;
  /**
   * Called if the group will never get some of a producer's items. `count` is `undefined` if the
   * producer has restarted and nobody knows whether its last items are missing, for example after a
   * crash. Like an item, a gap is reported again if the member disconnects before acknowledging it.
   * Default: a warning is logged if `count` is known.
   */
  readonly onGap?: (gap: StreamGap) => void;
  /**
   * Called if the handler throws a `PermanentError` on an item that is alone. The item is acknowledged when this
   * function returns, and later items of its key then go on. It occupies the handler's place meanwhile, and like
   * the handler it may run twice for an item. If it throws, the item is tried again.
   *
   * If it throws a `RetryLaterError`, the handler runs again after that wait. It is skipped if the subscription has
   * ended, and the group then gets the item again. `close()` waits for it as for a handler. Its `run` is that of a
   * single item, also with `workBatches()`.
   *
   * Default: none, so the item is tried again like any other that fails, because a stream has nowhere to keep it.
   */
  readonly onDeadLetter?: DeadLetterHandler<Item>;
  /** Begins the graceful `close()` of the worker when it aborts, so running handlers may finish. */
  readonly signal?: AbortSignal | undefined;
  /** Advanced settings. */
  readonly tuning?: {
    /**
     * The maximum number of bytes of items that this member holds from one producer.
     * Default: 4 MiB.
     */
    readonly windowBytes?: number;
  };
}

/** Options of {@link Streams.workBatches}. */
export interface StreamBatchOptions<Item = unknown> extends StreamWorkOptions<Item> {
  /**
   * The maximum number of items in a batch, up to 2,048. Default: 100.
   *
   * `tuning.windowBytes` still limits what the worker holds from each producer, so large items make smaller batches.
   */
  readonly size?: number;
  /**
   * How many batches this member handles at a time, up to 65,536. A key is in only one of them.
   * Default: 1.
   */
  readonly concurrency?: number;
}

/** The checked arguments of `work()` or `workBatches()`, with their defaults. */
export interface WorkSettings {
  readonly group: string;
  readonly concurrency: number;
  readonly batchSize: number;
}

const workOptions: OptionNames<StreamWorkOptions> = {
  concurrency: true,
  onGap: true,
  onDeadLetter: true,
  peers: true,
  own: "boolean",
  signal: true,
  tuning: true,
};

const methods = {
  work: { optionNames: workOptions, sizeDefault: 1 },
  workBatches: { optionNames: { ...workOptions, size: true }, sizeDefault: batchSizeDefault },
} as const;

/**
 * Checks the arguments of `work()` or `workBatches()`, and fills in the defaults.
 *
 * @throws `TypeError` if an option is unknown or has the wrong type, `RangeError` if it is out of range.
 */
export function workSettings(
  method: keyof typeof methods,
  group: string,
  handler: unknown,
  options: StreamBatchOptions<never>,
): WorkSettings {
  if (typeof group !== "string") {
    throw new TypeError(
      `${method}() needs the name of a consumer group as its second argument, as in ${method}(stream, "shipping", handler)`,
    );
  }
  checkInteger("the length of the group's name", group.length, 1, groupNameLengthMax);
  checkFunction(`the handler of ${method}()`, handler);
  const { optionNames, sizeDefault } = methods[method];
  checkOptions(`${method}()`, options, optionNames);
  const { concurrency = 1, size = sizeDefault, tuning, onGap, onDeadLetter } = options;
  checkOptions("tuning", tuning, { windowBytes: true });
  if (onGap !== undefined) checkFunction("onGap", onGap);
  if (onDeadLetter !== undefined) checkFunction("onDeadLetter", onDeadLetter);
  checkInteger("concurrency", concurrency, 1, concurrencyMax);
  checkInteger("size", size, 1, batchSizeMax);
  return { group, concurrency, batchSize: size };
}

function checkFunction(name: string, value: unknown): void {
  checkType(name, "a function", value, typeof value === "function");
}
