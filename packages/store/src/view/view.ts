import {
  type Condition,
  checkOptions,
  condition,
  WatchSource,
  waitOptions,
} from "@mosaik/primitives";
import type { KeyRange } from "@mosaik/primitives/sorted-tree";
import { reportedProducersMax, watchedKeysMax } from "./config.ts";
import type { ViewDefinition } from "./define-view.ts";
import type { ReportedView } from "./diagnostics.ts";
import { type Position, reaches } from "./position.ts";
import { hashEntries, newEntries, type ViewState } from "./view-state.ts";

/**
 * What {@link View.watch} yields: the changes since the previous iteration. Several changes to one
 * entry are combined.
 */
export interface ViewChange<Value> {
  /** The position in the stream that the view has reached with these changes. */
  readonly version: Position;
  /** The changed entries with their current values. A removed entry has the value `undefined`. */
  readonly changed: ReadonlyMap<string, Value | undefined>;
  /**
   * True if any entry may have changed, because the view was restored or repaired, or the watcher
   * was too slow. Read all entries again in that case.
   */
  readonly isResync: boolean;
}

interface Watcher {
  add(changed: ReadonlySet<string>, isResync: boolean): void;
  end(): void;
}

/** The properties of a definition that do not depend on the type of its items. */
type ViewIdentity<Value> = Pick<ViewDefinition<never, Value>, "id" | "name" | "codec"> & {
  readonly from: { readonly name: string };
};

/**
 * A materialized view, created by {@link Views.fold}. Its entries are in this node's memory, so
 * you read them synchronously.
 */
export abstract class View<Value> {
  readonly #definition: ViewIdentity<Value>;
  readonly #state: WatchSource<ViewState<Value>>;
  readonly #ready = new WatchSource(false);
  readonly #watchers = new Set<Watcher>();

