import type { PeerInfo, PeerPredicate } from "@mosaik/discovery";
import {
  backoffMs,
  decodeId,
  encodeHex,
  encodeId,
  type Logger,
  type PeerId,
  type Timer,
} from "@mosaik/primitives";
import { itemBytesMax, TrustedServers } from "@mosaik/streams/advanced";
import type { CloseReason, LinkListener } from "@mosaik/transport";
import { framesCost, ReceiveCredit } from "@mosaik/transport/advanced";
import {
  type NodeEnvironment,
  producerRunsMax,
  serverBackoff,
  serverStallMs,
  serverTimeoutFactorMax,
  staleServerMs,
  viewBytesPerMsMin,
  viewEntriesMax,
  viewWindowBytes,
  watchedKeysMax,
} from "../history/config.ts";
import { type Offset, type RunOffset, reaches } from "../history/position.ts";
import { type ViewLink, type ViewMessage, ViewProtocol } from "../history/wire.ts";
import type { ViewDefinition } from "./define-view.ts";
import { View } from "./view.ts";
import { decodeViewEntries, newEntries, type ViewState } from "./view-state.ts";

/** Options of {@link Views.read}. */
export interface ViewReadOptions {
  /**
   * Decides which nodes to read from, among those that match `allow.serve` of the definition.
   * Default: all of them.
   */
  readonly peers?: PeerPredicate;
}

/** A view that another node folds. */
export class RemoteView<Item, Value> extends View<Value> {
  protected override readonly kind = "read";
  protected override readonly lag = undefined;
  readonly #environment: NodeEnvironment;
  readonly #client: ViewClient<Value>;
  readonly #onClose: () => void;
  readonly #log: Logger;
  /** The server's latest state while it is older than the published one, and the timer that publishes it anyway. */
  #stale: { state: ViewState<Value>; readonly timer: Timer } | undefined;
  /** True if the next published state may differ in any entry. */
  #isResyncDue = true;
  #closed = false;

  constructor(
    environment: NodeEnvironment,
    definition: ViewDefinition<Item, Value>,
    { peers: servers = () => true }: ViewReadOptions,
    onClose: () => void,
  ) {
    super(definition);
    this.#environment = environment;
    this.#onClose = onClose;
    this.#log = environment.context.log.child(definition.name);
    this.#client = new ViewClient<Value>({
      environment,
      definition,
      servers,
      onState: (state, changed) => this.#take(state, changed),
    });
  }

  override async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    this.#onClose();
    this.#client.close();
    this.#stale?.timer.cancel();
    this.end();
  }

  /** Publishes a state. A state that is older than the current state is held back for a while. */
  #take(state: ViewState<Value>, changed: ReadonlySet<string> | "all"): void {
    if (reaches(state.version, this.version)) return this.#accept(state, changed);
    this.#isResyncDue = true;
    if (this.#stale !== undefined) {
      this.#stale.state = state;
      return;
    }
    // If the stream is quiet, the server sends nothing more, so only a timer can end the wait.
    const { clock } = this.#environment.context;
    const timer = clock.after(staleServerMs, () => this.#accept(stale.state, "all"));
    const stale = { state, timer };
    this.#stale = stale;
  }

  #accept(state: ViewState<Value>, changed: ReadonlySet<string> | "all"): void {
    this.#stale?.timer.cancel();
    this.#stale = undefined;
    this.#warnOfOmitted(state);
    this.publish(state, this.#isResyncDue ? "all" : changed);
    this.#isResyncDue = false;
    this.setReady();
  }

  #warnOfOmitted({ omitted = new Set() }: ViewState<Value>): void {
    const keys = [...omitted].filter((key) => !this.omitted.has(key));
    if (keys.length === 0) return;
    const message =
      "entries of the view are too large to be sent or cannot be encoded, so this node lacks them; view.omitted has their keys";
    this.#log.warn(message, { key: keys[0], entries: keys.length });
  }
}

/** Settings of a {@link ViewClient}. */
export interface ViewClientInit<Value> {
  readonly environment: NodeEnvironment;
  readonly definition: Pick<ViewDefinition<never, Value>, "id" | "name" | "codec" | "allow">;
  /** Chooses among the nodes that hold the right to serve the view. */
  readonly servers: PeerPredicate;
  /**
   * Called with each complete state. `changed`: the keys that differ from the previous state; `all` after a
   * change of servers, or if there are too many.
   */
  readonly onState: (state: ViewState<Value>, changed: ReadonlySet<string> | "all") => void;
}

