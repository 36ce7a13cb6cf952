import { expect, it } from "vitest";
import { CatchUpRounds } from "./catch-up-rounds.ts";

const electionMs = 2_000;

/** Plays rounds of the given durations, and returns for each whether the member has caught up by it. */
function verdictsAfter(durationsMs: readonly number[]): boolean[] {
  const rounds = new CatchUpRounds();
  let [commit, nowMs] = [1, 0];
  rounds.review(0, commit, nowMs, electionMs);
  return durationsMs.map((ms) => {
    nowMs += ms;
    rounds.review(commit, ++commit, nowMs, electionMs);
    return rounds.hasCaughtUp;
  });
}

it("a member has caught up after a round that is shorter than an election timeout", () => {
  expect(verdictsAfter([1_999, 24_000, 1_999])).toEqual([true, false, true]);
});

it("a member has not caught up while its long rounds shrink by an election timeout or more", () => {
  expect(verdictsAfter([24_000, 8_000, 4_000, 2_000])).toEqual([false, false, false, false]);
});

it("a distant member has caught up once its rounds are about equally long", () => {
  expect(verdictsAfter([3_000, 3_500, 2_500])).toEqual([false, true, true]);
});

it("a member that has been away must catch up again", () => {
  expect(verdictsAfter([500, 60_000, 90_000, 500])).toEqual([true, false, false, true]);
});

it("a member stays caught up until its next round is late by an election timeout", () => {
  const rounds = new CatchUpRounds();
  rounds.review(5, 5, 0, electionMs);
  rounds.review(5, 9, 500, electionMs);
  rounds.review(8, 9, 2_999, electionMs);
  expect(rounds.hasCaughtUp).toBe(true);
  rounds.review(8, 9, 3_000, electionMs);
  expect(rounds.hasCaughtUp).toBe(false);
});
