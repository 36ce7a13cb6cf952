import fc from "fast-check";
import { describe, expect, it, test } from "vitest";
import { BoundedQueue, EventStream, type EventStreamInit } from "./queues.ts";

describe("BoundedQueue", () => {
  it("behaves like an array that refuses to grow beyond its limit", () => {
    const command = fc.oneof(
      { weight: 4, arbitrary: fc.record({ push: fc.nat() }) },
      { weight: 3, arbitrary: fc.constant("shift" as const) },
      { weight: 1, arbitrary: fc.constant("clear" as const) },
    );
    fc.assert(
      fc.property(fc.integer({ min: 1, max: 8 }), fc.array(command), (limit, commands) => {
        const queue = new BoundedQueue<number>(limit);
        let model: number[] = [];
        for (const next of commands) {
          if (next === "shift") expect(queue.shift()).toBe(model.shift());
          else if (next === "clear") {
            queue.clear();
            model = [];
          } else if (queue.push(next.push)) model.push(next.push);
          else expect(model).toHaveLength(limit);
          expect(queue.length).toBe(model.length);
          expect(queue.peek()).toBe(model[0]);
          expect(queue.full).toBe(model.length === limit);
        }
      }),
    );
  });

  it("keeps order through many turns of its storage", () => {
    const queue = new BoundedQueue<number>(200);
    let pushed = 0;
    let taken = 0;
    for (let round = 0; round < 100; round++) {
      while (queue.push(pushed)) pushed++;
      const out = Array.from({ length: 150 }, () => queue.shift());
      expect(out).toEqual(Array.from({ length: 150 }, () => taken++));
    }
    expect(queue.length).toBe(pushed - taken);
  });

  it("refuses a limit that is not a positive integer", () => {
    for (const limit of [0, -1, 1.5, Number.NaN, Number.POSITIVE_INFINITY]) {
      expect(() => new BoundedQueue(limit)).toThrow(RangeError);
    }
  });
});

function stream(init: Partial<EventStreamInit<string>> = {}) {
  const lagged = (missed: number): string => `${missed} missed`;
  return new EventStream<string>({ backlogMax: 2, lagged, ...init });
}

test("a reader that is behind is told how many of the oldest went", async () => {
  const events = stream();
  for (const event of ["a", "b", "c", "d"]) events.push(event);
  events.end();
  const read: string[] = [];
  for await (const event of events) read.push(event);
  expect(read).toEqual(["2 missed", "c", "d"]);
});

test("a reader that waits gets the next event, and the end", async () => {
  const events = stream();
  const waiting = [events.next(), events.next()];
  events.push("a");
  events.end();
  expect(await Promise.all(waiting)).toEqual([
    { done: false, value: "a" },
    { done: true, value: undefined },
  ]);
});

test("it ends once, when its signal aborts or its reader lets go", async () => {
  const stop = new AbortController();
  let ends = 0;
  const onEnd = (): void => {
    ends += 1;
  };
  const aborted = stream({ signal: stop.signal, onEnd });
  stop.abort();
  aborted.end();
  const left = stream({ onEnd });
  left.push("a");
  await left.return();
  expect(await left.next()).toEqual({ done: true, value: undefined });
  expect(ends).toBe(2);
  stream({ signal: stop.signal, onEnd });
  expect(ends).toBe(3);
});
