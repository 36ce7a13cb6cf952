import { checkRule, type PeerRule } from "@mosaik/discovery";
import { type Clock, checkInteger, checkOptions, type OptionNames } from "@mosaik/primitives";
import {
  consumersMaxDefault,
  consumersPerPeerMaxDefault,
  lagDefaults,
  latestBytesMaxDefault,
} from "../config.ts";
import { checkCountOptions, type SubscriptionCount } from "../connected-peers.ts";
import type { ProducedStream } from "../diagnostics.ts";
import type { Subscribe } from "../wire.ts";
import type { ConfirmOptions } from "./confirmations.ts";
import { type PaceLimits, SharedEgress } from "./egress.ts";
import type { Lag } from "./outgoing-queue.ts";
import type { Selection } from "./selection.ts";

/** Limits of the bytes per second that a producer sends, framing included. Default: none. */
export interface EgressOptions {
  /** For all consumers together. Those with waiting items get equal shares. */
  readonly bytesPerSecond?: number;
  /** For each consumer. */
  readonly bytesPerSecondEach?: number;
}

/** Limit of how far a consumer may fall behind, and what happens when it reaches the limit. */
export interface LagOptions {
  /**
   * Action when the send queue of a consumer is full, unless the consumer chooses another one. Default:
   * `disconnect`.
   *
   * - `disconnect`: the producer waits from half of the limits on, unless another consumer would run out
   *   of items. Then the slow one is disconnected with `too-slow` at its limits, and subscribes again later.
   *   A producer that is online without it waits for a second at most.
   * - `drop-oldest`: the oldest items in the queue are dropped. The consumer receives their exact number.
   * - `wait`: the producer waits for the consumer, and so do all other consumers.
   */
  readonly policy?: "disconnect" | "drop-oldest" | "wait";
  /** Items that the producer queues for one consumer. Default: 65,536. */
  readonly itemsMax?: number;
  /** Bytes that the producer queues for one consumer. Default: 8 MiB, and 64 MiB for a consumer with `latestBy`. */
  readonly bytesMax?: number;
  /**
   * Lets a slow consumer delay all others: consumers may choose `wait`, and the producer always waits for consumer
   * groups. Default: only if `policy` is `wait`. Consumers that choose `wait` without permission are refused with
   * `not-allowed`. **Without it, a group whose queue is full loses its oldest items while another consumer needs new
   * items**, unless the stream's definition has an `allow.work` rule.
   */
  readonly allowWait?: boolean;
}

/** Options of a producer. */
export interface ProduceOptions {
  /** Decides which consumers may subscribe, in addition to `allow.consume` of the definition. Default: all. */
  readonly allow?: PeerRule;
  /** Largest number of consumers. More are refused with `no-capacity`. Default: 1,024. */
  readonly maxConsumers?: number;
  /**
   * Largest number of consumers of one other node, members of consumer groups included. It also limits the filters of
   * that node: together they may have 16 fields, operators and values for each consumer that it may have, and at least
   * 272. More are refused with `no-capacity`. Default: 32, and at most half of `maxConsumers`.
   */
  readonly maxConsumersPerPeer?: number;
  /**
   * The consumers that the producer needs to be online; `send()` waits for them. Default: one consumer. A new producer
   * also waits, for at most a second, for the other consumers that it knows of, so that they get its first items.
   * With `{ atLeast: 0 }` it never waits, and consumers that were waiting get a gap for the items that they missed.
   */
  readonly onlineWhen?: SubscriptionCount;
  /**
   * Makes `send()` resolve only when the item is synced to disk by a keeper, which is a node that retains the stream
   * with `history.retain()` on a durable storage. `true` asks for one keeper, `{ keepers: 2 }` for two different nodes.
   * The limits in `lag` also bound the items that are sent and not confirmed. Default: false, and `send()` resolves
   * when the item is queued.
   */
  readonly confirm?: boolean | ConfirmOptions;
  /** Limit of how far a consumer may fall behind. */
  readonly lag?: LagOptions;
  /** Limits of the bytes per second that the producer sends. */
  readonly egress?: EgressOptions;
  /**
   * `low`: for bulk data. The producer has only as many data on their way to each consumer as keep the connection
   * busy, so that other streams of the same connection wait for little. Default: `normal`.
   */
  readonly priority?: "normal" | "low";
  /**
   * `tree`: for hundreds of consumers. The producer sends the items to eight of them, and these pass them on, with the
   * same order and without further gaps. It decides about each consumer as before. Consumers with a filter, a `lag` of
   * their own or a group get their items from the producer itself. Not possible with the lag policy `wait` and with
   * low priority. Default: `direct`, the producer sends to each consumer.
   */
  readonly fanout?: "direct" | "tree";
}

const produceOptions: OptionNames<ProduceOptions> = {
  allow: true,
  maxConsumers: true,
  maxConsumersPerPeer: true,
  onlineWhen: true,
  confirm: true,
  lag: true,
  egress: true,
  priority: true,
  fanout: true,
};

const lagOptions: OptionNames<LagOptions> = {
  policy: true,
  itemsMax: true,
  bytesMax: true,
  allowWait: "boolean",
};

const confirmOptions: OptionNames<ConfirmOptions> = { keepers: true, peers: true };

const egressOptions: OptionNames<EgressOptions> = {
  bytesPerSecond: true,
  bytesPerSecondEach: true,
};

