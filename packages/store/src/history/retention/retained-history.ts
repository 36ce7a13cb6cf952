import type { PeerPredicate, PeerRule } from "@mosaik/discovery";
import {
  type Condition,
  checkOptions,
  condition,
  encodeId,
  OncePerTurn,
  type OptionNames,
  type PeerId,
  type Watch,
  WatchSource,
  waitAtMost,
  waitOptions,
} from "@mosaik/primitives";
import type { StreamIdentity } from "@mosaik/streams";
import {
  isDefinition,
  type NamedKeeper,
  namedKeepersMax,
  type RawSource,
} from "@mosaik/streams/advanced";
import { frameHeaderBytes, framesCost } from "@mosaik/transport/advanced";
import {
  groupLimits,
  type HistoryEnvironment,
  ownItemsWaitMs,
  producerRunsMax,
  reportedProducersMax,
  retainDefaults,
  retainGapTimeoutMs,
  retainPatience,
  retainWindowBytes,
} from "../config.ts";
import { GroupKeeper } from "../consumer-groups/group-keeper.ts";
import type { GroupPositions } from "../consumer-groups/group-positions.ts";
import { historyMetrics, type RetainedStream } from "../diagnostics.ts";
import type { VersionedFrames } from "../frames.ts";
import type { PeersByRole } from "../peers.ts";
import { type Position, type RunOffset, reaches } from "../position.ts";
import type { ItemOrigin } from "../replay/replay-inbox.ts";
import { ReplayReader } from "../replay/replay-reader.ts";
import type { StartPosition } from "../replay/start-position.ts";
import type { BlockLog, BlockStorage } from "./block-storage.ts";
import type { HistoryServer, Serving } from "./history-server.ts";
import type { HistoryLimits, RetainedRun } from "./retained-blocks.ts";
import { StoredHistory } from "./stored-history.ts";

/** Options of {@link History.retain}. When a history reaches a limit, it drops its oldest items. */
export interface RetainOptions {
  /**
   * The peers whose items are retained. `"own"` retains only this node's items. A single function
   * must accept both the producers and the nodes that missing items are copied from. Use
   * `{ produce, serve }` to choose them separately. Default: all peers, including this node.
   */
  readonly peers?: "own" | PeerPredicate | PeersByRole;
  /** The maximum number of items. Default: 1,000,000. */
  readonly items?: number;
  /**
   * The maximum size in bytes, which counts the encoded items plus 4 bytes per item. A single item
   * that exceeds this limit is neither retained nor confirmed. Default: 64 MiB.
   */
  readonly bytes?: number;
  /**
   * The maximum age of an item, in milliseconds since a node first retained it. An item is dropped
   * at most two seconds after it expires, and is also deleted from the storage. Default: no limit.
   */
  readonly ageMs?: number;
  /**
   * Where to keep the history, such as `blockFiles("./history")` or `"memory"`. Default: on disk if
   * the node was created with a `dir`, and in memory otherwise.
   */
  readonly storage?: BlockStorage | "memory";
  /**
   * Decides which peers may read the history, in addition to `allow.consume` of the definition.
   * Default: all peers.
   */
  readonly allow?: PeerRule;
  /** Advanced settings. */
  readonly tuning?: {
    /**
     * How long consumer groups wait for an absent keeper that may have items that this keeper
     * lacks, in milliseconds. **After that, items that only the absent keeper has are lost for the
     * groups.** Default: 10 minutes.
     */
    readonly absentKeeperMs?: number;
  };
}

export const retainOptions: OptionNames<RetainOptions> = {
  items: true,
  bytes: true,
  ageMs: true,
  storage: true,
  allow: true,
  peers: true,
  tuning: true,
};

