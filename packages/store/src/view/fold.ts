import { detached, encodeUtf8, type PeerId } from "@mosaik/primitives";
import type { HistoryDelivery } from "../history/replay/replay-inbox.ts";
import { producerRunsMax, viewKeyBytesMax } from "./config.ts";
import type { FoldContext, ViewDefinition } from "./define-view.ts";
import { compareOffsets, firstRunOf, type Position, type RunOffset } from "./position.ts";
import { copyPosition, newEntries, type ViewState } from "./view-state.ts";

/**
 * The fold of a stream into the entries of a view.
 *
 * Invariants:
 * 1. The version is exact: all items before it are folded, except those that count as missed.
 * 2. An item whose `key` or `reduce` throws changes no entry and counts as folded.
 */
export class Fold<Item, Value> {
  readonly #definition: ViewDefinition<Item, Value>;
  readonly #onError: (error: unknown) => void;
  #entries = newEntries<Value>();
  #version = copyPosition(new Map());
  /** Where earlier runs were left, the oldest first. It is replaced, never changed. */
  #left: readonly RunOffset[] = [];
  #missed = 0;
  #changed = new Set<string>();

  constructor(definition: ViewDefinition<Item, Value>, onError: (error: unknown) => void) {
    this.#definition = definition;
    this.#onError = onError;
  }

  /** Continues from a state. */
  restore(state: ViewState<Value>): void {
    const { entries, version, left = [] } = state;
    const missed = this.missedIn(state);
    const unknown = this.#unknownTo(state);
    this.#left = left;
    for (const { run } of unknown) this.#leave(run);
    this.#entries = entries.clone();
    this.#version = copyPosition(version);
    PLANTED: if (globalThis.plantedBug === "view-folds-twice") this.#version = new Map();
    this.#missed = missed;
  }

  /** The items that a state lacks: those that it counts, and those of earlier runs that only this fold knows of. */
  missedIn(state: ViewState<Value>): number {
    return this.#unknownTo(state).reduce((sum, { items }) => sum + items, state.missed);
  }

  /**
   * Returns the runs that this fold has left and that a state has seen less of. The replay will not
   * report their items again.
   */
  #unknownTo({ version, left = [] }: ViewState<Value>): { run: RunOffset; items: number }[] {
    const ends = new Map(left.map((run) => [run.producer + run.incarnation, run.sequence]));
    for (const [producer, at] of version) ends.set(producer + at.incarnation, at.sequence);
    // The current run of a producer is left too, if the state is in a later one.
    const current = [...this.#version]
      .filter(([producer, at]) => at.incarnation < (version.get(producer)?.incarnation ?? ""))
      .map(([producer, at]) => ({ producer, ...at }));
    return [...this.#left, ...current].flatMap((run) => {
      const { producer, incarnation, sequence } = run;
      const items = sequence - (ends.get(producer + incarnation) ?? 0);
      return incarnation >= firstRunOf(left) && items > 0 ? { run, items } : [];
    });
  }

  #leave(run: RunOffset): void {
    if (this.#left.some((each) => isSameRun(each, run) && each.sequence >= run.sequence)) return;
    const others = this.#left.filter((each) => !isSameRun(each, run));
    this.#left = [...others, run].sort(compareOffsets).slice(-producerRunsMax);
  }

  /** Number of items that are known to be missing. */
  get missed(): number {
    return this.#missed;
  }

  /** The current version, which later items change. */
  get version(): Position {
    return this.#version;
  }

  /** An immutable copy of the current state. */
  snapshot(): ViewState<Value> {
    const entries = this.#entries.clone();
    return {
      entries,
      version: copyPosition(this.#version),
      left: this.#left,
      missed: this.#missed,
    };
  }

  /** The keys that changed since the previous call. */
  takeChanged(): ReadonlySet<string> {
    const changed = this.#changed;
    this.#changed = new Set();
    return changed;
  }

  /** Folds an item or a gap. Does nothing if it is folded already. */
  take(delivery: HistoryDelivery<Item>): void {
    if (delivery.kind === "initial-state") return;
    const { producer, incarnation } = delivery;
    if (delivery.kind === "gap" && delivery.reason === "late") {
      const sequence = delivery.to ?? delivery.from;
      return this.#countPassed({ producer, incarnation, sequence }, delivery.from);
    }
    const first = this.#firstNew(producer, incarnation);
    if (first === Number.POSITIVE_INFINITY) {
      // A state that was taken over is in a later run, and may have skipped this run without
      // knowing of it.
      const sequence =
        delivery.kind === "gap" ? (delivery.to ?? delivery.from) : delivery.sequence + 1;
      if (incarnation >= firstRunOf(this.#left))
        this.#countPassed({ producer, incarnation, sequence }, 0);
      return;
    }
    if (delivery.kind === "gap") {
      const { from, to = from } = delivery;
      if (to < first) return;
      this.#missed += Math.max(0, to - Math.max(from, first));
      return this.#moveTo(producer, incarnation, to);
    }
    const { sequence, item } = delivery;
    if (sequence < first) return;
    try {
      detached(() => this.#reduce(item, { producer, incarnation, sequence }));
    } catch (error) {
      this.#onError(error);
    }
    this.#moveTo(producer, incarnation, sequence + 1);
  }

  /** Counts the items of an earlier run from `from` up to `end` as missed, unless they are folded or counted already. */
  #countPassed(end: RunOffset, from: number): void {
    const known = this.#left.find((each) => isSameRun(each, end))?.sequence ?? 0;
    if (end.sequence <= known) return;
    this.#missed += end.sequence - Math.max(known, from);
    this.#leave(end);
  }

  #reduce(item: Item, context: FoldContext): void {
    const { key: keyOf, initial, reduce } = this.#definition;
    const key = keyOf(item, context);
    if (key === undefined) return;
    if (key.length * 3 > viewKeyBytesMax && encodeUtf8(key).byteLength > viewKeyBytesMax) {
      throw new RangeError(`the key of an entry must have at most ${viewKeyBytesMax} bytes`);
    }
    // Keys are saved as UTF-8, in which different keys of this kind would become the same.
    if (!key.isWellFormed()) {
      throw new RangeError(
        "the key of an entry contains half of a surrogate pair, such as a cut emoji: call toWellFormed() on it",
      );
    }
    const before = this.#entries.get(key) ?? initial(key);
    const after = reduce(before, item, context);
    if (after === undefined) this.#entries.delete(key);
    else this.#entries.set(key, after);
    this.#changed.add(key);
  }

  /** Sequence of the first item of a run that is not folded. Earlier runs have none. */
  #firstNew(producer: PeerId, incarnation: string): number {
    const offset = this.#version.get(producer);
    if (offset === undefined || offset.incarnation < incarnation) return 0;
    return offset.incarnation === incarnation ? offset.sequence : Number.POSITIVE_INFINITY;
  }

  #moveTo(producer: PeerId, incarnation: string, sequence: number): void {
    const offset = this.#version.get(producer);
    if (offset === undefined) this.#version.set(producer, { incarnation, sequence });
    else {
      if (offset.incarnation !== incarnation) this.#leave({ producer, ...offset });
      offset.incarnation = incarnation;
      offset.sequence = sequence;
    }
  }
}

function isSameRun(a: RunOffset, b: RunOffset): boolean {
  return a.producer === b.producer && a.incarnation === b.incarnation;
}
