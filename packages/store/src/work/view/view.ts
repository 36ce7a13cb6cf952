import { type Condition, condition, type MosaikError, WatchSource } from "@mosaik/primitives";
import { checkOptions, OncePerTurn, waitOptions } from "@mosaik/primitives/internal";
import type { KeyRange } from "@mosaik/primitives/internal/sorted-tree";
import type { ServiceContext } from "@mosaik/transport";
import type { WaitOptions } from "../../client/client.ts";
import { watchedKeysMax } from "./config.ts";
import { type Entries, newEntries } from "./entries.ts";

/** What {@link View.watch} yields: the changes since the previous iteration. */
export interface ViewChange<Value> {
  /** The changed entries with their current values. A removed entry has the value `undefined`. */
  readonly changed: ReadonlyMap<string, Value | undefined>;
  /**
   * True if any entry may have changed, because the view was loaded from a checkpoint or has begun
   * again, or because the watcher was too slow. Read all entries again in that case.
   */
  readonly isResync: boolean;
}

/**
 * The conditions of a view. Awaiting one rejects with the view's `error` if the view has stopped,
 * with `CLOSED` if it is closed, and with the reason of `signal` if that aborts.
 */
export interface ViewConditions {
  /** Met once the view has folded what its log, or the producers of its stream, had when it began. */
  ready(options?: WaitOptions): Condition;
}

/** The changes that one watcher has not seen yet. */
interface Unseen {
  readonly keys: Set<string>;
  isResync: boolean;
}

/**
 * A materialized view, created by {@link Views.fold}. Its entries are in this node's memory, so you
 * read them synchronously. Do not change the values that it returns.
 */
export abstract class View<Value> {
  #entries = newEntries<Value>();
  /** Counts the changes of the entries. */
  #revision = 0;
  #isReady = false;
  #stopped: { readonly error: MosaikError; readonly problem: Disposable } | undefined;
  readonly #watchers = new Set<Unseen>();
  /** Counts the turns of the event loop in which something has changed. */
  readonly #turns = new WatchSource(0);
  readonly #nextTurn: OncePerTurn;
  readonly #ended = new AbortController();
  readonly #context: ServiceContext;
  readonly #onClose: () => void;

  constructor(context: ServiceContext, onClose: () => void) {
    this.#context = context;
    this.#onClose = onClose;
    this.#nextTurn = new OncePerTurn(context.clock, () => this.#turns.set(this.#turns.value + 1));
  }

  /** The number of events that the view lacks, because they were gone when it needed them. */
  abstract readonly missed: number;

  /** True if events are {@link missed}. The view may then differ from the same view on other nodes. */
  get partial(): boolean {
    return this.missed > 0;
  }

  /**
   * Why the view has stopped, or `undefined` if it has not. A stopped view keeps its entries, but
   * folds nothing more. The error is also logged, and is a problem in `node.status`.
   */
  get error(): MosaikError | undefined {
    return this.#stopped?.error;
  }

  /** The number of entries. */
  get size(): number {
    return this.#entries.size;
  }

  /**
   * Returns the value of an entry, or `undefined` if there is no such entry.
   *
   * @param key - Omit it for a view that was defined without `key`, which has a single entry.
   * @example
   * ```ts
   * console.log(revenue.get("Bonn")); // 30
   * ```
   */
  get(key = ""): Value | undefined {
    return this.#entries.get(key);
  }

  /**
   * Returns true if the view has an entry with this key.
   *
   * @example
   * ```ts
   * if (!revenue.has("Paris")) console.log("no sales in Paris yet");
   * ```
   */
  has(key: string): boolean {
    return this.#entries.has(key);
  }

  /**
   * Iterates over the `[key, value]` pairs, sorted by key. Later events do not affect the iteration,
   * unless `reduce` changes values in place.
   *
   * @param range - Limits the iteration to a range of keys. Default: all entries.
   * @example
   * ```ts
   * for (const [city, total] of revenue.entries()) console.log(city, total);
   * ```
   */
  entries(range?: KeyRange<string>): IterableIterator<[string, Value]> {
    return this.#entries.entries(range);
  }

