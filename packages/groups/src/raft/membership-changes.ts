import {
  firstLevel,
  rejoinMs,
  restorePositionStep,
  settingsOf,
  settingsProblem,
} from "./limits.ts";
import {
  type Configuration,
  compareTurns,
  configuration,
  hasPredecessor,
  haveSameVoters,
  isLegalChange,
  isMajority,
  isMemoryInstance,
  type Member,
  type MemberId,
  peerOf,
  votersOf,
  withMember,
  withoutMember,
} from "./membership.ts";
import type { Progress } from "./progress.ts";
import { hears } from "./replication.ts";
import type { Core, Leader } from "./state.ts";

/*
 * The next change of the membership that a leader makes, if any (R1, R2), in this order:
 *
 * 1. A member that was replaced by a newer incarnation of its node is removed: it will never vote
 *    again, and counting it would only raise the majority. Two voters remain at least.
 * 2. A spare becomes a voter if there are too few, or if a voter is about to leave. In-memory
 *    members vote only in a group that such members bootstrapped. A node that runs twice has one
 *    vote. With `minVoters: 1`, a lone voter waits for two spares.
 * 3. A member that asks to leave is removed or demoted. A dismissed member is removed, but a voter only
 *    once its successor votes (R23).
 * 4. A silent voter becomes a learner, as long as `minVoters` remain; one in memory that cannot be
 *    reached does so at once if another member wants to leave. The third of three durable voters
 *    keeps its vote until a spare replaces it.
 * 5. Newcomers become learners.
 * 6. Learners that are gone are removed.
 * 7. A voter too many becomes a learner, in the failure domain with the most voters: the group was given a lower
 *    number, or see 10.
 * 8. The feature level and the level of the machine are each raised once all members know a later one (R20).
 * 9. The settings become those that were asked for.
 * 10. A spare votes beside the others if another domain has two voters more than its own: that domain then
 *    has the voter too many. So the loss of a domain costs as few votes as possible. It never makes the
 *    group smaller, and each move makes the numbers more equal, so votes do not move back and forth.
 *
 * A change is rolled back if the new voters do not commit it.
 */

/** The next configuration, and the number of voters that it must keep. */
type ProposedConfiguration = readonly [next: Configuration, minVoters: number];
type Plan = (core: Core, leader: Leader, current: Configuration) => Iterable<ProposedConfiguration>;

/**
 * A closing voter is demoted only if this many voters remain, because fewer voters survive no
 * failure.
 */
export const closingVotersMin = 3;
/**
 * A replaced member's vote is removed only if this many voters remain, because a lone voter has no
 * second copy.
 */
const replacedVotersMin = 2;

/**
 * How long a spare must have been answering before it gets a vote just to balance the domains, as a
 * multiple of `demoteAfterMs`. If it is too small, a flapping member moves votes each time it
 * returns.
 */
const spreadAfterDemotions = 3;

/** The next configuration, or `undefined` if no change is needed or allowed. */
export function planChange(core: Core, leader: Leader): Configuration | undefined {
  const current = core.membership.latest;
  if (!mayChange(core, leader)) return undefined;
  for (const id of core.leaving.keys()) {
    if (!core.membership.find(id)) core.leaving.delete(id);
  }
  const plans = [
    machineUpgraded,
    superseded,
    promoted,
    leaving,
    dismissed,
    demoted,
    joining,
    forgotten,
    surplus,
    upgraded,
    configured,
    spread,
  ];
  for (const plan of plans) {
    for (const [next, minVoters] of plan(core, leader, current)) {
      // If only one voter differs, any old majority overlaps any new majority, so there cannot be
      // two leaders (R1). And a change that the new voters could not commit would only stall the
      // group.
      const legal = isLegalChange(current, next, minVoters);
      if (legal && canDecide(core, leader, next)) return confirmedFirst(core, next);
    }
  }
  return undefined;
}

/**
 * True if the last change is committed, and so is an entry of the leader's own term (R1). Two
 * pending changes could differ by two voters, and have majorities that do not overlap. The second
 * condition rules out a pending change of an earlier leader that we never received.
 */
function mayChange({ commit, membership }: Core, { firstIndex }: Leader): boolean {
  return membership.latestIndex <= commit && firstIndex <= commit;
}

/**
 * Returns `next`, unless it changes the voters while the log does not yet show that the last change
 * is committed. It then repeats the current voters first. Otherwise a member that still counts the
 * voters from before the last change could be elected by a majority that does not overlap with that
 * of `next` (R1).
 */
