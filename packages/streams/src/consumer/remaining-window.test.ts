import { expect, it } from "vitest";
import { remainingWindow } from "./remaining-window.ts";

it("a window is not granted again while earlier items hold more than half of it", () => {
  expect(remainingWindow(10_000, 0)).toBe(10_000);
  expect(remainingWindow(10_000, 5_000)).toBe(5_000);
  expect(remainingWindow(10_000, 5_001)).toBeUndefined();
  expect(remainingWindow(1_024, 500)).toBe(1_024);
});