/** The state and size of a {@link RetainedHistory}. */
export interface HistoryStatus {
  /**
   * `"failed"` means that the storage has failed, so the history no longer retains items. The cause
   * is in `error`.
   */
  readonly state: "retaining" | "failed" | "closed";
  /** The number of retained items. */
  readonly items: number;
  /** The size of the retained items in bytes, including 4 bytes per item. */
  readonly bytes: number;
  /**
   * The number of items that are synced to the storage, and so survive a crash or a power failure.
   * **The other items are lost in a crash.** A new item is synced within 100 ms plus the time that
   * the disk needs. Always 0 if `durability` is `"memory"`.
   */
  readonly durableItems: number;
  /**
   * With `"memory"`, all items are lost when the process ends. With `"fsync"`, the items that
   * `durableItems` counts survive.
   */
  readonly durability: "memory" | "fsync";
  /** The number of blocks that were found damaged on disk. They are never sent to readers. */
  readonly damagedBlocks: number;
  /**
   * The other nodes that are known to keep the stream on a disk, whether or not they are running. Consumer groups and
   * replays wait only for keepers that are known.
   */
  readonly otherKeepers: readonly PeerId[];
  /**
   * The durable consumer groups that this node hands out items to, or has done so in the last ten
   * minutes.
   */
  readonly groups: readonly string[];
  /** The error if the state is `failed`. */
  readonly error: unknown;
}

/**
 * The history of a stream on one node, created by {@link History.retain}. It is announced in the
 * catalog and serves readers on other nodes.
 */
export class RetainedHistory {
  /** The stream whose items are retained. */
  readonly stream: StreamIdentity;
  readonly #environment: HistoryEnvironment;
  readonly #history: StoredHistory;
  readonly #reader: ReplayReader;
  readonly #groups: GroupKeeper;
  readonly #positions: GroupPositions;
  readonly #offer: Serving;
  readonly #status: WatchSource<HistoryStatus>;
  readonly #position = new WatchSource<Position>(new Map());
  readonly #onClose: () => void;
  readonly #isDurable: boolean;
  /**
   * The subscriptions to producers that wait for confirmations, each with the end of the range that
   * was last confirmed.
   */
  readonly #confirming = new Map<PeerId, { readonly source: RawSource; to: number }>();
  /** The ends of runs without `confirm`, until their producers start again. See {@link #unsubscribed}. */
  readonly #lastEnds = new Map<PeerId, RunOffset>();
  /** The number of damaged blocks that were counted. */
  #damagedCounted = 0;
  #problem: Disposable | undefined;
  /** One status update for all changes in a turn of the event loop. */
  readonly #nextUpdate: OncePerTurn;
  #closing: Promise<void> | undefined;

