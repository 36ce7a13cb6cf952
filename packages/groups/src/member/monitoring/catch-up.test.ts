import { expect, test } from "vitest";
import { memberId } from "../../raft/membership.ts";
import type { SnapshotProgress } from "../../snapshots/snapshot-transfer.ts";
import { CatchUp } from "./catch-up.ts";

/** Returns a function that reports the time and the positions of a follower, and returns the verdict. */
function follower() {
  const catchUp = new CatchUp();
  return (nowMs: number, applied: number, sentCommit: number, snapshot?: SnapshotProgress) => {
    const raft = {
      role: "follower",
      leader: memberId("a", "1"),
      lastIndex: applied,
      sentCommit,
    } as const;
    const lag = sentCommit - applied;
    catchUp.update({ raft, applied, lag, snapshot, hasStarted: true, nowMs });
    return [catchUp.isBehind, catchUp.progress];
  };
}

test("a member that is always some entries behind, but never for long, is not catching up", () => {
  const report = follower();
  for (let step = 1; step < 200; step++) {
    expect(report(100 * step, 5_000 * step, 5_000 * (step + 2))).toEqual([false, undefined]);
  }
});

test("a member that falls five seconds behind is catching up until it is within one second", () => {
  const report = follower();
  report(0, 10, 100);
  expect(report(5_000, 20, 600)).toEqual([false, undefined]);
  expect(report(5_001, 20, 600)).toEqual([true, { phase: "log", done: 0, total: 580 }]);
  report(6_000, 100, 700);
  expect(report(8_000, 700, 900)).toEqual([true, { phase: "log", done: 680, total: 880 }]);
  expect(report(8_900, 900, 990)).toEqual([false, undefined]);
});

test("a member has not caught up when it reaches a commit index that waited behind its snapshot", () => {
  const report = follower();
  report(0, 0, 100, { phase: "download", done: 0, total: 1 });
  report(20_000, 100, 110);
  expect(report(20_100, 110, 900)).toEqual([true, { phase: "log", done: 10, total: 800 }]);
  expect(report(21_000, 900, 950)).toEqual([false, undefined]);
});
