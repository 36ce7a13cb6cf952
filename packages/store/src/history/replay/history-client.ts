import type { PeerInfo, PeerPredicate } from "@mosaik/discovery";
import {
  backoffMs,
  decodeHex,
  decodeId,
  encodeHex,
  encodeId,
  type Logger,
  type PeerId,
  type Timer,
} from "@mosaik/primitives";
import type { StreamIdentity } from "@mosaik/streams";
import {
  isRestricted,
  itemBytesMax,
  KnownKeepers,
  type NamedKeeper,
  type PeerRight,
  StreamRights,
  TrustedServers,
} from "@mosaik/streams/advanced";
import type { CloseReason, LinkListener } from "@mosaik/transport";
import { framesCost, ReceiveCredit } from "@mosaik/transport/advanced";
import {
  fetchBackoff,
  fetchBytesPerMsMin,
  fetchIdleMs,
  fetchStallMs,
  type HistoryEnvironment,
  producerRunsMax,
} from "../config.ts";
import type { Frames } from "../frames.ts";
import type { Offset } from "../position.ts";
import type { RetainedRun } from "../retention/retained-blocks.ts";
import { type HistoryLink, type HistoryMessage, HistoryProtocol } from "../wire.ts";
import { Holdings } from "./holdings.ts";
import type { FetchProgress } from "./producer-cursor.ts";

/** A request to a history or, for an initial state, to a producer. */
export type HistoryRequest =
  | {
      readonly kind: "list";
      readonly since: number | undefined;
      readonly askedAt: number;
      readonly runs: RetainedRun[];
      onReport(runs: readonly RetainedRun[], keepers: readonly NamedKeeper[]): void;
    }
  | {
      readonly kind: "fetch";
      readonly producer: PeerId;
      readonly incarnation: string;
      readonly from: number;
      readonly to: number;
      /** Items arrived. Returns false if they were not requested. */
      onItems(batch: Frames, atMs: number, acknowledge: (cost: number) => void): boolean;
      /** No item before `to` is retained; the request is over. Returns false if this cannot be. */
      onGap(to: number): boolean;
      /** The response is complete, or the connection was lost. Returns how much arrived. */
      onEnd(isComplete: boolean): FetchProgress;
    }
  | {
      readonly kind: "fetch-initial-state";
      /** The initial state starts. It replaces all items before an offset. */
      onStart(place: Offset): void;
      onItems(batch: Frames, atMs: number, acknowledge: (cost: number) => void): boolean;
      onEnd(isComplete: boolean): FetchProgress;
    };

/** Settings of {@link HistoryClients}. */
export interface HistoryClientsInit {
  readonly environment: HistoryEnvironment;
  readonly definition: StreamIdentity;
  readonly alsoReads: readonly number[];
  /** Nodes whose history is used; `undefined` for all. */
  readonly servers: PeerPredicate | undefined;
  /** True to use this node's own history too. */
  readonly own: boolean;
  /** Nodes that count as retaining the stream even while they are not in the catalog. */
  readonly expected: Iterable<PeerId>;
  readonly windowBytes: number;
  /** Time whose position the histories report. */
  readonly sinceMs: number | undefined;
  /** Called when {@link HistoryClients.holdings} changed. */
  readonly onChange: () => void;
}

/** The nodes that retain a stream: what they have, and a connection to each one in use. */
export class HistoryClients {
  readonly holdings = new Holdings(new KnownKeepers());
  readonly #init: HistoryClientsInit;
  readonly #clients = new Map<PeerId, HistoryClient>();
  readonly #failures = new Map<PeerId, { count: number; retryAt: number }>();
  readonly #log: Logger;
  readonly #rights: StreamRights;
  readonly #trusted: TrustedServers;
  #wasRefused = false;
  #closed = false;

  constructor(init: HistoryClientsInit) {
    const { environment, definition } = init;
    this.#init = init;
    this.#log = environment.context.log.child(definition.name);
    this.#rights = new StreamRights(definition, this.#log);
    this.#trusted = TrustedServers.ofHistory(environment.context.gate, definition, this.#log);
    this.holdings.isAsking = true;
  }

  /** Calls `review` whenever the rights of keepers or producers may have changed, until the result is disposed of. */
  onReview(review: () => void): Disposable | undefined {
    const { gate } = this.#init.environment.context;
    const { retain, produce } = this.#rights;
    const canChange = isRestricted(gate, retain) || isRestricted(gate, produce);
    return canChange ? gate.onReview(review) : undefined;
  }

