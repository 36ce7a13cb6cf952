import { PeerDecisions, type PeerInfo, type PeerRule } from "@mosaik/discovery";
import type { Clock, Logger, PeerId } from "@mosaik/primitives";
import type { CloseReason, LinkListener } from "@mosaik/transport";
import { pendingLinksMax, subscribeTimeoutMs } from "../config.ts";
import { SharedPlaces } from "../shared-places.ts";
import type { FollowRequest, StreamLink, StreamMessage, StreamReason, Subscribe } from "../wire.ts";

/** The listener of a link that was accepted; `undefined` if the link was closed. */
type Accepted = LinkListener<StreamMessage> | undefined;

/** Handles the first message of a link. Returns the link's listener, or closes the link. */
type SubscribeHandler = (
  link: StreamLink,
  message: Subscribe | FollowRequest,
) => Accepted | Promise<Accepted>;

/** Acceptor of inbound links. It waits a limited time for each link's `subscribe` message. */
export class SubscribeAcceptor {
  readonly #clock: Clock;
  readonly #subscribe: SubscribeHandler;
  readonly #countConsumers: (stream: Uint8Array) => number;
  readonly #pending = new SharedPlaces(pendingLinksMax);

  /** `countConsumers`: returns how many consumers the producer of a stream has. */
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
    let listener: Accepted;
    let ended: CloseReason | undefined;
    const timer = this.#clock.after(subscribeTimeoutMs, () => link.close("timeout"));
    const settle = (): void => {
      if (isPending) this.#pending.release(link.peer);
      isPending = false;
      timer.cancel();
    };
    const answer = (accepted: Accepted): void => {
      settle();
      listener = accepted;
      if (ended !== undefined) listener?.closed(ended); // the link closed during `#subscribe`
    };
    link.listen({
      message: (message) => {
        if (message.kind === "ask-load") {
          return void link.send({ kind: "load", consumers: this.#countConsumers(message.stream) });
        }
        if (listener !== undefined) return listener.message(message);
        const isFirst = message.kind === "subscribe" || message.kind === "follow";
        if (!isFirst || isAsked) return link.close("protocol-violation");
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

/** The version in which a producer sends items to a consumer: the latest that both know. */
export function agreedVersion(
  { version, writes }: OfferedVersions,
  requested: RequestedVersions,
): number | undefined {
  const reads = [requested.version, ...(requested.alsoReads ?? [])];
  const common = [version, ...writes].filter((each) => reads.includes(each));
  return common.length === 0 ? undefined : Math.max(...common);
}

/** Decisions of a producer about the consumers of its stream. */
export class ConsumerAdmission {
  readonly offered: OfferedVersions & { readonly codec: string };
  readonly #own: PeerId;
  readonly #rule: PeerDecisions | undefined;
  readonly #allowsWait: boolean;
  readonly #consumersMax: number;

  constructor(init: {
    /** Codec and versions of the producer. */
    readonly offered: OfferedVersions & { readonly codec: string };
    /** The node of the producer, which the rule does not concern. */
    readonly own: PeerId;
    readonly rule: PeerRule | undefined;
    /** True if consumers may choose that the producer waits for them. */
    readonly allowsWait: boolean;
    readonly consumersMax: number;
    readonly clock: Clock;
    readonly log: Logger;
    /** Called when decisions may have changed. */
    readonly review: () => void;
  }) {
    this.offered = init.offered;
    this.#own = init.own;
    this.#rule = init.rule && new PeerDecisions(init.rule, init);
    this.#allowsWait = init.allowsWait;
    this.#consumersMax = init.consumersMax;
  }

  /**
   * Why a consumer is refused, if it is. `consumers`: the number of present ones. A promise while the rule has not
   * decided: ask again then.
   */
  refusalOf(
    consumer: PeerId,
    {
      request,
      info,
      consumers,
    }: {
      readonly request: Subscribe;
      readonly info: PeerInfo | undefined;
      readonly consumers: number;
    },
  ): StreamReason | Promise<void> | undefined {
    const refusal = subscribeRefusal({
      offered: this.offered,
      requested: request,
      consumer: info,
      accept: (peer) =>
        (consumer === this.#own || this.allows(peer)) &&
        (request.lag?.policy !== "wait" || this.#allowsWait),
      consumers,
      consumersMax: this.#consumersMax,
    });
    return (refusal === "not-allowed" ? this.#rule?.pending(consumer) : undefined) ?? refusal;
  }

  /** True if the rule allows a peer. */
  allows(peer: PeerInfo): boolean {
    return this.#rule?.allows(peer) !== false;
  }

  /** Ends the reviews of the rule. */
  close(): void {
    this.#rule?.close();
  }
}

/** Returns why a producer refuses a consumer, if it does. Permanent reasons come first. */
export function subscribeRefusal(facts: {
  /** Codec and version of the producer. */
  readonly offered: OfferedVersions & { readonly codec: string };
  /** Codec and version of the consumer. */
  readonly requested: RequestedVersions & { readonly codec: string };
  /** The consumer's catalog entry. `allow` is not called if there is none. */
  readonly consumer: PeerInfo | undefined;
  readonly accept: (peer: PeerInfo) => boolean;
  readonly consumers: number;
  readonly consumersMax: number;
}): StreamReason | undefined {
  const { offered, requested, consumer } = facts;
  const version = agreedVersion(offered, requested);
  if (offered.codec !== requested.codec || version === undefined) return "incompatible";
  if (consumer !== undefined && !facts.accept(consumer)) return "not-allowed";
  return facts.consumers >= facts.consumersMax ? "no-capacity" : undefined;
}