/** Receives a view from one of the nodes that serve it, and from another one if that fails. */
export class ViewClient<Value> {
  readonly #init: ViewClientInit<Value>;
  readonly #log: Logger;
  readonly #trusted: TrustedServers;
  readonly #catalogListener: Disposable;
  readonly #rightsListener: Disposable | undefined;
  readonly #stop = new AbortController();
  #connection: ServerConnection<Value> | undefined;
  /** The last known catalog entry of the server at the other end of that connection. */
  #server: PeerInfo | undefined;
  #wasRefused = false;
  #retryTimer: Timer | undefined;
  #failures = 0;
  /**
   * The factor by which a server's timeout is extended. Some links are slow, and all of them may
   * be.
   */
  #timeoutFactor = 1;
  /** Servers that failed. They are tried after all others. */
  readonly #failed = new Set<PeerId>();

  constructor(init: ViewClientInit<Value>) {
    this.#init = init;
    const { discovery, context } = init.environment;
    const { name, allow } = init.definition;
    const log = context.log.child(name);
    const right = { grant: `serve:view:${name}`, rule: allow.serve, log } as const;
    const warning =
      "a node serves this view without the right to, so its state is not used: it needs to match allow.serve of the view, which defaults to allow.produce of the stream";
    this.#log = log;
    this.#trusted = new TrustedServers(context.gate, right, log, warning);
    this.#catalogListener = discovery.catalog.subscribe(() => this.#connect());
    this.#rightsListener = this.#trusted.onReview(() => this.#review());
    context.clock.soon(() => this.#connect());
  }

  close(): void {
    this.#catalogListener[Symbol.dispose]();
    this.#rightsListener?.[Symbol.dispose]();
    this.#retryTimer?.cancel();
    this.#stop.abort();
    this.#connection?.close();
  }

  /** Leaves a server that has lost its right, and connects to one that has gained it. */
  #review(): void {
    if (this.#connection !== undefined && this.#server !== undefined) {
      this.#server = this.#init.environment.discovery.info(this.#server.peer) ?? this.#server;
      if (this.#trusted.includes(this.#server)) return;
      this.#connection.close();
      this.#connection = undefined;
    }
    this.#connect();
  }

  #servers(): PeerId[] {
    const { environment, definition, servers } = this.#init;
    const { discovery } = environment;
    const found = discovery.catalog.value
      .offering("view.server", definition.id)
      .flatMap(({ peer }) => {
        const info = discovery.info(peer);
        return info !== undefined && servers(info) && this.#trusted.includes(info) ? [peer] : [];
      });
    return found.sort((a, b) => Number(this.#failed.has(a)) - Number(this.#failed.has(b)));
  }

  #connect(): void {
    if (this.#stop.signal.aborted) return;
    if (this.#connection !== undefined || this.#retryTimer !== undefined) return;
    const [peer] = this.#servers();
    if (peer === undefined) return;
    const factor = this.#timeoutFactor;
    this.#server = this.#init.environment.discovery.info(peer);
    this.#connection = new ServerConnection(this.#init, peer, factor, this.#stop.signal, (end) => {
      this.#connection = undefined;
      if (end.wasRefused) this.#warnOfRefusal(peer);
      if (end.hasDelivered) this.#failures = 0;
      if (end.wasSlow) this.#timeoutFactor = Math.min(2 * factor, serverTimeoutFactorMax);
      else if (end.hasDelivered) this.#timeoutFactor = 1;
      this.#failed.add(peer);
      if (this.#failed.size > 64) this.#failed.clear();
      this.#scheduleRetry();
    });
  }

  #warnOfRefusal(peer: PeerId): void {
    if (this.#wasRefused) return;
    this.#wasRefused = true;
    const message =
      "a node refuses to send this view: this node needs to match allow.read of the view, which defaults to allow.consume of the stream, and the `allow` option of that node";
    this.#log.warn(message, { peer });
  }

  #scheduleRetry(): void {
    if (this.#stop.signal.aborted) return;
    const { clock, random } = this.#init.environment.context;
    this.#retryTimer = clock.after(backoffMs(serverBackoff, ++this.#failures, random), () => {
      this.#retryTimer = undefined;
      this.#connect();
    });
  }
}

interface ConnectionEnd {
  /** True if the server sent a complete state. */
  readonly hasDelivered: boolean;
  /** True if the server sent data all the time, but took too long to complete a state. */
  readonly wasSlow: boolean;
  /** True if the server has closed the link because this reader lacks a right. */
  readonly wasRefused: boolean;
}

/** The connection to one server of a view. */
class ServerConnection<Value> implements LinkListener<ViewMessage> {
  readonly #init: ViewClientInit<Value>;
  readonly #timeoutFactor: number;
  readonly #onEnd: (end: ConnectionEnd) => void;
  readonly #credit = new ReceiveCredit(viewWindowBytes, itemBytesMax);
  readonly #entries = newEntries<Value>();
  readonly #omitted = new Set<string>();
  #changed: Set<string> | "all" = "all";
  #version = new Map<PeerId, Offset>();
  /** Where earlier runs were left, and the list that replaces it with the next version. */
  #left: readonly RunOffset[] = [];
  #nextLeft: RunOffset[] | undefined;
  #hasDelivered = false;
  #wasSlow = false;
  #isOver = false;
  #link: ViewLink | undefined;
  /** Time since which the server owes a complete state. */
  #owedSince: number | undefined;
  #timer: Timer | undefined;
  /** Largest number of entries so far, and their size. Sending entries again is not progress. */
  #most = { entries: 0, bytes: 0 };

