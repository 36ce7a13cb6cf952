import { type Clock, isMosaikError, type PeerId, type Timer } from "@mosaik/primitives";
import { TokenBucket } from "@mosaik/primitives/internal";
import { diagnosticsLimits } from "../config.ts";
import type { ServiceContext } from "../service.ts";
import {
  type AccessRules,
  type DiagnosticsKeys,
  isLoopback,
  operating,
  provenKeys,
} from "./access.ts";
import { difference, type Plain } from "./delta.ts";
import { type Forwarding, forward } from "./forward.ts";
import type { DiagnosticsRegistry } from "./registry.ts";
import type { DiagnosticsResponder, DiagnosticsResponse } from "./responder.ts";
import { routeFrames, TransferStream } from "./transfer.ts";
import type { DiagnosticsLink, DiagnosticsMessage, EnterMessage } from "./wire.ts";

/**
 * An unfinished request, which is a followed section, followed events, or an answer that is due
 * later.
 */
interface ServedRequest {
  timer: Timer | undefined;
  queued: Disposable | undefined;
  listening: Disposable | undefined;
  /** Called when the link has room again. */
  resume: () => void;
  /** The section that the request follows, if any. */
  followed?: RequestedSection;
}

/** A transfer whose handler is running. */
interface ServedTransfer {
  readonly request: MessageOfKind<"transfer">;
  readonly stream: TransferStream;
}

type RequestedSection = Pick<MessageOfKind<"read">, "name" | "query">;

function openRequest(): ServedRequest {
  return { timer: undefined, queued: undefined, listening: undefined, resume: () => {} };
}

type MessageOfKind<Kind extends DiagnosticsMessage["kind"]> = Extract<
  DiagnosticsMessage,
  { kind: Kind }
>;

/** The resources that all {@link DiagnosticsServer}s of a node share. */
export interface ServerResources {
  readonly context: ServiceContext;
  readonly registry: DiagnosticsRegistry;
  readonly responder: DiagnosticsResponder;
  readonly rules: AccessRules;
  /** Finds the key that the programs of a user share on this machine. */
  readonly localKey: () => Promise<Uint8Array | undefined>;
  readonly queue: RequestQueue;
  /** Counts a link as forwarded to a node from now on. Returns false if there are too many. */
  readonly countForwarded: (link: DiagnosticsLink, to: string) => boolean;
}

/**
 * The node's end of a client's connection: checks its credentials, answers its requests, and sends
 * what it follows as far as the link has room. A slow reader gets fewer updates, and costs nothing.
 */
export class DiagnosticsServer {
  readonly #link: DiagnosticsLink;
  readonly #context: ServiceContext;
  readonly #registry: DiagnosticsRegistry;
  readonly #responder: DiagnosticsResponder;
  readonly #rules: AccessRules;
  readonly #localKey: ServerResources["localKey"];
  readonly #queue: RequestQueue;
  readonly #nonce: Uint8Array;
  readonly #requestLimit: TokenBucket;
  readonly #open = new Map<number, ServedRequest>();
  readonly #transfers = new Map<number, ServedTransfer>();
  readonly #deadline: Timer | undefined;
  readonly #countForwarded: ServerResources["countForwarded"];
  #hello: MessageOfKind<"hello"> | undefined;
  #onward: Forwarding | undefined;
  #hasEntered = false;
  /** The keys of this node that the client has proved to know. It has the rights of each. */
  #proven: DiagnosticsKeys = {};
  /** True if the link comes from an address of this machine. */
  #isLocal = false;
  #reviewing: Disposable | undefined;
  #isDeciding = false;

