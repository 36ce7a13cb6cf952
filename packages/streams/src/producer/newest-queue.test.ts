import { concatBytes } from "@mosaik/primitives/internal";
import { World } from "@mosaik/testing";
import { frame, frameKinds, itemCost } from "@mosaik/transport/internal";
import fc from "fast-check";
import { expect, it } from "vitest";
import type { EncodedPack } from "../items/outgoing-queue.ts";
import { NewestQueue } from "./newest-queue.ts";
import { readSelectionRequest, Selections } from "./selection.ts";

const lag = { policy: "latest", maxItems: 1_000, maxBytes: 1e6 } as const;

/** A quote of one of a few symbols; its number is its encoding. */
interface Quote {
  readonly symbol: number;
  readonly number: number;
}

const encode = ({ number }: Quote) => frame(frameKinds.data, Uint8Array.of(number >> 8, number));

/** Passes quotes through a selection of the newest ones of each symbol. */
function selectedBy(key: string | undefined) {
  const selections = new Selections(new World({ seed: 1 }).clock(), () => {});
  const request = readSelectionRequest({ lag: { policy: "latest", ...(key && { key }) } }, "same");
  if (request === undefined) throw new Error("not selected");
  const selection = selections.join(request);
  return (quotes: readonly Quote[]): EncodedPack => {
    for (const quote of quotes) {
      if (selections.matches(quote)) selections.add(quote, 2);
    }
    const all = { frames: concatBytes(...quotes.map(encode)), items: quotes.length };
    return selections.takePacks(all).get(selection) ?? { frames: new Uint8Array(), items: 0 };
  };
}

function numbersIn(frames: Uint8Array): number[] {
  const numbers: number[] = [];
  for (let at = 4; at < frames.byteLength; at += 6) {
    numbers.push((frames[at] ?? 0) * 256 + (frames[at + 1] ?? 0));
  }
  return numbers;
}

it("the newest item of each key waits, and the others are counted where they are missing", () => {
  const queue = new NewestQueue({ lag, windowBytes: 1e6, sequence: 100 });
  const select = selectedBy("symbol");
  queue.push(select([1, 2, 1, 3].map((symbol, number) => ({ symbol, number }))));
  expect([queue.waiting.items, queue.dropped, queue.position]).toEqual([3, 1, 101]);
  queue.push(select([{ symbol: 2, number: 4 }]));
  const taken = queue.take();
  expect(numbersIn(taken?.frames ?? new Uint8Array())).toEqual([2, 3, 4]);
  expect(taken?.runs).toEqual([0, 2, 3]);
  queue.push(select([{ symbol: 2, number: 5 }]));
  expect(queue.take()).toBeUndefined(); // until everything was read
  expect(queue.addCredit(3 * itemCost(2))).toBe(true);
  expect(queue.take()?.runs).toEqual([0, 0, 1]);
  expect([queue.items, queue.dropped, queue.position]).toEqual([4, 2, 106]);
});

it("every item is sent once or counted as dropped, and no older value follows a newer one", () => {
  const step = fc.oneof(
    fc.array(fc.nat(5), { minLength: 1, maxLength: 20 }),
    fc.constant("read" as const),
  );
  fc.assert(
    fc.property(fc.array(step), fc.integer({ min: 1_024, max: 2_000 }), (steps, windowBytes) => {
      const queue = new NewestQueue({ lag, windowBytes, sequence: 0 });
      const select = selectedBy("symbol");
      const symbols: number[] = [];
      let next = 0;
      let outstanding = 0;
      const read = () => {
        if (outstanding > 0) queue.addCredit(outstanding);
        outstanding = 0;
        const taken = queue.take();
        if (taken === undefined) return;
        const numbers = numbersIn(taken.frames);
        outstanding = numbers.length * itemCost(2);
        const { runs = [] } = taken;
        for (let at = 0; at < runs.length; at += 3) {
          next += (runs[at] ?? 0) + (runs[at + 1] ?? 0);
          for (let left = runs[at + 2] ?? 0; left > 0; left--) expect(numbers.shift()).toBe(next++);
        }
        expect(numbers).toEqual([]);
      };
      for (const each of steps) {
        if (each === "read") read();
        else {
          queue.push(
            select(each.map((symbol, index) => ({ symbol, number: symbols.length + index }))),
          );
          symbols.push(...each);
        }
      }
      while (!queue.empty) read();
      expect([next, queue.items + queue.dropped]).toEqual([symbols.length, symbols.length]);
    }),
  );
});
