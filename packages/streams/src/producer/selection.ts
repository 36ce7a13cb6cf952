import type { Clock, PeerId, Timer } from "@mosaik/primitives";
import { encodeHex } from "@mosaik/primitives/internal";
import { frameHeaderBytes } from "@mosaik/transport/internal";
import { filterLimits, lostFilters, selectionCosts, skippedStretchesMax } from "../config.ts";
import { formatFilter, readFilter } from "../items/filter.ts";
import { keyReader, UndecidedKey } from "../items/item-key.ts";
import { isConflating } from "../items/lag-choice.ts";
import type { EncodedPack, NewestItem } from "../items/outgoing-queue.ts";
import type { SelectionState, Subscribe } from "../wire.ts";
import type { Likeness } from "./subscription-plan.ts";

/**
 * The items that some of a producer's consumers want: the items that match their filter, or the
 * newest item of each key. Consumers with the same request share a selection, so it is evaluated
 * only once.
 *
 * Invariant: every item is in exactly one pack of a selection, either as an item or in a count of
 * skipped items.
 */
export class Selection {
  /** The filter as readable text, if the selection has a filter. */
  readonly filter: string | undefined;
  /** The cost of evaluating the selection for one item. See `selectionCosts`. */
  readonly cost: number;
  /** Consumers that use it. */
  users = 0;
  /** Unique among the selections of the producer. */
  readonly #number: number;
  /** Number of items that it selected, also while it had no consumer. */
  #selected = 0;
  /** Number of all items since it was created. */
  #seen = 0;
  /** Where each of the latest stretches of skipped items begins, as `#seen` and `#selected` at that point. */
  readonly #stretches = [{ seen: 0, selected: 0 }];
  #wasMatch = false;
  readonly #matches: ((item: unknown) => boolean) | undefined;
  readonly #keyOf: ((item: unknown) => unknown) | undefined;
  /** Offset and length of the frame of each selected item in the producer's current pack. */
  #frames: number[] = [];
  /** How many items were skipped before each selected item, and after the last selected item. */
  #before: number[] = [];
  #skipped = 0;
  #isNextMatch = false;
  /** Keys of the selected items, if only the newest item of each is wanted. */
  #keys: unknown[] = [];

  constructor(init: {
    readonly number: number;
    readonly cost: number;
    readonly filter: string | undefined;
    readonly matches: ((item: unknown) => boolean) | undefined;
    readonly keyOf: ((item: unknown) => unknown) | undefined;
  }) {
    this.#number = init.number;
    this.cost = init.cost;
    this.filter = init.filter;
    this.#matches = init.matches;
    this.#keyOf = init.keyOf;
  }

