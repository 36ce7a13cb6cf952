import { checkRule, type Discovery, type PeerPredicate } from "@mosaik/discovery";
import {
  checkDefinition,
  checkInteger,
  checkOptions,
  MosaikError,
  type PeerId,
  type StreamId,
  waitAtMost,
} from "@mosaik/primitives";
import type {
  ItemHandler,
  Producer,
  StreamDefinition,
  StreamIdentity,
  Streams,
  StreamWorker,
  StreamWorkOptions,
} from "@mosaik/streams";
import { encodeItem, isRestricted, StreamRights } from "@mosaik/streams/advanced";
import type { Service, ServiceFactory } from "@mosaik/transport";
import type { HistoryEnvironment } from "./config.ts";
import { GroupPositions } from "./consumer-groups/group-positions.ts";
import { RetainedStreamsSection } from "./diagnostics.ts";
import type { BlockLog, BlockStorage } from "./history/block-storage.ts";
import { type EncodedInitialState, HistoryServer } from "./history/history-server.ts";
import {
  parseLimits,
  RetainedHistory,
  type RetainOptions,
  retainOptions,
} from "./history/retained-history.ts";
import { peersByRole } from "./peers.ts";
import { type HistoryConsumeOptions, HistoryConsumer } from "./replay/history-consumer.ts";
import { version } from "./version.ts";

/** Options of {@link history}. */
export interface HistoryOptions {
  /** Storage of histories that are given none. Default: memory only. */
  readonly storage?: BlockStorage;
}

/**
 * Creates the history service for the `services` of a node: retains the history of streams, serves it to other
 * nodes, and reads it.
 *
 * @example
 * ```ts
 * import { history } from "@mosaik/store";
 *
 * console.log(history().dependencies); // [ 'discovery', 'streams' ]
 * ```
 */
export function history(
  options: HistoryOptions = {},
): ServiceFactory<History, { discovery: Discovery; streams: Streams }> {
  checkOptions("history()", options, { storage: true });
  return {
    package: { name: "@mosaik/store", version },
    dependencies: ["discovery", "streams"],
    create: (context, { discovery, streams }) =>
      new History({ context, discovery, streams }, options),
  };
}

/**
 * The initial state of a producer for a new consumer, usually a snapshot of what its items add up to. Called
 * once per consumer.
 */
export type InitialState<Item> = (consumer: PeerId) => Iterable<Item>;

/** The history service of a node. */
export class History implements Service {
  readonly #environment: HistoryEnvironment;
  readonly #storage: BlockStorage | undefined;
  readonly #server: HistoryServer;
  /** Streams whose history is open or being opened. */
  readonly #retained = new Set<StreamId>();
  readonly #histories = new Set<RetainedHistory>();
  /** With hot reloads, the initial states that a reloaded module replaces, by stream. */
  readonly #replaceable = new Map<string, Disposable>();
  /** The calls of {@link retain} that are opening a storage. Closing waits for them, so that no folder stays locked. */
  readonly #opening = new Set<Promise<void>>();
  readonly #readers = new Set<{ close(): Promise<void> }>();
  readonly #workers = new Set<StreamWorker>();
  #closing: Promise<void> | undefined;

