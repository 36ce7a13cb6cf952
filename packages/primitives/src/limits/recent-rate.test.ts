import { expect, test } from "vitest";
import { RecentRate } from "./recent-rate.ts";

test.each([0, 300, 999])("one a second from %i ms on is one, whenever it is read", (phaseMs) => {
  const rate = new RecentRate(0);
  const seen = new Set<number>();
  for (let nowMs = 0; nowMs < 20_000; nowMs++) {
    if (nowMs % 1_000 === phaseMs) rate.add(1, nowMs);
    if (nowMs > 2_000) seen.add(Math.round(rate.perSecond(nowMs)));
  }
  expect([...seen]).toEqual([1]);
});

test("forgets what is older than six seconds", () => {
  const rate = new RecentRate(500);
  rate.add(100, 600);
  expect(rate.perSecond(5_500)).toBe(20);
  expect(rate.perSecond(6_500)).toBe(0);
  rate.add(100, 7_000);
  rate.add(10, 3_600_500);
  expect(rate.perSecond(3_600_500)).toBe(2);
});
