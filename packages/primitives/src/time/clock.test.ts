import { systemClock } from "@mosaik/primitives/system";
import { expect, onTestFinished, test, vi } from "vitest";
import { ClockSteps, every } from "./clock.ts";

test("something that is repeated runs until it is ended, even if it ends itself", () => {
  vi.useFakeTimers({ now: 0 });
  onTestFinished(() => void vi.useRealTimers());
  const at: number[] = [];
  const end = every(systemClock, 100, () => {
    at.push(Date.now());
    if (at.length === 3) end();
  });
  vi.advanceTimersByTime(1_000);
  expect(at).toEqual([100, 200, 300]);
});

test("a step of the wall clock is noticed once, time that passes and small corrections are not", () => {
  const times = { now: 1_000_000, monotonic: 5 };
  const steps = new ClockSteps({
    after: () => ({ cancel: () => {} }),
    soon: () => {},
    load: (importing) => importing,
    now: () => times.now,
    monotonic: () => times.monotonic,
  });
  const taken = [
    [60_000, 60_000],
    [60_200, 60_000],
    [3_600_000, 0],
    [10, 10],
    [-7_200_000, 100],
  ].map(([wall = 0, monotonic = 0]) => {
    times.now += wall;
    times.monotonic += monotonic;
    return steps.take();
  });
  expect(taken).toEqual([0, 0, 3_600_000, 0, -7_200_100]);
});