  constructor(definition: ViewIdentity<Value>) {
    this.#definition = definition;
    this.#state = new WatchSource<ViewState<Value>>({
      entries: newEntries<Value>(),
      version: new Map(),
      missed: 0,
    });
  }

  /** The position in the stream up to which the view includes items. */
  get version(): Position {
    return this.state.version;
  }

  /**
   * The number of items that are known to be missing, because no node had them when the view needed
   * them.
   */
  get missed(): number {
    return this.state.missed;
  }

  /**
   * True if items are known to be {@link missed}. The view may then differ from other views at the
   * same version. It repairs itself when a node appears that retains the missing items.
   */
  get partial(): boolean {
    return this.missed > 0;
  }

  /** The number of entries. */
  get size(): number {
    return this.state.entries.size;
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
    return this.state.entries.get(key);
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
    return this.state.entries.has(key);
  }

  /**
   * Iterates over the `[key, value]` pairs, sorted by key. Changes made after the call do not
   * affect the iteration.
   *
   * @param range - Limits the iteration to a range of keys. Default: all entries.
   * @example
   * ```ts
   * for (const [city, total] of revenue.entries()) console.log(city, total);
   * ```
   */
  entries(range?: KeyRange<string>): IterableIterator<[string, Value]> {
    return this.state.entries.entries(range);
  }

  /**
   * Returns a hash of all entries. Compare it between nodes to check that views at the same
   * {@link version} agree. It takes time proportional to the number of entries.
   */
  hash(): string {
    return hashEntries(this.state.entries, this.#definition.codec);
  }

  /**
   * Conditions that you can await. Awaiting a condition rejects with the reason of `signal` if that
   * aborts.
   *
   * @example
   * ```ts
   * // Read your own write.
   * const sales = node.streams.produce(Sales);
   * await node.history.retain(Sales);
   * const view = node.views.fold(Revenue);
   *
   * await sales.send({ city: "Bonn", amount: 30 });
   * await view.when.reaches(new Map([[node.peer, sales.position]]));
   * console.log(view.get("Bonn")); // 30
   * ```
   */
  get when(): {
    /** Met once the view has folded the history. */
    ready(options?: { readonly signal?: AbortSignal }): Condition;
    /** Met while the view is ready and not `partial`. */
    complete(options?: { readonly signal?: AbortSignal }): Condition;
    /** Met once the view has processed every item before a position. */
    reaches(version: Position, options?: { readonly signal?: AbortSignal }): Condition;
  } {
    return {
      ready: (options) => {
        checkOptions("when.ready()", options, waitOptions);
        return condition(this.#ready, (isReady) => isReady, options);
      },
      complete: (options) => {
        checkOptions("when.complete()", options, waitOptions);
        return condition(this.#state, () => this.#ready.value && !this.partial, options);
      },
      reaches: (version, options) => {
        checkOptions("when.reaches()", options, waitOptions);
        return condition(this.#state, (state) => reaches(state.version, version), options);
      },
    };
  }

  /**
   * Iterates over the changes from now on, in order. Changes are combined if your loop is slow. The
   * loop ends when the view is closed or `signal` aborts.
   *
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
    return this.#changes(options.signal);
  }

  async *#changes(signal: AbortSignal | undefined): AsyncGenerator<ViewChange<Value>> {
    let keys = new Set<string>();
    let isResync = false;
    let isOver = signal?.aborted === true;
    let wake = (): void => {};
    const watcher: Watcher = {
      add: (changed, resync) => {
        for (const key of changed) keys.add(key);
        isResync ||= resync || keys.size > watchedKeysMax;
        if (isResync) keys.clear();
        wake();
      },
      end: () => {
        isOver = true;
        wake();
      },
    };
    this.#watchers.add(watcher);
    signal?.addEventListener("abort", watcher.end, { once: true });
    try {
      while (!isOver) {
        if (keys.size > 0 || isResync) {
          const { entries, version } = this.state;
          const changed = new Map([...keys].map((key) => [key, entries.get(key)]));
          const change = { version, changed, isResync };
          keys = new Set();
          isResync = false;
          yield change;
        } else {
          await new Promise<void>((resolve) => {
            wake = resolve;
          });
        }
      }
    } finally {
      this.#watchers.delete(watcher);
      signal?.removeEventListener("abort", watcher.end);
    }
  }

  /**
   * Stops updating the view and ends its watchers. A fold with a storage writes a last checkpoint.
   * It is safe to call more than once.
   */
  abstract close(): Promise<void>;

  /** Calls {@link close} at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Returns the key and the value of this view in the node's diagnostics. */
  describe(): readonly [id: string, view: ReportedView] {
    const { lag } = this;
    const { id, name, from } = this.#definition;
    const { entries, missed, version } = this.state;
    const view = {
      name,
      stream: from.name,
      ready: this.#ready.value,
      entries: entries.size,
      missed,
      ...(lag !== undefined && { lag }),
      producers: version.size,
      version: Object.fromEntries([...version].slice(0, reportedProducersMax)),
    };
    return [id, view];
  }

  /** Number of items that are known to have been sent and are not folded yet. */
  protected abstract readonly lag: number | undefined;

  protected get state(): ViewState<Value> {
    return this.#state.value;
  }

  /** Sets the next state. `changed` has the keys that differ, or is `all` if they are not known. */
  protected publish(state: ViewState<Value>, changed: ReadonlySet<string> | "all"): void {
    this.#state.set(state);
    for (const watcher of [...this.#watchers]) {
      watcher.add(changed === "all" ? new Set() : changed, changed === "all");
    }
  }

  /** Marks the state as ready to be read. */
  protected setReady(): void {
    if (this.#ready.value) return;
    this.#ready.set(true);
    this.#state.set({ ...this.state }); // `complete` depends on both
  }

  /** Ends all watchers and conditions. */
  protected end(): void {
    for (const watcher of [...this.#watchers]) watcher.end();
    this.#state.close();
    this.#ready.close();
  }
}
