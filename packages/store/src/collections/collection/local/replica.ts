import { type ChangeStream, MosaikError } from "@mosaik/primitives";
import {
  changeStream,
  checkOptions,
  Deadline,
  invariant,
  onAbort,
  waitOptions,
} from "@mosaik/primitives/internal";
import type { KeyspaceClient, WaitOptions } from "../../../client/client.ts";
import { countEntries } from "../../../engine/common-operations.ts";
import { type CollectionRef, call, type ReadOperation } from "../../../engine/operation.ts";
import { loadCheckMs } from "../config.ts";
import { Feed, type Follower, throwUnlessClosed } from "./feed.ts";
import type { ReplicaTable } from "./replica-table.ts";

/** Where a replica gets its entries from: a feed, or the snapshot of a `resync`, which never changes. */
export interface ReplicaSource {
  readonly collection: CollectionRef;
  table(): ReplicaTable;
  staleMs(): number;
  changes(signal: AbortSignal | undefined): ChangeStream<number>;
  close(): void;
}

/**
 * A local copy of a collection that is kept up to date. Its reads are synchronous, and may be a
 * moment old.
 *
 * A replica always shows a state that the collection really had: the changes of a transaction
 * appear together, and expired entries are hidden. While the data nodes are unreachable, the
 * replica keeps answering and `staleMs` grows. Its values are frozen.
 *
 * Reads throw `CLOSED` once the replica or its node is closed, and `DATA_LOST` if the data nodes
 * have lost the key space.
 */
export abstract class CollectionReplica implements Disposable {
  readonly #source: ReplicaSource;

  /** @internal */
  constructor(source: ReplicaSource) {
    this.#source = source;
  }

  /** The version of the key space that the copy shows. Pass it to `watch({ after })` to get every later change. */
  get version(): number {
    return this.table.version;
  }

  /**
   * How long ago a data node last confirmed that the copy is up to date, in milliseconds. In a
   * healthy network, it stays below about 500.
   */
  get staleMs(): number {
    return this.#source.staleMs();
  }

  /**
   * Yields the new `version` each time the copy changes after this call. A slow loop skips
   * versions, so nothing piles up. The iteration ends when the replica or its node is closed, or
   * when the signal aborts.
   *
   * @throws `DATA_LOST` if the data nodes have lost the key space.
   * @example
   * ```ts
   * async function showPrices() {
   *   const localPrices = await prices.replica();
   *   for await (const _version of localPrices.changes()) console.table([...localPrices]);
   * }
   * ```
   */
  changes(options?: WaitOptions): ChangeStream<number> {
    checkOptions("changes()", options, waitOptions);
    return this.#source.changes(options?.signal);
  }

  /**
   * Stops updating the copy. The memory is freed when the node's last replica of the collection is
   * closed. It never throws.
   * @example
   * ```ts
   * const localPrices = await prices.replica();
   * const nail = localPrices.get("nail");
   * localPrices.close(); // or declare the replica with `using`
   * ```
   */
  close(): void {
    this.#source.close();
  }

  /** Closes the replica at the end of a `using` block. */
  [Symbol.dispose](): void {
    this.close();
  }

  /** @internal */
  protected get table(): ReplicaTable {
    return this.#source.table();
  }

