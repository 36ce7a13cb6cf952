import type { PeerInfo } from "@mosaik/discovery";
import type { PeerId } from "@mosaik/primitives";
import { BoundedQueue, inBatches } from "@mosaik/primitives/internal";
import type { CloseReason, LinkListener } from "@mosaik/transport";
import { itemCost } from "@mosaik/transport/internal";
import {
  backlogBytes,
  interestBytesMax,
  patternOverheadBytes,
  totalQueueBytes,
} from "../config.ts";
import type { TopicsEnvironment } from "../environment.ts";
import { grantFor, rightTo, type TopicIdentity } from "../rights.ts";
import { firstWildcard } from "../subjects.ts";
import { type LinkMessage, oneMessage, type TopicLink } from "../wire.ts";
import { LinkOutbox } from "./outbox.ts";
import type { EncodedMessage, Overflow, WaitingMessage } from "./overflow.ts";
import { LinkPace } from "./pace.ts";

/** Returns the present state of the subjects that match any of the patterns, for a link that begins to follow them. */
export type StateSnapshot = (patterns: readonly string[]) => Iterable<EncodedMessage>;

/** What a link needs of its publisher. */
interface SubscriberLinkHost {
  readonly environment: TopicsEnvironment;
  readonly topic: TopicIdentity;
  readonly snapshot: StateSnapshot | undefined;
  readonly overflow: Overflow;
  attached(peer: PeerId): void;
  drop(link: SubscriberLink, subject: string): void;
  detach(link: SubscriberLink, reason: CloseReason): void;
  addInterest(pattern: string, link: SubscriberLink): void;
  removeInterest(pattern: string, link: SubscriberLink): void;
  idleTime(): { idleMs?: number };
  blameBurst(peer: PeerId): Error | undefined;
  warnRefused(peer: PeerId, pattern: string): void;
}

/** A publisher's end of the link from one subscribing node: its patterns, its rights and its queue. */
export class SubscriberLink implements LinkListener<LinkMessage> {
  /** The number of the last message that matched, so that a message which matches several patterns is sent once. */
  lastMessage = 0;
  /** The list of links for all patterns that only this link has. Sharing it saves memory and cache misses. */
  readonly alone: readonly SubscriberLink[] = [this];
  /** The id of the packed form that the subscriber reads, if it has named one. */
  readonly formId: string | undefined;
  readonly #publisher: SubscriberLinkHost;
  readonly #link: TopicLink;
  readonly #outbox: LinkOutbox;
  /** The messages that wait for room in the outbox. The publisher's overflow bounds them. */
  readonly #deferred = new BoundedQueue<WaitingMessage>(Number.MAX_SAFE_INTEGER);
  #deferredCost = 0;
  readonly #pace: LinkPace;
  #info: PeerInfo;
  /** The subscriber's patterns, and for each whether it has the right to it. */
  readonly #patterns = new Map<string, boolean>();
  #interestBytes = 0;
  /** True once the subscriber has told all patterns that it had when it opened the link. */
  #isAttached = false;
  /** True while the subscriber has the right to all subjects, so that its patterns need no checks of their own. */
  #mayReadAll: boolean;
  /** How many messages were dropped for each pattern since the last notice. */
  readonly #dropped = new Map<string, number>();
  /** Changes of interest that wait for an asynchronous rule. */
  #undecided: LinkMessage[] | undefined;
  #undecidedBytes = 0;
  /** `ending`: the notice that nothing follows still waits behind deferred messages. */
  #state: "open" | "ending" | "ended" = "open";

