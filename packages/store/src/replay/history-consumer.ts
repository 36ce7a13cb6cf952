import type { PeerPredicate } from "@mosaik/discovery";
import {
  type Condition,
  checkInteger,
  checkOptions,
  condition,
  type OptionNames,
  type PeerId,
  WatchSource,
  waitOptions,
} from "@mosaik/primitives";
import type { StreamDefinition } from "@mosaik/streams";
import { decodeItem, emptyInbox, InboxReader, versionsRead } from "@mosaik/streams/advanced";
import {
  fetchWindowBytes,
  gapTimeoutMsDefault,
  type HistoryEnvironment,
  keeperReturnMsDefault,
} from "../config.ts";
import { type PeersByRole, peersByRole } from "../peers.ts";
import { firstRunOf, type Position, PositionWithRuns } from "../position.ts";
import { type HistoryDelivery, ReplayInbox } from "./replay-inbox.ts";
import { ReplayReader } from "./replay-reader.ts";
import type { StartPosition } from "./start-position.ts";

/**
 * The start of a replay. Items after it that no node retains any more are reported as a gap.
 *
 * - `first`: the first item
 * - `latest`: the next item that is sent
 * - `initial-state`: the state that each producer provides, then the items sent after it
 * - `offset`: an item of each producer's latest run
 * - `sinceMs`: the items since a wall-clock time, exact to a second
 * - `last`: a number of the latest items of each producer
 * - `position`: where an earlier replay stopped
 *
 * With `sinceMs`, no newer item is left out, but a gap may start with older ones. A node knows the ages of
 * items that it dropped since it started, to an eighth of the gap. It does not know the ages of items that
 * were sent before.
 */
export type HistoryStart =
  | "first"
  | "latest"
  | "initial-state"
  | { readonly offset: number }
  | { readonly sinceMs: number }
  | { readonly last: number }
  | { readonly position: Position };

/** Options of `history.consume()`. */
export interface HistoryConsumeOptions {
  /** Where to start reading. Default: `"first"`. */
  readonly start?: HistoryStart;
  /**
   * The peers to read from. A single predicate must match both the producers and the nodes that retain their items;
   * `{ produce, serve }` chooses them separately. Default: all.
   */
  readonly peers?: PeerPredicate | PeersByRole;
  /** Whether to include the items that this node produces itself. Default: true. */
  readonly own?: boolean;
  /** Settings for experts. */
  readonly tuning?: {
    /**
     * Time in milliseconds to wait for nodes that do not answer or do not have a missing item yet, before it
     * is reported as a gap. Default: 2,000; but 30,000 for a keeper that is away or silent.
     */
    readonly gapTimeoutMs?: number;
    /** Bytes in flight from each producer and each history. Default: 4 MiB. */
    readonly windowBytes?: number;
  };
}

const consumeOptions: OptionNames<HistoryConsumeOptions> = {
  start: true,
  peers: true,
  own: "boolean",
  tuning: true,
};

/**
 * A reader of a stream and its history. Created by `history.consume()`. Iterate over it to read items; `break`
 * stops reading and `close()` ends the replay.
 */
export class HistoryConsumer<Item> implements AsyncIterable<Item> {
  readonly definition: StreamDefinition<Item, never>;
  readonly #inbox: ReplayInbox<Item>;
  readonly #inboxReader: InboxReader<Item, HistoryDelivery<Item>>;
  readonly #reader: ReplayReader;
  readonly #isLive = new WatchSource(false);
  readonly #onClose: () => void;
  #items = 0;
  #replayed = 0;
  #gaps = 0;
  #closed = false;