function confirmedFirst(core: Core, next: Configuration): Configuration {
  const { latest, isConfirmed } = core.membership;
  return isConfirmed || haveSameVoters(latest, next) ? next : latest;
}

/**
 * The configuration to restore if a pending change cannot be committed because the new voters are
 * silent.
 */
export function planRollback(core: Core, leader: Leader): Configuration | undefined {
  const { membership } = core;
  const [latest, old] = core.commitQuorums;
  if (!latest || !old) return undefined;
  if (hears(core, leader, latest) || !hears(core, leader, old)) return undefined;
  return membership.previous(core.commit);
}

/**
 * True if a majority of a configuration's voters is answering. Without one, nothing could be
 * committed.
 */
function canDecide(core: Core, leader: Leader, next: Configuration): boolean {
  return isMajority(votersOf(next), (id) => {
    const progress = leader.progress.get(id);
    if (id === core.id || !progress?.answered) return id === core.id;
    return core.now - progress.lastContactMs < core.limits.minElectionMs;
  });
}

const promoted: Plan = function* (core, leader, current) {
  const voters = current.members.filter((member) => member.voting);
  const staying = voters.filter((voter) => !isGoing(core, leader, current, voter));
  const { minVoters, maxVoters } = core.limits;
  if (staying.length >= maxVoters) return;
  const spares = sparesFor(core, leader, current, staying);
  const needsSuccessor = core.leaving.get(core.id) === "removed" || isDismissed(leader, core.id);
  if (staysAlone(voters.length, spares.length, minVoters) && !needsSuccessor) return;
  for (const spare of spares) yield [withMember(current, { ...spare, voting: true }), minVoters];
};

/**
 * True if a lone voter keeps the only vote although it has a spare. Two voters stop when either of
 * them stops, so a group that allows a single voter grows only when it can grow to three.
 */
export function staysAlone(voters: number, spares: number, minVoters: number): boolean {
  return minVoters === 1 && voters === 1 && spares < 2;
}

/** The members that can get a vote beside those that stay, first those in domains with few voters. */
function sparesFor(
  core: Core,
  leader: Leader,
  current: Configuration,
  staying: readonly Member[],
): readonly Member[] {
  const spares = current.members.filter(({ id, kind, voting, isVolatile }) => {
    const progress = leader.progress.get(id);
    if (!progress || voting || kind === "observer" || core.leaving.has(id)) return false;
    if (isDismissed(leader, id)) return false;
    // In-memory members come and go. With votes, they could take a durable group's majority away.
    if (isVolatile && !isMemoryInstance(core.instance)) return false;
    // A voter that is still catching up would raise the majority without helping to reach it.
    if (!core.bonds.has(id) || !isReady(core, progress)) return false;
    // A node that runs twice must not get two votes, because both would fail together.
    return !staying.some((voter) => peerOf(voter.id) === peerOf(id));
  });
  const neighbours = (member: Member): number => votersBeside(core, staying, member);
  return spares.sort((a, b) => neighbours(a) - neighbours(b) || compareTurns(a.id, b.id));
}

/** The number of voters in the domain of a member. Members without a domain share one. */
function votersBeside({ domains }: Core, voters: readonly Member[], { id }: Member): number {
  const domain = domains.get(peerOf(id));
  return voters.filter((voter) => domains.get(peerOf(voter.id)) === domain).length;
}

const spread: Plan = function* (core, leader, current) {
  const { maxVoters, minVoters, demoteAfterMs } = core.limits;
  const voters = current.members.filter(({ voting }) => voting);
  const hasDomain = ({ id }: Member): boolean => core.domains.has(peerOf(id));
  if (current.settings === undefined || voters.length !== maxVoters) return;
  if (voters.some((voter) => !hasDomain(voter) || isGoing(core, leader, current, voter))) return;
  const most = Math.max(...voters.map((voter) => votersBeside(core, voters, voter)));
  for (const spare of sparesFor(core, leader, current, voters)) {
    const steadyMs = core.now - (leader.progress.get(spare.id)?.steadySinceMs ?? core.now);
    if (!hasDomain(spare) || steadyMs < spreadAfterDemotions * demoteAfterMs) continue;
    if (most - votersBeside(core, voters, spare) < 2) continue;
    yield [withMember(current, { ...spare, voting: true }), minVoters];
  }
};

/** True if a voter is leaving, dismissed, superseded or silent: a spare may take its place. */
function isGoing(core: Core, leader: Leader, current: Configuration, voter: Member): boolean {
  const progress = leader.progress.get(voter.id);
  if (core.leaving.has(voter.id) || isDismissed(leader, voter.id)) return true;
  if (isSuperseded(core, leader, current, voter)) return true;
  return progress !== undefined && isSilent(core, progress);
}

