import { concatBytes } from "@mosaik/primitives/internal";
import { frame, frameKinds } from "@mosaik/transport/internal";
import fc from "fast-check";
import { expect, it } from "vitest";
import { ItemRuns } from "./item-positions.ts";

const framesOf = (count: number) =>
  concatBytes(
    ...Array.from({ length: count }, (_, size) => frame(frameKinds.data, new Uint8Array(size % 7))),
  );

/** Runs in which a number of selected items arrives, cut anywhere. */
function read(runs: readonly number[], parts: readonly number[]): string[] {
  const events: string[] = [];
  const reader = new ItemRuns({
    omitted: (filtered, dropped) => events.push(`${filtered} filtered, ${dropped} dropped`),
    items: (_, count) => events.push(`${count} items`),
  });
  expect(reader.begin(runs)).toBe(true);
  for (const part of parts) reader.receive(framesOf(part), part);
  return events;
}

it("items come between what was left out", () => {
  expect(read([5, 0, 2, 0, 3, 1], [3, 4])).toEqual([
    "5 filtered, 0 dropped",
    "2 items",
    "0 filtered, 3 dropped",
    "1 items",
    "4 items",
  ]);
  expect(read([7, 0, 0], [])).toEqual(["7 filtered, 0 dropped"]);
});

it("the parts in which items arrive do not matter", () => {
  const run = fc.tuple(fc.nat(9), fc.nat(9), fc.integer({ min: 1, max: 9 }));
  fc.assert(
    fc.property(
      fc.array(run, { minLength: 1 }),
      fc.array(fc.integer({ min: 1, max: 9 })),
      (all, cuts) => {
        const total = all.reduce((sum, [, , items]) => sum + items, 0);
        const parts: number[] = [];
        for (let left = total; left > 0; left -= parts.at(-1) ?? left) {
          parts.push(Math.min(left, cuts[parts.length] ?? left));
        }
        let seen = 0;
        const positions = read(all.flat(), parts).flatMap((event) => {
          const [count = 0] = event.split(" ").map(Number);
          if (event.endsWith("items")) seen += count;
          return event.endsWith("items") ? [] : `${event} after ${seen}`;
        });
        let before = 0;
        expect(seen).toBe(total);
        expect(positions).toEqual(
          all.map(([filtered, dropped, items]) => {
            before += items;
            return `${filtered} filtered, ${dropped} dropped after ${before - items}`;
          }),
        );
      },
    ),
  );
});

it("new runs while items are missing are refused", () => {
  const reader = new ItemRuns({ omitted: () => {}, items: () => {} });
  expect(reader.begin([0, 1, 2])).toBe(true);
  expect(reader.begin([0, 1, 2])).toBe(false);
  reader.receive(framesOf(2), 2);
  expect(reader.begin([0, 1, 2])).toBe(true);
});
