import { seededRandom } from "@mosaik/primitives";
import { randomInteger } from "@mosaik/primitives/internal";
import { expect } from "vitest";
import type { CollectionDefinition } from "../../src/client/definition.ts";
import { withClients } from "../clients.ts";

/** An item of a model. One with a TTL outlives every round of calls, but not the pause between some rounds. */
export interface Mortal {
  readonly hasTtl: boolean;
}

/** The TTL of the items that have one, in milliseconds. */
export const modelTtlMs = 3_000;

/** A plain model of a collection: an array of items. */
export interface Model<Shared, Handle, Item extends Mortal> {
  readonly definition: CollectionDefinition<Shared, Handle>;
  /** Makes a random call, applies it to the items, and returns the actual and the expected result. */
  step(
    handle: Handle,
    items: Item[],
    below: (limit: number) => number,
  ): [Promise<unknown>, unknown];
  /** Starts to follow the collection, and returns a function that compares all views of it with the items. */
  follow(shared: Shared): Promise<(items: readonly Item[]) => Promise<void>>;
}

/** Makes rounds of random calls, directly, in transactions and in transactions that throw, and lets TTLs run out. */
export function checkModel<Handle, Shared extends Handle, Item extends Mortal>(
  seed: number,
  model: Model<Shared, Handle, Item>,
): Promise<void> {
  return withClients(async (node, _other, cluster) => {
    const random = seededRandom(seed);
    const below = (limit: number) => randomInteger(random, 0, limit - 1);
    const shared = await node.open(model.definition);
    const compare = await model.follow(shared);
    const abandoned = new Error("abandoned");
    let items: Item[] = [];
    const play = async (handle: Handle, changed: Item[]): Promise<void> => {
      for (let step = 0; step < 12; step++) {
        const [actual, expected] = model.step(handle, changed, below);
        expect(await actual.catch(({ code }) => code)).toEqual(expected);
      }
    };
    for (let round = 1; round <= 40; round++) {
      const way = below(5);
      if (way < 2) await play(shared, items);
      else if (way < 4) await node.transaction((tx) => play(tx.open(model.definition), items));
      else {
        const abandoning = node.transaction(async (tx) => {
          await play(tx.open(model.definition), [...items]);
          throw abandoned;
        });
        await expect(abandoning).rejects.toBe(abandoned);
      }
      if (round % 10 === 0) {
        await cluster.sleep(modelTtlMs + 100);
        items = items.filter(({ hasTtl }) => !hasTtl);
      }
      await compare(items);
    }
  });
}
