import {
  type ChangeStream,
  type Condition,
  condition,
  MosaikError,
  WatchSource,
} from "@mosaik/primitives";
import { changeStream, checkOptions, OncePerTurn, waitOptions } from "@mosaik/primitives/internal";
import { defineProblem, type ProblemReporter, type ServiceContext } from "@mosaik/transport";
import type { WaitOptions } from "../../client/client.ts";
import type { KeyRange } from "../../engine/sorted-tree.ts";
import { watchedKeysMax } from "./config.ts";
import { type AnyViewDefinition, Entries, type FoldObserver } from "./entries.ts";

export const ViewStopped = defineProblem<{ view: string }>("view.stopped", {
  severity: "error",
  title: ({ view }) => `The view ${view} has stopped`,
  remedy: "fix the error in the log of the node, and restart it",
});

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
  /**
   * Met while the view can be read: once it has folded what its log, or the producers of its stream,
   * had when it began. A view that begins again, because its log was dropped or restored, is not ready.
   */
  ready(options?: WaitOptions): Condition;
}

/** The ways to read a view. A value is either deeply frozen or your own copy, so you cannot change the view through it. */
export interface ViewEntries<Value> {
  /** The number of entries. */
  readonly size: number;
  /** Returns the value of an entry, or `undefined` if there is no such entry. */
  get(key?: string): Value | undefined;
  /** Returns true if there is an entry with this key. */
  has(key: string): boolean;
  /** Iterates over the `[key, value]` pairs in a range, sorted by key. */
  entries(range?: KeyRange<string>): IterableIterator<[string, Value]>;
}

/** The changes that one watcher has not seen yet. */
interface Unseen {
  readonly keys: Set<string>;
  isResync: boolean;
}

/**
 * A materialized view, created by {@link Views.fold}. Its entries are in this node's memory, so you
 * read them synchronously.
 *
 * An answer may lag behind the log, but it is never wrong about that log. Instead, {@link get}, {@link has},
 * {@link size} and {@link entries} throw `UNAVAILABLE` until `when.ready()` is met, the view's
 * {@link error} once it has stopped, and `CLOSED` once it is closed. {@link unchecked} answers even then.
 * If the log itself lacks items of a recorded stream, the view answers, and is {@link partial}.
 *
 * A view can have as many entries as a `Map`, which is 16.7 million in Node.js.
 */
export abstract class View<Value> implements ViewEntries<Value> {
  readonly #name: string;
  #entries: Entries<Value>;
  /** Counts the changes of the entries. */
  #revision = 0;
  #isReady = false;
  #error: MosaikError | undefined;
  readonly #problems: ProblemReporter;
  readonly #watchers = new Set<Unseen>();
  /** Counts the turns of the event loop in which something has changed. */
  readonly #turns = new WatchSource(0);
  readonly #nextTurn: OncePerTurn;
  readonly #ended = new AbortController();
  readonly #onClose: () => void;

  /**
   * The entries as they are, even if the view is not ready, has stopped or is closed. **They may be
   * incomplete or out of date**, so use them only where such an answer is better than none. After
   * `reduce` has thrown, they may include half an event.
   *
   * A view that is ready may be out of date too. For a log, `catchUp()` proves that it is not. For a
   * stream, a consumer's `when.subscribed()` says whether any producer is left.
   *
   * @example
   * ```ts
   * const total = revenue.unchecked.get("Bonn") ?? 0;
   * console.log(revenue.when.ready().met ? `${total}` : `${total} (incomplete)`);
   * ```
   */
  readonly unchecked: ViewEntries<Value>;

  /** @internal */
  constructor(context: ServiceContext, definition: AnyViewDefinition<Value>, onClose: () => void) {
    this.#name = definition.name;
    this.#entries = new Entries(definition);
    this.#problems = context.diagnostics.problems();
    this.#onClose = onClose;
    this.#nextTurn = new OncePerTurn(context.clock, () => this.#turns.set(this.#turns.value + 1));
    const current = () => this.#entries;
    this.unchecked = {
      get size() {
        return current().size;
      },
      get: (key = "") => current().get(key),
      has: (key) => current().has(key),
      entries: (range) => current().entries(range),
    };
  }

  /**
   * The number of events or items that the view is known to lack.
   *
   * For a log, these are the events that the view has lost to the retention, plus the log's `missingItems`.
   * `when.ready()` and `catchUp()` wait for this number as they do for events.
   */
  abstract readonly missed: number;

  /** True unless the view is known to lack nothing. */
  abstract readonly partial: boolean;

  /**
   * Why the view has stopped, or `undefined` if it has not. A stopped view folds nothing more, and
   * reading it throws this error. The error is also logged, and is a problem in `node.status`.
   */
  get error(): MosaikError | undefined {
    return this.#error;
  }

  /** The number of entries. */
  get size(): number {
    return this.#checked().size;
  }

  /**
   * Returns the value of an entry, or `undefined` if there is no such entry. The value is deeply
   * frozen. If it contains something that cannot be frozen, such as a `Map`, a `Set`, a `Date` or
   * bytes, each call returns a new copy instead.
   *
   * @param key - Omit it for a view that was defined without `key`, which has a single entry.
   * @throws `INVALID_VALUE` if the value contains an instance of a class that the `codec` does not restore.
   * @example
   * ```ts
   * console.log(revenue.get("Bonn")); // 30
   * ```
   */
  get(key = ""): Value | undefined {
    return this.#checked().get(key);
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
    return this.#checked().has(key);
  }

