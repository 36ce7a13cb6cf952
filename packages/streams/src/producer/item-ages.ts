import type { Clock } from "@mosaik/primitives";
import { ageStepMs } from "../config.ts";

/** The items from `sequence` up to the next mark were produced at `atMs` of the monotonic clock, or a little later. */
interface Mark {
  readonly sequence: number;
  readonly atMs: number;
}

/** The share by which the age of an old item may be too high. It keeps the marks of a year below a thousand. */
const errorMax = 0.05;

/** The marks are thinned out whenever this many have been added. */
const marksBetweenThinning = 32;

/** Remembers when a producer's items were produced, at a cost for each turn of the event loop and not for each item. */
export class ItemAges {
  readonly #clock: Pick<Clock, "monotonic">;
  #marks: Mark[] = [];
  #thinAtLength = marksBetweenThinning;
  /** The sequence of the first item that has not been added. */
  #end = 0;

  constructor(clock: Pick<Clock, "monotonic">) {
    this.#clock = clock;
  }

  /** The number of records that are kept. */
  get size(): number {
    return this.#marks.length;
  }

  /** Adds the next items, which were produced at a time of the monotonic clock. */
  add(items: number, atMs: number): void {
    const sequence = this.#end;
    this.#end += items;
    const last = this.#marks.at(-1);
    if (items === 0 || (last !== undefined && atMs - last.atMs < ageStepMs)) return;
    this.#marks.push({ sequence, atMs });
    if (this.#marks.length >= this.#thinAtLength) this.#thin(atMs);
  }

  /** The age of an item in whole milliseconds. It is 0 if the item has not been added yet. */
  ageMsOf(sequence: number): number {
    if (sequence >= this.#end) return 0;
    const mark = this.#marks.findLast((one) => one.sequence <= sequence);
    return mark === undefined ? 0 : Math.round(this.#clock.monotonic() - mark.atMs);
  }

  /** Leaves out each mark whose items are about as old as those of the mark before it. */
  #thin(nowMs: number): void {
    const kept: Mark[] = [];
    for (const [index, mark] of this.#marks.entries()) {
      const before = kept.at(-1);
      const endMs = this.#marks[index + 1]?.atMs ?? nowMs;
      if (before === undefined || endMs - before.atMs > errorMax * (nowMs - endMs)) kept.push(mark);
    }
    this.#marks = kept;
    this.#thinAtLength = kept.length + marksBetweenThinning;
  }
}
