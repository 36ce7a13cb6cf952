import { expect, it } from "vitest";
import { inBatches } from "./batches.ts";

const bytesOf = (text: string): number => text.length;

it("an empty list has no batch", () => {
  expect([...inBatches([], { itemsMax: 2 })]).toEqual([]);
});

it("a batch is filled up to whichever limit it meets first", () => {
  const batches = inBatches(["a", "b", "c", "ddd", "e"], { itemsMax: 2, bytesMax: 4, bytesOf });
  expect([...batches]).toEqual([["a", "b"], ["c", "ddd"], ["e"]]);
  expect([...inBatches(["aa", "bbb"], { bytesMax: 4, bytesOf })]).toEqual([["aa"], ["bbb"]]);
});

it("an item that is too large gets a batch of its own", () => {
  const batches = inBatches(["large", "a", "large", ""], { bytesMax: 4, bytesOf });
  expect([...batches]).toEqual([["large"], ["a"], ["large"], [""]]);
});
