import { expect, test } from "vitest";
import { BlockingWrites } from "./blocking-writes.ts";

function quick(pace: BlockingWrites, count: number): void {
  for (let at = 0; at < count; at++) pace.record(0.3);
}

test("small writes run on the main thread once the disk has been quick for a while", () => {
  const pace = new BlockingWrites(true);
  quick(pace, 15);
  expect(pace.isInPlace(100)).toBe(false);
  quick(pace, 1);
  expect(pace.isInPlace(100)).toBe(true);
  expect(pace.isInPlace(1_000_000)).toBe(false);
});

test("after one slow write, no write blocks the process until the disk has been quick again", () => {
  const pace = new BlockingWrites(true);
  quick(pace, 100);
  pace.record(2_000);
  expect(pace.isInPlace(100)).toBe(false);
  quick(pace, 15);
  pace.record(5);
  quick(pace, 15);
  expect(pace.isInPlace(100)).toBe(false);
  quick(pace, 1);
  expect(pace.isInPlace(100)).toBe(true);
});

test("no write runs on the main thread if blocking is not allowed", () => {
  const pace = new BlockingWrites(false);
  quick(pace, 100);
  expect(pace.isInPlace(100)).toBe(false);
});