  constructor(link: DiagnosticsLink, resources: ServerResources, ended: () => void) {
    this.#link = link;
    this.#context = resources.context;
    this.#registry = resources.registry;
    this.#responder = resources.responder;
    this.#rules = resources.rules;
    this.#localKey = resources.localKey;
    this.#queue = resources.queue;
    this.#countForwarded = resources.countForwarded;
    const { clock, random } = this.#context;
    this.#nonce = random.bytes(32);
    const { requestsPerSecond: perSecond, requestsBurst: burst } = diagnosticsLimits;
    this.#requestLimit = new TokenBucket({ perSecond, burst, nowMs: clock.monotonic() });
    // A node that inspects itself needs no timeout, because it is late only if the whole process is
    // late.
    if (link.peer !== this.#context.peer) {
      const { credentialsTimeoutMs } = diagnosticsLimits;
      this.#deadline = clock.after(credentialsTimeoutMs, () => link.close("timeout"));
    }
    link.listen({
      message: (message) => this.#receive(message),
      data: (frames) => this.#receiveData(frames),
      drained: () => this.#resumeAll(),
      closed: () => {
        this.#deadline?.cancel();
        this.#reviewing?.[Symbol.dispose]();
        for (const request of this.#open.values()) this.#end(request);
        this.#open.clear();
        for (const id of this.#transfers.keys()) this.#stop(id);
        this.#onward?.close();
        ended();
      },
    });
  }

  #receive(message: DiagnosticsMessage): void {
    if (this.#onward !== undefined) return this.#onward.send(message);
    if (!this.#hasEntered) return this.#authorize(message);
    if (message.kind === "stop") return this.#stop(message.id);
    if (!("id" in message)) return this.#link.close("protocol-violation");
    if (message.kind === "credit")
      return this.#transfers.get(message.id)?.stream.credited(message.cost);
    // Transfers have limits of their own, but a refusal costs a request like any other.
    const refusal = message.kind === "transfer" ? this.#refusalToStart(message) : undefined;
    if (message.kind === "transfer" && refusal === undefined) return void this.#transfer(message);
    if (!this.#requestLimit.take(this.#context.clock.monotonic())) {
      const answer = {
        ok: false,
        why: "busy",
        text: "too many requests: wait, then ask again",
      } as const;
      return this.#later(message.id, diagnosticsLimits.busyMs, () =>
        this.#answer(message.id, answer),
      );
    }
    if (refusal !== undefined) return this.#answer(message.id, refusal);
    switch (message.kind) {
      case "read":
        return this.#read(message);
      case "follow":
        return this.#follow(message);
      case "events":
        return this.#sendEvents(message);
      case "act":
        return this.#act(message);
      default:
        this.#link.close("protocol-violation");
    }
  }

  #receiveData(frames: Uint8Array): void {
    if (this.#onward !== undefined) return; // the far node refuses the transfer
    if (!this.#hasEntered) return this.#link.close("protocol-violation");
    routeFrames(this.#link, frames, (id) => this.#transfers.get(id)?.stream);
  }

  #authorize(message: DiagnosticsMessage): void {
    if (message.kind === "hello" && this.#hello === undefined) {
      this.#hello = message;
      if (message.to !== undefined && !this.#countForwarded(this.#link, message.to))
        return this.#link.close("overloaded");
      this.#link.send({ kind: "challenge", nonce: this.#nonce });
      return;
    }
    if (message.kind !== "enter" || this.#hello === undefined || this.#isDeciding) {
      return this.#link.close("protocol-violation");
    }
    this.#isDeciding = true;
    void this.#enter(message, this.#hello);
  }

  async #enter(
    message: EnterMessage,
    { nonce: diallerNonce, to, isForwarded }: MessageOfKind<"hello">,
  ): Promise<void> {
    const { networkId: network, peer, connections, gate } = this.#context;
    const challenge = {
      scope: [network],
      dialler: this.#link.peer,
      acceptor: peer,
      diallerNonce,
      acceptorNonce: this.#nonce,
    };
    const connection = connections.value.get(this.#link.peer);
    this.#isLocal = connection?.isFromHere || isLoopback(connection?.address ?? "");
    const localKey =
      this.#isLocal && message.proof !== undefined ? await this.#localKey() : undefined;
    // A client that has only just shown its ticket must not be refused while that is being verified.
    await gate.decide({ peer: this.#link.peer }, operating);
    if (this.#link.closed) return;
    this.#proven = provenKeys({ readKey: this.#rules.readKey, localKey }, message, challenge);
    const mayAct = !isForwarded && (this.#isOperator() || this.#hasRightsOfSecret());
    if (!this.#mayRead()) return this.#refuse();
    this.#deadline?.cancel();
    if (to !== undefined) return this.#forward(to as PeerId); // an invalid id has no address
    this.#hasEntered = true;
    this.#reviewing = gate.onReview(() => this.#review());
    const { sections, actions } = this.#responder;
    // Where grants are checked, they alone decide, for each request.
    const mayReadData = mayAct || gate.checksGrants || this.#hasKey();
    this.#link.send({
      kind: "welcome",
      mayAct,
      mayReadData,
      mayActOnRestricted: this.#isOperator(),
      mayReadRestricted: this.#refusalOfContent(() => true) === undefined,
      sections,
      actions,
    });
  }

  async #forward(to: PeerId): Promise<void> {
    try {
      this.#onward = await forward(this.#context, this.#link, to, this.#proven);
    } catch (error) {
      this.#link.close(isMosaikError(error, "UNSUPPORTED") ? "unserved" : "going-away");
    }
  }

  #mayRead(): boolean {
    return this.#hasKey() || this.#isAddressEnough() || this.#isOperator();
  }

  #hasKey(): boolean {
    const { readKey, localKey } = this.#proven;
    return readKey !== undefined || localKey !== undefined || this.#isSecretEnough();
  }

  /**
   * True if the client may read because of its local address. Behind a proxy, every visitor has such an address, so
   * by default it counts only on a node that neither tells its peers apart nor is open to strangers.
   */
  #isAddressEnough(): boolean {
    if (!this.#isLocal || this.#hello?.isForwarded) return false;
    return this.#rules.loopback ?? !this.#isGuarded();
  }

  /** True if the node tells its peers apart, or is open to strangers. A secret does neither. */
  #isGuarded(): boolean {
    const hasReadKey = this.#rules.readKey !== undefined;
    return hasReadKey || this.#context.gate.hasFinerKeys || this.#registry.isOpenNetwork;
  }

  #refuse(): void {
    const text =
      `access denied: a valid read key, or the grant "${operating.grant}", is required; ` +
      "a local address is enough only if the node has `diagnostics: { loopback: true }` (--trust-loopback)";
    this.#link.close("refused", text);
  }

  /** The program that runs this node holds all its data and services anyway, so it may operate it. */
  #isOperator(): boolean {
    if (this.#hello?.isForwarded) return false;
    const { peer, gate } = this.#context;
    return this.#link.peer === peer || gate.allows({ peer: this.#link.peer }, operating);
  }

  /**
   * True if every client is an operator, because the network has no finer key than its secret. Such a client could
   * join as a data node anyway. What a rule or a group key protects stays closed to it.
   */
  #isSecretEnough(): boolean {
    return this.#context.gate.hasOnlySecret && this.#rules.readKey === undefined;
  }

  /**
   * True if the client may do what a secret alone allows. On a node without any protection, the key of this machine's
   * user stands in for the secret, because that user's programs can change all shared data anyway. A local address
   * does not, because every visitor behind a proxy has one.
   */
  #hasRightsOfSecret(): boolean {
    return this.#isSecretEnough() || (this.#proven.localKey !== undefined && !this.#isGuarded());
  }