  /** @internal Runs a read of the collection's kind on the copy, as a data node would. */
  protected run<Input, Output>(
    operation: ReadOperation<Input, Output>,
    input: NoInfer<Input>,
  ): Output {
    const table = this.table.snapshot();
    const context = {
      get level(): never {
        throw new MosaikError("UNSUPPORTED", "this operation cannot be used on a local copy");
      },
      now: table.now,
      epoch: 0,
      peer: "",
      collections: () => [],
      locate: () => ({ kind: "here" }) as const,
      checkPlace: () => {},
      has: () => true,
      boundsOf: () => undefined,
      table: () => table,
    };
    return operation.run(table, input, context, this.#source.collection);
  }
}

/** The source of a view that never changes. */
export function snapshotSource(collection: CollectionRef, table: ReplicaTable): ReplicaSource {
  const snapshot = table.snapshot();
  const nothing = async function* () {};
  return {
    collection,
    table: () => snapshot,
    staleMs: () => 0,
    changes: () => changeStream<number>(nothing),
    close: () => {},
  };
}

/** Loads a copy that includes every write acknowledged before the call, and keeps it up to date. */
export async function followCollection(
  client: KeyspaceClient,
  collection: CollectionRef,
  options: WaitOptions | undefined,
): Promise<ReplicaSource> {
  checkOptions("replica()", options, waitOptions);
  const source = new FeedSource(client, collection);
  try {
    await source.catchUp(options?.signal);
    source.closeOnAbort(options?.signal);
    return source;
  } catch (error) {
    source.close();
    throw error;
  }
}

class FeedSource implements ReplicaSource {
  readonly collection: CollectionRef;
  readonly #client: KeyspaceClient;
  readonly #follower: Follower = {
    needsCopy: true,
    failed: () => this.#aborting?.[Symbol.dispose](),
  };
  readonly #feed: Feed;
  /** A controller for each running iteration of `changes`. */
  readonly #iterations = new Set<AbortController>();
  #aborting: Disposable | undefined;
  #isClosed = false;

  constructor(client: KeyspaceClient, collection: CollectionRef) {
    this.collection = collection;
    this.#client = client;
    this.#feed = Feed.join(client, collection, {}, this.#follower);
  }

  /**
   * Waits until the copy has reached the current version. A copy that is shared may already exist,
   * but lag behind.
   */
  async catchUp(signal: AbortSignal | undefined): Promise<void> {
    const client = this.#client;
    const feed = this.#feed;
    // Counting is about all keys, so it comes after every earlier write of this node.
    const probe = () => client.read(call(this.collection, countEntries, null), { signal });
    const { version } = (await probe()).point;
    const isThere = (): boolean => (feed.table?.version ?? 0) >= version;
    while (!isThere()) {
      client.at(this.collection).requestStatus();
      const deadline = new Deadline(client.context.clock, loadCheckMs, { signal });
      await feed.until(isThere, deadline.signal);
      deadline[Symbol.dispose]();
      if (feed.failure !== undefined) throw feed.failure.error;
      // The feed waits for the data nodes forever, but this call must fail when they are gone.
      if (!isThere()) await probe();
    }
  }

  table(): ReplicaTable {
    if (this.#isClosed) {
      throw new MosaikError("CLOSED", `the replica of "${this.collection.name}" is closed`);
    }
    const { table, failure } = this.#feed;
    if (failure !== undefined) throw failure.error;
    invariant(table !== undefined, "a feed keeps its copy while a replica needs it");
    return table;
  }

  staleMs(): number {
    return this.#client.context.clock.monotonic() - this.#feed.confirmedAtMs;
  }

  changes(signal: AbortSignal | undefined): ChangeStream<number> {
    return changeStream((ended) => {
      const stop = new AbortController();
      if (this.#isClosed) stop.abort();
      this.#iterations.add(stop);
      onAbort(ended, () => {
        stop.abort();
        this.#iterations.delete(stop);
      });
      return this.#versions(this.#feed.revision, stop.signal);
    }, signal);
  }

  closeOnAbort(signal: AbortSignal | undefined): void {
    this.#aborting = onAbort(signal, () => this.close());
  }

  close(): void {
    this.#isClosed = true;
    this.#aborting?.[Symbol.dispose]();
    for (const iteration of this.#iterations) iteration.abort();
    this.#feed.leave(this.#follower);
  }

  async *#versions(revision: number, signal: AbortSignal): AsyncGenerator<number, void> {
    const feed = this.#feed;
    for (let seen = revision; ; ) {
      await feed.until(() => feed.revision !== seen, signal);
      if (signal.aborted) return;
      if (feed.failure !== undefined) return throwUnlessClosed(feed);
      seen = feed.revision;
      yield this.table().version;
    }
  }
}
