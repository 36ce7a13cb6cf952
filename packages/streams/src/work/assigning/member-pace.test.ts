import { expect, it } from "vitest";
import { MemberPace } from "./member-pace.ts";

/** The limits and items per second of a member that gets as many items as allowed, for a while. */
function run(init: {
  readonly latencyMs: number;
  readonly itemMs: number;
  readonly rounds: number;
}) {
  const { latencyMs, itemMs, rounds } = init;
  const pace = new MemberPace(1);
  const limits: number[] = [];
  let [items, now] = [0, 0];
  for (let round = 0; round < rounds; round++) {
    limits.push(pace.limit);
    items += pace.limit;
    pace.onSent(items, now);
    now += latencyMs + pace.limit * itemMs;
    pace.onTaken(items, now, latencyMs);
  }
  return { limits: limits.slice(rounds / 2), perSecond: (items * 1_000) / now };
}

it("a member with a slow application gets few items ahead", () => {
  expect(Math.max(...run({ latencyMs: 2, itemMs: 200, rounds: 100 }).limits)).toBeLessThanOrEqual(
    2,
  );
  expect(Math.max(...run({ latencyMs: 2, itemMs: 5, rounds: 100 }).limits)).toBeLessThanOrEqual(32);
});

it("a fast member is busy, also where the way to it takes long", () => {
  for (const latencyMs of [0.2, 2, 40, 400]) {
    const { perSecond } = run({ latencyMs, itemMs: 0.01, rounds: 1_000 });
    expect(perSecond).toBeGreaterThan(50_000); // of 100,000
  }
});

/** Returns a function that plays a round, in which a member 100 ms away takes `itemMs` for each item. */
function roundsOf(pace: MemberPace) {
  let [items, now] = [0, 0];
  return (itemMs: number): number => {
    items += pace.limit;
    pace.onSent(items, now);
    now += pace.limit * itemMs;
    pace.onTaken(items, now, 100);
    return pace.limit;
  };
}

it("a member holds the work of two round trips and 50 ms, in whole batches", () => {
  expect([1, 1, 1, 1].map(roundsOf(new MemberPace(50)))).toEqual([100, 200, 250, 250]);
  expect([1, 1, 1].map(roundsOf(new MemberPace(100)))).toEqual([200, 300, 300]);
});

it("one slow round only halves the limit", () => {
  expect([1, 1, 1, 1, 1_000, 1].map(roundsOf(new MemberPace(1)))).toEqual([2, 4, 8, 16, 8, 16]);
});