  /** `onClose` is called when closing starts. */
  constructor(
    environment: HistoryEnvironment,
    server: HistoryServer,
    stream: StreamIdentity,
    options: Omit<RetainOptions, "storage" | "peers"> & {
      readonly peers: PeersByRole;
      readonly storage: BlockStorage | undefined;
      readonly log: BlockLog | undefined;
      readonly positions: GroupPositions;
    },
    onClose: () => void,
  ) {
    this.#nextUpdate = new OncePerTurn(environment.context.clock, () => {
      this.#countDamaged();
      const others = {
        otherKeepers: [...this.#positions.durableKeepers],
        groups: this.#groups.groups,
      };
      this.#status.set({ ...this.#status.value, ...this.#figures(), ...others });
      this.#position.set(this.position);
      if (this.#groups.hasGroups) this.#groups.onRetained(this.#history.runs());
    });
    const { context } = environment;
    const limits = parseLimits(options);
    this.stream = stream;
    this.#environment = environment;
    this.#onClose = onClose;
    this.#positions = options.positions;
    this.#isDurable = options.storage?.durable === true;
    this.#history = new StoredHistory({
      limits,
      log: options.log,
      clock: context.clock,
      logger: context.log.child(stream.name),
      onChange: () => this.#nextUpdate.schedule(),
      reached: () => this.#reader.position,
      onSynced: () => this.#confirm(),
      onFailure: (error) => this.#fail(error),
      onUnreadable: () => this.#offer[Symbol.dispose](),
    });
    this.#status = new WatchSource<HistoryStatus>({
      ...this.#figures(),
      state: "retaining",
      durability: this.#isDurable ? "fsync" : "memory",
      otherKeepers: [...options.positions.durableKeepers],
      groups: [],
      error: undefined,
    });
    const retained = this.#history.blocks.ends;
    const first = backfillStart(options, context.clock.now());
    this.#reader = new ReplayReader({
      environment,
      definition: stream,
      alsoReads: isDefinition(stream) ? [...stream.previous.keys()] : [], // readers convert them
      start: (producer) => {
        const offset = retained.get(producer);
        return offset === undefined ? first : { kind: "at", offset };
      },
      producers: options.peers.produce,
      own: true,
      servers: options.peers.serve,
      readsOwnHistory: false,
      sinceMs: first.kind === "since" ? first.sinceMs : undefined,
      gapTimeoutMs: retainGapTimeoutMs,
      patience: retainPatience,
      subscribesFirst: true,
      keeps: this.#isDurable,
      ...(this.#isDurable && { keptItemBytesMax: largestItemBytes(limits) }),
      windowBytes: retainWindowBytes,
      listener: {
        onItems: (origin, batch, _, atMs) =>
          this.#retain(origin, { ...batch, version: batch.version ?? stream.version }, atMs),
        onGap: () => this.#nextUpdate.schedule(),
        onLiveChanged: () => {},
        onSubscribed: (source) => this.#subscribed(source),
        onUnsubscribed: (source) => this.#unsubscribed(source),
        onKeepers: () => this.#groups.learn(this.#reader.keepers.at(context.clock.monotonic())),
      },
    });
    const { positions, allow, peers, tuning } = options;
    for (const peer of positions.durableKeepers)
      this.#reader.keepers.see(peer, context.clock.monotonic());
    const servers = peers.serve;
    const absentKeeperMs = tuning?.absentKeeperMs ?? groupLimits.absentKeeperMs;
    const keeper = { environment, definition: stream, positions, servers, absentKeeperMs };
    this.#groups = new GroupKeeper(keeper, allow, () => this.#nextUpdate.schedule());
    const keepers = (): NamedKeeper[] => this.#namedKeepers();
    this.#offer = server.serveHistory(stream, this.#history, positions, keepers, allow);
    this.#countDamaged();
  }

  /**
   * The state and size of the history. Read `status.value`, or subscribe to its changes.
   *
   * @example
   * ```ts
   * const sales = await node.history.retain(Sales);
   * sales.status.subscribe(({ state, error }) => {
   *   if (state === "failed") console.error("sales are no longer retained", error);
   * });
   * ```
   */
  get status(): Watch<HistoryStatus> {
    return this.#status;
  }

  /** The offset of the next item that the history expects from each producer. */
  get position(): Position {
    return new Map([...this.#history.blocks.ends, ...this.#reader.position]);
  }

  /**
   * Conditions that you can await. Awaiting a condition rejects with the reason of `signal` if that
   * aborts.
   */
  get when(): {
    /** Met when every item before a position is retained or known to be lost. */
    reaches(position: Position, options?: { readonly signal?: AbortSignal }): Condition;
  } {
    return {
      reaches: (wanted, options) => {
        checkOptions("when.reaches()", options, waitOptions);
        return condition(this.#position, () => reaches(this.position, wanted), options);
      },
    };
  }

  /**
   * Waits until all items that this history has received so far are synced to its storage. It does
   * not wait for items that are still on their way from a producer: use `when.reaches()` for that.
   *
   * @throws `STORAGE_FAILED` if the storage has failed.
   * @example
   * ```ts
   * const sales = await node.history.retain(Sales);
   * const producer = node.streams.produce(Sales);
   * await producer.send({ city: "Bonn", amount: 30 });
   *
   * await sales.when.reaches(new Map([[node.peer, producer.position]]));
   * await sales.flush();
   * ```
   */
  flush(): Promise<void> {
    return this.#history.flush();
  }

  /**
   * Stops retaining and serving the stream. The history first stores the items that it has received
   * and the items that its own node has sent. Stored items stay on disk. It is safe to call more
   * than once.
   */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  /** Calls {@link close} at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Returns the state of the history for diagnostics. */
  describe(): RetainedStream {
    const { state, durability } = this.#status.value;
    const latest = new Map<PeerId, RetainedRun>();
    for (const run of this.#history.blocks.runs()) {
      const known = latest.get(run.producer);
      if (known === undefined || known.incarnation < run.incarnation) latest.set(run.producer, run);
    }
    const reported = [...latest].slice(0, reportedProducersMax);
    return {
      ...this.#figures(),
      stream: this.stream.name,
      state,
      durability,
      producers: latest.size,
      runs: Object.fromEntries(reported.map(([peer, { producer: _, ...run }]) => [peer, run])),
    };
  }

  #retain(origin: ItemOrigin, batch: VersionedFrames, atMs: number): void {
    const { producer, incarnation, sequence } = origin;
    if (incarnation === undefined) return;
    this.#history.append(producer, { incarnation, sequence }, batch, atMs);
    PLANTED: if (globalThis.plantedBug === "confirmed-early")
      this.#confirming.get(producer)?.source.confirm?.({ from: 0, to: sequence + batch.items });
    if (this.#confirming.has(producer)) this.#history.syncSoon();
    const cost = framesCost(batch.frames, batch.items);
    this.#history.whenWritten(() => origin.acknowledge(cost));
  }

  /** The keepers that readers are told of. */
  #namedKeepers(): NamedKeeper[] {
    const { clock, peer } = this.#environment.context;
    const own = this.#isDurable ? [{ peer: encodeId(peer), awayMs: 0 }] : [];
    return [...own, ...this.#reader.keepers.named(clock.monotonic())].slice(0, namedKeepersMax);
  }

  /** Records the clean end of a run, so that consumer groups get no gap when the producer starts again. */
  #unsubscribed({ peer: producer, incarnation, endedAt, isKept }: RawSource): void {
    this.#confirming.delete(producer);
    if (endedAt === undefined || this.#closing !== undefined) return; // the positions may be closed
    const end = { producer, incarnation, sequence: endedAt };
    if (isKept) return this.#positions.addEnd(end);
    // Without `confirm`, a whole run can come and go while this node is down. So the end counts only if this history
    // is still running when the next run begins.
    this.#lastEnds.set(producer, end);
    const [oldest = producer] = this.#lastEnds.keys();
    if (this.#lastEnds.size > producerRunsMax) this.#lastEnds.delete(oldest);
  }

  #subscribed(source: RawSource): void {
    const lastEnd = this.#lastEnds.get(source.peer);
    if (this.#lastEnds.delete(source.peer) && lastEnd) this.#positions.addEnd(lastEnd);
    this.#history.expect(source.peer);
    if (source.confirm === undefined) return;
    this.#confirming.set(source.peer, { source, to: 0 });
    this.#confirm(); // the confirmations of an earlier subscription no longer count
  }

  /** Tells the producers that wait for it which of their items are synced. */
  #confirm(): void {
    for (const [producer, told] of this.#confirming) {
      const stored = this.#history.blocks.storedRange(producer, told.source.incarnation);
      if (stored.to <= Math.max(told.to, stored.from)) continue;
      told.to = stored.to;
      told.source.confirm?.(stored);
    }
  }

  #countDamaged(): void {
    const { damaged } = this.#history;
    const { meter } = this.#environment.context;
    meter.counter(historyMetrics.storageErrors, "corrupt").add(damaged - this.#damagedCounted);
    this.#damagedCounted = damaged;
  }

  #figures(): Pick<HistoryStatus, "items" | "durableItems" | "bytes" | "damagedBlocks"> {
    const { blocks, damaged } = this.#history;
    const durableItems = this.#isDurable ? blocks.storedItems : 0;
    return { items: blocks.items, durableItems, bytes: blocks.bytes, damagedBlocks: damaged };
  }

  #fail(error: unknown): void {
    const { log, meter, diagnostics } = this.#environment.context;
    meter.counter(historyMetrics.storageErrors, "io").add();
    const data = { stream: this.stream.name, error };
    const message =
      "the storage failed, so the history of a stream is no longer retained: make space on the disk or check it, then retain the stream again";
    log.error(message, data);
    this.#problem = diagnostics.addProblem("history.failed", message, data);
    this.#status.set({ ...this.#status.value, state: "failed", error });
    for (const { source } of this.#confirming.values()) source.confirm?.("failed");
    this.#reader.close();
    void this.#groups.close();
    // It still answers the other keepers, which remember it. Otherwise their consumer groups would have to wait.
    this.#offer.stopAnnouncing();
  }

  /** A node closes its histories before its producers, whose last items may still be on their way here. */
  async #receiveOwnItems(): Promise<void> {
    const { context, streams } = this.#environment;
    const producer = streams.producerOf(this.stream);
    if (!producer?.consumers.some(({ peer }) => peer === context.peer)) return;
    const arrived = this.#reader.whenArrived(context.peer, producer.position);
    await waitAtMost(context.clock, context.lifecycle.limitMs(ownItemsWaitMs), arrived);
  }

  /**
   * A node closes its histories before its producers, so a history never sees the end of its own node's run. With
   * `confirm` it need not: a later item is either stored by another keeper, or its `send()` rejects.
   */
  #endOwnRun(): void {
    const { context, streams } = this.#environment;
    const position = streams.producerOf(this.stream)?.position;
    if (position === undefined || !this.#confirming.has(context.peer)) return;
    this.#positions.addEnd({ producer: context.peer, ...position });
  }

  async #close(): Promise<void> {
    if (this.#status.value.state === "retaining") this.#endOwnRun();
    const closingGroups = this.#groups.close();
    // Other keepers get the last positions over the links that end with the offer.
    if (this.#groups.hasGroups) await closingGroups;
    this.#offer[Symbol.dispose]();
    this.#onClose();
    await Promise.all([this.#receiveOwnItems(), closingGroups]);
    this.#reader.deliverHeld();
    await this.#history.close();
    this.#reader.close();
    this.#problem?.[Symbol.dispose]();
    const { state } = this.#status.value;
    const last = state === "failed" ? state : "closed";
    this.#status.set({ ...this.#status.value, ...this.#figures(), state: last });
    this.#status.close();
    this.#position.close();
  }
}

/**
 * The limits in options, or their defaults.
 *
 * @throws `RangeError` if a limit is out of range.
 */
export function parseLimits(options: Partial<HistoryLimits>): HistoryLimits {
  const { items, bytes, ageMs } = { ...retainDefaults, ...options };
  for (const [name, value] of Object.entries({ items, bytes, ageMs })) {
    if (!(value >= 1)) throw new RangeError(`${name} must be a number of at least 1, got ${value}`);
  }
  return { items, bytes, ageMs };
}

/** The size of the largest item that fits into a history, as an integer that a message can carry. */
function largestItemBytes({ bytes }: HistoryLimits): number {
  return Math.max(0, Math.min(Math.floor(bytes) - frameHeaderBytes, 2 ** 31 - 1));
}

/** Returns the position from which an empty history copies what other nodes retain. */
function backfillStart({ items, ageMs }: Partial<HistoryLimits>, now: number): StartPosition {
  if (items !== undefined) return { kind: "last", items };
  if (ageMs !== undefined) return { kind: "since", sinceMs: now - ageMs };
  return { kind: "first" };
}