  constructor(
    init: ViewClientInit<Value>,
    peer: PeerId,
    timeoutFactor: number,
    signal: AbortSignal,
    onEnd: (end: ConnectionEnd) => void,
  ) {
    this.#init = init;
    this.#timeoutFactor = timeoutFactor;
    this.#onEnd = onEnd;
    const { context, discovery } = init.environment;
    context.open(ViewProtocol, peer, { signal }).then(
      (link) => {
        if (this.#isOver) return link.close("cancelled");
        this.#link = link;
        link.listen(this);
        this.#startTimer();
        link.send({
          kind: "open",
          view: encodeId(init.definition.id),
          entry: discovery.signedEntry,
        });
      },
      () => this.closed(),
    );
  }

  close(): void {
    this.#isOver = true;
    this.#timer?.cancel();
    this.#link?.close();
  }

  data(frames: Uint8Array, count: number): void {
    const cost = framesCost(frames, count);
    const isAllowed = this.#credit.receive(cost);
    const entries = isAllowed
      ? decodeViewEntries(frames, count, this.#init.definition.codec)
      : undefined;
    if (entries === undefined) return this.#link?.close("protocol-violation");
    for (const { key, value, isOmitted } of entries) {
      if (isOmitted) this.#omitted.add(key);
      else this.#omitted.delete(key);
      if (value === undefined) this.#entries.delete(key);
      else this.#entries.set(key, value);
      if (this.#changed !== "all") this.#changed.add(key);
    }
    if (this.#entries.size + this.#omitted.size > viewEntriesMax)
      return this.#link?.close("too-large");
    if (this.#changed !== "all" && this.#changed.size > watchedKeysMax) this.#changed = "all";
    const more = Math.max(0, this.#entries.size - this.#most.entries);
    this.#most.entries += more;
    this.#most.bytes += (cost * more) / count;
    this.#startTimer();
    const bytes = this.#credit.take(cost);
    if (bytes > 0) this.#link?.send({ kind: "credit", bytes });
  }

  message(message: ViewMessage): void {
    if (message.kind !== "version" || this.#version.size > producersMax) {
      return this.#link?.close("protocol-violation");
    }
    if (message.isLeft) this.#nextLeft ??= [];
    if ((this.#nextLeft?.length ?? 0) > producerRunsMax)
      return this.#link?.close("protocol-violation");
    for (const { producer, incarnation, sequence } of message.offsets) {
      const offset = { incarnation: encodeHex(incarnation), sequence };
      const peer = decodeId<PeerId>(producer);
      if (message.isLeft) this.#nextLeft?.push({ producer: peer, ...offset });
      else this.#version.set(peer, offset);
    }
    if (message.more) return;
    this.#timer?.cancel();
    this.#owedSince = undefined;
    this.#left = this.#nextLeft ?? this.#left;
    this.#nextLeft = undefined;
    const state = {
      left: this.#left,
      entries: this.#entries.clone(),
      version: this.#version,
      missed: message.missed,
      omitted: new Set(this.#omitted),
    };
    const changed = this.#changed;
    this.#version = new Map();
    this.#changed = new Set();
    this.#hasDelivered = true;
    this.#init.onState(state, changed);
  }

  /**
   * Restarts the timer for data from the server. The time for the complete state is limited too: otherwise a
   * server could send a few entries now and then forever.
   */
  #startTimer(): void {
    const { clock } = this.#init.environment.context;
    const now = clock.monotonic();
    this.#owedSince ??= now;
    const totalMs = this.#timeoutFactor * (serverStallMs + this.#most.bytes / viewBytesPerMsMin);
    const leftMs = Math.max(0, this.#owedSince + totalMs - now);
    this.#timer?.cancel();
    this.#timer = clock.after(Math.min(serverStallMs, leftMs), () => {
      this.#wasSlow = leftMs < serverStallMs;
      this.#link?.close("timeout");
    });
  }

  closed(reason?: CloseReason): void {
    this.#timer?.cancel();
    if (this.#isOver) return;
    this.#isOver = true;
    const wasRefused = reason?.name === "not-allowed";
    this.#onEnd({ hasDelivered: this.#hasDelivered, wasSlow: this.#wasSlow, wasRefused });
  }
}

/** Largest number of producers in a version, which is also the limit of a stream's consumers. */
const producersMax = 65_536;
