import type { Candidate, Core, Leader } from "./state.ts";

/**
 * A text that is equal for members that behave alike from here on: the identity of states in the
 * exhaustive checker. It ignores randomness, and all of time except overdue deadlines.
 *
 * Two members with equal text must answer every input alike; the checker's audit verifies this.
 *
 * @param isSettled - true if votes in its term no longer matter: its vote and candidacy are
 * ignored.
 */
export function fingerprint(core: Core, isSettled = false): string {
  const vote = isSettled ? null : core.vote;
  return JSON.stringify([
    [core.instance, core.acceptor, core.term, vote, core.commit, core.applyingIndex],
    [core.leader, core.hasFreshLeader, core.halted, core.snapshot],
    [core.mayHaveLostData, core.comparedTerm],
    core.membership.latestIndex,
    describeLog(core),
    core.durability.describe(),
    describeRole(core, isSettled),
    core.logFetch !== undefined,
    core.snapshotPolicy.describe(),
    [...core.leaving],
    [...core.unreachable],
    [...core.reluctant],
    [...core.domains],
    core.bootstrap?.describe(core),
  ]);
}

function describeLog({ log, membership }: Core): readonly unknown[] {
  const entries: unknown[] = [];
  for (let index = log.baseIndex + 1; index <= log.lastIndex; index++) {
    const entry = log.at(index);
    if (entry) entries.push([entry.term, entry.kind, [...entry.data], entry.configuration]);
  }
  return [log.baseIndex, log.termAt(log.baseIndex), membership.at(log.baseIndex), entries];
}

function describeRole(core: Core, isSettled: boolean): readonly unknown[] {
  const { role } = core;
  if (role.state === "candidate" && !isSettled) return describeCandidate(core, role);
  if (role.state === "leader") return describeLeader(core, role);
  return ["follower"];
}

function describeCandidate(core: Core, role: Candidate): readonly unknown[] {
  const { state, pre, ballotTerm, ownCounted, granted, denied } = role;
  const isDurable = core.durability.isDurable(role.generation);
  const votes = [[...granted].sort(), [...denied].sort()];
  return [state, pre, ballotTerm, ownCounted, isDurable, votes];
}

function describeLeader(core: Core, role: Leader): readonly unknown[] {
  const { demoteAfterMs, promoteAfterMs, minElectionMs, maxElectionMs } = core.limits;
  const silenceMax = Math.max(minElectionMs, 2 * maxElectionMs);
  const late = (sinceMs: number, limitMs: number): boolean => core.now - sinceMs >= limitMs;
  const progress = [...role.progress].map(([id, one]) => [
    id,
    one.describe(),
    Math.min(core.now - one.lastContactMs, silenceMax),
    late(one.lastContactMs, demoteAfterMs),
    late(one.laggingSinceMs, demoteAfterMs),
    late(one.steadySinceMs, promoteAfterMs),
  ]);
  const { state, firstIndex, round, roundIndex, readsInRound, readsWaiting, transfer } = role;
  const reads = [round, roundIndex, readsInRound, readsWaiting];
  const hands = transfer && [transfer.to, transfer.unlessSlow, transfer.sent];
  return [state, firstIndex, reads, hands, role.isLeaving, [...role.joins], progress];
}