  /** The answer to a request for which the client lacks the right. It says what would be enough. */
  #refused(what: string, isRestricted: boolean): DiagnosticsResponse {
    const needs = `${what} through diagnostics needs the grant "${operating.grant}"`;
    let text = needs;
    if (this.#hello?.isForwarded) {
      text = `${what} through diagnostics needs a direct connection, and another node forwards this one`;
    } else if (isRestricted && this.#hasRightsOfSecret()) {
      text = `${needs}, because the key of a group or the rules of a stream protect this`;
    } else if (!isRestricted && !this.#isGuarded()) {
      text = `${needs}, or the same user on the node's machine`;
    }
    return { ok: false, why: "refused", text };
  }

  /** Ends what the client may no longer read, because a ticket has expired or was revoked. */
  #review(): void {
    if (!this.#mayRead()) return this.#refuse();
    for (const [id, { followed }] of this.#open) {
      const refusal = followed && this.#refusalOf(followed);
      if (refusal !== undefined) this.#fail(id, refusal);
    }
    for (const [id, { request }] of this.#transfers) {
      if (this.#refusalOfTransfer(request) !== undefined) this.#stop(id);
    }
  }

  /** The answer to a client that may not read a section at this moment; `undefined` if it may. */
  #refusalOf({ name, query }: RequestedSection): DiagnosticsResponse | undefined {
    if (!this.#responder.isContent(name)) return undefined;
    return this.#refusalOfContent(() => this.#responder.isRestrictedQuery(name, query));
  }

  #refusalOfContent(isRestricted: () => boolean): DiagnosticsResponse | undefined {
    if (this.#isOperator()) return undefined;
    // Every node that has the read key could use it on the others, so it opens no content.
    const isAllowed = this.#isSameUserEnough() || (this.#isSecretEnough() && !isRestricted());
    if (isAllowed && !this.#hello?.isForwarded) return undefined;
    return this.#refused("reading this data", isRestricted());
  }

  /** True for a client with the key of this machine's user. If grants are checked, that key does not count. */
  #isSameUserEnough(): boolean {
    return this.#proven.localKey !== undefined && !this.#context.gate.checksGrants;
  }

  #read(request: MessageOfKind<"read">): void {
    const { id, name, version, query } = request;
    const read = (): void => {
      const answer = this.#refusalOf(request) ?? this.#responder.read(name, version, query);
      if (!(answer instanceof Promise)) return this.#answer(id, answer);
      // The right may have ended while the section waited for the disk.
      void answer.then((value) => this.#answer(id, this.#refusalOf(request) ?? value));
    };
    const waitMs = query === undefined ? 0 : this.#responder.dueInMs(name, query);
    this.#later(id, waitMs, read);
  }

  /** Does something for a request after `waitMs` and in its turn, unless the request is stopped. */
  #later(id: number, waitMs: number, act: () => void): void {
    if (this.#open.size >= diagnosticsLimits.openRequestsMax) return this.#link.close("overloaded");
    if (this.#isFull(id)) return;
    const request = openRequest();
    this.#open.set(id, request);
    const queue = (): void => {
      request.queued = this.#queue.add(() => {
        this.#open.delete(id);
        act();
      });
    };
    if (waitMs === 0) queue();
    else request.timer = this.#context.clock.after(waitMs, queue);
  }

  #refusalOfAction(name: string, input: unknown): DiagnosticsResponse | undefined {
    if (this.#isOperator()) return undefined;
    const isRestricted = this.#responder.isRestrictedAction(name, input);
    const isAllowed =
      (this.#hasRightsOfSecret() && !isRestricted) ||
      (this.#isSameUserEnough() && this.#responder.allowsSameUser(name, input));
    if (isAllowed && !this.#hello?.isForwarded) return undefined;
    return this.#refused("acting", isRestricted);
  }

  #act({ id, name, version, input }: MessageOfKind<"act">): void {
    const refusal = this.#refusalOfAction(name, input);
    if (refusal !== undefined) return this.#answer(id, refusal);
    void this.#responder.act(name, version, input).then((answer) => this.#answer(id, answer));
  }

  #refusalOfTransfer({ name, input }: MessageOfKind<"transfer">): DiagnosticsResponse | undefined {
    if (!this.#responder.isDownload(name)) return this.#refusalOfAction(name, input);
    return this.#refusalOfContent(() => this.#responder.isRestrictedAction(name, input));
  }

  #refusalToStart(request: MessageOfKind<"transfer">): DiagnosticsResponse | undefined {
    if (this.#transfers.size < diagnosticsLimits.transfersMax)
      return this.#refusalOfTransfer(request);
    return { ok: false, why: "busy", text: "too many transfers are running: wait for one to end" };
  }

  async #transfer(request: MessageOfKind<"transfer">): Promise<void> {
    const { id, name, version, input } = request;
    if (this.#transfers.has(id)) return this.#link.close("protocol-violation");
    const stream = new TransferStream(
      this.#link,
      id,
      this.#context.clock,
      diagnosticsLimits.transferIdleMs,
    );
    this.#transfers.set(id, { request, stream });
    const answer = await this.#responder.act(name, version, input, stream);
    this.#transfers.delete(id);
    // An upload that had arrived before the right ended has taken effect, so it must not be reported as refused.
    this.#answer(id, answer.ok ? answer : (this.#refusalOfTransfer(request) ?? answer));
  }

  #follow({ id, name, version, query, everyMs }: MessageOfKind<"follow">): void {
    if (this.#isFull(id)) return;
    const { clock } = this.#context;
    const leastMs = Math.max(everyMs, diagnosticsLimits.freshMs);
    let sent: { readonly value: Plain } | undefined;
    let late = false;
    const update = (): void => {
      const answer =
        this.#refusalOf({ name, query }) ?? this.#responder.readCached(name, version, query);
      if (answer instanceof Promise) {
        const text = `the section ${name} can be read, but not followed`;
        return this.#fail(id, { ok: false, why: "failed", text });
      }
      if (!answer.ok) return this.#fail(id, answer);
      const waitMs = Math.max(leastMs, this.#responder.dueInMs(name, query));
      request.timer = clock.after(waitMs, tick);
      const delta = sent === undefined ? undefined : difference(sent.value, answer.value);
      if (sent === undefined) this.#answer(id, answer);
      else if (delta !== undefined) this.#send({ kind: "delta", id, delta });
      sent = { value: answer.value };
    };
    const request = openRequest();
    request.followed = { name, query };
    const tick = (): void => {
      late = this.#link.full;
      if (!late) request.queued = this.#queue.add(update);
    };
    request.resume = () => {
      if (late) tick();
    };
    this.#open.set(id, request);
    tick();
  }

  #sendEvents({ id, after }: MessageOfKind<"events">): void {
    if (this.#isFull(id)) return;
    const { events } = this.#registry;
    let sent = Math.min(after, events.last);
    let soon = false;
    const request = openRequest();
    const send = (): void => {
      soon = false;
      if (this.#link.full || sent >= events.last) return;
      const { missed, events: next } = events.after(sent, diagnosticsLimits.eventsAtOnce);
      sent += missed + next.length;
      const happened = next.map(({ kind: _, ...event }) => event);
      this.#send({ kind: "happened", id, missed, events: happened });
      if (this.#open.has(id)) go();
    };
    // Events of one turn of the event loop are sent together.
    const go = (): void => {
      if (soon || sent >= events.last) return;
      soon = true;
      this.#context.clock.soon(() => {
        if (this.#open.has(id)) request.queued = this.#queue.add(send);
      });
    };
    request.resume = go;
    request.listening = this.#registry.onEvent(go);
    this.#open.set(id, request);
    go();
  }

  #isFull(id: number): boolean {
    if (this.#open.has(id)) {
      this.#link.close("protocol-violation");
      return true;
    }
    if (this.#open.size < diagnosticsLimits.openRequestsMax) return false;
    this.#answer(id, {
      ok: false,
      why: "busy",
      text: "too many requests are open: stop one first",
    });
    return true;
  }

  #stop(id: number): void {
    this.#transfers.get(id)?.stream.abort(new Error("the transfer was stopped"));
    this.#end(this.#open.get(id));
    this.#open.delete(id);
  }

  #end(request: ServedRequest | undefined): void {
    request?.timer?.cancel();
    request?.queued?.[Symbol.dispose]();
    request?.listening?.[Symbol.dispose]();
  }

  #resumeAll(): void {
    for (const request of [...this.#open.values()]) request.resume();
  }

  #fail(id: number, answer: DiagnosticsResponse): void {
    this.#stop(id);
    this.#answer(id, answer);
  }

  #answer(id: number, answer: DiagnosticsResponse): void {
    if (answer.ok) this.#send({ kind: "value", id, value: answer.value });
    else this.#send({ kind: "failed", id, why: answer.why, text: answer.text });
  }

  /** Sends an answer, or the reason for which it cannot be sent. */
  #send(message: MessageOfKind<"value" | "delta" | "happened" | "failed">): void {
    if (this.#link.closed) return;
    try {
      this.#link.send(message);
    } catch (error) {
      const { id } = message;
      this.#stop(id);
      const why = isMosaikError(error, "TOO_LARGE") ? "too-large" : "failed";
      const text =
        error instanceof Error ? error.message.slice(0, 512) : "the answer cannot be sent";
      this.#link.send({ kind: "failed", id, why, text });
    }
  }
}

