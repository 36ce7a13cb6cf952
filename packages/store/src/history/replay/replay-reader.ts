import type { PeerPredicate } from "@mosaik/discovery";
import { backoffMs, OncePerTurn, type PeerId, type Timer } from "@mosaik/primitives";
import type { StreamIdentity } from "@mosaik/streams";
import type { KnownKeepers, RawConsumer, RawListener, RawSource } from "@mosaik/streams/advanced";
import { framesCost } from "@mosaik/transport/advanced";
import { type HistoryEnvironment, keeperCatchUpMs, producersPollMs } from "../config.ts";
import { type Frames, withoutFirst } from "../frames.ts";
import type { Offset, Position } from "../position.ts";
import type { RetainedRun } from "../retention/retained-blocks.ts";
import { HistoryClients, type HistoryRequest } from "./history-client.ts";
import { type Gap, type NextAction, type Patience, ProducerCursor } from "./producer-cursor.ts";
import type { ItemOrigin } from "./replay-inbox.ts";
import type { StartPosition } from "./start-position.ts";

/** Receives the items of a stream and its history in order. Must not throw. */
interface ReplayListener {
  /** `atMs`: when the items were first retained; the current time for live ones. */
  onItems(origin: ItemOrigin, batch: Frames, from: "live" | "history", atMs: number): void;
  /** `haveAllAnswered`: no known history has stayed silent about the gap. */
  onGap(producer: PeerId, gap: Gap, haveAllAnswered: boolean): void;
  /** {@link ReplayReader.isLive} may have changed. */
  onLiveChanged(): void;
  /** Called when a live subscription has started or ended. */
  onSubscribed?(source: RawSource): void;
  onUnsubscribed?(source: RawSource): void;
  /** Called when {@link ReplayReader.keepers} may have changed. */
  onKeepers?(): void;
}

/** Settings of a {@link ReplayReader}. */
export interface ReplayReaderInit {
  readonly environment: HistoryEnvironment;
  readonly definition: StreamIdentity;
  /** Earlier versions of the items that are wanted too. */
  readonly alsoReads: readonly number[];
  readonly start: (producer: PeerId) => StartPosition;
  /** Producers to read; `undefined` for all, including those that left the catalog. */
  readonly producers: PeerPredicate | undefined;
  /** Nodes whose history is used; `undefined` for all. */
  readonly servers: PeerPredicate | undefined;
  /** True to read this node's own items. */
  readonly own: boolean;
  /** True to use this node's own history. */
  readonly readsOwnHistory: boolean;
  /**
   * Set to read only retained items, without subscribing to producers. No item is reported missing before the
   * `expectedServers` have answered, even those that are not in the catalog, or `gapTimeoutMs` has passed.
   */
  readonly historyOnly?: { readonly expectedServers: Iterable<PeerId> };
  readonly sinceMs: number | undefined;
  readonly gapTimeoutMs: number;
  /** How long to wait for a keeper that is away or silent, in milliseconds. Default: 0. */
  readonly keeperReturnMs?: number;
  readonly patience?: Patience;
  readonly subscribesFirst: boolean;
  /** True if the listener syncs the items to a disk and confirms that to producers that ask for it. */
  readonly keeps?: boolean;
  /** With `keeps`: the size of the largest item that the listener stores, in bytes. */
  readonly keptItemBytesMax?: number;
  readonly windowBytes: number;
  readonly listener: ReplayListener;
}

interface CursorState {
  readonly cursor: ProducerCursor<RawSource>;
  /** Runs at the end of an idle period. */
  timer: Timer | undefined;
  /** Latest values of the cursor, to notice changes. */
  wantsLive: boolean;
  isLive: boolean;
  /** True while the cursor's actions are executed. */
  isAdvancing: boolean;
}

/** Reads all producers of a stream, first from history and then live. */
export class ReplayReader implements RawListener {
  readonly #init: ReplayReaderInit;
  readonly #histories: HistoryClients;
  readonly #cursors = new Map<PeerId, CursorState>();
  readonly #consumer: RawConsumer | undefined;
  readonly #catalogListener: Disposable;
  readonly #rightsListener: Disposable | undefined;
  /** One review for all changes in a turn of the event loop. */
  readonly #nextReview: OncePerTurn;
  #pollTimer: Timer | undefined;
  /** The call of {@link whenArrived} that waits. */
  #arrival: { readonly producer: PeerId; readonly offset: Offset; resolve(): void } | undefined;
  #closed = false;

