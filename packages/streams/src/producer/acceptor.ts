import type { PeerInfo } from "@mosaik/discovery";
import type { Clock, PeerId } from "@mosaik/primitives";
import type { CloseReason, Gate, LinkListener } from "@mosaik/transport";
import { pendingLinksMax, subscribeTimeoutMs } from "../config.ts";
import { type Holds, isRestricted, judge, type StreamRights } from "../peers/rights.ts";
import type { StreamLink, StreamMessage, StreamReason, Subscribe } from "../wire.ts";
import { SharedSlots } from "./shared-slots.ts";

interface SubscriptionListener extends LinkListener<StreamMessage> {
  /** Answers `ask-load`. A group's member gets no answer, because it does not choose its producers. */
  reportLoad?(consumers: number): void;
}

/** The listener of a link that was accepted; `undefined` if the link was closed. */
type AcceptedListener = SubscriptionListener | undefined;

/** Handles the first message of a link. Returns the link's listener, or closes the link. */
type SubscribeHandler = (
  link: StreamLink,
  message: Subscribe,
) => AcceptedListener | Promise<AcceptedListener>;

/** Accepts inbound links, and waits a limited time for each link's `subscribe` message. */
export class SubscribeAcceptor {
  readonly #clock: Clock;
  readonly #subscribe: SubscribeHandler;
  readonly #countConsumers: (stream: Uint8Array) => number;
  readonly #pending = new SharedSlots(pendingLinksMax);

  /** @param countConsumers - Returns how many consumers the producer of a stream has. */
  constructor(
    clock: Clock,
    subscribe: SubscribeHandler,
    countConsumers: (stream: Uint8Array) => number,
  ) {
    this.#clock = clock;
    this.#countConsumers = countConsumers;
    this.#subscribe = subscribe;
  }

  accept(link: StreamLink): void {
    if (!this.#pending.take(link.peer)) return link.close("overloaded");
    let isPending = true;
    let isAsked = false;
    let listener: AcceptedListener;
    let ended: CloseReason | undefined;
    const timer = this.#clock.after(subscribeTimeoutMs, () => link.close("timeout"));
    const settle = (): void => {
      if (isPending) this.#pending.release(link.peer);
      isPending = false;
      timer.cancel();
    };
    const answer = (accepted: AcceptedListener): void => {
      settle();
      listener = accepted;
      if (ended !== undefined) listener?.closed(ended); // the link closed during `#subscribe`
    };
    link.listen({
      message: (message) => {
        if (message.kind === "ask-load") {
          const consumers = this.#countConsumers(message.stream);
          if (listener !== undefined) return listener.reportLoad?.(consumers);
          return void link.send({ kind: "load", consumers });
        }
        if (listener !== undefined) return listener.message(message);
        if (message.kind !== "subscribe" || isAsked) return link.close("protocol-violation");
        isAsked = true;
        const accepted = this.#subscribe(link, message);
        if (accepted instanceof Promise) void accepted.then(answer);
        else answer(accepted);
      },
      drained: () => listener?.drained?.(),
      closed: (reason) => {
        settle();
        ended = reason;
        listener?.closed(reason);
      },
    });
  }
}

/** The versions of a stream's items that a producer sends. */
export interface OfferedVersions {
  readonly version: number;
  /** Earlier versions that it can convert its items to. */
  readonly writes: readonly number[];
}

/** The versions that a consumer reads, see `subscribe`. */
type RequestedVersions = Pick<Subscribe, "version" | "alsoReads">;

/**
 * Returns the version in which a producer sends items to a consumer, which is the latest version
 * that both know. Returns `undefined` if they have no version in common.
 */
export function agreedVersion(
  { version, writes }: OfferedVersions,
  requested: RequestedVersions,
): number | undefined {
  const reads = [requested.version, ...(requested.alsoReads ?? [])];
  const common = [version, ...writes].filter((each) => reads.includes(each));
  return common.length === 0 ? undefined : Math.max(...common);
}

/** An accepted subscription, as far as its rights are concerned. */
interface Admitted {
  readonly info: PeerInfo;
  /** The name of its consumer group, if it has one. */
  readonly group?: string;
  close(reason: "not-allowed"): void;
}

/** Settings of a {@link ConsumerAdmission}. */
export interface ConsumerAdmissionInit {
  /** Codec and versions of the producer. */
  readonly offered: OfferedVersions & { readonly codec: string };
  /** The node of the producer, which may always read its own items. */
  readonly own: PeerId;
  readonly gate: Gate;
  readonly rights: StreamRights;
  /** True if consumers may choose that the producer waits for them. */
  readonly allowsWait: boolean;
  readonly consumersMax: number;
  /** Called when rights may have changed. */
  readonly review: () => void;
}

/** Decides whom a producer accepts as a consumer. */
export class ConsumerAdmission {
  readonly offered: OfferedVersions & { readonly codec: string };
  readonly #init: ConsumerAdmissionInit;
  readonly #reviews: Disposable | undefined;

  constructor(init: ConsumerAdmissionInit) {
    const { gate, rights } = init;
    this.offered = init.offered;
    this.#init = init;
    const all = [rights.consume, rights.work, rights.local];
    const canChange = all.some(isRestricted);
    this.#reviews = canChange ? gate.onReview(init.review) : undefined;
  }

  /**
   * Returns the reason for refusing a consumer, if there is one. Permanent reasons take
   * precedence. `consumers` is the number of current consumers. While a rule has not decided, it
   * returns a promise, and the caller must ask again when that resolves.
   */
  decide(
    request: Subscribe,
    info: PeerInfo | undefined,
    consumers: number,
  ): StreamReason | undefined | Promise<void> {
    const { gate, allowsWait, consumersMax } = this.#init;
    const version = agreedVersion(this.offered, request);
    if (this.offered.codec !== request.codec || version === undefined) return "incompatible";
    if (info === undefined || (request.lag?.policy === "wait" && !allowsWait)) return "not-allowed";
    const isMember = request.group !== undefined;
    if (isMember && request.passive) return "not-allowed";
    const isAllowed = judge(gate, info, (holds) => this.#isAllowed(info.peer, isMember, holds));
    if (isAllowed instanceof Promise) return isAllowed;
    if (!isAllowed) return "not-allowed";
    return consumers >= consumersMax ? "no-capacity" : undefined;
  }

  /** Ends a subscription whose consumer has lost its rights. */
  review(subscription: Admitted): void {
    const { info, group } = subscription;
    const holds: Holds = (right) => this.#init.gate.stillAllows(info, right);
    if (!this.#isAllowed(info.peer, group !== undefined, holds)) subscription.close("not-allowed");
  }

  /** Ends the reviews. */
  close(): void {
    this.#reviews?.[Symbol.dispose]();
  }

  #isAllowed(peer: PeerId, isMember: boolean, holds: Holds): boolean {
    const { own, rights } = this.#init;
    if (peer === own) return true;
    const needed = [rights.consume, rights.local, ...(isMember ? [rights.work] : [])];
    // All rules are asked at once, because slow rules in a row would outlast the time for subscribing.
    return needed.map(holds).every(Boolean);
  }
}
