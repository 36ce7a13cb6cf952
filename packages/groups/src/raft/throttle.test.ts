import { expect, it } from "vitest";
import { raftLimits } from "./limits.ts";
import { memberId } from "./membership.ts";
import { Progress } from "./progress.ts";
import type { Core, Leader } from "./state.ts";
import { WriteThrottle } from "./throttle.ts";

const entrySize = 100_000;

/**
 * The entries admitted in each of 40 periods of five seconds, if writers offer 500 in each. `act` plays the member, and is
 * called ten times a second.
 */
function admittedWith(
  act: (progress: Progress, step: number) => void,
  isVolatile = false,
): number[] {
  const progress = new Progress(1, 0);
  progress.isCatchingUp = true;
  const state = {
    now: 0,
    commit: 1_000,
    instance: "",
    limits: raftLimits,
    events: [],
    snapshotPolicy: { stateBytes: 0 },
    membership: { find: () => ({ kind: "data", isVolatile }) },
    log: { bytesAfter: (index: number): number => (state.commit - index) * entrySize },
  };
  const core = state as unknown as Core;
  const leader = { progress: new Map([[memberId("b", "1"), progress]]) } as unknown as Leader;
  const throttle = new WriteThrottle(core);
  return Array.from({ length: 40 }, () => {
    const before = state.commit;
    for (let step = 0; step < 50; step++) {
      state.now += 100;
      for (let count = 0; count < 10; count++)
        if (throttle.admits(state.now, entrySize)) state.commit++;
      progress.heard(state.now, raftLimits.minElectionMs);
      act(progress, state.now / 100);
      throttle.review(core, leader);
    }
    return state.commit - before;
  });
}

const slowed = (admitted: readonly number[]): number[] => admitted.filter((count) => count < 500);

it("leaves writers a quarter of their rate, and gives a hopeless member up after three held logs", () => {
  const admitted = admittedWith((progress) => progress.matched(progress.match + 1));
  expect(slowed(admitted)).toEqual(Array(17).fill(125));
  expect(admitted.at(-1)).toBe(500);
});

it("does not slow down for a member that gains, stands still, or can never vote", () => {
  const gain = (progress: Progress, step: number): void => progress.matched(12 * step);
  expect(slowed(admittedWith(gain).slice(0, 10))).toEqual([]);
  expect(slowed(admittedWith(() => {}))).toEqual([]);
  expect(slowed(admittedWith((progress) => progress.matched(progress.match + 1), true))).toEqual(
    [],
  );
});

it("slows down for the second snapshot of a member, but not for its first", () => {
  const meta = (index: number) => ({
    index,
    term: 1,
    configuration: { members: [] },
    configurationIndex: 0,
  });
  const admitted = admittedWith((progress, step) => {
    if (step === 1) progress.awaitSnapshot(0, meta(1_000));
    if (step !== 225) return;
    progress.matched(1_000);
    progress.awaitSnapshot(0, meta(3_000));
  });
  expect(admitted.slice(0, 7)).toEqual([500, 500, 500, 500, 500, 125, 125]);
});