  constructor(
    environment: HistoryEnvironment,
    definition: StreamDefinition<Item, never>,
    options: HistoryConsumeOptions,
    onClose: () => void,
  ) {
    checkOptions("history.consume()", options, consumeOptions);
    checkOptions("tuning", options.tuning, { gapTimeoutMs: true, windowBytes: true });
    const { start = "first", own = true } = options;
    const { gapTimeoutMs = gapTimeoutMsDefault, windowBytes = fetchWindowBytes } =
      options.tuning ?? {};
    const positionOf = startOf(start);
    if (!(gapTimeoutMs >= 0)) {
      throw new RangeError(
        `tuning.gapTimeoutMs must be a number of at least 0, got ${gapTimeoutMs}`,
      );
    }
    const log = environment.context.log.child(definition.name);
    const { produce, serve } = peersByRole(options.peers, log);
    this.definition = definition;
    this.#onClose = onClose;
    this.#inbox = new ReplayInbox(
      (bytes, version) => decodeItem(definition, bytes, version),
      (producer, error) => {
        this.#gaps++;
        log.warn("cannot decode an item; it is reported as a gap", { producer, error });
      },
    );
    this.#inboxReader = new InboxReader(this.#inbox);
    this.#reader = new ReplayReader({
      environment,
      definition,
      alsoReads: versionsRead(definition),
      start: positionOf,
      producers: produce,
      servers: serve,
      own,
      readsOwnHistory: true,
      sinceMs: typeof start === "object" && "sinceMs" in start ? start.sinceMs : undefined,
      gapTimeoutMs,
      keeperReturnMs: options.tuning?.gapTimeoutMs ?? keeperReturnMsDefault,
      subscribesFirst: false,
      windowBytes,
      listener: {
        onItems: (origin, batch, source) => {
          this.#items += batch.items;
          if (source === "history") this.#replayed += batch.items;
          this.#inbox.push(origin, batch);
          this.#inboxReader.wake();
        },
        onGap: (producer, gap) => {
          this.#gaps += (gap.to ?? gap.from) - gap.from;
          this.#inbox.pushGap(producer, gap);
          this.#inboxReader.wake();
        },
        onLiveChanged: () => this.#isLive.set(this.#reader.isLive),
      },
    });
  }

  /** The offset of each producer's next item. Pass it as `start.position` to continue from here later. */
  get position(): Position {
    return this.#inbox.position(this.#reader.position);
  }

  /** Number of items that are known to have been sent and were not taken yet. */
  get lag(): number {
    return this.#reader.lag + this.#inbox.items;
  }

  /** Totals. `replayed`: items from history. `gaps`: items that are known to be missing. */
  get stats(): { readonly items: number; readonly replayed: number; readonly gaps: number } {
    return { items: this.#items, replayed: this.#replayed, gaps: this.#gaps };
  }

  get when(): {
    /** Met while every producer is connected and all known items have arrived. */
    live(options?: { readonly signal?: AbortSignal }): Condition;
  } {
    return {
      live: (options) => {
        checkOptions("when.live()", options, waitOptions);
        return condition(this.#isLive, (isLive) => isLive, options);
      },
    };
  }

  /** Takes the next item if one is available. */
  tryReceive(): Item | undefined {
    const item = this.#inbox.take();
    return item === emptyInbox ? undefined : item;
  }

  /**
   * Waits for the next item. Resolves to `undefined` when the replay is closed and all items were taken.
   *
   * @throws the reason of `signal` if it aborts.
   */
  receive(options?: { readonly signal?: AbortSignal }): Promise<Item | undefined> {
    // Not an async method, which would cost another promise for each item.
    try {
      checkOptions("receive()", options, waitOptions);
    } catch (error) {
      return Promise.reject(error);
    }
    return this.#inboxReader.receive(options?.signal);
  }

  [Symbol.asyncIterator](): AsyncIterator<Item> {
    return this.#inboxReader.items();
  }

  /** Iterates over items with their origin, initial states and gaps. */
  deliveries(): AsyncIterable<HistoryDelivery<Item>> {
    return { [Symbol.asyncIterator]: () => this.#inboxReader.deliveries() };
  }

  /**
   * Iterates over arrays of available items with at most `max` (default: 1,024) each. This is the fastest
   * way to read.
   *
   * @throws `RangeError` if `max` is out of range.
   */
  batches(options: { readonly max?: number } = {}): AsyncIterable<readonly Item[]> {
    checkOptions("batches()", options, { max: true });
    const { max = 1_024 } = options;
    checkInteger("max", max, 1);
    return { [Symbol.asyncIterator]: () => this.#inboxReader.batches(max) };
  }

  /** Ends the replay. Idempotent. */
  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    this.#onClose();
    this.#reader.close();
    this.#isLive.close();
    this.#inboxReader.end();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/** The start for each producer. Throws a `RangeError` if a number is out of range. */
function startOf(start: HistoryStart): (producer: PeerId) => StartPosition {
  if (typeof start === "string") {
    if (["first", "latest", "initial-state"].includes(start)) return () => ({ kind: start });
    const expected =
      '"first", "latest", "initial-state", { offset }, { sinceMs }, { last } or { position }';
    throw new RangeError(`unknown start "${start}": expected ${expected}`);
  }
  checkOptions("start", start, { offset: true, sinceMs: true, last: true, position: true });
  if ("position" in start) {
    return (producer) => {
      const { position } = start;
      const offset = position.get(producer);
      if (offset === undefined) return { kind: "first" };
      if (!(position instanceof PositionWithRuns)) return { kind: "at", offset };
      const left = position.left.filter((run) => run.producer === producer);
      return { kind: "at", offset, earlier: { firstRun: firstRunOf(position.left), left } };
    };
  }
  const [[name, value] = ["start", Number.NaN]] = Object.entries(start);
  checkInteger(`start.${name}`, value, 0);
  if ("offset" in start) return () => ({ kind: "offset", sequence: start.offset });
  if ("last" in start) return () => ({ kind: "last", items: start.last });
  return () => ({ kind: "since", sinceMs: start.sinceMs });
}
