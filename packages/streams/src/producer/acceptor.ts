import type { PeerInfo } from "@mosaik/discovery";
import type { Clock, PeerId } from "@mosaik/primitives";
import type { CloseReason, Gate, LinkListener } from "@mosaik/transport";
import { pendingLinksMax, subscribeTimeoutMs } from "../config.ts";
import { type Holds, isRestricted, judge, type StreamRights } from "../rights.ts";
import { SharedPlaces } from "../shared-places.ts";
import type { StreamLink, StreamMessage, StreamReason, Subscribe } from "../wire.ts";

/** The listener of a link that was accepted; `undefined` if the link was closed. */
type Accepted = LinkListener<StreamMessage> | undefined;

/** Handles the first message of a link. Returns the link's listener, or closes the link. */
type SubscribeHandler = (link: StreamLink, message: Subscribe) => Accepted | Promise<Accepted>;

/** Accepts inbound links, and waits a limited time for each link's `subscribe` message. */
export class SubscribeAcceptor {
  readonly #clock: Clock;
  readonly #subscribe: SubscribeHandler;
  readonly #countConsumers: (stream: Uint8Array) => number;
  readonly #pending = new SharedPlaces(pendingLinksMax);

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

/** The rights that a subscription depends on. */
export interface ConsumerRole {
  /** False for a keeper that may only copy the items as they are encoded. */
  readonly consumes: boolean;
  /** True if the consumer says that it stores the items, and holds the right to. */
  readonly keeps: boolean;
}

/** The parts of a request that need rights. */
type Wishes = Pick<Subscribe, "keeps" | "filter" | "lag" | "group">;

/** An accepted subscription, as far as its rights are concerned. */
interface Admitted {
  readonly info: PeerInfo;
  close(reason: "not-allowed" | "going-away"): void;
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

/** Decides whom a producer or a keeper accepts as a consumer, and in which role. */
export class ConsumerAdmission {
  readonly offered: OfferedVersions & { readonly codec: string };
  readonly #init: ConsumerAdmissionInit;
  readonly #admitted = new WeakMap<Admitted, { wishes: Wishes; role: ConsumerRole }>();
  readonly #reviews: Disposable | undefined;

  constructor(init: ConsumerAdmissionInit) {
    const { gate, rights } = init;
    this.offered = init.offered;
    this.#init = init;
    const all = [rights.consume, rights.work, rights.retain, rights.local];
    const canChange = all.some((right) => isRestricted(gate, right));
    this.#reviews = canChange ? gate.onReview(init.review) : undefined;
  }

  /**
   * Returns the role of a consumer, or the reason for refusing it. Permanent reasons take
   * precedence. `consumers` is the number of current consumers. While a rule has not decided, it
   * returns a promise, and the caller must ask again when that resolves.
   */
  decide(
    request: Subscribe,
    info: PeerInfo | undefined,
    consumers: number,
  ): ConsumerRole | StreamReason | Promise<void> {
    const { gate, allowsWait, consumersMax } = this.#init;
    const version = agreedVersion(this.offered, request);
    if (this.offered.codec !== request.codec || version === undefined) return "incompatible";
    if (info === undefined || (request.lag?.policy === "wait" && !allowsWait)) return "not-allowed";
    const role = judge(gate, info, (holds) => this.#roleOf(info.peer, request, holds));
    if (role instanceof Promise) return role;
    if (role === undefined) return "not-allowed";
    return consumers >= consumersMax ? "no-capacity" : role;
  }

  /** Remembers which rights a subscription depends on, for {@link review}. */
  admit(subscription: Admitted, { keeps, filter, lag, group }: Wishes, role: ConsumerRole): void {
    this.#admitted.set(subscription, { wishes: { keeps, filter, lag, group }, role });
  }

  /** Ends a subscription whose consumer has lost its rights. If it has only changed roles, it subscribes again. */
  review(subscription: Admitted): void {
    const admitted = this.#admitted.get(subscription);
    if (admitted === undefined) return; // it is being accepted at this moment
    const { info } = subscription;
    const holds: Holds = (right) => this.#init.gate.stillAllows(info, right);
    const role = this.#roleOf(info.peer, admitted.wishes, holds);
    if (role === undefined) subscription.close("not-allowed");
    else if (role.consumes !== admitted.role.consumes || role.keeps !== admitted.role.keeps)
      subscription.close("going-away");
  }

  /** Ends the reviews. */
  close(): void {
    this.#reviews?.[Symbol.dispose]();
  }

  #roleOf(peer: PeerId, wishes: Wishes, holds: Holds): ConsumerRole | undefined {
    const { own, rights } = this.#init;
    const consumes = peer === own || rights.mayConsume(holds);
    if (!consumes) {
      // The producer evaluates filters and keys on the unencrypted items, so the results would
      // reveal their content to a keeper that cannot decrypt them. As a member of a group, such a
      // keeper could also acknowledge items that nobody has handled.
      const wantsAll = !wishes.filter && !wishes.lag && !wishes.group;
      if (!wantsAll || !rights.mayCopy(holds)) return undefined;
    }
    if (wishes.group && peer !== own && !holds(rights.work)) return undefined;
    return { consumes, keeps: wishes.keeps === true && holds(rights.retain) };
  }
}
