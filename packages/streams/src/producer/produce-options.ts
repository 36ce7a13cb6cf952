import type { PeerRule } from "@mosaik/discovery";
import { checkRule } from "@mosaik/discovery/internal";
import type { Clock } from "@mosaik/primitives";
import {
  checkInteger,
  checkOptions,
  checkType,
  type OptionNames,
} from "@mosaik/primitives/internal";
import {
  consumersMaxDefault,
  consumersPerPeerMaxDefault,
  lagDefaults,
  latestBytesMaxDefault,
  recentDefaults,
} from "../config.ts";
import { checkCountOptions, type SubscriptionCount } from "../connected-peers.ts";
import type { ProducedStream } from "../diagnostics.ts";
import type { Subscribe } from "../wire.ts";
import { type PaceLimits, SharedEgress } from "./egress.ts";
import type { Lag } from "./outgoing-queue.ts";
import type { Selection } from "./selection.ts";

/** The bandwidth limits of a producer. They count the encoded items plus 4 bytes per item. */
export interface EgressOptions {
  /**
   * The limit for all consumers together, in bytes per second. Consumers with waiting items get
   * equal shares. Default: no limit.
   */
  readonly bytesPerSecond?: number;
  /** The limit for each consumer, in bytes per second. Default: no limit. */
  readonly bytesPerSecondEach?: number;
}

/**
 * The backpressure settings of a producer: how far a consumer may fall behind, and what happens
 * then.
 */
export interface LagOptions {
  /**
   * What happens when a consumer's queue is full, unless the consumer chooses its own policy.
   * Default: `"disconnect"`.
   *
   * - `"disconnect"`: The producer waits once the queue is half full, unless another consumer would
   *   run out of items. In that case it continues, and disconnects the slow consumer with
   *   `too-slow` when the queue is full. That consumer resubscribes later and gets a gap. A
   *   producer that is online without the slow consumer waits for at most a second.
   * - `"drop-oldest"`: The producer drops the oldest items in the queue. The consumer gets a gap
   *   with their exact number.
   * - `"wait"`: The producer waits for the slow consumer, which also delays all other consumers.
   */
  readonly policy?: "disconnect" | "drop-oldest" | "wait";
  /** The maximum number of items that the producer queues for one consumer. Default: 65,536. */
  readonly maxItems?: number;
  /**
   * The maximum number of bytes that the producer queues for one consumer. Default: 8 MiB, or 64
   * MiB for a consumer with `latestBy`.
   */
  readonly maxBytes?: number;
  /**
   * Lets a slow consumer delay all the others: consumers may choose the policy `"wait"`, and the
   * producer always waits for consumer groups. Default: true only if `policy` is `"wait"`.
   *
   * If this is false, a consumer that chooses `"wait"` is refused with `not-allowed`, and **a group
   * whose queue is full loses its oldest items while another consumer needs new items**. Groups do
   * not lose items in this way if the stream's definition has an `allow.work` rule.
   */
  readonly allowWait?: boolean;
}

/** Options of {@link Streams.produce}. */
export interface ProduceOptions<Input = never> {
  /**
   * Decides which consumers may subscribe, in addition to `allow.consume` of the definition.
   * Default: all consumers.
   */
  readonly allow?: PeerRule;
  /**
   * The maximum number of consumers. Further consumers are refused with `no-capacity`. Default:
   * 1,024.
   */
  readonly maxConsumers?: number;
  /**
   * The maximum number of consumers from any one other node, including members of consumer groups.
   * Further consumers are refused with `no-capacity`. Default: 32, but at most half of
   * `maxConsumers`.
   *
   * This option also limits the total size of that node's filters, to 16 fields, operators and
   * values for each allowed consumer. The limit is never less than 272.
   */
  readonly maxConsumersPerPeer?: number;
  /**
   * The consumers that the producer needs to be online. `send()` waits for them. Default: one
   * consumer, or none if the producer has `recent` or `initialState`.
   *
   * A new producer also waits up to a second for the other consumers that it knows of, so that they
   * get its first items. With `{ atLeast: 0 }`, it never waits, and consumers that were already
   * running get a gap for the items that they missed.
   */
  readonly onlineWhen?: SubscriptionCount;
  /**
   * Keeps the newest items in memory, for consumers that `start` in the past or have lost their
   * connection. They are gone when the producer closes. Default: no items are kept.
   */
  readonly recent?: {
    /** The maximum number of items. Default: 65,536. */
    readonly items?: number;
    /** The maximum size of the encoded items, plus 4 bytes for each. Default: 8 MiB. */
    readonly bytes?: number;
  };
  /**
   * Returns items that describe the current state, for each consumer that starts with
   * `"initial-state"`. They stand for all items that have been sent. A `send()` that is still
   * waiting follows the state, so change the state after `send()` has resolved.
   *
   * The function must be synchronous. If it throws, or returns an invalid item or more than 16 MiB,
   * the error is logged, and the consumer is refused with `state-failed` and tries again. Default:
   * such consumers start with the `recent` items.
   *
   * @example
   * ```ts
   * const Quotes = defineStream<{ symbol: string; price: number }>("quotes");
   * const prices = new Map<string, number>();
   * const producer = node.streams.produce(Quotes, {
   *   initialState: () => [...prices].map(([symbol, price]) => ({ symbol, price })),
   * });
   *
   * await producer.send({ symbol: "EURUSD", price: 1.1 });
   * prices.set("EURUSD", 1.1);
   * ```
   */
  readonly initialState?: () => Iterable<Input>;
  /**
   * How far a consumer may fall behind, and what happens then. Default: a consumer is disconnected
   * at 65,536 items or 8 MiB.
   */
  readonly lag?: LagOptions;
  /** The bandwidth limits. Default: no limits. */
  readonly egress?: EgressOptions;
  /** Begins the graceful `close()` of the producer when it aborts, so queued items are still sent. */
  readonly signal?: AbortSignal | undefined;
}

