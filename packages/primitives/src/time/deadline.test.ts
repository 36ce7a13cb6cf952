import { getEventListeners } from "node:events";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { startTimer } from "../system/portable.ts";
import { Deadline, sleep, waitAtMost } from "./deadline.ts";

// The real timers of the system clock, on a faked `setTimeout` that overflows as the real one does.
const clock = { after: startTimer };
beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const listeners = (signal: AbortSignal): number => getEventListeners(signal, "abort").length;

describe("a deadline", () => {
  test.each([100, 2 ** 31, 2 ** 33])("aborts after %d ms, and not before", (ms) => {
    const { signal } = new Deadline(clock, ms);
    vi.advanceTimersByTime(ms - 1);
    expect(signal.aborted).toBe(false);
    vi.advanceTimersByTime(1);
    expect(signal.reason).toMatchObject({ name: "TimeoutError", message: "no answer in time" });
  });

  test("creates its reason when the time is up, and stops listening to the outer signal", () => {
    const outer = new AbortController();
    let state = "at the start";
    const { signal } = new Deadline(clock, 100, { signal: outer.signal, reason: () => state });
    state = "at the end";
    vi.advanceTimersByTime(100);
    expect([signal.reason, listeners(outer.signal)]).toEqual(["at the end", 0]);
  });

  test("aborts with the reason of the outer signal, even if that has aborted before", () => {
    const outer = new AbortController();
    const before = new Deadline(clock, 100, { signal: outer.signal });
    outer.abort("closed");
    const after = new Deadline(clock, 100, { signal: outer.signal });
    expect([before.signal.reason, after.signal.reason]).toEqual(["closed", "closed"]);
    expect(vi.getTimerCount()).toBe(0);
  });

  test("never aborts once it is disposed of, and leaves no timer or listener behind", () => {
    const outer = new AbortController();
    const deadline = new Deadline(clock, 100, { signal: outer.signal });
    deadline[Symbol.dispose]();
    expect([vi.getTimerCount(), listeners(outer.signal)]).toEqual([0, 0]);
    outer.abort();
    expect(deadline.signal.aborted).toBe(false);
  });

  test("needs no timer for an infinite time, and refuses NaN", () => {
    const { signal } = new Deadline(clock, Number.POSITIVE_INFINITY);
    expect([signal.aborted, vi.getTimerCount()]).toEqual([false, 0]);
    expect(() => new Deadline(clock, Number.NaN)).toThrow(RangeError);
  });
});

describe("waitAtMost", () => {
  test("passes on the outcome of a promise that settles in time, and cancels its timer", async () => {
    expect(await waitAtMost(clock, 100, Promise.resolve())).toBe(true);
    await expect(waitAtMost(clock, 100, Promise.reject(new Error("no")))).rejects.toThrow("no");
    expect(vi.getTimerCount()).toBe(0);
  });

  test("resolves to false when the time is up, and handles a later rejection", async () => {
    const work = Promise.withResolvers<void>();
    const waiting = waitAtMost(clock, 100, work.promise);
    vi.advanceTimersByTime(100);
    work.reject(new Error("too late"));
    expect(await waiting).toBe(false);
  });
});

describe("sleep", () => {
  test("resolves after the time, and leaves no listener behind", async () => {
    const { signal } = new AbortController();
    let isOver = false;
    void sleep(clock, 100, signal).then(() => {
      isOver = true;
    });
    await vi.advanceTimersByTimeAsync(99);
    expect(isOver).toBe(false);
    await vi.advanceTimersByTimeAsync(1);
    expect([isOver, listeners(signal)]).toEqual([true, 0]);
  });

  test("rejects when its signal aborts or has aborted, and leaves no timer behind", async () => {
    const closing = new AbortController();
    const sleeping = sleep(clock, 100, closing.signal);
    closing.abort(new Error("closed"));
    await expect(sleeping).rejects.toThrow("closed");
    await expect(sleep(clock, 100, closing.signal)).rejects.toThrow("closed");
    expect(vi.getTimerCount()).toBe(0);
  });
});
