import {
  backoffMs,
  type Clock,
  Deadline,
  type Discovery,
  defineTopic,
  detached,
  isMosaikError,
  type Logger,
  MosaikError,
  type PeerId,
  rawCodec,
  type SubjectPattern,
  type Timer,
  TokenBucket,
  type TopicGap,
  type Topics,
  waitAtMost,
} from "mosaik/internal/adapters";
import type { StoreNode } from "../stores/open.ts";
import { ClientHolds } from "./client-hold.ts";
import {
  answerPartBytes,
  askAgainBackoff,
  delayedBytesMax,
  duplicateBytesMax,
  introductionMsMax,
  joinHoldMsMax,
} from "./config.ts";
import { MessageLog } from "./message-log.ts";
import { FrameOutbox } from "./outbox.ts";
import { Servers, serverId } from "./servers.ts";
import {
  decodeServerMessage,
  encodeServerMessage,
  headerOf,
  type Notice,
  type ReplyPart,
  type ServerAnswer,
  type ServerMessage,
  type ServerQuestion,
  subjects,
} from "./wire.ts";

export function defineAdapterTopic(name: string) {
  return defineTopic(name, { codec: rawCodec });
}

export interface ClusterInit {
  readonly node: { readonly peer: PeerId; readonly discovery: Discovery; readonly topics: Topics };
  readonly topic: ReturnType<typeof defineAdapterTopic>;
  readonly requestTimeoutMs: number;
  readonly onError: ((error: unknown) => void) | undefined;
  /** Set if connection state recovery is on. */
  readonly recovery:
    | { readonly node: StoreNode; readonly space: string; readonly keptMs: number }
    | undefined;
}

/** A namespace of this server, as the cluster sees it. */
export interface LocalNamespace {
  onNotice(notice: Notice): void;
  onQuestion(question: ServerQuestion, reply: (answer: ServerAnswer) => void): void;
}

/** What the sender of a question does with the answers. */
export interface Asker {
  onValue(value: unknown): void;
  /** Called once for each server that has answered in full or is gone, with the number of its values. */
  onServerDone?(values: number): void;
  /** Called once: when all servers are done, or with the reason why they will not be. */
  onEnd(error?: Error): void;
}

interface OpenQuestion {
  readonly asker: Asker;
  /** The servers that are not done, each with the number of values that it has sent. */
  readonly waitingFor: Map<string, number>;
  readonly timer: Timer;
  retry?: Timer;
  /** The replies that are arriving in parts, by their servers. */
  arriving?: Map<string, PartialReply>;
}

interface PartialReply {
  readonly reply: number;
  readonly parts: Uint8Array[];
  bytes: number;
  /** Whether a part has arrived since the question was last due to be repeated. */
  hasGrown: boolean;
}

/** A subscription that may not be in effect yet. */
export interface Interest {
  /** Resolves when the other servers know of it, and is `undefined` from then on. It never rejects. */
  pending: Promise<void> | undefined;
  close(): void;
}

/**
 * Connects one Socket.IO server, with all its namespaces, to the others. All kinds of messages travel on one topic, or
 * with connection state recovery in one event log, so they arrive in the order of the calls.
 */
export class Cluster {
  readonly clock: Clock;
  readonly log: Logger;
  readonly requestTimeoutMs: number;
  /** They are shared by the namespaces, because a client has one connection for all of them. */
  readonly holds: ClientHolds;
  readonly messageLog: MessageLog | undefined;
  isClosed = false;
  readonly #init: ClusterInit;
  readonly #servers: Servers;
  readonly #namespaces = new Map<string, LocalNamespace>();
  readonly #requests = new Map<number, OpenQuestion>();
  /** The number of the latest message from each node and slot. */
  readonly #latest = new Map<PeerId, number[]>();
  readonly #outbox = new FrameOutbox(() => this.#warnOfSlowJoin());
  readonly #replies: Interest;
  readonly #questions: Interest;
  /** Subscriptions take effect in order, so none is pending if this one is not. */
  #newestInterest: Interest | undefined;
  /** The nodes whose losses were reported in this turn. A broken link is told to the subscription of every room. */
  readonly #lossesReported = new Set<PeerId>();
  readonly #logBudget: TokenBucket;
  readonly #slowJoinBudget: TokenBucket;
  /** Resolves with the other servers when this one has found them and can hear them. `undefined` from then on. */
  #starting: Promise<string[]> | undefined;
  /** Resolves when the other servers count this one. `undefined` from then on. */
  #introducing: Promise<void> | undefined;
  readonly #closed = new AbortController();
  /** The bytes of the second and further copies of messages whose publishes have not resolved. */
  #duplicateBytes = 0;
  #failures = 0;
  #sequence: number;

