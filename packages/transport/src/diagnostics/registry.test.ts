import fc from "fast-check";
import { expect, test } from "vitest";
import { EventRing } from "./registry.ts";
import { RefreshLimit } from "./responder.ts";

function ring(limit: number, count: number): EventRing {
  const events = new EventRing(limit);
  for (let at = 1; at <= count; at++) events.add({ at, name: "test", facts: {} });
  return events;
}

test("what is kept is told in order, and what was forgotten is counted exactly", () => {
  fc.assert(
    fc.property(fc.integer({ min: 1, max: 8 }), fc.nat(40), fc.nat(50), (limit, count, after) => {
      const { missed, events } = ring(limit, count).after(after, 1_000);
      const kept = Math.min(limit, count);
      const due = Math.max(0, count - after);
      expect(events.map(({ sequence }) => sequence)).toEqual(
        Array.from(
          { length: Math.min(kept, due) },
          (_, at) => count - Math.min(kept, due) + 1 + at,
        ),
      );
      expect(missed + events.length).toBe(due);
    }),
  );
});

test("so many are told at a time, the oldest first", () => {
  const { missed, events } = ring(5, 7).after(3, 2);
  expect(missed).toBe(0);
  expect(events.map(({ at }) => at)).toEqual([4, 5]);
});

test("however often it is asked for, its share of the time is kept", () => {
  fc.assert(
    fc.property(fc.array(fc.record({ waitMs: fc.nat(300), costMs: fc.nat(40) })), (requests) => {
      const limit = new RefreshLimit({ freshMs: 100, shareMax: 0.02 });
      let now = 0;
      let spent = 0;
      let lastCost = 0;
      for (const { waitMs, costMs } of requests) {
        now += waitMs;
        if (!limit.isDue(now)) continue;
        limit.made(now, now + costMs);
        now += costMs;
        spent += costMs;
        lastCost = costMs;
      }
      expect(spent - lastCost).toBeLessThanOrEqual(0.02 * now + 1e-6);
    }),
  );
});

test("what is cheap is good for a moment", () => {
  const limit = new RefreshLimit({ freshMs: 100, shareMax: 0.02 });
  limit.made(1_000, 1_000.1);
  expect([limit.isDue(1_099), limit.isDue(1_100)]).toEqual([false, true]);
});