const leaving: Plan = function* (core, _leader, current) {
  for (const [id, how] of core.leaving) {
    const member = core.membership.find(id);
    if (!member || id === core.id) continue;
    if (how === "removed") yield [withoutMember(current, id), 1];
    else if (member.voting)
      yield [withMember(current, { ...member, voting: false }), closingVotersMin];
  }
};

const dismissed: Plan = function* (core, leader, current) {
  for (const { id, voting } of current.members) {
    if (id === core.id || !isDismissed(leader, id)) continue;
    if (!voting || isReplaced(core, leader, id)) yield [withoutMember(current, id), 1];
  }
};

function isDismissed({ placement }: Leader, id: MemberId): boolean {
  return placement.dismiss === peerOf(id);
}

/** True if a member is dismissed, and the group has all its voters without it (R23). */
export function isReplaced(core: Core, leader: Leader, id: MemberId): boolean {
  if (!isDismissed(leader, id)) return false;
  const current = core.membership.latest;
  const staying = current.members.filter(
    (member) =>
      member.voting && !isGoing(core, leader, current, member) && !core.unreachable.has(member.id),
  );
  return staying.length >= core.limits.maxVoters;
}

const superseded: Plan = function* (core, leader, current) {
  for (const old of current.members) {
    if (!isSuperseded(core, leader, current, old)) continue;
    yield [withoutMember(current, old.id), replacedVotersMin];
  }
};

/** True if a member is silent while a newer incarnation of its node is there. */
function isSuperseded(core: Core, leader: Leader, current: Configuration, old: Member): boolean {
  const isThere = ({ id }: Member): boolean => {
    const lastContactMs = leader.progress.get(id)?.lastContactMs ?? Number.NEGATIVE_INFINITY;
    return id === core.id || core.now - lastContactMs < core.limits.minElectionMs;
  };
  const isNewer = (other: Member): boolean =>
    other.id !== old.id && peerOf(other.id) === peerOf(old.id) && isThere(other);
  return !isThere(old) && current.members.some(isNewer);
}

const demoted: Plan = function* (core, leader, current) {
  for (const member of current.members) {
    const progress = leader.progress.get(member.id);
    if (!progress || !member.voting) continue;
    if (!isSilent(core, progress) && !isInTheWay(core, member)) continue;
    if (keepsThirdVote(core, current, progress)) continue;
    yield [withMember(current, { ...member, voting: false }), core.limits.minVoters];
  }
};

/**
 * True if a silent member should stay one of three durable voters. Demoting it would gain nothing,
 * because both other voters are needed either way. And if one of them then lost its disk, the
 * demoted member could not help to elect the survivor, so the group would need an operator (R2).
 */
function keepsThirdVote(core: Core, current: Configuration, progress: Progress): boolean {
  const voters = votersOf(current);
  if (voters.length !== closingVotersMin || isMemoryInstance(core.instance)) return false;
  // An operator is making the group smaller. The remaining voter and the silent voter would not be
  // able to commit anything.
  if (voters.some((id) => core.leaving.get(id) === "removed")) return false;
  return core.now - progress.lastContactMs < core.limits.demoteThirdAfterMs;
}

/**
 * True for an unreachable in-memory voter while another member wants to leave. Once it is demoted,
 * the remaining voters are a majority.
 */
function isInTheWay(core: Core, { id, isVolatile }: Member): boolean {
  return isVolatile === true && core.unreachable.has(id) && core.leaving.size > 0;
}

const joining: Plan = function* (core, leader, current) {
  const free = core.limits.membersMax - current.members.length;
  const newcomers = [...leader.joins.values()].slice(0, free);
  for (const { id } of newcomers) leader.joins.delete(id);
  if (newcomers.length === 0) return;
  const added = newcomers.filter(({ id }) => !core.membership.find(id));
  yield [configuration([...current.members, ...added], current), core.limits.minVoters];
};

const forgotten: Plan = function* (core, leader, current) {
  const { demoteAfterMs, removeAfterMs, membersMax, minVoters } = core.limits;
  const isFull = leader.joins.size > 0 && current.members.length >= membersMax;
  const silence = ({ id }: Member): number =>
    core.now - (leader.progress.get(id)?.lastContactMs ?? core.now);
  const longest = [...current.members].sort((a, b) => silence(b) - silence(a));
  for (const member of longest) {
    // A durable learner may return with its log, so it is kept for longer unless we need its place.
    const mayReturn = member.isVolatile !== true && !isFull;
    if (member.voting || silence(member) < (mayReturn ? removeAfterMs : demoteAfterMs)) continue;
    yield [withoutMember(current, member.id), minVoters];
  }
};