/** Throws a `TypeError` for an unknown option of a producer, or a rule that is not a function. */
export function checkProduceOptions(options: ProduceOptions): void {
  checkOptions("produce()", options, produceOptions);
  checkOptions("lag", options.lag, lagOptions);
  checkOptions("egress", options.egress, egressOptions);
  checkCountOptions("onlineWhen", options.onlineWhen);
  checkRule("allow", options.allow);
  if (typeof options.confirm === "boolean") return;
  checkOptions("confirm", options.confirm, confirmOptions);
  checkRule("confirm.peers", options.confirm?.peers);
}

/** The options of a producer, checked, with their defaults. */
export interface ProducerSettings {
  readonly allow: PeerRule | undefined;
  readonly consumersMax: number;
  readonly consumersPerPeerMax: number;
  /** The keepers that must confirm an item, if any must. */
  readonly confirm: ConfirmOptions | undefined;
  readonly lag: Lag;
  /** The limits for consumers that get only the newest items. */
  readonly latestLag: Lag;
  /** True if consumers may choose that the producer waits for them. */
  readonly allowsWait: boolean;
  /** The limits for one consumer. All consumers of a producer share one of them. */
  readonly pace: PaceLimits;
  /** The limits as they are shown to operators. */
  readonly egress: ProducedStream["egress"];
  /** True if other streams of the connections come first. */
  readonly isLow: boolean;
  /** True if consumers pass the items on. */
  readonly isTree: boolean;
  /** True if the items have trace contexts, see `item-trace.ts`. */
  readonly traces: boolean;
}

/**
 * Checks the options of a producer.
 *
 * @throws `RangeError` if one is out of range, `TypeError` if two exclude each other.
 */
export function producerSettings(
  options: ProduceOptions,
  clock: Clock,
  traces: boolean,
): ProducerSettings {
  const { maxConsumers = consumersMaxDefault, lag = {}, egress = {} } = options;
  checkInteger("maxConsumers", maxConsumers, 0);
  const half = Math.max(1, Math.floor(maxConsumers / 2));
  const { maxConsumersPerPeer = Math.min(consumersPerPeerMaxDefault, half) } = options;
  checkInteger("maxConsumersPerPeer", maxConsumersPerPeer, 1);
  const confirm = options.confirm === true ? {} : options.confirm || undefined;
  if (confirm) checkInteger("confirm.keepers", confirm.keepers ?? 1, 1, maxConsumers);
  const checked = checkedLag(lag);
  const isLow = isLowPriority(options.priority);
  return {
    allow: options.allow,
    consumersMax: maxConsumers,
    consumersPerPeerMax: maxConsumersPerPeer,
    confirm,
    lag: checked,
    latestLag: { ...checked, policy: "latest", bytesMax: lag.bytesMax ?? latestBytesMaxDefault },
    allowsWait: lag.allowWait ?? checked.policy === "wait",
    pace: egressLimits(egress, clock),
    egress: { ...egress, ...(isLow && { priority: "low" }) },
    isLow,
    isTree: isTree(options),
    traces,
  };
}

function isLowPriority(priority: string = "normal"): boolean {
  if (priority === "low" || priority === "normal") return priority === "low";
  throw new RangeError(`unknown priority "${priority}": expected "normal" or "low"`);
}

function isTree({ fanout = "direct", lag, priority }: ProduceOptions): boolean {
  if (fanout !== "direct" && fanout !== "tree") {
    throw new RangeError(`unknown fanout "${fanout}": expected "direct" or "tree"`);
  }
  if (fanout === "tree" && lag?.policy === "wait") {
    const reason = "a producer cannot wait for consumers that get the items from others";
    throw new TypeError(`fanout "tree" and the lag policy "wait" exclude each other: ${reason}`);
  }
  if (fanout === "tree" && priority === "low") {
    throw new TypeError('fanout "tree" and priority "low" exclude each other: use one of them');
  }
  return fanout === "tree";
}

function checkedLag(options: LagOptions): Lag {
  const { policy, itemsMax, bytesMax } = { ...lagDefaults, ...options };
  checkInteger("lag.itemsMax", itemsMax, 1);
  checkInteger("lag.bytesMax", bytesMax, 1);
  if (!["disconnect", "drop-oldest", "wait"].includes(policy)) {
    const allowed = '"disconnect", "drop-oldest" or "wait"';
    throw new RangeError(`unknown lag policy "${policy}": expected ${allowed}`);
  }
  return { policy, itemsMax, bytesMax };
}

function egressLimits(options: EgressOptions, clock: Clock): PaceLimits {
  const { bytesPerSecond, bytesPerSecondEach } = options;
  for (const [name, value] of Object.entries({ bytesPerSecond, bytesPerSecondEach })) {
    if (value !== undefined) checkInteger(`egress.${name}`, value, 1);
  }
  const shared = bytesPerSecond === undefined ? undefined : new SharedEgress(clock, bytesPerSecond);
  return { bytesPerSecond: bytesPerSecondEach, shared };
}

/** The policy that a consumer chose, if this release knows it; otherwise the producer's own. */
export function policyFor(
  choice: Subscribe["lag"],
  selection: Selection | undefined,
  { lag: { policy }, pace }: ProducerSettings,
): Lag["policy"] {
  switch (choice?.policy) {
    case "latest":
      return selection === undefined ? policy : "latest";
    case "disconnect": {
      // A producer waits while its own egress limit delays such a consumer. One with `drop-oldest` must never wait.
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
