import { type RaftLimits, raftLimits } from "../../src/raft/limits.ts";
import type { RaftEntry } from "../../src/raft/log.ts";
import { configuration, type MemberId, memberId } from "../../src/raft/membership.ts";
import { genesisEntry } from "../raft/prepared-log.ts";
import type { WorldPlan } from "./world.ts";

/** Time after which a member suspects its leader, ms; it campaigns after twice this time. */
export const electionTimeoutMs = 1_000_000;

/** Limits for a clock that only actions advance: heartbeats take no time. */
const limits = {
  ...raftLimits,
  heartbeatMs: 0,
  minElectionMs: electionTimeoutMs,
  maxElectionMs: 3 * electionTimeoutMs,
  demoteAfterMs: Number.POSITIVE_INFINITY,
  demoteThirdAfterMs: 0,
  promoteAfterMs: 0,
  timeoutFactorMax: 1,
  snapshotTimeoutMs: Number.POSITIVE_INFINITY,
  snapshotTrailing: 0,
  peerFetchEntries: 0,
  readPatienceMs: 0, // what is sent may never arrive: this includes all choices of voters
  founders: 64,
  minVoters: 1,
};

/**
 * After twice this time a member without a group may propose a genesis record, ms. Elections take
 * far longer.
 */
export const bootstrapDelayMs = 1_000;

/** The limits of a world. */
export function limitsOf({ founders, limits: own }: WorldPlan): RaftLimits {
  return {
    ...limits,
    ...(founders !== undefined && { heartbeatMs: 1, bootstrapDelayMs, founders }),
    ...own,
  };
}

/** The id of the member with a number. */
export function nameOf(at: number): MemberId {
  return memberId(`n${at}`, "1");
}

/** The number of a member. */
export function numberOf(id: MemberId): number {
  return Number(id.slice(1, id.indexOf("#")));
}

/** The first entry: all are members, and the first ones are voters. */
export function genesisOf({ kinds, voters }: WorldPlan): RaftEntry {
  const members = kinds.map((kind, at) => ({ id: nameOf(at), kind, voting: at < voters }));
  return { ...genesisEntry([]), configuration: configuration(members) };
}