  constructor(init: ClusterInit) {
    const { node, topic, recovery } = init;
    const { clock, log, random } = node.topics.context;
    this.#init = init;
    this.clock = clock;
    this.holds = new ClientHolds(clock, () => this.#warnOfSlowJoin());
    this.log = log.child("socket.io");
    this.requestTimeoutMs = init.requestTimeoutMs;
    this.#logBudget = new TokenBucket({ perSecond: 0.2, burst: 5, nowMs: clock.monotonic() });
    this.#slowJoinBudget = new TokenBucket({ perSecond: 0.1, burst: 1, nowMs: clock.monotonic() });
    // A restarted server must not mistake a late reply to its predecessor for its own.
    this.#sequence = Math.floor(random.next() * 2 ** 48);
    this.#servers = new Servers(node.discovery, topic.name, (server) => this.#onGone(server));
    this.#replies = this.subscribe(subjects.server(serverId(node.peer, this.#servers.slot)));
    this.#questions = this.subscribe(recovery ? subjects.all : subjects.servers);
    this.#starting = this.#start();
    this.#introducing = this.#introduce();
    this.messageLog =
      recovery &&
      new MessageLog({
        node: recovery.node,
        name: `${topic.name}.messages`,
        space: recovery.space,
        keptMs: recovery.keptMs,
        started: this.#starting,
        closed: this.#closed.signal,
        onFrame: (frame, peer) => this.#tryToReceive(frame, peer),
        report: this.report,
      });
  }

  async #start(): Promise<string[]> {
    // The first subscription of a node also waits until the node has joined its network.
    await this.#questions.pending;
    this.#starting = undefined;
    try {
      // A server that was counted before it can hear questions would make them time out.
      if (!this.isClosed) this.#servers.announce();
    } catch (error) {
      this.report(error);
    }
    return [...this.#servers.others.keys()];
  }

  async #introduce(): Promise<void> {
    await this.#starting;
    using deadline = new Deadline(this.clock, introductionMsMax, { signal: this.#closed.signal });
    try {
      await this.#servers.introduce(deadline.signal);
    } catch (error) {
      // A server that is out of reach has probably gone. If not, it learns of this one by gossip.
      const level = deadline.signal.aborted && !this.isClosed ? "warn" : "debug";
      const message = `not all Socket.IO servers have learned of this one within ${introductionMsMax} ms, so their requests may miss its sockets for a moment`;
      this.log[level](message, { error });
    }
    this.#introducing = undefined;
  }

  /** The other servers. All calls of one turn get the same answer, which Socket.IO's count of acknowledgements needs. */
  otherServers(): string[] | Promise<string[]> {
    return this.#starting ?? [...this.#servers.others.keys()];
  }

  add(name: string, namespace: LocalNamespace): void {
    this.#namespaces.set(name, namespace);
  }

  /** Removes a namespace. The main namespace only closes with its server, so the last removal closes the cluster. */
  remove(name: string, namespace: LocalNamespace): void {
    if (this.#namespaces.get(name) !== namespace) return;
    this.#namespaces.delete(name);
    if (this.#namespaces.size > 0) return;
    this.isClosed = true;
    this.#closed.abort();
    this.holds.releaseAll();
    this.#servers.close();
    this.#outbox.flush();
    this.#replies.close();
    this.#questions.close();
    for (const id of this.#requests.keys()) {
      const message = "the Socket.IO server was closed before the other servers had answered";
      this.#end(id, new MosaikError("CLOSED", message));
    }
  }

  subscribe(subject: string | SubjectPattern): Interest {
    const { node, topic, recovery } = this.#init;
    // The event log brings every message here. The topic then only reveals servers that do not use the log.
    const isNeeded = recovery === undefined || subject === subjects.all;
    const making = isNeeded ? node.topics.subscribe(topic, subject, this.#handlers) : undefined;
    const subscribing = Promise.resolve(making).catch((error) => {
      // A node that closes just after it has started, as a script does, has lost nothing.
      if (!isMosaikError(error, "CLOSED")) this.report(error);
    });
    // A join is complete only when the others also ask this server. The cluster's own two subscriptions come before
    // the introduction, and so do not wait for it.
    const known = this.#introducing ? Promise.all([subscribing, this.#introducing]) : subscribing;
    const interest: Interest = {
      pending: known.then(() => {
        interest.pending = undefined;
      }),
      close: () => void subscribing.then((made) => made?.close()).catch(this.report),
    };
    this.#newestInterest = interest;
    return interest;
  }

  /** False during a burst, in which a message should go to one subject only. */
  get hasRoomForDuplicates(): boolean {
    return this.#duplicateBytes < duplicateBytesMax;
  }

  /** Sends a message to the servers that subscribe to any of the subjects. It never waits for the network. */
  publish(to: readonly string[], notice: Notice): void {
    const notBefore = notice.kind === "emit" ? this.#whenJoinsAreKnown() : undefined;
    this.#send(to, this.#encode(notice), this.report, notBefore);
  }

  /** Asks all other servers. A server that goes away meanwhile is no longer waited for. */
  ask(question: ServerQuestion, timeoutMs: number, asker: Asker): void {
    const id = ++this.#sequence;
    const frame = this.#encode({ kind: "request", request: id, question });
    const waitingFor = new Map<string, number>();
    const timer = this.clock.after(timeoutMs, () => {
      const silent = [...waitingFor.keys()].join(", ");
      const message = `these Socket.IO servers have not answered within ${timeoutMs} ms: ${silent}`;
      this.#end(id, new MosaikError("TIMEOUT", message));
    });
    const request: OpenQuestion = { asker, waitingFor, timer };
    this.#requests.set(id, request);
    if (question.kind === "fetch") this.#askAgainLater(id, request, question, 1);
    const waitFor = (servers: readonly string[]): void => {
      for (const server of servers) waitingFor.set(server, 0);
      if (servers.length === 0) queueMicrotask(() => this.#end(id));
    };
    const servers = this.otherServers();
    if (Array.isArray(servers)) waitFor(servers);
    else void servers.then(waitFor);
    const fail = (error: Error): void => {
      this.report(error);
      this.#end(id, error);
    };
    // A server that has only just started must be able to hear the replies before it asks.
    const notBefore =
      this.#starting ?? (question.kind === "emit-with-ack" ? this.#whenJoinsAreKnown() : undefined);
    // It is sent even if no other server is known: one may have started a moment ago.
    this.#send([subjects.servers], frame, fail, notBefore);
  }

  /**
   * A question or its answer is lost if a link breaks, or if a server starts so slowly that it is counted before it is
   * linked. Only questions without effects are repeated: the others could run twice, or out of order.
   */
  #askAgainLater(
    id: number,
    request: OpenQuestion,
    question: ServerQuestion,
    attempt: number,
  ): void {
    const delayMs = backoffMs(askAgainBackoff, attempt, this.#init.node.topics.context.random);
    request.retry = this.clock.after(delayMs, () => {
      this.#askAgainLater(id, request, question, attempt + 1);
      const frame = this.#encode({ kind: "request", request: id, question });
      const silent = [...request.waitingFor.keys()].filter(
        (server) => !request.arriving?.get(server)?.hasGrown,
      );
      for (const partial of request.arriving?.values() ?? []) partial.hasGrown = false;
      this.#send(silent.map(subjects.server), frame, this.report);
    });
  }

  /** Reports a failure that no caller can be told of, because Socket.IO's `emit` returns at once. */
  readonly report = (error: unknown): undefined => {
    this.#failures++;
    if (this.#init.onError !== undefined) {
      const { onError } = this.#init;
      detached(() => queueMicrotask(() => onError(error)));
    } else if (this.#logBudget.take(this.clock.monotonic())) {
      const facts = { error, failuresSoFar: this.#failures };
      this.log.error("a message between Socket.IO servers may have been lost", facts);
    }
  };

  #encode(message: ServerMessage): Uint8Array {
    return encodeServerMessage(this.#servers.slot, ++this.#sequence, message);
  }

  #send(
    to: readonly string[],
    frame: Uint8Array,
    fail: (error: Error) => void,
    notBefore?: Promise<unknown>,
  ): void {
    if (this.messageLog !== undefined) {
      this.messageLog.append("frame", frame);
      return;
    }
    const { node, topic } = this.#init;
    const publish = (): void => {
      const copies = to.map((subject) => node.topics.publish(topic, subject, frame).catch(fail));
      if (copies.length < 2) return;
      const bytes = (copies.length - 1) * frame.length;
      this.#duplicateBytes += bytes;
      void Promise.all(copies).then(() => (this.#duplicateBytes -= bytes));
    };
    this.#outbox.add(frame.length, publish, notBefore);
  }

  /** What one server tells another must not overtake an earlier join, because the other may broadcast in reaction. */
  #whenJoinsAreKnown(): Promise<unknown> | undefined {
    const pending = this.#newestInterest?.pending;
    if (pending === undefined) return undefined;
    return waitAtMost(this.clock, joinHoldMsMax, pending).then((isKnown) => {
      if (!isKnown) this.#warnOfSlowJoin();
    });
  }

  #warnOfSlowJoin(): void {
    if (this.isClosed || !this.#slowJoinBudget.take(this.clock.monotonic())) return;
    this.log.warn(
      `not all Socket.IO servers have learned of a join within ${joinHoldMsMax} ms or ${delayedBytesMax} bytes of ` +
        "later messages, so their next broadcasts may miss that socket; await socket.join() where that matters",
    );
  }

  readonly #handlers = {
    onMessage: (message: { readonly value: Uint8Array; readonly publisher: PeerId }): void => {
      if (this.messageLog !== undefined) {
        const text = `the Socket.IO server on the node ${this.#nameOf(message.publisher)} does not hear this one, and its events cannot be replayed: set connectionStateRecovery on all servers, also on those that only emit`;
        this.report(new MosaikError("INCOMPATIBLE", text));
        this.messageLog.append("hole");
      }
      this.#tryToReceive(message.value, message.publisher);
    },
    onGap: ({ publisher, reason }: TopicGap): void => {
      if (this.#lossesReported.has(publisher)) return;
      this.#lossesReported.add(publisher);
      queueMicrotask(() => this.#lossesReported.delete(publisher));
      const message = `this Socket.IO server may have missed events from the node ${this.#nameOf(publisher)} (${reason})`;
      this.report(new MosaikError("UNAVAILABLE", message));
    },
  };

  #tryToReceive(bytes: Uint8Array, publisher: PeerId): void {
    try {
      this.#receive(bytes, publisher);
    } catch (error) {
      this.report(error);
    }
  }

  #receive(bytes: Uint8Array, publisher: PeerId): void {
    const frame = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    const { slot, sequence } = headerOf(frame);
    if (slot === this.#servers.slot && publisher === this.#init.node.peer) return;
    // A message for several rooms arrives once for each room that has members here, one copy after the other.
    let latest = this.#latest.get(publisher);
    if (latest === undefined) {
      latest = [];
      this.#latest.set(publisher, latest);
    }
    if (latest[slot] === sequence) return;
    latest[slot] = sequence;

    const message = decodeServerMessage(frame);
    if (message.kind === "reply")
      this.#onAnswer(message.request, serverId(publisher, slot), message.answer);
    else if (message.kind === "part") this.#onPart(serverId(publisher, slot), message);
    else if (message.kind === "request")
      this.#onQuestion(message.request, serverId(publisher, slot), message.question);
    else this.#namespaces.get(message.target.namespace)?.onNotice(message);
  }

  #onQuestion(request: number, sender: string, question: ServerQuestion): void {
    const send = (answer: ServerAnswer, onFailure: (error: unknown) => void): void => {
      const notBefore = question.kind === "emit-with-ack" ? this.#whenJoinsAreKnown() : undefined;
      try {
        const frame = this.#encode({ kind: "reply", request, answer });
        // The event log splits large frames itself.
        if (question.kind === "fetch" && frame.length > answerPartBytes && !this.messageLog)
          this.#sendInParts(sender, request, frame).catch(onFailure);
        else this.#send([subjects.server(sender)], frame, onFailure, notBefore);
      } catch (error) {
        onFailure(error);
      }
    };
    // The sender is told of a failure, such as a cycle in `socket.data`, so that it does not wait in vain.
    const fail = (error: unknown): void => {
      this.report(error);
      send({ values: [], isLast: true, error: String(error) }, this.report);
    };
    const reply = (answer: ServerAnswer): void => send(answer, fail);
    // A dynamic namespace exists only on the servers to which one of its clients has connected.
    const namespace = this.#namespaces.get(question.target.namespace);
    try {
      if (namespace === undefined) reply({ values: [], isLast: true });
      else namespace.onQuestion(question, reply);
    } catch (error) {
      fail(error);
    }
  }

  #nameOf(peer: PeerId): string {
    return this.#init.node.topics.context.names.of(peer);
  }

  /** Each part waits for room on the link, so that an answer of any size is not refused as too large a burst. */
  async #sendInParts(server: string, request: number, frame: Uint8Array): Promise<void> {
    const { node, topic } = this.#init;
    const reply = this.#sequence;
    const totalBytes = frame.length;
    // The answer must not overtake what this server has sent before.
    await new Promise<void>((resolve) => this.#outbox.add(0, resolve));
    for (let offset = 0; offset < totalBytes && !this.isClosed; offset += answerPartBytes) {
      const bytes = frame.subarray(offset, offset + answerPartBytes);
      const part = this.#encode({ kind: "part", request, reply, offset, totalBytes, bytes });
      await node.topics.publish(topic, subjects.server(server), part);
    }
  }

  #onPart(server: string, { request: id, reply, offset, totalBytes, bytes }: ReplyPart): void {
    const request = this.#requests.get(id);
    if (!request?.waitingFor.has(server)) return;
    request.arriving ??= new Map();
    if (offset === 0) request.arriving.set(server, { reply, parts: [], bytes: 0, hasGrown: true });
    const partial = request.arriving.get(server);
    // After a lost part the reply stops growing, and so the question is repeated.
    if (partial?.reply !== reply || partial.bytes !== offset) return;
    partial.parts.push(bytes);
    partial.bytes += bytes.length;
    partial.hasGrown = true;
    if (partial.bytes < totalBytes) return;
    request.arriving.delete(server);
    const whole = decodeServerMessage(Buffer.concat(partial.parts));
    if (whole.kind === "reply") this.#onAnswer(id, server, whole.answer);
  }

  #onAnswer(id: number, server: string, { values, isLast, error }: ServerAnswer): void {
    const request = this.#requests.get(id);
    const before = request?.waitingFor.get(server);
    if (request === undefined || before === undefined) return;
    if (error !== undefined) {
      const message = `the Socket.IO server ${server} could not answer: ${error}`;
      this.#end(id, new MosaikError("HANDLER_FAILED", message));
      return;
    }
    request.waitingFor.set(server, before + values.length);
    for (const { value } of values) request.asker.onValue(value);
    if (isLast) this.#finishServer(id, request, server);
  }

  #onGone(server: string): void {
    const { peers } = this.#init.node.discovery.catalog.value;
    for (const peer of this.#latest.keys()) if (!peers.has(peer)) this.#latest.delete(peer);
    // The callbacks may ask again, and those requests are meant for the successor of a restarted server.
    for (const [id, request] of [...this.#requests]) this.#finishServer(id, request, server);
  }

  #finishServer(id: number, request: OpenQuestion, server: string): void {
    const values = request.waitingFor.get(server);
    if (values === undefined) return;
    request.waitingFor.delete(server);
    request.asker.onServerDone?.(values);
    if (request.waitingFor.size === 0) this.#end(id);
  }

  #end(id: number, error?: Error): void {
    const request = this.#requests.get(id);
    if (request === undefined) return;
    this.#requests.delete(id);
    request.timer.cancel();
    request.retry?.cancel();
    request.asker.onEnd(error);
  }
}