  /** Conditions that you can await, such as `await view.when.ready()`. */
  get when(): ViewConditions {
    return { ready: (options) => this.until(() => this.#isReady, options) };
  }

  /**
   * Iterates over the changes from now on, in order. Changes are combined if your loop is slow. The
   * loop ends when the view is closed or `signal` aborts.
   *
   * @throws The view's {@link error} if it stops.
   * @example
   * ```ts
   * async function showRevenue(signal: AbortSignal) {
   *   for await (const { changed, isResync } of revenue.watch({ signal })) {
   *     for (const [city, total] of isResync ? revenue.entries() : changed) console.log(city, total);
   *   }
   * }
   * ```
   */
  watch(options: { readonly signal?: AbortSignal } = {}): AsyncGenerator<ViewChange<Value>> {
    checkOptions("watch()", options, waitOptions);
    return this.#changes(this.#revision, options);
  }

  async *#changes(
    revision: number,
    options: { readonly signal?: AbortSignal },
  ): AsyncGenerator<ViewChange<Value>> {
    // A generator starts only when its loop does, and nobody has noted the keys that changed before that.
    const unseen: Unseen = { keys: new Set(), isResync: this.#revision > revision };
    this.#watchers.add(unseen);
    try {
      for await (const _ of this.#turns.changes(options)) {
        const { keys, isResync } = unseen;
        if (keys.size > 0 || isResync) {
          const changed = new Map(isResync ? [] : [...keys].map((key) => [key, this.get(key)]));
          keys.clear();
          unseen.isResync = false;
          yield { changed, isResync };
        }
        if (this.error !== undefined) throw this.error;
      }
    } finally {
      this.#watchers.delete(unseen);
    }
  }

  /** Stops updating the view, and ends its watchers. It is safe to call more than once. */
  async close(): Promise<void> {
    this.#ended.abort();
    this.#stopped?.problem[Symbol.dispose]();
    this.#nextTurn.flush();
    this.#turns.close();
    this.#onClose();
  }

  /** Calls {@link close} at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Aborts when the view stops or is closed. */
  protected get ended(): AbortSignal {
    return this.#ended.signal;
  }

  protected get isReady(): boolean {
    return this.#isReady;
  }

  protected setReady(isReady: boolean): void {
    this.#isReady = isReady;
    this.#changed();
  }

  /** A copy of the entries, which costs nothing until they change. */
  protected snapshot(): Entries<Value> {
    return this.#entries.clone();
  }

  /** Sets an entry, or removes it if the value is `undefined`. */
  protected put(key: string, value: Value | undefined): void {
    if (value === undefined) this.#entries.delete(key);
    else this.#entries.set(key, value);
    this.#revision++;
    for (const unseen of this.#watchers) {
      if (unseen.keys.size < watchedKeysMax) unseen.keys.add(key);
      else unseen.isResync = true;
    }
    this.#changed();
  }

  protected replace(entries: Entries<Value>): void {
    this.#entries = entries;
    this.#revision++;
    for (const unseen of this.#watchers) unseen.isResync = true;
    this.#changed();
  }

  /** Wakes the watchers and the conditions, once for all changes of this turn. */
  #changed(): void {
    this.#nextTurn.schedule();
  }

  protected until(test: () => boolean, options: WaitOptions | undefined): Condition {
    // Awaiting it must reject with the error, but reading `met` must not throw.
    const awaited = condition(
      this.#turns,
      () => {
        if (this.error !== undefined) throw this.error;
        return test();
      },
      options,
    );
    const read = condition(this.#turns, () => this.error === undefined && test(), options);
    const { then, catch: onFailed, finally: onSettled } = awaited;
    return Object.assign(read, { then, catch: onFailed, finally: onSettled });
  }

  protected stop(view: string, error: MosaikError): void {
    const message = `the view "${view}" has stopped and is out of date: ${error.message}`;
    this.#context.log.error(message, { view, error });
    const problem = this.#context.diagnostics.addProblem("view.stopped", message, { view });
    this.#stopped = { error, problem };
    this.#ended.abort();
    this.#changed();
  }
}
