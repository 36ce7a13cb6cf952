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
    pace.onTaken(items, now);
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