/**
 * A queue of the requests of all clients of a node: handled one after the other, in order, and
 * together within a share of the time.
 */
export class RequestQueue {
  readonly #clock: Clock;
  /** Its tokens are milliseconds of work. */
  readonly #budget: TokenBucket;
  readonly #waiting = new Set<() => void>();
  #timer: Timer | undefined;

  constructor(clock: Clock) {
    const { answersShareMax, answersBurstMs: burst } = diagnosticsLimits;
    this.#clock = clock;
    this.#budget = new TokenBucket({
      perSecond: answersShareMax * 1_000,
      burst,
      nowMs: clock.monotonic(),
    });
  }

  /**
   * Does the work now if nothing else is waiting and the budget allows it, and otherwise queues it.
   */
  add(work: () => void): Disposable {
    const turn = (): void => work();
    if (this.#waiting.size === 0 && this.#waitMs() === 0) this.#do(turn);
    else {
      this.#waiting.add(turn);
      this.#arm();
    }
    return { [Symbol.dispose]: () => void this.#waiting.delete(turn) };
  }

  #arm(): void {
    if (this.#timer !== undefined || this.#waiting.size === 0) return;
    this.#timer = this.#clock.after(this.#waitMs(), () => {
      this.#timer = undefined;
      try {
        for (const turn of this.#waiting) {
          if (this.#waitMs() > 0) break;
          this.#waiting.delete(turn);
          this.#do(turn);
        }
      } finally {
        this.#arm();
      }
    });
  }

  #do(work: () => void): void {
    const from = this.#clock.monotonic();
    try {
      work();
    } finally {
      const { answerCostMaxMs, answerOverheadMs } = diagnosticsLimits;
      const tookMs = Math.min(this.#clock.monotonic() - from, answerCostMaxMs);
      this.#budget.spend(from, tookMs + answerOverheadMs);
    }
  }

  #waitMs(): number {
    return this.#budget.waitMs(this.#clock.monotonic());
  }
}
