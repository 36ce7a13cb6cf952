import type { TraceContext } from "@mosaik/primitives";
import { invariant } from "@mosaik/primitives/internal";
import { decodeItem, type StreamDefinition } from "../../define-stream.ts";
import { itemOfTraced, traceOfTraced } from "../../item-trace.ts";
import type { Settlements } from "./assignments.ts";
import type { Parcel } from "./parcel.ts";

/**
 * The items for one call of a handler: the next few of one or more parcels from the same producer.
 * It is used up by that call, so a handler may change the items and their array.
 */
export class HandlerBatch<Item> {
  readonly settlements: Settlements;
  /** How many items it has of each parcel. */
  parts: { readonly parcel: Parcel; readonly count: number }[] = [];
  items: Item[] = [];
  readonly #definition: StreamDefinition<Item, never>;
  readonly #sizeMax: number;
  #size = 0;
  #attempt = 1;

  constructor(
    definition: StreamDefinition<Item, never>,
    settlements: Settlements,
    sizeMax: number,
  ) {
    this.#definition = definition;
    this.settlements = settlements;
    this.#sizeMax = sizeMax;
  }

  /** The number of items, whatever the handler has done to their array. */
  get size(): number {
    return this.#size;
  }

  get isFull(): boolean {
    return this.#size === this.#sizeMax;
  }

  /** The sequence of the first item. It can be read until the batch is settled. */
  get firstSequence(): number {
    const first = this.parts[0];
    invariant(first !== undefined, "a handler gets at least one item");
    return first.parcel.sequenceAt(0);
  }

  /** The highest attempt of any of its items. */
  get attempt(): number {
    return this.#attempt;
  }

  /**
   * Adds the next items of a parcel, as far as they fit and can be read.
   *
   * @throws The error of the codec or the schema, if not even the first item can be read.
   */
  add(parcel: Parcel): void {
    // The items behind a failed item are fresh, so they do not belong in its batch.
    const alike = parcel.state === "fresh" ? parcel.length : 1;
    const countMax = Math.min(alike, this.#sizeMax - this.#size);
    let count = 0;
    try {
      for (; count < countMax; count++)
        this.items = append(this.items, this.#decode(parcel.bytesAt(count)));
    } catch (error) {
      // A later item is read again when those before it are done, and only then can it be given back.
      if (count === 0) throw error;
    }
    this.parts = append(this.parts, { parcel, count });
    this.#size += count;
    this.#attempt = Math.max(this.#attempt, parcel.failures + 1);
  }

  /** Returns the sequence of each item. */
  sequences(): number[] {
    const sequences: number[] = [];
    for (const { parcel, count } of this.parts) {
      for (let index = 0; index < count; index++) sequences.push(parcel.sequenceAt(index));
    }
    return sequences;
  }

  /** Returns the trace contexts of the items that have one. */
  traceContexts(): TraceContext[] {
    const contexts: TraceContext[] = [];
    if (!this.settlements.source.traces) return contexts;
    for (const { parcel, count } of this.parts) {
      for (let index = 0; index < count; index++) {
        const context = traceOfTraced(parcel.bytesAt(index));
        if (context !== undefined) contexts.push(context);
      }
    }
    return contexts;
  }

  #decode(received: Uint8Array): Item {
    const { traces, version } = this.settlements.source;
    const bytes = traces ? itemOfTraced(received) : received;
    // A decoded item may share memory with its bytes, which are read again if a batch of several fails.
    return decodeItem(this.#definition, this.#sizeMax > 1 ? bytes.slice() : bytes, version);
  }
}

/** Pushing to an empty array reserves room for 17 elements, and the batches of `work()` have only one. */
function append<Element>(array: Element[], element: Element): Element[] {
  if (array.length === 0) return [element];
  array.push(element);
  return array;
}
