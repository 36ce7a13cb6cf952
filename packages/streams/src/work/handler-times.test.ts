import { expect, it } from "vitest";
import { HandlerTimes } from "./handler-times.ts";

function after(callsMs: readonly number[]): HandlerTimes {
  const times = new HandlerTimes();
  for (const ms of callsMs) times.recordSuccess(ms);
  return times;
}

it("a rare slow call is forgotten after three quick ones", () => {
  expect(after([2, 2, 8_002, 2, 3]).usualMs).toBeGreaterThan(500);
  expect(after([2, 2, 8_002, 2, 3, 2]).usualMs).toBe(3);
});

it("a handler that fails quickly does not count as quick", () => {
  const times = after([100]);
  for (let count = 0; count < 10; count++) times.recordFailure(0);
  expect(times.usualMs).toBe(100);
});

it("the call that ends after the handlers were overdue replaces the average", () => {
  const times = after([2]);
  times.markOverdue();
  times.recordSuccess(5_000);
  expect(times).toMatchObject({ usualMs: 5_000, isOverdue: false });
});