  /**
   * Iterates over the `[key, value]` pairs, sorted by key. Later events do not affect the iteration.
   * The values are frozen or copied like those of {@link get}.
   *
   * @param range - Limits the iteration to a range of keys. Default: all entries.
   * @example
   * ```ts
   * for (const [city, total] of revenue.entries()) console.log(city, total);
   * ```
   */
  entries(range?: KeyRange<string>): IterableIterator<[string, Value]> {
    return this.#checked().entries(range);
  }

  /** Returns the entries, if they are right. */
  #checked(): Entries<Value> {
    this.#throwIfEnded();
    if (this.#isReady) return this.#entries;
    const message = `the view "${this.#name}" is not ready, so its answer could be wrong; await view.when.ready() before you read it`;
    throw new MosaikError("UNAVAILABLE", message, { data: { view: this.#name } });
  }

  #throwIfEnded(): void {
    if (!this.ended.aborted) return;
    const message = `the view "${this.#name}" is closed, so it is out of date; fold it again`;
    throw this.error ?? new MosaikError("CLOSED", message, { data: { view: this.#name } });
  }

  /** Conditions that you can await, such as `await view.when.ready()`. */
  get when(): ViewConditions {
    return { ready: (options) => this.until(() => true, options) };
  }

  /**
   * Iterates over the changes from now on, in order. Changes are combined if your loop is slow, and
   * while the view is not ready. The loop ends when the view is closed or `signal` aborts.
   *
   * @throws The view's {@link error} if it stops.
   * @example
   * ```ts
   * async function copyRevenue(copy: Map<string, number>, signal: AbortSignal) {
   *   for await (const { changed, isResync } of revenue.watch({ signal })) {
   *     if (isResync) copy.clear(); // entries may be gone
   *     for (const [city, total] of isResync ? revenue.entries() : changed) {
   *       if (total === undefined) copy.delete(city);
   *       else copy.set(city, total);
   *     }
   *   }
   * }
   * ```
   */
  watch(options: { readonly signal?: AbortSignal } = {}): ChangeStream<ViewChange<Value>> {
    checkOptions("watch()", options, waitOptions);
    return changeStream((ended) => this.#changes(this.#revision, ended), options.signal);
  }

  async *#changes(revision: number, signal: AbortSignal): AsyncGenerator<ViewChange<Value>> {
    // A generator starts only when its loop does, and nobody has noted the keys that changed before that.
    const unseen: Unseen = { keys: new Set(), isResync: this.#revision > revision };
    this.#watchers.add(unseen);
    try {
      for await (const _ of this.#turns.changes({ signal })) {
        if (this.error !== undefined) throw this.error;
        if (this.ended.aborted) return;
        const { keys, isResync } = unseen;
        if (this.#isReady && (keys.size > 0 || isResync)) {
          const changed = new Map(isResync ? [] : [...keys].map((key) => [key, this.get(key)]));
          keys.clear();
          unseen.isResync = false;
          yield { changed, isResync };
        }
      }
    } finally {
      this.#watchers.delete(unseen);
    }
  }

  /** Stops updating the view, and ends its watchers. It is safe to call more than once. */
  async close(): Promise<void> {
    this.#ended.abort();
    this.#problems[Symbol.dispose]();
    this.#nextTurn.flush();
    this.#turns.close();
    this.#onClose();
  }

  /** Calls {@link close} at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** @internal Aborts when the view stops or is closed. */
  protected get ended(): AbortSignal {
    return this.#ended.signal;
  }

  /** @internal */
  protected get isReady(): boolean {
    return this.#isReady;
  }

  /** @internal */
  protected setReady(isReady: boolean): void {
    this.#isReady = isReady;
    this.#changed();
  }

  /** @internal Iterates over the stored values as they are now, which costs nothing until they change. */
  protected snapshot(): Iterable<[string, Value]> {
    return this.#entries.stored();
  }

  /** @internal Folds one event into the entries. @throws What the functions of the view throw. */
  protected fold(event: unknown, createInfo: () => object, observer?: FoldObserver<Value>): void {
    this.#entries.fold(event, createInfo, this.#noteChange, observer);
  }

  readonly #noteChange = (key: string): void => {
    this.#revision++;
    for (const unseen of this.#watchers) {
      if (unseen.keys.size < watchedKeysMax) unseen.keys.add(key);
      else unseen.isResync = true;
    }
    this.#changed();
  };

  /** @internal */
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

  /** @internal A condition that is met while the view can be read and passes a test. */
  protected until(test: () => boolean, options: WaitOptions | undefined): Condition {
    const isMet = (): boolean => !this.ended.aborted && this.#isReady && test();
    // Awaiting it must reject with the error, but reading `met` must not throw.
    const awaited = condition(
      this.#turns,
      () => {
        this.#throwIfEnded();
        return isMet();
      },
      options,
    );
    const read = condition(this.#turns, isMet, options);
    const { then, catch: onFailed, finally: onSettled } = awaited;
    return Object.assign(read, { then, catch: onFailed, finally: onSettled });
  }

  /**
   * @internal Stops the view for good, unless it has ended. Its readers get an error with the code and the data of the reason.
   * @param logged - goes into the log in place of that error.
   */
  protected stop(reason: MosaikError, logged?: MosaikError): void {
    if (this.ended.aborted) return;
    const view = this.#name;
    const { code, detail, data, cause } = reason;
    const message = `the view "${view}" has stopped, and gives no answers: ${reason.message}`;
    const error = new MosaikError(code, message, { detail, data: { ...data, view }, cause });
    // The reason may quote an event, which the readers of the diagnostics must not see.
    const shown = `the view "${view}" has stopped with ${code}, and gives no answers`;
    this.#error = error;
    this.#problems.set(ViewStopped, { view }, shown, { error: logged ?? error });
    this.#ended.abort();
    this.#changed();
  }
}
