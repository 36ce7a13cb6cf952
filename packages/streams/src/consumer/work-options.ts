import {
  type BackoffPolicy,
  checkInteger,
  checkOptions,
  checkType,
  type OptionNames,
  type PeerId,
} from "@mosaik/primitives";
import { concurrencyMax, workDefaults } from "../config.ts";
import type { ConsumeOptions } from "./raw-consumer.ts";

/** One attempt to handle an item of a consumer group. */
export interface ItemRun {
  /** The producer of the item. Together with `incarnation` and `sequence` it identifies an item that is repeated. */
  readonly producer: PeerId;
  /** Id of the producer's run. Each start of a producer has a greater id. */
  readonly incarnation: string;
  /** Position of the item in that run, from 0. */
  readonly sequence: number;
  /**
   * 1 for the first attempt, and one more for each time that a handler has thrown on this item. Crashes are not
   * counted, so an item can be a repeat although this is 1.
   */
  readonly attempt: number;
  /**
   * Aborts if the outcome of the handler no longer counts, because the connection was lost or `close()` has stopped
   * waiting. Another member may then be working on the item, and on later items of its key.
   */
  readonly signal: AbortSignal;
}

/** Handles an item of a consumer group. The item is acknowledged when it returns, and redelivered if it throws. */
export type ItemHandler<Item> = (item: Item, run: ItemRun) => unknown;

/** Options of a member of a consumer group. */
export interface StreamWorkOptions<Item = unknown> extends Pick<ConsumeOptions, "peers" | "own"> {
  /** Name of the consumer group, 1 to 128 characters. Workers with the same name share the items. */
  readonly group: string;
  /** How many items this member handles at a time, up to 65,536. Items with the same key take turns. Default: 1. */
  readonly concurrency?: number;
  /** When an item is redelivered after its handler has thrown. The delay doubles each time, with random jitter. */
  readonly retry?: {
    /** The number of attempts after which the item goes to `onDeadLetter`, which it requires. Default: 5. */
    readonly attempts?: number;
    /** The delay after the first failure, in milliseconds. Default: 100. */
    readonly firstMs?: number;
    /** The longest delay, in milliseconds. Default: 30 seconds. */
    readonly longestMs?: number;
  };
  /**
   * Gets an item whose last attempt has failed, with the error. The item is acknowledged when this returns, so store
   * it first; if this throws, the item is tried again. Default: none, and a failing item is retried forever.
   */
  readonly onDeadLetter?: (item: Item, error: unknown, run: ItemRun) => unknown;
  /**
   * Called if the group will never get some items of a producer. `count` is `undefined` if the producer has restarted
   * and nobody knows whether its last items are missing, as after a crash. Like an item, a gap is reported again if
   * a member loses its connection before it has acknowledged the gap.
   * Default: a warning in the log if `count` is known.
   */
  readonly onGap?: (gap: { readonly producer: PeerId; readonly count: number | undefined }) => void;
  /** Settings for experts. */
  readonly tuning?: {
    /** The most bytes of items that this member has from one producer or keeper. Default: 4 MiB. */
    readonly windowBytes?: number;
    /** How long `close()` waits for running handlers, in milliseconds. Default: 30 seconds. */
    readonly closeTimeoutMs?: number;
  };
}

/** The options of a member with their defaults. */
export interface WorkSettings {
  readonly concurrency: number;
  readonly attempts: number;
  readonly backoff: BackoffPolicy;
  readonly closeTimeoutMs: number;
}

const workOptions: OptionNames<StreamWorkOptions> = {
  group: true,
  concurrency: true,
  retry: true,
  onDeadLetter: true,
  onGap: true,
  peers: true,
  own: "boolean",
  tuning: true,
};

/** The longest delay that a timer takes, in milliseconds. */
const delayMsMax = 2 ** 31 - 1;

/**
 * Checks the arguments of `work()`, and fills in the defaults.
 *
 * @throws `TypeError` if an option is unknown or has the wrong type, `RangeError` if it is out of range.
 */
export function workSettings<Item>(
  handler: ItemHandler<Item>,
  options: StreamWorkOptions<Item>,
): WorkSettings {
  checkFunction("the handler of work()", handler);
  checkOptions("work()", options, workOptions);
  if (typeof options?.group !== "string") {
    throw new TypeError('work() needs the name of a consumer group, such as { group: "shipping" }');
  }
  const { group, retry = {}, tuning = {}, onDeadLetter, onGap } = options;
  checkInteger("the length of the group's name", group.length, 1, 128);
  checkOptions("retry", retry, { attempts: true, firstMs: true, longestMs: true });
  checkOptions("tuning", tuning, { windowBytes: true, closeTimeoutMs: true });
  if (onGap !== undefined) checkFunction("onGap", onGap);
  if (onDeadLetter !== undefined) checkFunction("onDeadLetter", onDeadLetter);
  else if (retry.attempts !== undefined) {
    throw new TypeError(
      "`retry.attempts` needs `onDeadLetter`, which gets an item after its last attempt; without it the item would be lost",
    );
  }
  const { concurrency = 1 } = options;
  const { attempts = workDefaults.attempts, firstMs = workDefaults.firstMs } = retry;
  const { longestMs = Math.max(firstMs, workDefaults.longestMs) } = retry;
  const { closeTimeoutMs = workDefaults.closeTimeoutMs } = tuning;
  checkInteger("concurrency", concurrency, 1, concurrencyMax);
  checkInteger("retry.attempts", attempts, 1);
  checkInteger("retry.firstMs", firstMs, 0, delayMsMax);
  checkInteger("retry.longestMs", longestMs, 0, delayMsMax);
  checkInteger("tuning.closeTimeoutMs", closeTimeoutMs, 0, delayMsMax);
  return { concurrency, attempts, backoff: { firstMs, longestMs }, closeTimeoutMs };
}

function checkFunction(name: string, value: unknown): void {
  checkType(name, "a function", value, typeof value === "function");
}
