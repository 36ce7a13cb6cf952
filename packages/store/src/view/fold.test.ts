import { peerId } from "@mosaik/primitives";
import { defineStream } from "@mosaik/streams";
import { describe, expect, it } from "vitest";
import { defineView } from "./define-view.ts";
import { Fold } from "./fold.ts";

const Sum = defineView("sum", {
  from: defineStream<number>("numbers"),
  initial: () => 0,
  reduce: (sum, number) => sum + number,
});
const producer = peerId(new Uint8Array(32).fill(1));

function take(fold: Fold<number, number>, incarnation: string, ...sequences: number[]) {
  for (const sequence of sequences)
    fold.take({ kind: "item", item: 1, producer, incarnation, sequence });
  return fold;
}

describe("a fold that takes over a state from a later run of a producer", () => {
  const newFold = () => new Fold(Sum, () => {});

  it("counts the items of its own run as missed if the state never knew that run", () => {
    const fold = take(newFold(), "a", 0, 1);
    fold.restore(take(newFold(), "b", 0).snapshot());
    expect(fold.missed).toBe(2);
    expect(take(fold, "a", 2, 3).missed).toBe(4);
  });

  it("counts nothing as missed if the state has that run", () => {
    const fold = take(newFold(), "a", 0, 1);
    fold.restore(take(take(newFold(), "a", 0, 1, 2, 3), "b", 0).snapshot());
    expect(take(fold, "a", 2, 3).missed).toBe(0);
  });
});