/**
 * Raises the feature level to the latest level that all members know (R20). The first configuration with a level
 * also records the settings of the group (R21).
 */
const upgraded: Plan = function* (core, _leader, current) {
  if (core.level <= (current.level ?? 0)) return;
  // A member without a bond may come back with any release, so only the first level is certain for it.
  const known = current.members.map(({ id }) =>
    id === core.id ? core.level : (core.levels.get(id) ?? firstLevel),
  );
  const level = Math.min(core.level, ...known);
  if (level <= (current.level ?? 0)) return;
  yield [{ ...current, level, settings: settingsOf(core.limits) }, core.limits.minVoters];
};

/**
 * Raises the level of the state machine to the latest level that all members know (R20). Nodes that are about to join
 * count too. This plan comes first, so that a new group has its level before its first command.
 */
const machineUpgraded: Plan = function* (core, _leader, current) {
  const present = current.machineLevel ?? firstLevel;
  if (core.machineLevel <= present || awaitsMembers(core)) return;
  if (current.members.some(({ id }) => id !== core.id && !core.machineLevels.has(id))) return;
  const machineLevel = Math.min(core.machineLevel, ...core.machineLevels.values());
  if (machineLevel > present) yield [{ ...current, machineLevel }, core.limits.minVoters];
};

/**
 * True while members that a restore or a recovery has dropped may still be on their way back. The log does not say
 * when that happened, so each member counts from its own start. A state that was restored before any bootstrap has no
 * predecessor, and shows only by its position.
 */
function awaitsMembers(core: Core): boolean {
  if (core.now >= core.startedMs + rejoinMs) return false;
  return hasPredecessor(core.instance) || core.commit >= restorePositionStep;
}

const configured: Plan = function* (core, { wanted }, current) {
  const settings = current.settings && { ...current.settings, ...wanted };
  if (settings === undefined || settingsProblem(settings) !== undefined) return;
  yield [{ ...current, settings }, core.limits.minVoters];
};

/**
 * Demotes a voter if there are more than the group wants. It picks from the domain with the most
 * voters, and there the voter with the shortest log.
 */
const surplus: Plan = function* (core, leader, current) {
  const { maxVoters, minVoters } = core.limits;
  const voters = current.members.filter(({ voting }) => voting);
  const staying = voters.filter((voter) => !isGoing(core, leader, current, voter));
  if (current.settings === undefined || staying.length <= maxVoters) return;
  const positionOf = ({ id }: Member): number => leader.progress.get(id)?.match ?? 0;
  const others = staying.filter(({ id }) => id !== core.id);
  const neighbours = (voter: Member): number => votersBeside(core, staying, voter);
  others.sort(
    (a, b) =>
      neighbours(b) - neighbours(a) || positionOf(a) - positionOf(b) || compareTurns(a.id, b.id),
  );
  for (const voter of others) {
    yield [withMember(current, { ...voter, voting: false }), minVoters];
  }
};

/** True if a member is silent, or answers without making progress. */
function isSilent(core: Core, progress: Progress): boolean {
  const { demoteAfterMs } = core.limits;
  // A member with a stuck disk still answers heartbeats, but is no more use to a quorum than a dead
  // member.
  const stuck = progress.measureStallMs(core.commit, core.now) >= demoteAfterMs;
  return stuck || core.now - progress.lastContactMs >= demoteAfterMs;
}

/** True if a learner has answered for long enough, and keeps up with the log. */
function isReady(core: Core, progress: Progress): boolean {
  const { minElectionMs, promoteAfterMs } = core.limits;
  const steadyMs = core.now - progress.steadySinceMs;
  if (core.now - progress.lastContactMs >= minElectionMs || steadyMs < promoteAfterMs) return false;
  if (progress.match >= core.commit) return true;
  // Under constant load, faster voters have always committed something that the learner has not
  // confirmed yet. After a while it is enough that the rest is on its way, unless that is a backlog:
  // on a slow link, writes could wait a minute for the entries in flight.
  return (
    steadyMs >= promoteAfterMs + minElectionMs &&
    progress.state === "replicate" &&
    progress.next > core.commit &&
    core.now - progress.confirmedMs < minElectionMs / 2 &&
    progress.catchUpRounds.hasCaughtUp
  );
}
