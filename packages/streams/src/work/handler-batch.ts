import { jsonCodec, superjsonCodec, type TraceContext } from "@mosaik/primitives";
import { invariant } from "@mosaik/primitives/internal";
import { decodeItem, type StreamDefinition } from "../define-stream.ts";
import { itemOfTraced, traceOfTraced } from "../items/item-trace.ts";
import type { FailedBatch } from "./failed-batch.ts";
import type { Parcel } from "./parcel.ts";
import type { ProducerAccount } from "./producer-account.ts";
import type { ItemOrigin } from "./work-options.ts";

/**
 * The items for one call of a handler: the next few of one or more parcels, from any producers.
 * It is used up by that call, so a handler may change the items and their array.
 */
export class HandlerBatch<Item> {
  /** The failed batch whose items it tries again, if there is one. */
  readonly retries: FailedBatch<Parcel> | undefined;
  /** How many items it has of each parcel. */
  parts: { readonly parcel: Parcel; readonly count: number }[] = [];
  items: Item[] = [];
  /** When its handler was called, in milliseconds of the monotonic clock. */
  startedAtMs = 0;
  /** The error for which its only item is being passed to `onDeadLetter`, if it is. */
  permanentError: Error | undefined;
  readonly #definition: StreamDefinition<Item, never>;
  readonly #sizeMax: number;
  #size = 0;
  #attempt = 1;

  constructor(
    definition: StreamDefinition<Item, never>,
    sizeMax: number,
    retries: FailedBatch<Parcel> | undefined,
  ) {
    this.#definition = definition;
    this.#sizeMax = sizeMax;
    this.retries = retries;
  }

  /** The number of items, whatever the handler has done to their array. */
  get size(): number {
    return this.#size;
  }

  get isFull(): boolean {
    return this.#size === this.#sizeMax;
  }

  /** The parcel whose next item is the first of the batch, until the batch is settled. */
  get firstParcel(): Parcel {
    const first = this.parts[0];
    invariant(first !== undefined, "a handler gets at least one item");
    return first.parcel;
  }

  /** Returns its first parcel from this producer, if it has one. */
  parcelOf(producer: ProducerAccount): Parcel | undefined {
    return this.parts.find(({ parcel }) => parcel.account === producer)?.parcel;
  }

  /** The highest attempt of any of its items. */
  get attempt(): number {
    return this.#attempt;
  }

  /**
   * Adds up to `wanted` of the next items of a parcel, as far as they fit and can be read.
   *
   * @throws The error of the codec or the schema, if not even the first item can be read.
   */
  add(parcel: Parcel, wanted: number): void {
    const countMax = Math.min(wanted, this.#sizeMax - this.#size);
    let count = 0;
    try {
      for (; count < countMax; count++)
        this.items = append(this.items, this.#decode(parcel, count));
    } catch (error) {
      // A later item is read again when those before it are done, and only then can it be given back.
      if (count === 0) throw error;
    }
    this.parts = append(this.parts, { parcel, count });
    this.#size += count;
    this.#attempt = Math.max(this.#attempt, parcel.failures + 1);
  }

  /** Returns the first item as it was sent, whatever the handler has done to it. */
  readFirstAgain(): Item {
    return this.#decode(this.firstParcel, 0);
  }

  /** Returns where each item comes from. */
  origins(): ItemOrigin[] {
    const origins: ItemOrigin[] = [];
    for (const { parcel, count } of this.parts) {
      const { peer: producer, incarnation } = parcel.account.source;
      for (let index = 0; index < count; index++)
        origins.push({ producer, incarnation, sequence: parcel.sequenceAt(index) });
    }
    return origins;
  }

  /** Returns the trace contexts of the items that have one. */
  traceContexts(): TraceContext[] {
    const contexts: TraceContext[] = [];
    for (const { parcel, count } of this.parts) {
      if (!parcel.account.source.traces) continue;
      for (let index = 0; index < count; index++) {
        const context = traceOfTraced(parcel.bytesAt(index));
        if (context !== undefined) contexts.push(context);
      }
    }
    return contexts;
  }

  #decode(parcel: Parcel, index: number): Item {
    const { traces, version } = parcel.account.source;
    const received = parcel.bytesAt(index);
    const bytes = traces ? itemOfTraced(received) : received;
    // The bytes are read again unless the handler succeeds, so the item must not share memory with them.
    // The values of these two codecs never do, and a copy takes longer than decoding a small item.
    const { codec } = this.#definition;
    const mayShare = codec !== superjsonCodec && codec !== jsonCodec;
    return decodeItem(this.#definition, mayShare ? bytes.slice() : bytes, version);
  }
}

/** Pushing to an empty array reserves room for 17 elements, and the batches of `work()` have only one. */
function append<Element>(array: Element[], element: Element): Element[] {
  if (array.length === 0) return [element];
  array.push(element);
  return array;
}