  constructor(
    publisher: SubscriberLinkHost,
    link: TopicLink,
    info: PeerInfo,
    formId: string | undefined,
  ) {
    const { context, queued } = publisher.environment;
    this.formId = formId;
    this.#publisher = publisher;
    this.#link = link;
    this.#info = info;
    this.#outbox = new LinkOutbox(link, context.clock, queued, () => this.#flushed());
    const backlog = (): number => this.#outbox.bytes + this.#deferredCost;
    this.#pace = new LinkPace(context.clock, backlog, () => this.#dropDeferred());
    const everything = rightTo(publisher.topic, "subscribe", ">");
    this.#mayReadAll = context.gate.allows(info, everything, link);
    if (this.#mayReadAll) return;
    this.#undecided = [];
    // A rule that is still deciding has not refused yet. The grant is left out, because the gate asks no rule without it.
    const rule = { rule: everything.rule };
    void context.gate.decide(info, rule, link).then(() => {
      const waiting = this.#undecided ?? [];
      this.#undecided = undefined;
      this.review();
      for (const message of waiting) if (!link.closed) this.message(message);
    });
  }

  get peer(): PeerId {
    return this.#link.peer;
  }

  get stalledMs(): number {
    return this.#link.stalledMs;
  }

  /** The state of the link, for diagnostics. */
  describe(): { patterns: number; queuedBytes: number; isSlow: boolean } {
    const { isSlow } = this.#pace;
    return { patterns: this.#patterns.size, queuedBytes: this.#outbox.bytes, isSlow };
  }

  /** What must happen to the next message: `send()`, `defer()`, or nothing because it is dropped. */
  get admission(): "send" | "defer" | "drop" {
    if (this.#deferred.length > 0) return "defer";
    if (!this.#isFull) return "send";
    // The changes of a state need not wait, because a new link brings the state as it is then.
    return this.#pace.isSlow || this.#publisher.snapshot !== undefined ? "drop" : "defer";
  }

  /** Queues a message. Returns a promise if the publisher should wait before the next message. */
  send(subject: string, value: Uint8Array): Promise<void> | undefined {
    const outbox = this.#outbox;
    if (this.#dropped.size > 0) this.#tellDropped();
    outbox.write(subject, value);
    return outbox.bytes > backlogBytes ? this.#pace.wait() : undefined;
  }

  /** Holds a message until the queue has room for it, or until the link turns out slow or closes. */
  defer(message: WaitingMessage): Promise<void> | undefined {
    message.holders++;
    this.#deferred.push(message);
    this.#deferredCost += costOf(message);
    return this.#pace.wait();
  }

  /** Counts a message that was dropped for a pattern, if the link receives that pattern. */
  countDropped(pattern: string): void {
    if (this.#patterns.get(pattern) !== true) return;
    this.#dropped.set(pattern, (this.#dropped.get(pattern) ?? 0) + 1);
  }

  /** Starts and stops the patterns whose rights have changed. */
  review(): void {
    const { topic, environment } = this.#publisher;
    this.#info = environment.discovery.info(this.peer) ?? this.#info;
    const couldReadAll = this.#mayReadAll;
    const everything = rightTo(topic, "subscribe", ">");
    const { gate } = environment.context;
    // The rule comes first, so that it stays in use on a link that has a narrow grant and no patterns.
    this.#mayReadAll =
      gate.stillAllows(this.#info, { rule: everything.rule }, this.#link) &&
      gate.stillAllows(this.#info, { grant: everything.grant });
    if ((couldReadAll && this.#mayReadAll) || this.#state !== "open") return;
    const granted: string[] = [];
    const refused: string[] = [];
    for (const [pattern, wasAllowed] of this.#patterns) {
      const isAllowed = this.#mayRead(pattern, wasAllowed ? "stillAllows" : "allows");
      if (isAllowed === wasAllowed) continue;
      // A state is simplest to correct with a new link, which brings snapshots of what is allowed now.
      if (this.#publisher.snapshot) return this.#link.close("cancelled", "a right has changed");
      this.#patterns.set(pattern, isAllowed);
      (isAllowed ? granted : refused).push(pattern);
    }
    for (const pattern of granted) this.#publisher.addInterest(pattern, this);
    for (const patterns of inBatches(granted, oneMessage))
      this.#notify({ kind: "granted", patterns });
    if (refused.length === 0) return;
    for (const pattern of refused) this.#publisher.removeInterest(pattern, this);
    // A backlog must not be sent on without the right to it. The subscriber links again, and learns of the loss.
    const hasBacklog = this.#outbox.bytes > backlogBytes || this.#deferred.length > 0;
    if (hasBacklog) this.#link.close("cancelled", "a right has ended");
    else this.#tellRefused(refused);
  }

  /** Tells the subscriber that nothing follows. It closes the link when it has received everything. */
  end(): void {
    this.#state = "ending";
    this.#tellEndIfDue();
  }

  /** The publishes that wait for this link reject with `error`, if it is given. */
  close(reason: "going-away" | "cancelled" | "too-slow", error?: Error): void {
    if (error !== undefined) this.#pace.fail(error);
    this.#link.close(reason);
  }

  message(message: LinkMessage): void {
    if (message.kind === "credit") {
      this.#pace.credited(message.bytes);
      if (!this.#outbox.addCredit(message.bytes)) this.#link.close("protocol-violation");
    } else if (message.kind === "interest") this.#changeInterest(message);
    else if (message.kind === "discarded") this.#publisher.warnRefused(this.peer, message.subject);
    else this.#link.close("protocol-violation");
  }

  drained(): void {
    this.#outbox.flush();
  }

  closed(reason: CloseReason): void {
    for (const pattern of this.#patterns.keys()) this.#publisher.removeInterest(pattern, this);
    this.#patterns.clear();
    // A subscriber that fails or leaves is no error of `publish()`, unless the publisher has driven it away.
    const error = reason.name === "going-away" ? undefined : this.#publisher.blameBurst(this.peer);
    if (error !== undefined) this.#pace.fail(error);
    this.#outbox.clear();
    for (let next = this.#takeDeferred(); next !== undefined; next = this.#takeDeferred()) {
      this.#publisher.overflow.release(next);
    }
    this.#pace.caughtUp();
    this.#publisher.detach(this, reason);
  }

  get #isFull(): boolean {
    const { bytes } = this.#outbox;
    const { tuning, queued } = this.#publisher.environment;
    return (
      bytes >= tuning.queueBytes || (queued.bytes > totalQueueBytes && bytes > 2 * backlogBytes)
    );
  }

  #changeInterest(message: LinkMessage & { kind: "interest" }): void {
    const { add, remove, more } = message;
    if (this.#state !== "open") return;
    if (this.#undecided !== undefined) {
      this.#undecided.push(message);
      const bytes = [...add, ...remove].reduce((sum, pattern) => sum + memoryOf(pattern), 0);
      this.#undecidedBytes += bytes + patternOverheadBytes;
      if (this.#undecidedBytes > interestBytesMax) this.#link.close("no-capacity");
      return;
    }
    for (const pattern of remove) {
      if (!this.#patterns.delete(pattern)) continue;
      this.#interestBytes -= memoryOf(pattern);
      this.#dropped.delete(pattern);
      this.#publisher.removeInterest(pattern, this);
    }
    const refused: string[] = [];
    for (const pattern of add) {
      if (this.#patterns.has(pattern)) return this.#link.close("protocol-violation");
      this.#interestBytes += memoryOf(pattern);
      if (this.#interestBytes > interestBytesMax) return this.#link.close("no-capacity");
      const isAllowed = this.#mayRead(pattern, "allows");
      this.#patterns.set(pattern, isAllowed);
      if (isAllowed) this.#publisher.addInterest(pattern, this);
      else refused.push(pattern);
    }
    this.#sendSnapshot(add);
    if (this.#link.closed) return;
    this.#tellRefused(refused);
    this.#notify({ kind: "applied", ...this.#publisher.idleTime() });
    if (more || this.#isAttached) return;
    this.#isAttached = true;
    this.#publisher.attached(this.peer);
  }

  #mayRead(pattern: string, check: "allows" | "stillAllows"): boolean {
    const { topic, environment } = this.#publisher;
    if (this.#mayReadAll) return true;
    return environment.context.gate[check](
      this.#info,
      rightTo(topic, "subscribe", pattern),
      this.#link,
    );
  }

  #sendSnapshot(added: readonly string[]): void {
    const { snapshot } = this.#publisher;
    if (snapshot === undefined) return;
    const allowed = added.filter((pattern) => this.#patterns.get(pattern));
    for (const { subject, bytes } of snapshot(allowed)) {
      if (this.#isFull) return this.#link.close("too-slow");
      this.#outbox.write(subject, bytes);
    }
  }

  #tellRefused(refused: readonly string[]): void {
    const [first] = refused;
    if (first === undefined) return;
    const { topic, environment } = this.#publisher;
    const grant = grantFor(topic, "subscribe", first);
    environment.context.log.debug("a subscriber was refused", { peer: this.peer, grant });
    for (const patterns of inBatches(refused, oneMessage))
      this.#notify({ kind: "refused", patterns });
  }

  #notify(message: LinkMessage): void {
    this.#tellDropped();
    this.#outbox.notify(message);
    // Notices are never dropped, so a subscriber that keeps asking but does not read must lose its link.
    if (this.#outbox.noticeBytes > this.#publisher.environment.tuning.queueBytes) {
      this.#link.close("too-slow");
    }
  }

  #tellDropped(): void {
    const parts = [...inBatches(this.#dropped, oneMessage)];
    this.#dropped.clear();
    for (const counts of parts) this.#outbox.notify({ kind: "dropped", counts });
  }

  #tellEndIfDue(): void {
    if (this.#state !== "ending" || this.#deferred.length > 0) return;
    this.#state = "ended";
    this.#notify({ kind: "end", ...this.#publisher.idleTime() });
  }

  #takeDeferred(): WaitingMessage | undefined {
    const message = this.#deferred.shift();
    if (message !== undefined) this.#deferredCost -= costOf(message);
    return message;
  }

  #dropDeferred(): void {
    for (let next = this.#takeDeferred(); next !== undefined; next = this.#takeDeferred()) {
      this.#publisher.drop(this, next.subject);
      this.#publisher.overflow.release(next);
    }
    this.#tellEndIfDue();
  }

  #flushed(): void {
    while (!this.#isFull) {
      const next = this.#takeDeferred();
      if (next === undefined) break;
      void this.send(next.subject, next.bytes);
      this.#publisher.overflow.release(next);
    }
    this.#tellEndIfDue();
    if (this.#outbox.bytes > 0) return;
    this.#pace.caughtUp();
    // No later message may come, so a loss at the end of a burst is told here.
    if (this.#dropped.size > 0) this.#tellDropped();
  }
}

function costOf({ subject, bytes }: EncodedMessage): number {
  return itemCost(subject.length + bytes.byteLength);
}

function memoryOf(pattern: string): number {
  const tokens = firstWildcard(pattern) < 0 ? 0 : pattern.split(".").length;
  return 2 * pattern.length + patternOverheadBytes * (1 + tokens);
}
