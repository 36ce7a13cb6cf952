import type { PeerEntry, PeerInfo } from "@mosaik/discovery";
import { LimitReached, LinkSupervisor } from "@mosaik/discovery/internal";
import { encodeId, type PeerId, type Timer } from "@mosaik/primitives";
import { inBatches, isPacked, type PackedForm } from "@mosaik/primitives/internal";
import type { CloseReason, LinkListener, ProblemReporter } from "@mosaik/transport";
import { framesCost, ReceiveCredit } from "@mosaik/transport/internal";
import { deniedSubjectsMax, relinkBackoff, transferBytes, windowBytes } from "../config.ts";
import { packedFormOfTopic } from "../define-topic.ts";
import type { SubscribedTopic } from "../diagnostics.ts";
import type { TopicsEnvironment } from "../environment.ts";
import { readMessageFrames } from "../frames.ts";
import { limitPeerWait, type MayAnswer } from "../peer-wait.ts";
import { grantFor, rightTo, rightToSome, type TopicIdentity } from "../rights.ts";
import type { Warnings } from "../warnings.ts";
import {
  type LinkMessage,
  oneMessage,
  payloadBytesMax,
  type TopicLink,
  TopicProtocol,
} from "../wire.ts";
import type { Receiver, TopicGap } from "./incoming.ts";

/** Follows the links of a subscriber, for a service that keeps a state for each publisher. */
export interface SubscriberListener {
  /** Called once for each message of another node that matches at least one pattern. `bytes` is a view. */
  message(publisher: PeerId, subject: string, bytes: Uint8Array): void;
  /** The publisher has applied these patterns, and its snapshots of them have arrived. */
  synced(publisher: PeerId, patterns: readonly string[]): void;
  /** The link has ended. The reason is `done` if the publisher closed gracefully. */
  detached(publisher: PeerId, reason: CloseReason): void;
  /** The publisher sends nothing more for a pattern, because this node has no right to it. */
  refused(publisher: PeerId, pattern: string): void;
  /** The answers of `Subscriber.mayPublish` may have changed. */
  reviewed(): void;
  /** The subscriber has been released, and must not be used again. */
  released(): void;
}

/** What a source needs of its subscriber. */
interface SourceOwner {
  readonly environment: TopicsEnvironment;
  readonly topic: TopicIdentity;
  readonly listener: SubscriberListener | undefined;
  readonly warnings: Warnings;
  has(pattern: string): boolean;
  currentPatterns(): { readonly patterns: string[]; readonly change: number };
  dispatch(publisher: PeerId, subject: string, bytes: Uint8Array, form?: PackedForm<unknown>): void;
  countReceived(messages: number): void;
  tell(pattern: string, loss: TopicGap, until?: number): void;
  tellDisconnected(publisher: PeerId, after?: number, until?: number): void;
  settle(): void;
  forget(peer: PeerId): void;
}

/** An `interest` message that the publisher has not answered yet. */
interface Unanswered {
  readonly add: readonly string[];
  /** The change that is complete with this message, if it is the last message of the change. */
  readonly completes: number | undefined;
}

/**
 * One publishing node, as a subscribing node sees it. It keeps a link to the publisher for as long as that offers the
 * topic, and tells the subscriptions whenever messages of the publisher may be missing.
 */
