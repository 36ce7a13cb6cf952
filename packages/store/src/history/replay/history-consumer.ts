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
 * Where a replay starts. Items after the start that no node retains any more are reported as a gap.
 *
 * - `"first"`: The first item.
 * - `"latest"`: The next item that is sent.
 * - `"initial-state"`: The snapshot that each producer provides, followed by the items sent after
 *   it.
 * - `{ offset }`: The item with this sequence number in each producer's latest run.
 * - `{ sinceMs }`: The items since a Unix time in milliseconds, accurate to a second.
 * - `{ last }`: This many of each producer's latest items.
 * - `{ position }`: Where an earlier replay stopped. Pass its {@link HistoryConsumer.position}.
 *
 * With `sinceMs`, no newer item is left out, but a gap may also cover older items. A node knows
 * only roughly how old its dropped items were (to an eighth of the gap), and does not know the age
 * of items that were sent before it started.
 */
export type HistoryStart =
  | "first"
  | "latest"
  | "initial-state"
  | { readonly offset: number }
  | { readonly sinceMs: number }
  | { readonly last: number }
  | { readonly position: Position };

/** Options of {@link History.consume}. */
export interface HistoryConsumeOptions {
  /** Where to start reading. Default: `"first"`. */
  readonly start?: HistoryStart;
  /**
   * The peers to read from. A single function must accept both the producers and the nodes that
   * retain their items. Use `{ produce, serve }` to choose them separately. Default: all peers.
   */
  readonly peers?: PeerPredicate | PeersByRole;
  /** Whether to include the items that this node produces itself. Default: true. */
  readonly own?: boolean;
  /** Advanced settings. */
  readonly tuning?: {
    /**
     * How long to wait for nodes that do not answer or do not have a missing item yet, before the
     * item is reported as a gap, in milliseconds. Default: 2,000, or 30,000 for a keeper that is
     * away or silent.
     */
    readonly gapTimeoutMs?: number;
    /**
     * The maximum number of bytes in flight from each producer and each history. Default: 4 MiB.
     */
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
 * A replay of a stream, created by {@link History.consume}. Iterate over it to read the retained
 * items and then the live items. `break` ends only the loop. Call {@link close} to end the replay.
 *
 * @example
 * ```ts
 * for await (const sale of replay) console.log(sale.city, sale.amount);
 * ```
 */
export class HistoryConsumer<Item> implements AsyncIterable<Item> {
  /** The stream that is replayed. */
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

  /**
   * The offset of the next unread item from each producer. Pass it as `start.position` to continue
   * from here later.
   *
   * @example
   * ```ts
   * const { position } = replay;
   * await replay.close();
   *
   * const resumed = node.history.consume(Sales, { start: { position } });
   * ```
   */
  get position(): Position {
    return this.#inbox.position(this.#reader.position);
  }

  /** The number of items that are known to have been sent and that you have not read yet. */
  get lag(): number {
    return this.#reader.lag + this.#inbox.items;
  }

  /**
   * The totals since the replay started. `items` counts all received items, `replayed` those that
   * came from a history, and `gaps` the items that are known to be missing.
   */
  get stats(): { readonly items: number; readonly replayed: number; readonly gaps: number } {
    return { items: this.#items, replayed: this.#replayed, gaps: this.#gaps };
  }

  /**
   * Conditions that you can await, such as `await replay.when.live()`. Awaiting a condition rejects
   * with the reason of `signal` if that aborts.
   */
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

  /**
   * Returns the next item without waiting, or `undefined` if no item has arrived.
   *
   * @example
   * ```ts
   * const sale = replay.tryReceive();
   * if (sale !== undefined) console.log(sale.amount);
   * ```
   */
  tryReceive(): Item | undefined {
    const item = this.#inbox.take();
    return item === emptyInbox ? undefined : item;
  }

  /**
   * Waits for the next item.
   *
   * @returns The item, or `undefined` once the replay is closed and all of its items have been
   * read.
   * @throws The reason of `signal` if it aborts.
   * @example
   * ```ts
   * const sale = await replay.receive({ signal: AbortSignal.timeout(5_000) });
   * ```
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

  /**
   * Iterates over the items until the replay is closed. Gaps are skipped: use {@link deliveries} to
   * see them.
   */
  [Symbol.asyncIterator](): AsyncIterator<Item> {
    return this.#inboxReader.items();
  }

  /**
   * Iterates over items with their origin, the items of initial states, and gaps.
   *
   * @example
   * ```ts
   * for await (const delivery of replay.deliveries()) {
   *   if (delivery.kind === "gap") console.warn(delivery.reason, delivery.from, delivery.to);
   *   else console.log(delivery.item);
   * }
   * ```
   */
  deliveries(): AsyncIterable<HistoryDelivery<Item>> {
    return { [Symbol.asyncIterator]: () => this.#inboxReader.deliveries() };
  }

  /**
   * Iterates over arrays of the items that have arrived. It does not wait for an array to fill up.
   * This is the fastest way to read.
   *
   * @param options - `max` is the maximum number of items in an array. Default: 1,024.
   * @throws `RangeError` if `max` is not an integer of at least 1.
   * @example
   * ```ts
   * let total = 0;
   * for await (const sales of replay.batches()) {
   *   for (const sale of sales) total += sale.amount;
   * }
   * ```
   */
  batches(options: { readonly max?: number } = {}): AsyncIterable<readonly Item[]> {
    checkOptions("batches()", options, { max: true });
    const { max = 1_024 } = options;
    checkInteger("max", max, 1);
    return { [Symbol.asyncIterator]: () => this.#inboxReader.batches(max) };
  }

  /** Ends the replay. It is safe to call more than once. */
  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    this.#onClose();
    this.#reader.close();
    this.#isLive.close();
    this.#inboxReader.end();
  }

  /** Calls {@link close} at the end of an `await using` block. */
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
