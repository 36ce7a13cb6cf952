import { expect, it } from "vitest";
import { LogLag } from "./log-lag.ts";

/** A member that had all 10 entries at the time 0. `hear` returns whether it is behind. */
function current() {
  const lag = new LogLag();
  const hear = (now: number, commit: number, leaderCommit: number): boolean => {
    lag.review({ now, commit, instance: "a", term: 1, log: { termAt: () => 1 } }, leaderCommit);
    return lag.isBehind;
  };
  expect([lag.isBehind, hear(0, 10, 10)]).toEqual([true, false]);
  return { lag, hear };
}

it("a member that always lacks the entries of the last second is not behind", () => {
  const { hear } = current();
  for (let second = 1; second < 20; second++)
    expect(hear(1_000 * second, 10 * second, 10 * second + 10)).toBe(false);
});

it("a member is behind after a long pause, until it has the highest commit index that it has heard of", () => {
  const { lag, hear } = current();
  lag.paused(60_000);
  expect([hear(1, 10, 900), hear(2, 20, 20), hear(3, 900, 900)]).toEqual([true, true, false]);
});