export class Source implements LinkListener<LinkMessage> {
  readonly #subscriber: SourceOwner;
  readonly #peer: PeerId;
  readonly #supervisor: LinkSupervisor<LinkMessage>;
  /** The publisher's last catalog entry. */
  #info: PeerInfo | undefined;
  #isOffering = true;
  /** The link, once the publisher's right has been decided. */
  #link: TopicLink | undefined;
  /** The packed form that this node has named on that link. Later subscriptions may have other schemas. */
  #form: PackedForm<unknown> | undefined;
  /** Runs while the publisher has not answered on a link. */
  #silence: Timer | undefined;
  /** While that lasts: the subscriptions that had begun by this monotonic time have been told of it. */
  #toldUntil = Number.NEGATIVE_INFINITY;
  #credit = new ReceiveCredit(windowBytes, payloadBytesMax);
  #unanswered: Unanswered[] = [];
  /** The last change of the patterns that the publisher has applied on this link. */
  #applied = 0;
  /** The patterns that the publisher has refused on this link. */
  readonly #refused = new Set<string>();
  /** False while `subscribe()` does not wait for this publisher, because it has not answered in time. */
  #isAwaited = true;
  /** For presence: when the latest `transferBytes` were complete, in monotonic time, and the bytes since then. */
  readonly #transfer = { at: Number.NEGATIVE_INFINITY, bytes: 0 };
  /** `ended`: it has closed gracefully. `released`: it was idle, and may begin again. `refused`: it has no right to publish. */
  #publisherState: "publishing" | "ended" | "released" | "refused" = "publishing";
  #mayPublishAll = false;
  #hasDiscarded = false;
  /** For presence: some of the subjects to which the publisher had no right on this link. */
  readonly #denied = new Set<string>();
  readonly #problems: ProblemReporter;

