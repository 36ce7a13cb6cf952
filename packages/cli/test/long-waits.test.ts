import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { deadlineOf } from "../src/network/join.ts";
import { pause } from "../src/output/repeat.ts";

const dayMs = 86_400_000;

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

test("a time limit and a pause of a month last a month", async () => {
  const { signal } = new AbortController();
  const environment = { signal } as Parameters<typeof deadlineOf>[0];
  const deadline = deadlineOf(environment, { color: false, timeout: 30 * dayMs });
  let isOver = false;
  const pausing = pause(30 * dayMs, signal).then(() => {
    isOver = true;
  });
  await vi.advanceTimersByTimeAsync(29 * dayMs);
  expect([deadline.aborted, isOver]).toEqual([false, false]);
  await vi.advanceTimersByTimeAsync(dayMs);
  expect([deadline.aborted, isOver]).toEqual([true, true]);
  await pausing;
});