  constructor(environment: HistoryEnvironment, options: HistoryOptions = {}) {
    this.#environment = environment;
    this.#storage = options.storage;
    this.#server = new HistoryServer(environment);
    environment.context.diagnostics.addSection(RetainedStreamsSection, () =>
      Object.fromEntries(
        [...this.#histories].map((retained) => [retained.stream.id, retained.describe()]),
      ),
    );
  }

  /**
   * Starts to retain the history of a stream and to serve it to other nodes. Copies what other nodes retain,
   * within the limits. Other nodes use the history only if this node holds the right to retain the stream, see
   * `allow.retain` of `defineStream()`.
   *
   * @throws `ALREADY_EXISTS` if this node already retains the stream,
   * `CLOSED`, `STORAGE_LOCKED` or `STORAGE_FAILED`; `RangeError` if an option is out of
   * range.
   */
  async retain(stream: StreamIdentity, options: RetainOptions = {}): Promise<RetainedHistory> {
    this.#checkOpen();
    checkDefinition(stream, "defineStream");
    checkOptions("retain()", options, retainOptions);
    parseLimits(options);
    checkRule("allow", options.allow);
    checkOptions("tuning", options.tuning, { absentKeeperMs: true });
    checkInteger("tuning.absentKeeperMs", options.tuning?.absentKeeperMs ?? 1, 1, 2 ** 31 - 1);
    const { context } = this.#environment;
    const isOwn: PeerPredicate = ({ peer }) => peer === context.peer;
    const chosenPeers = options.peers === "own" ? { produce: isOwn } : options.peers;
    const peers = peersByRole(chosenPeers, context.log.child(stream.name));
    while (context.lifecycle.hasHotReloads && this.#retained.has(stream.id)) {
      const earlier = [...this.#histories].find((history) => history.stream.id === stream.id);
      if (earlier !== undefined) return earlier;
      await Promise.all(this.#opening);
    }
    if (this.#retained.has(stream.id)) {
      const message = `this node already retains the stream "${stream.name}"; close that history first`;
      throw new MosaikError("ALREADY_EXISTS", message);
    }
    this.#retained.add(stream.id);
    const opening = Promise.withResolvers<void>();
    this.#opening.add(opening.promise);
    try {
      const { storage: chosen = this.#storage } = options;
      const storage = chosen === "memory" ? undefined : chosen;
      const log = await storage?.open(stream.id);
      const positions = await this.#loadPositions(stream, log);
      if (this.#closing !== undefined) await log?.close();
      this.#checkOpen();
      const retained = new RetainedHistory(
        this.#environment,
        this.#server,
        stream,
        { ...options, peers, storage, log, positions },
        () => {
          this.#retained.delete(stream.id);
          this.#histories.delete(retained);
        },
      );
      this.#histories.add(retained);
      void this.#warnWithoutRight(stream);
      return retained;
    } catch (error) {
      this.#retained.delete(stream.id);
      throw error;
    } finally {
      this.#opening.delete(opening.promise);
      opening.resolve();
    }
  }

  /**
   * Reads a stream from a position in its history, and then live. Every item arrives once, or as part of a
   * reported gap.
   *
   * @throws `CLOSED`; `RangeError` if an option is out of range.
   */
  consume<Item>(
    definition: StreamDefinition<Item, never>,
    options: HistoryConsumeOptions = {},
  ): HistoryConsumer<Item> {
    this.#checkOpen();
    checkDefinition(definition, "defineStream");
    const reader = new HistoryConsumer(this.#environment, definition, options, () =>
      this.#readers.delete(reader),
    );
    this.#readers.add(reader);
    return reader;
  }

  /**
   * Joins a durable consumer group. It works like `streams.work()`, but a node that retains the stream gives out the
   * items and stores the group's position. So the group handles every retained item at least once, whichever producers,
   * keepers and members restart. A new group starts at the first retained item. While no keeper runs, it waits.
   *
   * The option `peers` chooses among the keepers, and must be the same for all members.
   *
   * @throws `CLOSED`; `TypeError` or `RangeError` if an option is invalid.
   * @example
   * ```ts
   * import type { History } from "@mosaik/store";
   * import { defineStream } from "@mosaik/streams";
   *
   * const Orders = defineStream<{ customer: string }>("orders", {
   *   partitionBy: (order) => order.customer,
   * });
   * // Some node has called history.retain(Orders).
   * const startShipping = (history: History, ship: (customer: string) => Promise<void>) =>
   *   history.work(Orders, (order) => ship(order.customer), { group: "shipping", concurrency: 8 });
   * ```
   */
  work<Item>(
    definition: StreamDefinition<Item, never>,
    handler: ItemHandler<NoInfer<Item>>,
    options: StreamWorkOptions<NoInfer<Item>>,
  ): StreamWorker {
    this.#checkOpen();
    const onClosed = (): void => void this.#workers.delete(worker);
    const worker = this.#environment.streams.workAtKeeper(definition, handler, options, onClosed);
    this.#workers.add(worker);
    return worker;
  }

  /**
   * Provides an initial state for consumers that start with `start: "initial-state"`, until the result is
   * disposed of. The state replaces all items that the producer has sent at the time of the call to
   * `initialState`, so it must match this moment. Its items may be read later. Only peers that may consume from the
   * producer get it.
   *
   * @throws `ALREADY_EXISTS` if this node already provides one for the stream,
   * or `CLOSED`.
   */
  provideInitialState<Item, Input = Item>(
    producer: Producer<Item, Input>,
    initialState: InitialState<NoInfer<Input>>,
  ): Disposable {
    this.#checkOpen();
    const { definition } = producer;
    this.#replaceable.get(definition.id)?.[Symbol.dispose]();
    if (this.#server.hasInitialState(definition.id)) {
      const message = `this node already provides an initial state for "${definition.name}"; dispose of that one first`;
      throw new MosaikError("ALREADY_EXISTS", message);
    }
    const encode: EncodedInitialState = (consumer) => {
      const items = initialState(consumer);
      const encoded = encodeAll(items, (item) => encodeItem(definition, item));
      return { place: producer.position, items: encoded };
    };
    const served = this.#server.serveInitialState(definition, encode, producer.allow);
    const { hasHotReloads } = this.#environment.context.lifecycle;
    if (hasHotReloads) this.#replaceable.set(definition.id, served);
    return served;
  }

  /** Closes all workers, consumers and retained histories. Idempotent. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    // The keeper of a worker may be this node, and must stay until the running handlers are acknowledged.
    const { clock, lifecycle } = this.#environment.context;
    const finished = Promise.all([...this.#workers].map((worker) => worker.close()));
    if (this.#workers.size > 0) await waitAtMost(clock, lifecycle.limitMs(Infinity), finished);
    for (const reader of [...this.#readers]) void reader.close();
    await Promise.all([...this.#histories].map((retained) => retained.close()));
    await Promise.all(this.#opening);
    this.#server.close();
  }

  /** Only warns, because a history is of use to its own node too, and the ticket may still be on its way. */
  async #warnWithoutRight(stream: StreamIdentity): Promise<void> {
    const { context, discovery } = this.#environment;
    const log = context.log.child(stream.name);
    const { retain } = new StreamRights(stream, log);
    if (!isRestricted(context.gate, retain)) return;
    if (await context.gate.decide({ ...discovery.catalog.value.me, rttMs: 0 }, retain)) return;
    const grant = context.gate.checksGrants ? `, and the grant "${retain.grant}"` : "";
    log.warn(
      `this node lacks the right to retain the stream, so other nodes do not use its history, and producers do not count its confirmations: it needs to match allow.retain of the stream, which defaults to allow.produce${grant}`,
    );
  }

  /** Reads the positions of a stream's consumer groups. Closes the log if that fails. */
  async #loadPositions(stream: StreamIdentity, log: BlockLog | undefined): Promise<GroupPositions> {
    const { context } = this.#environment;
    try {
      return await GroupPositions.load(log, context.clock, context.log.child(stream.name));
    } catch (cause) {
      await log?.close().catch(() => {}); // the first error says more
      const message = `cannot read the positions of the consumer groups of "${stream.name}"; see error.cause`;
      throw new MosaikError("STORAGE_FAILED", message, { cause });
    }
  }

  #checkOpen(): void {
    if (this.#closing !== undefined) {
      throw new MosaikError("CLOSED", "the history service is closed");
    }
  }
}

function* encodeAll<Item>(
  items: Iterable<Item>,
  encode: (item: Item) => Uint8Array,
): Generator<Uint8Array> {
  for (const item of items) yield encode(item);
}
