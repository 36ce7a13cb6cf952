import { expect, test } from "vitest";
import { placement } from "../../../config.ts";
import { Planner } from "./planner.ts";
import type { PlacementNodeReport, ReplicaReport } from "./reports.ts";

function holder(differs: Partial<ReplicaReport>): PlacementNodeReport {
  const sizes = { usedBytes: 1, neededBytes: 1, shareBytes: 1_000 };
  const state = { isBlank: false, isOnline: true, isSick: false };
  return {
    spaces: ["default"],
    isDurable: true,
    quotaBytes: 1_000,
    founders: 1,
    health: "ok",
    wantsToLeave: false,
    records: [],
    holds: [{ space: "default", instance: "i", ...sizes, ...state, ...differs }],
  };
}

test("a copy that does not begin is an obstacle, and every other target is tried", () => {
  const planner = new Planner(placement.replaceAfterMs);
  const members = [{ peer: "a", voting: true, bonded: true }];
  const log = { term: 1, position: 9, isComplete: false, isEmpty: false };
  const a = holder({ leads: { ...log, members, replicas: 3, quotaBytes: 1_000 } });
  const spare = { ...holder({}), holds: [] };
  const reports = new Map(Object.entries({ a, b: spare, c: spare, d: spare }));
  const planAt = (nowMs: number) =>
    planner.plan({ reports, silent: [], records: { spaces: [], drained: [] }, nowMs });
  expect(planAt(0).obstacles).toEqual([]);
  expect(planAt(placement.stableMs).obstacles).toMatchObject([
    { message: expect.stringContaining("to b does not begin") },
  ]);
  const targets = [1, 2].flatMap((wait) => [
    ...planAt(wait * placement.replaceAfterMs).orders.keys(),
  ]);
  expect(targets).toEqual(["c", "d"]);
});

test("a copy is an obstacle only while it stands still", () => {
  const planner = new Planner(placement.replaceAfterMs);
  const members = ["a", "b"].map((peer) => ({ peer, voting: peer === "a", bonded: true }));
  const log = { term: 1, position: 9, isComplete: false, isEmpty: false };
  const leader = holder({ leads: { ...log, members, replicas: 3, quotaBytes: 1_000 } });
  const obstaclesAt = (nowMs: number, done: number) => {
    const target = holder({ isOnline: false, progress: { phase: "download", done, total: 9 } });
    const reports = new Map(Object.entries({ a: leader, b: target }));
    const records = { spaces: [], drained: [] };
    return planner.plan({ reports, silent: [], records, nowMs }).obstacles;
  };
  const { copyStallMs } = placement;
  expect(obstaclesAt(0, 1)).toEqual([]);
  expect(obstaclesAt(copyStallMs, 2)).toEqual([]);
  expect(obstaclesAt(2 * copyStallMs, 2)).toMatchObject([
    { space: "default", message: expect.stringContaining("to b makes no progress") },
  ]);
  expect(obstaclesAt(3 * copyStallMs, 3)).toEqual([]);
});
