// Builds the reports of data nodes, so that a test can hand the planner any situation.

import type { SpaceRecord } from "../../src/engine/spaces/records.ts";
import type { PollRound } from "../../src/server/placement/planner/planner.ts";
import type {
  LeaderReport,
  PlacementNodeReport,
  ReplicaReport,
} from "../../src/server/placement/planner/reports.ts";

/** A healthy data node on disk that lists the space "events". */
export function node(
  holds: readonly ReplicaReport[] = [],
  differs: Partial<PlacementNodeReport> = {},
): PlacementNodeReport {
  return {
    spaces: ["events"],
    isDurable: true,
    quotaBytes: 1_000,
    founders: 3,
    health: "ok",
    wantsToLeave: false,
    records: [],
    holds,
    ...differs,
  };
}

/** A replica of "events" that has data and has caught up. */
export function replica(differs: Partial<ReplicaReport> = {}): ReplicaReport {
  const sizes = { usedBytes: 10, neededBytes: 13, shareBytes: 1_000 };
  const state = { isBlank: false, isOnline: true, isSick: false };
  return { space: "events", instance: "first", ...sizes, ...state, ...differs };
}

/** The members of a space. Peer ids are single letters, so `"abc"` names three data nodes. */
interface MemberLetters {
  readonly voters: string;
  readonly learners?: string;
  /** The members that the leader cannot reach. */
  readonly absent?: string;
}

/** The replica of the leader of "events", which should have three voters. */
export function leader({
  voters,
  learners = "",
  absent = "",
  ...differs
}: MemberLetters & Partial<LeaderReport>): ReplicaReport {
  const members = [...voters, ...learners].map((peer) => ({
    peer,
    voting: voters.includes(peer),
    bonded: !absent.includes(peer),
  }));
  const isComplete = members.filter(({ voting, bonded }) => voting && bonded).length >= 3;
  const usual = { term: 2, position: 9, replicas: 3, isEmpty: false, quotaBytes: 1_000 };
  return replica({ leads: { ...usual, members, isComplete, ...differs } });
}

/** The record of "events". */
export function record(
  state: SpaceRecord["state"],
  differs: Partial<SpaceRecord> = {},
): SpaceRecord {
  return { name: "events", generation: 0, state, founders: [], ...differs };
}

/** A round in which these data nodes have answered. By default, "events" is recorded as founded. */
export function round(
  nodes: Record<string, PlacementNodeReport>,
  { nowMs = 0, silent = "", drained = "", spaces = [record("founded")] } = {},
): PollRound {
  const reports = new Map(Object.entries(nodes));
  return { reports, silent: [...silent], records: { spaces, drained: [...drained] }, nowMs };
}
