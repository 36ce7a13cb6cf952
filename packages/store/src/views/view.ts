import {
  type Condition,
  checkOptions,
  condition,
  WatchSource,
  waitOptions,
} from "@mosaik/primitives";
import type { KeyRange } from "@mosaik/primitives/sorted-tree";
import { reportedProducersMax, watchedKeysMax } from "../config.ts";
import type { ReportedView } from "../diagnostics.ts";
import { type Position, reaches } from "../position.ts";
import type { ViewDefinition } from "./define-view.ts";
import { hashEntries, newEntries, type ViewState } from "./view-state.ts";

/** The latest changes of a view. Several changes of an entry count as one. */
export interface ViewChange<Value> {
  /** The version of the view with these changes. */
  readonly version: Position;
  /** The changed entries with their current values; `undefined` for removed ones. */
  readonly changed: ReadonlyMap<string, Value | undefined>;
  /**
   * True if other entries may have changed too, because the view took over another state or the watcher was
   * too slow. Read all entries again.
   */
  readonly isResync: boolean;
}

const noKeys: ReadonlySet<string> = new Set();

interface Watcher {
  add(changed: ReadonlySet<string>, isResync: boolean): void;
  end(): void;
}

/** The properties of a definition that do not depend on the type of its items. */
type ViewIdentity<Value> = Pick<ViewDefinition<never, Value>, "id" | "name" | "codec"> & {
  readonly from: { readonly name: string };
};

/** A materialized view: entries by key, which are on this node and can be read synchronously. */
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

  /** The position in the stream up to which items are in the view. */
  get version(): Position {
    return this.state.version;
  }

  /** Number of items that are known to be missing, because no node had them when they were needed. */
  get missed(): number {
    return this.state.missed;
  }

  /**
   * The keys of entries that exist but that this reader lacks, because the server cannot send them: their encoded
   * value exceeds 4 MiB, or the codec refuses it. `get()` returns `undefined` for them until they can be sent again.
   * Always empty on a node that folds the view.
   */
  get omitted(): ReadonlySet<string> {
    return this.state.omitted ?? noKeys;
  }

  /**
   * True if items are known to be missing, or entries are {@link omitted}. The view may then differ from others of the same version. A folded
   * view replaces its state when another node serves a better one or has the missing items.
   */
  get partial(): boolean {
    return this.missed > 0 || this.omitted.size > 0;
  }

  /** Number of entries. */
  get size(): number {
    return this.state.entries.size;
  }

  /** The value of an entry. Default: the only one of a view without `key`. */
  get(key = ""): Value | undefined {
    return this.state.entries.get(key);
  }

  has(key: string): boolean {
    return this.state.entries.has(key);
  }

  /** The entries at the time of the call, sorted by key. */
  entries(range?: KeyRange<string>): IterableIterator<[string, Value]> {
    return this.state.entries.entries(range);
  }

  /** A hash of all entries, which is equal for equal entries. Takes time proportional to their number. */
  hash(): string {
    return hashEntries(this.state.entries, this.#definition.codec);
  }

  get when(): {
    /** Met when there is a state: history was folded, or a server has sent its state. */
    ready(options?: { readonly signal?: AbortSignal }): Condition;
    /** Met while there is a state and it is not `partial`. */
    complete(options?: { readonly signal?: AbortSignal }): Condition;
    /** Met when the view contains every item before a position. */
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
   * Iterates over changes from now on, in order. Several changes are combined for a slow watcher. Ends when
   * the view is closed or `signal` aborts.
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

  /** Closes the view. Idempotent. */
  abstract close(): Promise<void>;

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** The key and the value of this view in the diagnostics of the node. */
  describe(): readonly [id: string, view: ReportedView] {
    const { kind, lag } = this;
    const { id, name, from } = this.#definition;
    const { entries, missed, version } = this.state;
    const view = {
      name,
      stream: from.name,
      kind,
      ready: this.#ready.value,
      entries: entries.size,
      missed,
      ...(lag !== undefined && { lag }),
      producers: version.size,
      version: Object.fromEntries([...version].slice(0, reportedProducersMax)),
    };
    return [`${kind}/${id}`, view];
  }

  protected abstract readonly kind: ReportedView["kind"];
  /** Number of items that are known to have been sent and are not folded yet. */
  protected abstract readonly lag: number | undefined;

  protected get state(): ViewState<Value> {
    return this.#state.value;
  }

  /** Sets the next state. `changed`: the keys that differ, `all` if they are not known. */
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
