import { getEventListeners } from "node:events";
import { describe, expect, it } from "vitest";
import { onAbort } from "./cleanup.ts";

describe("onAbort", () => {
  it("calls the remaining functions of a signal in order, through one listener", () => {
    const stop = new AbortController();
    const called: string[] = [];
    const wait = (name: string) =>
      onAbort(stop.signal, (reason) => called.push(`${name} ${reason}`));
    wait("disposed")[Symbol.dispose]();
    expect(getEventListeners(stop.signal, "abort")).toEqual([]);
    wait("first");
    onAbort(stop.signal, () => second[Symbol.dispose]());
    const second = wait("second");
    wait("third");
    expect(getEventListeners(stop.signal, "abort")).toHaveLength(1);
    stop.abort("stops");
    wait("late");
    expect(called).toEqual(["first stops", "third stops", "late stops"]);
    expect(getEventListeners(stop.signal, "abort")).toEqual([]);
  });

  it("calls the other functions if one throws, and passes its error on", () => {
    const { signal } = new AbortController();
    let calls = 0;
    onAbort(signal, () => {
      throw new Error("a bug");
    });
    onAbort(signal, () => calls++);
    // An abort would report the error as an uncaught exception.
    const [listener] = getEventListeners(signal, "abort");
    expect(() => Object(listener).handleEvent()).toThrow("a bug");
    expect(calls).toBe(1);
  });
});