  /** True if the initial state of a peer is accepted. A promise while a rule has not decided: ask again then. */
  acceptsInitialState(peer: PeerId): boolean | Promise<void> {
    if (this.#mayAsk(peer, "fetch-initial-state")) return true;
    const { context, discovery } = this.#init.environment;
    const info = discovery.info(peer);
    return (info && context.gate.pending(info, this.#rights.produce)) ?? false;
  }

  /** Reads the catalog and the rights again. Returns true if it contains new nodes that retain the stream. */
  review(): boolean {
    const { environment, definition, servers, own } = this.#init;
    const { discovery, context } = environment;
    const catalog = discovery.catalog.value;
    const peers = new Set<PeerId>();
    // A reader asks the first node that has an item, and its own node is the nearest.
    if (own && catalog.me.offers.get("stream.history")?.has(definition.id)) peers.add(context.peer);
    let isUndecided = false;
    for (const { peer } of catalog.offering("stream.history", definition.id)) {
      const info = discovery.info(peer);
      if (info === undefined) continue;
      const isChosen = servers?.(info) ?? true;
      if (isChosen && this.#trusted.includes(info)) peers.add(peer);
      else if (isChosen && this.#trusted.isUndecided(info)) isUndecided = true;
      else this.holdings.keepers.forget(peer);
    }
    for (const peer of this.#init.expected) peers.add(peer);
    this.holdings.isAsking &&= isUndecided || discovery.isAsking("stream.history", definition.id);
    const hasNewPeers = this.holdings.setPeers(peers);
    for (const [peer, client] of [...this.#clients]) {
      if (client.waiting.some(({ kind }) => !this.#mayAsk(peer, kind))) client.close();
    }
    return hasNewPeers;
  }

  /** Asks all nodes what they retain, unless they were asked in this moment already. */
  list(): void {
    const now = this.#now();
    for (const peer of this.holdings.peers) {
      const client = this.#mayAsk(peer, "list") ? this.#client(peer) : undefined;
      if (client === undefined) continue;
      const lists = client.waiting.filter(({ kind }) => kind === "list");
      if (lists.length >= 2 || lists.some((each) => each.kind === "list" && each.askedAt === now)) {
        continue;
      }
      client.request({
        kind: "list",
        since: this.#init.sinceMs,
        askedAt: now,
        runs: [],
        onReport: (runs, keepers) => {
          this.holdings.report(peer, now, runs);
          const isKeeper = keepers.some((keeper) => decodeId(keeper.peer) === peer);
          if (isKeeper) this.holdings.keepers.see(peer, now);
          else this.holdings.keepers.forget(peer);
          this.learnKeepers(keepers, "history");
          this.#init.onChange();
        },
      });
    }
  }

  /**
   * Records the keepers that a history or a producer has named, unless this reader would not use
   * their histories.
   */
  learnKeepers(named: readonly NamedKeeper[], from: "history" | "producer"): void {
    const { environment, servers, own } = this.#init;
    this.holdings.keepers.learn(named, this.#now(), (peer) => {
      if (peer === environment.context.peer) return own;
      const info = environment.discovery.info(peer);
      // An absent keeper has no catalog entry to judge it by. Producers and histories name only
      // keepers that have the right to retain the stream. But if this reader chooses its servers,
      // only a history that it has chosen can vouch for another keeper.
      if (info === undefined) return servers === undefined || from === "history";
      if (servers !== undefined && servers(info) !== true) return false;
      return this.#trusted.includes(info) || this.#trusted.isUndecided(info);
    });
  }

  /** Sends a request to a peer. Returns false if the peer lacks the right to answer, or has failed a moment ago. */
  request(peer: PeerId, request: HistoryRequest): boolean {
    const client = this.#mayAsk(peer, request.kind) ? this.#client(peer) : undefined;
    client?.request(request);
    return client !== undefined;
  }

  close(): void {
    this.#closed = true;
    for (const client of [...this.#clients.values()]) client.close();
  }

  /** True if a peer holds the right to answer a request. */
  #mayAsk(peer: PeerId, kind: HistoryRequest["kind"]): boolean {
    const { context, discovery } = this.#init.environment;
    const right: PeerRight =
      kind === "fetch-initial-state" ? this.#rights.produce : this.#rights.retain;
    if (peer === context.peer || !isRestricted(context.gate, right)) return true;
    const info = discovery.info(peer) ?? this.#clients.get(peer)?.info;
    return info !== undefined && context.gate.stillAllows(info, right);
  }

  #warnOfRefusal(peer: PeerId): void {
    if (this.#wasRefused) return;
    this.#wasRefused = true;
    const message =
      "a node refuses to send its history or initial state of this stream: this node needs to match allow.consume of the stream, and the `allow` option of that node";
    this.#log.warn(message, { peer });
  }

  #client(peer: PeerId): HistoryClient | undefined {
    const known = this.#clients.get(peer);
    if (known !== undefined || this.#closed) return known;
    if (this.#now() < (this.#failures.get(peer)?.retryAt ?? 0)) return undefined;
    const client = new HistoryClient(this.#init, peer, (isFailure) => {
      if (this.#clients.get(peer) === client) this.#clients.delete(peer);
      if (client.wasRefused) this.#warnOfRefusal(peer);
      if (client.hasDelivered) this.#failures.delete(peer);
      if (isFailure && !this.#closed) this.#failed(peer);
    });
    this.#clients.set(peer, client);
    return client;
  }

  #failed(peer: PeerId): void {
    const count = (this.#failures.get(peer)?.count ?? 0) + 1;
    const waitMs = backoffMs(fetchBackoff, count, this.#init.environment.context.random);
    this.#failures.set(peer, { count, retryAt: this.#now() + waitMs });
    this.holdings.fail(peer);
    this.#init.onChange();
  }

  #now(): number {
    return this.#init.environment.context.clock.monotonic();
  }
}

/**
 * A connection to a node that retains a stream or provides its initial state. It answers requests in order.
 *
 * A node that owes items is replaced at a deadline. Each byte moves the deadline, but never by more than the
 * initial time: this detects silent nodes and those that send too slowly. The deadline does not run while
 * received items wait for the application.
 */
class HistoryClient implements LinkListener<HistoryMessage> {
  /**
   * The node's catalog entry when the connection was made. It is used while the node is not in the
   * catalog.
   */
  readonly info: PeerInfo | undefined;
  /** True if the node has closed the link because this reader lacks a right. */
  wasRefused = false;
  readonly #peer: PeerId;
  readonly #environment: HistoryEnvironment;
  readonly #init: HistoryClientsInit;
  readonly #onEnd: (isFailure: boolean) => void;
  readonly #credit: ReceiveCredit;
  readonly #stop = new AbortController();
  #link: HistoryLink | undefined;
  #requests: HistoryRequest[] = [];
  /** Number of data frames that belong to the current block, and when its items were retained. */
  #block: { items: number; atMs: number; version?: number | undefined } = { items: 0, atMs: 0 };
  #hasInitialStateStarted = false;
  #lastMessageAt: number;
  #deadline: number;
  /** Time since which received items wait for the application. */
  #waitingSince = 0;
  #timer: Timer | undefined;
  #hasDelivered = false;
  #isOver = false;

  /** `onEnd` is called once. `isFailure`: the end was not intended. */
  constructor(init: HistoryClientsInit, peer: PeerId, onEnd: (isFailure: boolean) => void) {
    const { environment, windowBytes } = init;
    this.#init = init;
    this.#environment = environment;
    this.#peer = peer;
    this.info = environment.discovery.info(peer);
    this.#onEnd = onEnd;
    this.#credit = new ReceiveCredit(windowBytes, itemBytesMax);
    this.#lastMessageAt = this.#now();
    this.#deadline = this.#lastMessageAt + fetchStallMs;
    this.#watch();
    const { signal } = this.#stop;
    environment.context.open(HistoryProtocol, this.#peer, { signal }).then(
      (link) => this.#use(link),
      () => this.#end(true),
    );
  }

  /** True if the node has sent items. */
  get hasDelivered(): boolean {
    return this.#hasDelivered;
  }

  /** The requests without a complete response. */
  get waiting(): readonly HistoryRequest[] {
    return this.#requests;
  }

  request(request: HistoryRequest): void {
    if (this.#requests.length === 0) {
      this.#extendDeadline(this.#now() - this.#lastMessageAt);
      this.#lastMessageAt = this.#now();
    }
    this.#requests.push(request);
    if (this.#link !== undefined) this.#link.send(encoded(request));
  }

  close(): void {
    this.#end(false);
  }

  message(message: HistoryMessage): void {
    this.#lastMessageAt = this.#now();
    if (!this.#take(message)) this.#closeForViolation();
  }

  data(frames: Uint8Array, count: number): void {
    const [request] = this.#requests;
    this.#lastMessageAt = this.#now();
    this.#extendDeadline(frames.byteLength / fetchBytesPerMsMin);
    if (this.#credit.waiting === 0) this.#waitingSince = this.#lastMessageAt;
    this.#block.items -= count;
    const isExpected = this.#block.items >= 0 && this.#credit.receive(framesCost(frames, count));
    if (!isExpected || request === undefined || request.kind === "list") {
      return this.#closeForViolation();
    }
    this.#hasDelivered = true;
    const acknowledge = (cost: number): void => this.#acknowledge(cost);
    const { atMs, version } = this.#block;
    if (!request.onItems({ frames, items: count, version }, atMs, acknowledge)) {
      this.#closeForViolation();
    }
  }

  closed({ name }: CloseReason): void {
    this.wasRefused = name === "not-allowed";
    this.#end(true);
  }

  #use(link: HistoryLink): void {
    if (this.#isOver) return link.close("cancelled");
    this.#link = link;
    link.listen(this);
    if (this.#isOver) return; // the link was closed already
    const { definition, alsoReads, windowBytes } = this.#init;
    const { id, codec, version } = definition;
    link.send({
      kind: "open",
      stream: encodeId(id),
      codec: codec.id,
      version,
      ...(alsoReads.length > 0 && { alsoReads: [...alsoReads] }),
      window: windowBytes,
      entry: this.#environment.discovery.signedEntry,
    });
    for (const request of this.#requests) link.send(encoded(request));
  }

  /** Handles a message. Returns false if it is not a valid response. */
  #take(message: HistoryMessage): boolean {
    const [request] = this.#requests;
    if (request === undefined || this.#block.items > 0) return false;
    const isItemExpected =
      request.kind === "fetch" ||
      (request.kind === "fetch-initial-state" && this.#hasInitialStateStarted);
    switch (message.kind) {
      case "holdings":
        return this.#takeHoldings(message);
      case "block":
        if (!isItemExpected) return false;
        this.#block = { items: message.items, atMs: message.at, version: message.version };
        return true;
      case "initial-state": {
        if (request.kind !== "fetch-initial-state" || this.#hasInitialStateStarted) return false;
        this.#hasInitialStateStarted = true;
        const { incarnation, sequence } = message;
        request.onStart({ incarnation: encodeHex(incarnation), sequence });
        return true;
      }
      case "gap":
        if (request.kind !== "fetch") return false;
        this.#requests.shift();
        this.#extendDeadline(fetchStallMs);
        return request.onGap(message.to);
      case "end": {
        if (!isItemExpected) return false;
        this.#requests.shift();
        this.#hasInitialStateStarted = false;
        const progress = request.onEnd(true);
        if (progress === "all") this.#extendDeadline(fetchStallMs);
        return progress !== "nothing";
      }
      default:
        return false;
    }
  }

  /** Handles the response to a `list` request, which arrives before those to earlier requests. */
  #takeHoldings({ runs, more, keepers = [] }: HistoryMessage & { kind: "holdings" }): boolean {
    const request = this.#requests.find(({ kind }) => kind === "list");
    if (request?.kind !== "list") return false;
    for (const { producer, incarnation, first, end, since, older } of runs) {
      if (first > end || (older ?? 0) > end || request.runs.length >= producerRunsMax) return false;
      request.runs.push({
        producer: decodeId<PeerId>(producer),
        incarnation: encodeHex(incarnation),
        first,
        end,
        ...(since !== undefined && { since }),
        ...(older !== undefined && { older }),
      });
    }
    if (more) return true;
    if (this.#requests[0] === request) this.#extendDeadline(fetchStallMs);
    this.#requests.splice(this.#requests.indexOf(request), 1);
    request.onReport(request.runs, keepers);
    return true;
  }

  #acknowledge(cost: number): void {
    const bytes = this.#credit.take(cost);
    if (this.#credit.waiting === 0) this.#extendDeadline(this.#now() - this.#waitingSince);
    if (bytes > 0 && !this.#isOver) this.#link?.send({ kind: "credit", bytes });
  }

  #extendDeadline(ms: number): void {
    this.#deadline = Math.min(this.#now() + fetchStallMs, this.#deadline + ms);
  }

  /** Closes the connection when the node missed its deadline, or when the connection is unused. */
  #watch(): void {
    this.#timer = this.#environment.context.clock.after(fetchStallMs / 2, () => {
      const now = this.#now();
      const isOwed = this.#requests.length > 0;
      if (this.#credit.waiting === 0) {
        if (isOwed && now >= this.#deadline) return this.#end(true);
        if (!isOwed && now - this.#lastMessageAt >= fetchIdleMs) return this.#end(false);
      }
      this.#watch();
    });
  }

  #now(): number {
    return this.#environment.context.clock.monotonic();
  }

  #closeForViolation(): void {
    this.#link?.close("protocol-violation");
  }

  #end(isFailure: boolean): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#timer?.cancel();
    this.#stop.abort();
    this.#link?.close();
    const requests = this.#requests;
    this.#requests = [];
    this.#onEnd(isFailure);
    for (const request of requests) if (request.kind !== "list") request.onEnd(false);
  }
}

function encoded(request: HistoryRequest): HistoryMessage {
  switch (request.kind) {
    case "list":
      return request.since === undefined
        ? { kind: "list" }
        : { kind: "list", since: request.since };
    case "fetch-initial-state":
      return { kind: "fetch-initial-state" };
    case "fetch": {
      const { producer, incarnation, from, to } = request;
      return {
        kind: "fetch",
        producer: encodeId(producer),
        incarnation: decodeHex(incarnation),
        from,
        to,
      };
    }
  }
}