const produceOptions: OptionNames<ProduceOptions> = {
  allow: true,
  maxConsumers: true,
  maxConsumersPerPeer: true,
  onlineWhen: true,
  recent: true,
  initialState: true,
  lag: true,
  egress: true,
  signal: true,
};

const lagOptions: OptionNames<LagOptions> = {
  policy: true,
  maxItems: true,
  maxBytes: true,
  allowWait: "boolean",
};

const egressOptions: OptionNames<EgressOptions> = {
  bytesPerSecond: true,
  bytesPerSecondEach: true,
};

/** Throws a `TypeError` for an unknown option of a producer, or a rule that is not a function. */
export function checkProduceOptions(options: ProduceOptions<unknown>): void {
  checkOptions("produce()", options, produceOptions);
  checkOptions("lag", options.lag, lagOptions);
  checkOptions("egress", options.egress, egressOptions);
  checkCountOptions("onlineWhen", options.onlineWhen);
  checkRule("allow", options.allow);
  checkOptions("recent", options.recent, { items: true, bytes: true });
  const { initialState = () => [] } = options;
  checkType("initialState", "a function", initialState, typeof initialState === "function");
}

/** The validated options of a producer, with the defaults filled in. */
export interface ProducerSettings {
  readonly allow: PeerRule | undefined;
  readonly consumersMax: number;
  readonly consumersPerPeerMax: number;
  readonly lag: Lag;
  /** The limits of the recent items, if the producer keeps any. */
  readonly recent: Lag | undefined;
  /** The limits for consumers that get only the newest items. */
  readonly latestLag: Lag;
  /** True if consumers may choose that the producer waits for them. */
  readonly allowsWait: boolean;
  /**
   * The bandwidth limits of a consumer: its own, and the limit that all consumers of the producer
   * share.
   */
  readonly pace: PaceLimits;
  /** The limits as they are shown to operators. */
  readonly egress: ProducedStream["egress"];
  /** True if the items have trace contexts, see `item-trace.ts`. */
  readonly traces: boolean;
}

/**
 * Validates the options of a producer.
 *
 * @throws `RangeError` if an option is out of range.
 */
export function producerSettings(
  options: ProduceOptions<unknown>,
  clock: Clock,
  traces: boolean,
): ProducerSettings {
  const { maxConsumers = consumersMaxDefault, lag = {}, egress = {} } = options;
  checkInteger("maxConsumers", maxConsumers, 0);
  const half = Math.max(1, Math.floor(maxConsumers / 2));
  const { maxConsumersPerPeer = Math.min(consumersPerPeerMaxDefault, half) } = options;
  checkInteger("maxConsumersPerPeer", maxConsumersPerPeer, 1);
  const checked = checkedLag(lag);
  return {
    allow: options.allow,
    consumersMax: maxConsumers,
    consumersPerPeerMax: maxConsumersPerPeer,
    lag: checked,
    recent: options.recent && recentLimits(options.recent),
    latestLag: { ...checked, policy: "latest", maxBytes: lag.maxBytes ?? latestBytesMaxDefault },
    allowsWait: lag.allowWait ?? checked.policy === "wait",
    pace: egressLimits(egress, clock),
    egress: { ...egress },
    traces,
  };
}

function checkedLag(options: LagOptions): Lag {
  const {
    policy = lagDefaults.policy,
    maxItems = lagDefaults.maxItems,
    maxBytes = lagDefaults.maxBytes,
  } = options;
  checkInteger("lag.maxItems", maxItems, 1);
  checkInteger("lag.maxBytes", maxBytes, 1);
  if (!["disconnect", "drop-oldest", "wait"].includes(policy)) {
    const allowed = '"disconnect", "drop-oldest" or "wait"';
    throw new RangeError(`unknown lag policy "${policy}": expected ${allowed}`);
  }
  return { policy, maxItems, maxBytes };
}

function recentLimits(options: NonNullable<ProduceOptions["recent"]>): Lag {
  const { items = recentDefaults.items, bytes = recentDefaults.bytes } = options;
  checkInteger("recent.items", items, 1);
  checkInteger("recent.bytes", bytes, 1);
  return { policy: "drop-oldest", maxItems: items, maxBytes: bytes };
}

function egressLimits(options: EgressOptions, clock: Clock): PaceLimits {
  const { bytesPerSecond, bytesPerSecondEach } = options;
  for (const [name, value] of Object.entries({ bytesPerSecond, bytesPerSecondEach })) {
    if (value !== undefined) checkInteger(`egress.${name}`, value, 1);
  }
  const shared = bytesPerSecond === undefined ? undefined : new SharedEgress(clock, bytesPerSecond);
  return { bytesPerSecond: bytesPerSecondEach, shared };
}

/**
 * Returns the policy that a consumer chose if this release knows it, and otherwise the producer's
 * policy.
 */
export function policyFor(
  choice: Subscribe["lag"],
  selection: Selection | undefined,
  { lag: { policy }, pace }: ProducerSettings,
): Lag["policy"] {
  switch (choice?.policy) {
    case "latest":
      return selection === undefined ? policy : "latest";
    case "disconnect": {
      // With `disconnect`, the producer would wait while its own egress limit delays this consumer.
      // But a producer with `drop-oldest` must never wait.
      const isLimited = pace.bytesPerSecond !== undefined || pace.shared !== undefined;
      return isLimited && policy === "drop-oldest" ? policy : "disconnect";
    }
    case "drop-oldest":
    case "wait":
      return choice.policy;
    default:
      return policy;
  }
}