  get state(): SelectionState {
    return { number: this.#number, selected: this.#selected };
  }

  /** Returns how many of the producer's last items the filter has left out, or `undefined` if that is not known. */
  skippedOfLast(items: number): number | undefined {
    const seen = this.#seen - items;
    const index = this.#stretches.findLastIndex((stretch) => stretch.seen <= seen);
    const stretch = this.#stretches[index];
    if (stretch === undefined) return undefined;
    // All matches between two stretches lie right before the later stretch.
    const next = this.#stretches[index + 1] ?? { seen: this.#seen, selected: this.#selected };
    const selected = Math.max(stretch.selected, next.selected - (next.seen - seen));
    return items - (this.#selected - selected);
  }

  /** Evaluates the filter for the producer's next item. Call {@link add} afterwards. */
  matches(item: unknown): boolean {
    this.#isNextMatch = this.#matches === undefined || this.#matches(item);
    return this.#isNextMatch && this.users > 0;
  }

  /** Adds the producer's next item, after {@link matches}. If it is selected, its frame is written at `offset`. */
  add(item: unknown, offset: number, length: number): void {
    // Counted here and not in `matches`, because an item that cannot be encoded is never added.
    if (this.#isNextMatch) this.#selected++;
    else if (this.#wasMatch) this.#beginStretch();
    this.#wasMatch = this.#isNextMatch;
    this.#seen++;
    if (!this.#isNextMatch || this.users === 0) {
      this.#skipped++;
      return;
    }
    this.#frames.push(offset, length);
    this.#before.push(this.#skipped);
    this.#skipped = 0;
    if (this.#keyOf !== undefined) this.#keys.push(this.#keyOf(item));
  }

  #beginStretch(): void {
    const stretches = this.#stretches;
    stretches.push({ seen: this.#seen, selected: this.#selected });
    if (stretches.length >= 2 * skippedStretchesMax) stretches.splice(0, skippedStretchesMax);
  }

  /** Takes what was selected of the producer's current pack. `undefined` if there was no item at all. */
  takePack(all: EncodedPack | undefined): EncodedPack | undefined {
    const [frames, before, after, keys] = [this.#frames, this.#before, this.#skipped, this.#keys];
    if (before.length === 0 && after === 0) return undefined;
    this.#frames = [];
    this.#before = [];
    this.#skipped = 0;
    this.#keys = [];
    const selected = { before, after, places: frames };
    if (this.#keyOf !== undefined) {
      return { ...none, selected: { ...selected, newest: newestOf(all, frames, before, keys) } };
    }
    if (all === undefined || before.length === 0) return { ...none, selected };
    if (before.length === all.items) return { ...all, selected };
    return { frames: copyFrames(all, frames), items: before.length, selected };
  }
}

const none: EncodedPack = { frames: new Uint8Array(0), items: 0 };

/**
 * Returns the newest item of each key, in order. Each item is copied, so that an item that waits
 * for long does not keep its whole pack in memory.
 */
function newestOf(
  all: EncodedPack | undefined,
  frames: readonly number[],
  before: readonly number[],
  keys: readonly unknown[],
): readonly NewestItem[] {
  if (all === undefined) return [];
  const newest = new Map<unknown, NewestItem>();
  let skipped = 0;
  for (const [index, key] of keys.entries()) {
    skipped += before[index] ?? 0;
    newest.delete(key);
    newest.set(key, { key, index, skipped, frame: none.frames });
  }
  return [...newest.values()].map((item) => {
    const at = frames[item.index * 2] ?? 0;
    const length = frames[item.index * 2 + 1] ?? 0;
    return { ...item, frame: new Uint8Array(all.frames.subarray(at, at + length)) };
  });
}

/** Copies frames that are not adjacent. */
function copyFrames(all: EncodedPack, frames: readonly number[]): Uint8Array {
  let bytes = 0;
  for (let index = 1; index < frames.length; index += 2) bytes += frames[index] ?? 0;
  const copy = new Uint8Array(bytes);
  let end = 0;
  for (let index = 0; index < frames.length; index += 2) {
    const [at = 0, length = 0] = [frames[index], frames[index + 1]];
    copy.set(all.frames.subarray(at, at + length), end);
    end += length;
  }
  return copy;
}

/** What a consumer asks a producer to evaluate for each item. */
export interface SelectionRequest {
  /** Equal for requests that can share a selection. */
  readonly id: string;
  readonly cost: number;
  /** True if the producer decides about every item as the consumer would. Otherwise the consumer selects again. */
  readonly isExact: boolean;
  readonly filter: string | undefined;
  readonly matches: ((item: unknown) => boolean) | undefined;
  readonly keyOf: ((item: unknown) => unknown) | undefined;
}

/**
 * Reads the choices of a consumer. Undefined if it gets all items. Its filter and its key are about the items as it
 * reads them, so an item is neither left out nor replaced unless the producer knows that the consumer would do the same.
 */
export function readSelectionRequest(
  { filter: bytes, lag }: Pick<Subscribe, "filter" | "lag">,
  likeness: Likeness,
): SelectionRequest | undefined {
  const filter = bytes && likeness !== "other-version" ? readFilter(bytes) : undefined;
  const isNewest = isConflating(lag);
  if (filter === undefined && !isNewest) return undefined;
  const usedBytes = filter && bytes;
  const isFilterUnknown = bytes !== undefined && filter === undefined;
  const usesFields = bytes !== undefined || lag?.key !== undefined;
  const isExact = !usesFields || (likeness === "same" && !isFilterUnknown);
  const isBlind = !isExact && (isFilterUnknown || likeness === "other-version");
  const readKey = keyReader(lag?.key);
  const keyIfKnown = (item: unknown): unknown => {
    if (isBlind || (filter !== undefined && filter.judge(item) === "unknown"))
      return new UndecidedKey();
    const key = readKey(item);
    return key === undefined ? new UndecidedKey() : key;
  };
  const keyOf = isExact ? readKey : keyIfKnown;
  return {
    id: JSON.stringify([
      usedBytes && encodeHex(usedBytes),
      isNewest && [lag?.key],
      isExact,
      isBlind,
    ]),
    cost: (filter?.parts ?? 0) + (isNewest ? selectionCosts.partsOfLatest : 0),
    isExact,
    filter: usedBytes && formatFilter(usedBytes),
    matches: filter && (isExact ? filter.matches : (item) => filter.judge(item) !== "fails"),
    keyOf: isNewest ? keyOf : undefined,
  };
}

/**
 * Returns the total cost that the selections of a peer may have, given how many consumers it may
 * have.
 */
export function selectionBudget(consumersMax: number): number {
  const { partsPerConsumer, partsOfLatest } = selectionCosts;
  return Math.max(filterLimits.valuesMax + partsOfLatest, consumersMax * partsPerConsumer);
}

/** The selections of a producer's consumers. */
export class Selections {
  /**
   * True if all consumers get all items. This is a field instead of a getter, because it is read
   * for every item.
   */
  empty = true;
  readonly #clock: Clock;
  readonly #onForget: () => void;
  readonly #byRequest = new Map<string, Selection>();
  /**
   * The selections whose last consumer was lost, oldest first, each with its peer and its expiry
   * timer.
   */
  readonly #lost = new Map<Selection, { readonly peer: PeerId; readonly timer: Timer }>();
  #lastNumber = 0;
  #all: readonly Selection[] = [];
  /** Bytes of the items in the producer's current pack. */
  #bytes = 0;

  /**
   * @param onForget - Called when a selection has ended, some time after its last consumer was
   * lost.
   */
  constructor(clock: Clock, onForget: () => void) {
    this.#clock = clock;
    this.#onForget = onForget;
  }

  /**
   * True if a peer stays within its budget with one more consumer. `used` lists the selections of
   * its current consumers. Selections that are kept only for its lost consumers count too, and are
   * forgotten if that makes room.
   */
  makeRoom(
    request: SelectionRequest,
    peer: PeerId,
    used: readonly (Selection | undefined)[],
    budget: number,
  ): boolean {
    const requested = this.#byRequest.get(request.id);
    let cost = request.cost;
    for (const each of new Set(used)) if (each !== requested) cost += each?.cost ?? 0;
    if (cost > budget) return false;
    for (const [selection, lost] of [...this.#lost]) {
      if (lost.peer !== peer || selection === requested) continue;
      if (cost + selection.cost > budget) this.#forget(selection);
      else cost += selection.cost;
    }
    return true;
  }

  /** The selection for a consumer. The producer's current pack must be empty. */
  join(request: SelectionRequest): Selection {
    // The producer calls `takePacks` only while there is a selection, so the count is stale if the
    // last selection has ended in the middle of a pack.
    this.#bytes = 0;
    let selection = this.#byRequest.get(request.id);
    if (selection === undefined) {
      selection = new Selection({ ...request, number: ++this.#lastNumber });
      this.#byRequest.set(request.id, selection);
      this.#all = [...this.#byRequest.values()];
    }
    selection.users++;
    this.#lost.get(selection)?.timer.cancel();
    this.#lost.delete(selection);
    this.empty = false;
    return selection;
  }

  /**
   * Ends a consumer's use of its selection. `isLost` is true if the consumer may come back and ask
   * what it has missed.
   */
  leave(selection: Selection, peer: PeerId, isLost: boolean): void {
    if (--selection.users > 0) return;
    if (!isLost) return this.#forget(selection);
    const timer = this.#clock.after(lostFilters.keepMs, () => {
      this.#forget(selection);
      this.#onForget();
    });
    this.#lost.set(selection, { peer, timer });
    const [oldest] = this.#lost.keys();
    if (this.#lost.size > lostFilters.countMax && oldest !== undefined) this.#forget(oldest);
  }

  /** Ends the selections without consumers. */
  close(): void {
    for (const selection of [...this.#lost.keys()]) this.#forget(selection);
  }

  #forget(selection: Selection): void {
    this.#lost.get(selection)?.timer.cancel();
    this.#lost.delete(selection);
    for (const [request, each] of this.#byRequest) {
      if (each === selection) this.#byRequest.delete(request);
    }
    this.#all = [...this.#byRequest.values()];
    this.empty = this.#all.length === 0;
  }

  /**
   * Evaluates all filters for the producer's next item, and returns true if any of them selects it.
   * Call {@link add} afterwards.
   */
  matches(item: unknown): boolean {
    let isSelected = false;
    for (const selection of this.#all) if (selection.matches(item)) isSelected = true;
    return isSelected;
  }

  /**
   * Adds the producer's next item, after {@link matches}. `bytes` is its size, if it is written to
   * the pack.
   */
  add(item: unknown, bytes?: number): void {
    const length = bytes === undefined ? 0 : frameHeaderBytes + bytes;
    for (const selection of this.#all) selection.add(item, this.#bytes, length);
    this.#bytes += length;
  }

  /**
   * Ends the producer's current pack, and takes the items that each selection has selected from
   * it.
   */
  takePacks(all: EncodedPack | undefined): ReadonlyMap<Selection, EncodedPack> {
    this.#bytes = 0;
    const packs = new Map<Selection, EncodedPack>();
    for (const selection of this.#all) {
      const pack = selection.takePack(all);
      if (pack !== undefined) packs.set(selection, pack);
    }
    return packs;
  }
}