  constructor(subscriber: SourceOwner, peer: PeerId) {
    this.#subscriber = subscriber;
    this.#peer = peer;
    this.#problems = subscriber.environment.context.diagnostics.problems();
    this.#supervisor = new LinkSupervisor(subscriber.environment.context, {
      protocol: TopicProtocol,
      peer,
      backoff: relinkBackoff,
      opened: (link) => void this.#opened(link),
      due: () => this.#dial(),
    });
  }

  /** The changes of the patterns after this number wait for the publisher. */
  get awaitedAfter(): number {
    return this.#isAwaited ? this.#applied : Number.POSITIVE_INFINITY;
  }

  get state(): SubscribedTopic["publishers"][string] {
    if (this.#publisherState === "refused") return "not-allowed";
    if (this.#link === undefined) return "unlinked";
    return this.#isAwaited ? "linked" : "lagging";
  }

  /** True while the first link to this run of the publisher is being set up, and is still worth waiting for. */
  isConnecting(mayAnswer: MayAnswer): boolean {
    return this.#isAwaited && this.#applied === 0 && mayAnswer(this.#peer);
  }

  /** True if presence entries keep arriving, and the answer to a change is queued behind them. */
  isTransferring(change: number): boolean {
    const { context, tuning } = this.#subscriber.environment;
    const quietMs = context.clock.monotonic() - this.#transfer.at;
    return this.awaitedAfter < change && quietMs < tuning.peerWaitMs;
  }

  /** Takes the publisher's catalog entry, which is `undefined` if it no longer offers the topic. */
  follow(entry: PeerEntry | undefined): void {
    const isNewRun = entry?.version.epoch !== this.#info?.version.epoch;
    this.#isOffering = entry !== undefined;
    if (entry !== undefined) this.#info = { ...entry, rttMs: this.#link?.rttMs };
    // An open link ends by itself, after the messages that are still on their way.
    if (this.#link !== undefined) return;
    if (entry === undefined) return this.#leave();
    // The catalog may never show that the offer was withdrawn between two publishers of one run.
    if (this.#publisherState === "released") this.#supervisor.retryNow();
    if (!isNewRun) return;
    this.#publisherState = "publishing";
    this.#isAwaited = true;
    this.#dial();
  }

  sendInterest(change: number, add: readonly string[], remove: readonly string[]): void {
    const link = this.#link;
    if (link === undefined) return;
    for (const pattern of remove) this.#refused.delete(pattern);
    const parts = [
      ...Array.from(inBatches(remove, oneMessage), (part) => ({ add: [], remove: part })),
      ...Array.from(inBatches(add, oneMessage), (part) => ({ add: part, remove: [] })),
    ];
    if (parts.length === 0) parts.push({ add: [], remove: [] });
    for (const [at, part] of parts.entries()) {
      const more = at < parts.length - 1;
      this.#unanswered.push({ add: part.add, completes: more ? undefined : change });
      link.send({ kind: "interest", ...part, more });
    }
  }

  /** Lets `subscribe()` resolve without the publisher from now on, if that has not applied a change. */
  stopWaitingFor(change: number): void {
    if (this.#applied < change) this.#isAwaited = false;
  }

  /** Tells a receiver that joins a pattern what the others, which began at `settledAt`, know already. */
  tellNewReceiver(pattern: string, receiver: Receiver, settledAt: number): void {
    if (settledAt <= this.#toldUntil) receiver.miss(this.#unknownLoss("disconnected"));
    if (this.#refused.has(pattern)) receiver.miss(this.#unknownLoss("not-allowed"));
  }

  mayPublish(subject: string): boolean {
    const { topic, environment } = this.#subscriber;
    if (this.#mayPublishAll) return true;
    if (this.#info === undefined) return false;
    if (environment.context.gate.stillAllows(this.#info, rightTo(topic, "publish", subject)))
      return true;
    if (topic.kind === "presence") this.#rememberDenied(subject);
    return false;
  }

  /** Ends the link of a publisher that has lost its right, and opens one to a publisher that has gained it. */
  review(): void {
    const { topic, environment } = this.#subscriber;
    const { gate } = environment.context;
    const info = this.#refreshInfo();
    if (info === undefined) return;
    this.#mayPublishAll = gate.stillAllows(info, rightTo(topic, "publish", ">"));
    if (this.#publisherState === "refused") {
      if (!gate.allows(info, rightToSome(topic, "publish"), "new")) return;
      this.#publisherState = "publishing";
      this.#dial();
    } else if (this.#link && !gate.stillAllows(info, rightToSome(topic, "publish"))) {
      this.#refuse(this.#link);
    } else if ([...this.#denied].some((subject) => this.mayPublish(subject))) {
      // Entries that were discarded are allowed now, and only a new link brings them again.
      this.#link?.close("cancelled", "a right has changed");
    }
  }

  /** Returns the publisher's entry for a rule, which may read offers whose changes do not reach {@link follow}. */
  #refreshInfo(): PeerInfo | undefined {
    const entry = this.#subscriber.environment.discovery.catalog.value.peers.get(this.#peer);
    const known = this.#info;
    const isSameRun = entry !== undefined && entry.version.epoch === known?.version.epoch;
    if (isSameRun && entry.version !== known.version)
      this.#info = { ...entry, rttMs: this.#link?.rttMs };
    return this.#info;
  }

  close(): void {
    this.#endSilence();
    this.#supervisor.close("going-away");
    this.#problems[Symbol.dispose]();
  }

  data(frames: Uint8Array, count: number): void {
    const link = this.#link;
    const cost = framesCost(frames, count);
    this.#subscriber.countReceived(count);
    if (!this.#credit.receive(cost) || !readMessageFrames(frames, this.#receive)) {
      return link?.close("protocol-violation");
    }
    if (this.#subscriber.topic.kind === "presence") this.#countTransfer(frames.byteLength);
    // The credit returns once the messages are dispatched, so that no subscription can hold up the others.
    const bytes = this.#credit.take(cost);
    if (bytes > 0) link?.send({ kind: "credit", bytes });
  }

  message(message: LinkMessage): void {
    const subscriber = this.#subscriber;
    const publisher = this.#peer;
    switch (message.kind) {
      case "applied":
        return this.#answered(message.idleMs);
      case "dropped":
        for (const [pattern, count] of message.counts) {
          if (count > 0) subscriber.tell(pattern, { count, reason: "slow-node", publisher });
        }
        return;
      case "refused":
        for (const pattern of message.patterns) this.#wasRefused(pattern);
        return;
      case "granted":
        for (const pattern of message.patterns) this.#refused.delete(pattern);
        return;
      case "end":
      case "released":
        for (const { add } of this.#unanswered.splice(0)) this.#tellLate(add, message.idleMs);
        this.#publisherState = message.kind === "end" ? "ended" : "released";
        this.#endSilence();
        return this.#link?.close("done");
      default:
        return this.#link?.close("protocol-violation");
    }
  }

  closed(reason: CloseReason): void {
    const subscriber = this.#subscriber;
    const link = this.#link;
    const hadAnswered = this.#applied > 0;
    this.#link = undefined;
    this.#applied = 0;
    this.#isAwaited = false;
    this.#unanswered = [];
    this.#refused.clear();
    this.#denied.clear();
    this.#problems.clear(LimitReached);
    if (this.#supervisor.state === "closed") return;
    subscriber.listener?.detached(this.#peer, reason);
    if (reason.name === "incompatible") {
      const message =
        "a publisher uses another codec for this topic, so its messages do not arrive";
      subscriber.warnings.warn(message, { peer: this.#peer, codec: reason.text });
    }
    if (reason.name === "no-capacity") {
      const message = "a publisher has no room for so many patterns: use fewer, with wildcards";
      subscriber.warnings.warn(message, { peer: this.#peer });
    }
    if (!this.#isOffering) return this.#leave();
    if (this.#publisherState === "publishing" && hadAnswered)
      subscriber.tellDisconnected(this.#peer);
    subscriber.settle();
    // A publisher that has ended may still be draining for others. A second link would report its messages as missed.
    const mayPublish = this.#publisherState === "publishing" || this.#publisherState === "released";
    if (mayPublish && link !== undefined) this.#supervisor.lost(link);
  }

  readonly #receive = (subject: string, bytes: Uint8Array): void => {
    if (this.mayPublish(subject)) {
      const form = isPacked(bytes) ? this.#form : undefined;
      return this.#subscriber.dispatch(this.#peer, subject, bytes, form);
    }
    if (!this.#hasDiscarded) this.#link?.send({ kind: "discarded", subject });
    this.#hasDiscarded = true;
  };

  #rememberDenied(subject: string): void {
    if (this.#denied.size < deniedSubjectsMax) this.#denied.add(subject);
    if (this.#denied.has(subject) || this.#problems.has(LimitReached)) return;
    const limit = `${deniedSubjectsMax} refused presence subjects of one peer`;
    const of = `${this.#subscriber.topic.name} ${this.#peer}`;
    const message = `beyond ${limit}, its entries may stay hidden after it gains the right: correct its grants, and restart it`;
    this.#problems.set(LimitReached, { limit, of }, message);
  }

  #countTransfer(bytes: number): void {
    this.#transfer.bytes += bytes;
    if (this.#transfer.bytes < transferBytes) return;
    this.#transfer.bytes = 0;
    this.#transfer.at = this.#subscriber.environment.context.clock.monotonic();
    if (this.#link !== undefined) this.#isAwaited = true;
  }

  #dial(): void {
    if (this.#publisherState === "released") this.#isAwaited = true;
    if (this.#silence === undefined) this.#watchSilence();
    this.#supervisor.dial();
  }

  async #opened(link: TopicLink): Promise<void> {
    const { topic, environment } = this.#subscriber;
    const { gate } = environment.context;
    // Only now is the publisher connected, and has shown its tickets.
    const info = this.#refreshInfo();
    const isAllowed = info && (await gate.decide(info, rightToSome(topic, "publish"), "new"));
    // If the publisher has restarted or gone meanwhile, the supervisor has closed this link.
    if (this.#supervisor.link === link) this.#begin(link, isAllowed === true);
  }

  #begin(link: TopicLink, isAllowed: boolean): void {
    const { topic, environment } = this.#subscriber;
    const { patterns, change } = this.#subscriber.currentPatterns();
    const entry = environment.discovery.signedEntry;
    this.#link = link;
    this.#credit = new ReceiveCredit(windowBytes, payloadBytesMax);
    this.#hasDiscarded = false;
    this.#form = packedFormOfTopic(topic);
    const form = this.#form && { form: this.#form.id };
    link.send({ kind: "open", topic: encodeId(topic.id), codec: topic.codec.id, entry, ...form });
    link.listen(this);
    // Patterns can name users and rooms, so a node that may not publish does not get them.
    if (!isAllowed) return this.#refuse(link);
    this.review();
    this.sendInterest(change, patterns, []);
  }

  #refuse(link: TopicLink): void {
    const { topic, warnings } = this.#subscriber;
    this.#publisherState = "refused";
    this.#endSilence();
    warnings.warn(
      "a node publishes without the right to, so its messages are not accepted: it must match allow.publish, and have the grant if the network checks grants",
      { peer: this.#peer, grant: grantFor(topic, "publish", ">") },
    );
    link.close("not-allowed");
  }

  /**
   * Only the publisher's answer can say whether messages were missed, but that may come late or never. So each
   * subscription that has begun without the publisher is told once in the meantime. A publisher that is still
   * connecting gets more time, because it holds its first messages back.
   */
  #watchSilence(): void {
    const { environment } = this.#subscriber;
    const { context } = environment;
    const isConnecting = (mayAnswer: MayAnswer): boolean =>
      this.#toldUntil === Number.NEGATIVE_INFINITY && this.isConnecting(mayAnswer);
    this.#silence = limitPeerWait(environment, isConnecting, () => {
      this.#watchSilence();
      const after = this.#toldUntil;
      // A subscription may still begin in this same millisecond. It belongs to the next round.
      this.#toldUntil = context.clock.monotonic() - 1;
      this.#subscriber.tellDisconnected(this.#peer, after, this.#toldUntil);
    });
  }

  #endSilence(): void {
    this.#silence?.cancel();
    this.#silence = undefined;
    this.#toldUntil = Number.NEGATIVE_INFINITY;
  }

  #answered(idleMs: number | undefined): void {
    const subscriber = this.#subscriber;
    const answered = this.#unanswered.shift();
    if (answered === undefined) return this.#link?.close("protocol-violation");
    this.#supervisor.answered();
    this.#endSilence();
    this.#publisherState = "publishing";
    this.#applied = answered.completes ?? this.#applied;
    // Later changes may still be unanswered. On a node that subscribes all the time, some always are.
    if (answered.completes !== undefined) this.#isAwaited = true;
    this.#tellLate(answered.add, idleMs);
    subscriber.listener?.synced(this.#peer, answered.add);
    subscriber.settle();
  }

  /** Tells the subscriptions that had begun before the publisher learned of them, if it has published since then. */
  #tellLate(patterns: readonly string[], idleMs: number | undefined): void {
    if (idleMs === undefined) return;
    // The answer took time to arrive, so the last message was published at this time or earlier.
    const publishedAt = this.#subscriber.environment.context.clock.monotonic() - idleMs;
    const loss = this.#unknownLoss("disconnected");
    for (const pattern of patterns) this.#subscriber.tell(pattern, loss, publishedAt);
  }

  #wasRefused(pattern: string): void {
    const subscriber = this.#subscriber;
    // Even if the pattern was removed meanwhile, its answer follows, and must not pass for an empty snapshot.
    subscriber.listener?.refused(this.#peer, pattern);
    if (!subscriber.has(pattern)) return;
    this.#refused.add(pattern);
    subscriber.tell(pattern, this.#unknownLoss("not-allowed"));
  }

  #leave(): void {
    this.close();
    // It went without a goodbye, so nobody can say what it published last.
    if (this.#publisherState === "publishing") this.#subscriber.tellDisconnected(this.#peer);
    this.#subscriber.forget(this.#peer);
  }

  #unknownLoss(reason: TopicGap["reason"]): TopicGap {
    return { count: undefined, reason, publisher: this.#peer };
  }
}
