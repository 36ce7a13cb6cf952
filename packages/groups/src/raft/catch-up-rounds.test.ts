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

it("a member has caught up once a round takes less than an election timeout", () => {
  expect(verdictsAfter([24_000, 6_000, 2_000, 1_999])).toEqual([false, false, false, true]);
});

it("a member that has been away must catch up again", () => {
  expect(verdictsAfter([500, 60_000, 90_000, 500])).toEqual([true, false, false, true]);
});

it("every tenth long round in a row counts as caught up", () => {
  const verdicts = verdictsAfter([3_000, 500, ...new Array<number>(20).fill(3_000)]);
  expect(verdicts.flatMap((hasCaughtUp, at) => (hasCaughtUp ? at : []))).toEqual([1, 11, 21]);
});

it("a member no longer counts as caught up when it misses the end of a round", () => {
  const rounds = new CatchUpRounds();
  rounds.review(5, 5, 0, electionMs);
  rounds.review(5, 9, 500, electionMs);
  expect(rounds.hasCaughtUp).toBe(true);
  rounds.review(8, 9, 1_000, electionMs);
  expect(rounds.hasCaughtUp).toBe(false);
});
