import type { Clock } from "@mosaik/primitives";
import { OncePerTurn } from "@mosaik/primitives/internal";
import { gatheredBytesMax, gatheredItemsMax } from "../config.ts";
import { type Call, type CollectionRef, call, type Operation } from "../engine/operation.ts";

/** A write that takes a list, and returns one output for each of its items. */
export type ListOperation<Item, Output> = Operation<readonly Item[], readonly Output[]>;

interface Gathering {
  readonly collection: CollectionRef;
  readonly operation: ListOperation<unknown, unknown>;
  readonly items: unknown[];
  readonly outputs: PromiseWithResolvers<readonly unknown[]>;
  bytes: number;
}

/**
 * Lets successive calls of one operation share a write. Every data node decodes, checks and answers each write by
 * itself, which costs more than storing a small item does.
 *
 * Only one write is gathered at a time, and its owner flushes it before any other. So the order of the calls is kept.
 */
export class Gatherer {
  readonly #run: (call: Call<readonly unknown[]>) => Promise<readonly unknown[]>;
  readonly #turn: OncePerTurn;
  #gathering: Gathering | undefined;

  constructor(clock: Clock, run: (call: Call<readonly unknown[]>) => Promise<readonly unknown[]>) {
    this.#run = run;
    this.#turn = new OncePerTurn(clock, () => this.flush());
  }

  /** Adds an item of about this many bytes to the next write, and resolves with the output for that item. */
  async add<Item, Output>(
    collection: CollectionRef,
    operation: ListOperation<Item, Output>,
    item: Item,
    bytes: number,
  ): Promise<Output> {
    const last = this.#gathering;
    const fits =
      last?.collection === collection &&
      last.operation === operation &&
      last.items.length < gatheredItemsMax &&
      last.bytes + bytes <= gatheredBytesMax;
    if (!fits) this.flush();
    this.#gathering ??= {
      collection,
      operation,
      items: [],
      outputs: Promise.withResolvers(),
      bytes: 0,
    };
    const { items, outputs } = this.#gathering;
    const at = items.push(item) - 1;
    this.#gathering.bytes += bytes;
    this.#turn.schedule();
    return (await outputs.promise)[at] as Output; // an output of this operation
  }

  /** Sends the gathered write now if it is for this collection. */
  flushFor({ name }: CollectionRef): void {
    if (this.#gathering?.collection.name === name) this.flush();
  }

  /** Sends the gathered write now. */
  flush(): void {
    if (this.#gathering === undefined) return;
    const { collection, operation, items, outputs } = this.#gathering;
    this.#gathering = undefined;
    outputs.resolve(this.#run(call(collection, operation, items)));
  }
}