  constructor(init: ReplayReaderInit) {
    this.#nextReview = new OncePerTurn(init.environment.context.clock, () => this.#review());
    this.#init = init;
    const { environment, definition, alsoReads, servers, readsOwnHistory, windowBytes, sinceMs } =
      init;
    const { context, discovery, streams } = environment;
    this.#histories = new HistoryClients({
      environment,
      definition,
      alsoReads,
      servers,
      own: readsOwnHistory,
      expected: init.historyOnly?.expectedServers ?? [],
      windowBytes,
      sinceMs,
      onChange: () => {
        init.listener.onKeepers?.();
        this.#holdingsChanged();
      },
    });
    if (this.#histories.review()) this.#histories.list();
    // If a producer has thousands of offers, this asks it about this offer before the answer is
    // needed.
    discovery.catalog.value.offering("stream.initial-state", definition.id);
    this.#consumer = init.historyOnly
      ? undefined
      : streams.consumeRaw(definition, {
          listener: this,
          own: init.own,
          keeps: init.keeps === true,
          keptItemBytesMax: init.keptItemBytesMax,
          alsoReads,
          tuning: { windowBytes },
          latestRun: (producer) =>
            this.#cursorOf(producer).cursor.latestRun(this.#histories.holdings),
          peers: (info) =>
            (init.producers === undefined || init.producers(info) === true) &&
            this.#cursorOf(info.peer).cursor.wantsLive &&
            !this.#closed,
        });
    this.#catalogListener = discovery.catalog.subscribe(() => this.#nextReview.schedule());
    this.#rightsListener = this.#histories.onReview(() => this.#nextReview.schedule());
    // `peers` was called for all producers in the catalog that may produce, so each one has a cursor now.
    context.clock.soon(() => this.#advanceAll());
    PLANTED: if (globalThis.plantedBug === "closed-producer") return;
    this.#pollLater(1);
  }

  /** The offset of the next item of each producer. */
  get position(): Position {
    const position = new Map<PeerId, Offset>();
    for (const [producer, { cursor }] of this.#cursors) {
      if (cursor.next !== undefined) position.set(producer, cursor.next);
    }
    return position;
  }

  /** The keepers that have answered, or that producers and histories have named. */
  get keepers(): KnownKeepers {
    return this.#histories.holdings.keepers;
  }

  /** Number of items that are known to have been sent and were not delivered. */
  get lag(): number {
    const { holdings } = this.#histories;
    return [...this.#cursors.values()].reduce((sum, { cursor }) => sum + cursor.lag(holdings), 0);
  }

  /** True if there are producers and all known items of each were delivered. */
  get isLive(): boolean {
    const producers = this.#consumer?.producers ?? [];
    return producers.length > 0 && producers.every(({ peer }) => this.#cursors.get(peer)?.isLive);
  }

  /**
   * Resolves when the live items of a producer before an offset have arrived, or its subscription has ended. Only one
   * call may wait at a time.
   */
  whenArrived(producer: PeerId, offset: Offset): Promise<void> {
    return new Promise((resolve) => {
      const cursor = this.#cursors.get(producer)?.cursor;
      if (this.#closed || !cursor?.wantsLive || cursor.hasLiveUpTo(offset)) resolve();
      else this.#arrival = { producer, offset, resolve };
    });
  }

  /**
   * Delivers the live items that wait for earlier ones, just before the reader is closed. The listener may get items
   * that it already has, and is not told of the gaps between them.
   */
  deliverHeld(): void {
    for (const { cursor } of this.#cursors.values()) {
      for (const batch of cursor.takeHeld()) this.#deliver({ do: "deliver", batch, skip: 0 });
    }
  }

  /** Takes what the history of this node has now, without asking it over a link. */
  reportOwn(runs: readonly RetainedRun[]): void {
    if (this.#closed) return;
    this.#histories.holdings.report(this.#init.environment.context.peer, this.#now(), runs);
    this.#holdingsChanged();
  }

  /**
   * Checks again which nodes retain the stream. This happens automatically when the catalog
   * changes.
   */
  review(): void {
    // A keeper that is expected from now on must count before the next gap is reported.
    if (!this.#closed && this.#histories.review()) this.#histories.list();
    this.#nextReview.schedule();
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#pollTimer?.cancel();
    this.#catalogListener[Symbol.dispose]();
    this.#rightsListener?.[Symbol.dispose]();
    for (const { timer } of this.#cursors.values()) timer?.cancel();
    this.#histories.close();
    this.#consumer?.close();
  }

  onSubscribed(source: RawSource, sequence: number): void {
    const state = this.#cursorOf(source.peer);
    this.#histories.learnKeepers(source.keepers ?? [], "producer");
    this.#init.listener.onKeepers?.();
    this.#init.listener.onSubscribed?.(source);
    state.cursor.onSubscribed(source.incarnation, sequence, source.isKept);
    this.#advance(state);
    this.#checkArrival(state);
  }

  onBatch(source: RawSource, frames: Uint8Array, items: number, sequence: number): void {
    const state = this.#cursorOf(source.peer);
    const { incarnation, version } = source;
    state.cursor.onBatch({ source, incarnation, sequence, frames, items, version });
    this.#advance(state);
    this.#checkArrival(state);
  }

  onGap(): void {
    // The sequence number of the next batch reveals a gap. If no batch follows, a history may still
    // have the items.
  }

  onUnsubscribed(source: RawSource): void {
    const state = this.#cursorOf(source.peer);
    this.#init.listener.onUnsubscribed?.(source);
    state.cursor.onUnsubscribed();
    this.#advance(state);
    if (this.#arrival?.producer === source.peer) this.#arrival.resolve();
    // The consumer still lists the producer at this moment. Once it is gone, the reader may be live again.
    this.#nextReview.schedule();
  }

  #checkArrival({ cursor }: CursorState): void {
    const arrival = this.#arrival;
    if (arrival?.producer === cursor.producer && cursor.hasLiveUpTo(arrival.offset))
      arrival.resolve();
  }

  #cursorOf(producer: PeerId): CursorState {
    const known = this.#cursors.get(producer);
    if (known !== undefined) return known;
    const { gapTimeoutMs, patience, subscribesFirst, start } = this.#init;
    const cursor = new ProducerCursor<RawSource>({
      producer,
      start: start(producer),
      gapTimeoutMs,
      patience,
      keeperReturnMs: this.#init.keeperReturnMs ?? 0,
      catchUpMs: this.#init.historyOnly ? Math.min(gapTimeoutMs, keeperCatchUpMs) : 0,
      subscribesFirst,
      now: this.#now(),
    });
    const { wantsLive } = cursor;
    const state = { cursor, timer: undefined, wantsLive, isLive: false, isAdvancing: false };
    this.#cursors.set(producer, state);
    return state;
  }

  #review(): void {
    if (this.#closed) return;
    if (this.#histories.review()) this.#histories.list();
    this.#consumer?.review();
    this.#advanceAll();
    this.#init.listener.onLiveChanged();
  }

  /** Asks the histories from time to time, because no cursor asks for a producer that is still unknown. */
  #pollLater(attempt: number): void {
    // Without subscriptions, this is the only way to learn of a new producer that only other nodes retain.
    const ms = backoffMs(producersPollMs, this.#init.historyOnly ? 1 : attempt, "no-jitter");
    this.#pollTimer = this.#init.environment.context.clock.after(ms, () => {
      this.#histories.list();
      this.#pollLater(attempt + 1);
    });
  }

  /** True if the items of a producer are to be read, whether or not it still produces the stream. */
  #isWanted(producer: PeerId): boolean {
    const { environment, own, producers } = this.#init;
    const { context, discovery } = environment;
    const isOwn = producer === context.peer;
    if (isOwn && !own) return false;
    if (producers === undefined) return true;
    const info = isOwn ? { ...discovery.catalog.value.me, rttMs: 0 } : discovery.info(producer);
    return info !== undefined && producers(info) === true;
  }

  #holdingsChanged(): void {
    for (const producer of this.#histories.holdings.producers) {
      if (!this.#cursors.has(producer) && this.#isWanted(producer)) this.#cursorOf(producer);
    }
    for (const { cursor } of this.#cursors.values()) {
      for (const gap of cursor.lateItems(this.#histories.holdings)) {
        this.#init.listener.onGap(cursor.producer, gap, true);
      }
    }
    this.#advanceAll();
  }

  #advanceAll(): void {
    for (const state of this.#cursors.values()) this.#advance(state);
  }

  /** Executes a cursor's actions until it is idle. */
  #advance(state: CursorState): void {
    if (state.isAdvancing || this.#closed) return; // the running call continues
    state.isAdvancing = true;
    state.timer?.cancel();
    for (;;) {
      const action = state.cursor.nextAction(this.#now(), this.#histories.holdings);
      if (action.do === "idle") {
        this.#wait(state, action.until);
        break;
      }
      this.#execute(state, action);
    }
    state.isAdvancing = false;
    const { wantsLive, isLive } = state.cursor;
    if (wantsLive !== state.wantsLive) {
      state.wantsLive = wantsLive;
      this.#nextReview.schedule();
    }
    if (isLive !== state.isLive) {
      state.isLive = isLive;
      this.#init.listener.onLiveChanged();
    }
  }

  #wait(state: CursorState, until: number): void {
    if (until === Number.POSITIVE_INFINITY) return;
    const { clock } = this.#init.environment.context;
    const ms = Math.max(1, until - clock.monotonic());
    state.timer = clock.after(ms, () => this.#advance(state));
  }

  #execute(state: CursorState, action: Exclude<NextAction<RawSource>, { do: "idle" }>): void {
    switch (action.do) {
      case "deliver":
        return this.#deliver(action);
      case "gap": {
        const { incarnation, from, to, reason, haveAllAnswered } = action;
        const { producer } = state.cursor;
        return this.#init.listener.onGap(
          producer,
          { incarnation, from, to, reason },
          haveAllAnswered,
        );
      }
      case "fetch":
        return this.#fetch(state, action);
      case "list":
        return this.#histories.list();
      case "fetch-initial-state":
        return this.#fetchInitialState(state);
    }
  }

  #deliver({ batch, skip }: NextAction<RawSource> & { do: "deliver" }): void {
    const { source, incarnation, sequence } = batch;
    const rest = withoutFirst(batch, skip);
    const skippedBytes = batch.frames.byteLength - rest.frames.byteLength;
    if (skip > 0) source.acknowledge(framesCost(batch.frames.subarray(0, skippedBytes), skip));
    if (rest.items === 0) return;
    const origin = {
      producer: source.peer,
      incarnation,
      sequence: sequence + skip,
      acknowledge: (cost: number) => source.acknowledge(cost),
    };
    this.#init.listener.onItems(origin, rest, "live", this.#init.environment.context.clock.now());
  }

  #fetch(state: CursorState, action: NextAction<RawSource> & { do: "fetch" }): void {
    const { cursor } = state;
    const { producer } = cursor;
    const { peer, incarnation, from, to } = action;
    const isSent = this.#histories.request(peer, {
      kind: "fetch",
      producer,
      incarnation,
      from,
      to,
      onItems: (batch, atMs, acknowledge) => {
        const sequence = cursor.next?.sequence ?? 0;
        if (!cursor.onFetched(batch.items)) return false;
        const origin = { producer, incarnation, sequence, acknowledge };
        this.#init.listener.onItems(origin, batch, "history", atMs);
        return true;
      },
      onGap: (end) => {
        const isValid = cursor.onMissing(end);
        if (isValid) this.#advance(state);
        return isValid;
      },
      onEnd: () => {
        const progress = cursor.onFetchEnded();
        this.#advance(state);
        return progress;
      },
    });
    if (isSent) return;
    this.#histories.holdings.fail(peer);
    cursor.onFetchEnded();
  }

  #fetchInitialState(state: CursorState): void {
    const { cursor } = state;
    const { producer } = cursor;
    const isAccepted =
      this.#offersInitialState(producer) && this.#histories.acceptsInitialState(producer);
    if (isAccepted instanceof Promise) {
      void isAccepted.then(() => {
        if (this.#closed) return;
        this.#fetchInitialState(state);
        this.#advance(state);
      });
      return;
    }
    if (!isAccepted) return cursor.onInitialStateFailed(false);
    const request = this.#initialStateRequest(producer, (place) => {
      if (place === undefined) cursor.onInitialStateFailed(true);
      else cursor.onInitialState(place);
      this.#advance(state);
    });
    if (!this.#histories.request(producer, request)) cursor.onInitialStateFailed(true);
  }

  #offersInitialState(producer: PeerId): boolean {
    const { definition, environment } = this.#init;
    const { context, discovery } = environment;
    const catalog = discovery.catalog.value;
    const kind = "stream.initial-state";
    if (producer === context.peer) return catalog.me.offers.get(kind)?.has(definition.id) === true;
    return catalog.offering(kind, definition.id).some(({ peer }) => peer === producer);
  }

  /** `done` gets the offset before which the initial state replaces all items, if it arrived completely. */
  #initialStateRequest(
    producer: PeerId,
    done: (place: Offset | undefined) => void,
  ): HistoryRequest {
    const { listener, environment } = this.#init;
    let place: Offset | undefined;
    let sequence = 0;
    return {
      kind: "fetch-initial-state",
      onStart: (start) => {
        place = start;
      },
      onItems: (batch, _, acknowledge) => {
        const origin = { producer, incarnation: undefined, sequence, acknowledge };
        listener.onItems(origin, batch, "history", environment.context.clock.now());
        sequence += batch.items;
        return true;
      },
      onEnd: (isComplete) => {
        done(isComplete ? place : undefined);
        return "all";
      },
    };
  }

  #now(): number {
    return this.#init.environment.context.clock.monotonic();
  }
}
