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
import { version } from "../version.ts";
import type { HistoryEnvironment } from "./config.ts";
import { GroupPositions } from "./consumer-groups/group-positions.ts";
import { RetainedStreamsSection } from "./diagnostics.ts";
import { peersByRole } from "./peers.ts";
import { type HistoryConsumeOptions, HistoryConsumer } from "./replay/history-consumer.ts";
import type { BlockLog, BlockStorage } from "./retention/block-storage.ts";
import { type EncodedInitialState, HistoryServer } from "./retention/history-server.ts";
import {
  parseLimits,
  RetainedHistory,
  type RetainOptions,
  retainOptions,
} from "./retention/retained-history.ts";

/** Options of {@link history}. */
export interface HistoryOptions {
  /** The storage for histories that have no `storage` option of their own. Default: memory. */
  readonly storage?: BlockStorage;
}

/**
 * Creates the history service, for a node that you assemble with `composeNode`. The service needs
 * `discovery` and `streams`. A node from `createNode` already has it as `node.history`.
 *
 * @throws `TypeError` if an option is unknown.
 * @example
 * ```ts
 * import { blockFiles } from "@mosaik/store/history/node";
 *
 * // Pass these to composeNode() together with discovery and streams.
 * const services = { history: history({ storage: blockFiles("./history") }) };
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
 * Returns a producer's initial state for a new consumer, usually a snapshot of what its items add
 * up to. It is called once for each consumer.
 */
export type InitialState<Item> = (consumer: PeerId) => Iterable<Item>;

/**
 * Retains the items of streams, replays them, and runs durable consumer groups. Available as
 * `node.history`.
 */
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
   * Keeps the items of a stream on this node, and serves them to readers on any node. The history
   * first copies what other nodes already retain, within its limits. It is on disk if the node has
   * a `dir`, and in memory otherwise.
   *
   * Other nodes use the history only if this node has the right to retain the stream: see
   * `allow.retain` of `defineStream()`.
   *
   * @returns The history, once its storage is open. It may still be copying earlier items.
   * @throws `ALREADY_EXISTS` if this node already retains the stream.
   * @throws `STORAGE_LOCKED` if the storage is already in use, or `STORAGE_FAILED` if it cannot be
   * read.
   * @throws `CLOSED` if the node is closed.
   * @throws `TypeError` or `RangeError` if an option is invalid.
   * @example
   * ```ts
   * // Keep the sales of the last 24 hours, but no more than 100,000 of them.
   * await node.history.retain(Sales, { items: 100_000, ageMs: 86_400_000 });
   * ```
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
   * Replays a stream from its history, and then continues with the live items. Every item arrives
   * once, or is reported in a gap. The items of each producer arrive in order.
   *
   * @throws `CLOSED` if the node is closed.
   * @throws `TypeError` or `RangeError` if an option is invalid.
   * @example
   * ```ts
   * await node.history.retain(Sales);
   * await node.streams.produce(Sales).send({ city: "Bonn", amount: 30 });
   *
   * for await (const sale of node.history.consume(Sales, { start: "first" })) {
   *   console.log(sale.amount); // 30
   *   break;
   * }
   * ```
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
   * Joins a durable consumer group. This works like `streams.work()`, but a keeper, which is a node
   * that retains the stream, hands out the items and stores the group's position. The group
   * therefore handles every retained item at least once, even if producers, keepers and members
   * restart. A new group starts at the first retained item. While no keeper is running, the group
   * waits.
   *
   * **Items that the history drops before the group has read them are lost**, and `onGap` reports
   * them. The option `peers` chooses among the keepers, and must be the same for all members.
   *
   * @throws `CLOSED` if the node is closed.
   * @throws `TypeError` or `RangeError` if an option is invalid.
   * @example
   * ```ts
   * await node.history.retain(Sales); // on this node or any other
   *
   * node.history.work(Sales, async (sale) => console.log("booking", sale.amount), {
   *   group: "accounting",
   *   concurrency: 8,
   * });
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
   * Gives a snapshot to each consumer that starts with `start: "initial-state"`. Only peers that
   * may consume from the producer get the snapshot.
   *
   * The snapshot replaces all items that the producer has sent before `initialState` is called, so
   * it must reflect exactly that moment. Its items may be iterated later, so return a copy of any
   * data that changes.
   *
   * @returns A handle that you dispose of to stop providing the snapshot.
   * @throws `ALREADY_EXISTS` if this node already provides an initial state for the stream.
   * @throws `CLOSED` if the node is closed.
   * @example
   * ```ts
   * const totals = new Map([["Bonn", 30]]);
   * const producer = node.streams.produce(Sales);
   *
   * node.history.provideInitialState(producer, () =>
   *   [...totals].map(([city, amount]) => ({ city, amount })),
   * );
   * ```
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

  /**
   * Closes all workers, replays and histories. `node.close()` calls this method for you. It is safe
   * to call more than once.
   */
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

  /**
   * This only warns, because a history is still useful to its own node, and the node's ticket may
   * still be on its way.
   */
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
