import { becomeLeader } from "./leader.ts";
import type { Log } from "./log.ts";
import { compareTurns, hasMajority, type MemberId } from "./membership.ts";
import type { VoteReply, VoteRequest } from "./messages.ts";
import type { Candidate, Core } from "./state.ts";

/*
 * Elections: Raft §5.2 and §5.4.1, with pre-vote and leader stickiness (Raft thesis §9.6, §4.2.3).
 *
 * 1. A vote is durable before it is sent, and the own one before it is counted (R4).
 * 2. Terms grow only with a majority in a pre-vote, or at a leader's own request (R11).
 * 3. A member answers every vote request, even if its own log does not list it as a voter (thesis
 *    §4.2): a member that lags may be a voter by an entry that it does not have yet, and its vote
 *    may be needed. The candidate counts votes by its own configuration, without learners and
 *    observers (R3). A configuration with a voting observer is refused.
 */

/**
 * Starts an election after the election timeout, with a pre-vote, if this node may be a candidate.
 */
export function onElectionTimeout(core: Core): void {
  const { role, adaptiveTimeout, durability, limits } = core;
  // A majority was willing to elect us, but its votes did not arrive. Its disks may be slower than ours.
  if (role.state === "candidate" && !role.pre && role.ownCounted)
    adaptiveTimeout.allowFor(limits.minElectionMs * adaptiveTimeout.factor);
  core.resetElectionTimer();
  core.setLeader(undefined);
  // The last election is still waiting for our slow disk. Another would only undo it, and wait as long.
  if (durability.isSavingHardState && durability.waitingMs(core.now) > limits.heartbeatMs) return;
  // A learner cannot lead, and a node without a group has nothing to lead.
  if (!core.isPromotable || !core.isFounded) return;
  if (core.isBlocked) return;
  // If our data was restored, we may have acknowledged entries that we no longer have. Running for
  // election is a vote for ourselves, so it needs the same proof as any other vote (R19).
  if (core.mayHaveLostData && !isLongestOfAll(core, core.log.lastTerm, core.log.lastIndex)) return;
  // Ask first, without raising the term. If we are merely cut off, a higher term would depose a
  // working leader when we return (R11).
  startElection(core, { pre: true, forced: false, ballotTerm: core.term + 1 });
}

/**
 * Becomes a candidate in the next term. A `forced` election asks voters to ignore their current
 * leader, as in a transfer of leadership.
 */
export function campaign(core: Core, forced: boolean): void {
  core.follow(core.term + 1, undefined);
  core.setLeader(undefined);
  core.resetElectionTimer();
  core.vote = core.id;
  core.durability.hardChanged();
  startElection(core, { pre: false, forced, ballotTerm: core.term });
}

function startElection(
  core: Core,
  ballot: { readonly pre: boolean; readonly forced: boolean; readonly ballotTerm: number },
): void {
  // A real request waits until our term and vote are on disk. Otherwise we could crash, forget the
  // vote, and give it to another candidate of the same term (R4). A pre-vote promises nothing.
  const generation = ballot.pre ? 0 : core.durability.hardGeneration;
  const candidate: Candidate = {
    state: "candidate",
    ...ballot,
    generation,
    ownCounted: false,
    granted: new Set(),
    denied: new Set(),
  };
  core.setRole(candidate);
  const asked = new Set(core.voteQuorums.flat());
  asked.delete(core.id);
  for (const voter of asked) requestVote(core, candidate, voter);
  countOwnVote(core);
}

/**
 * Repeats our pre-vote for a voter that has just bonded. The first request was dropped, and the next election timeout
 * may be seconds away. A pre-vote promises nothing, so it is safe to repeat (R11).
 */
export function repeatPreVote(core: Core, member: MemberId): void {
  const { role } = core;
  if (role.state !== "candidate" || !role.pre) return;
  if (role.granted.has(member) || role.denied.has(member)) return;
  if (core.voteQuorums.flat().includes(member)) requestVote(core, role, member);
}

function requestVote(core: Core, ballot: Candidate, voter: MemberId): void {
  const { instance, log } = core;
  const { generation } = ballot;
  core.sendAfter(generation, voter, {
    kind: "vote-request",
    instance,
    term: ballot.ballotTerm,
    pre: ballot.pre,
    forced: ballot.forced,
    lastIndex: log.lastIndex,
    lastTerm: log.lastTerm,
  });
}

/**
 * Counts our own vote once it is durable. A lone voter would otherwise lead a term that it could
 * forget in a crash (R4).
 */
export function countOwnVote(core: Core): void {
  const { role } = core;
  if (role.state !== "candidate" || role.ownCounted) return;
  if (!core.durability.isDurable(role.generation)) return;
  role.ownCounted = true;
  role.granted.add(core.id);
  tally(core, role);
}

/** Answers a vote request. */
export function onVoteRequest(core: Core, from: MemberId, message: VoteRequest): void {
  // If our own leader runs for a later term, it has stepped down, and there is nobody to protect. It
  // may still seem fresh, because after a pause we read its old heartbeats first (R11).
  const hasSteppedDown = from === core.leader && message.term > core.term;
  // While we hear from a leader, we refuse without adopting the candidate's term. Otherwise one
  // member with a bad link could depose the leader again and again (R11). An observer never votes
  // (R3), and the answer to an old term tells the candidate that it is behind.
  const fresh = !message.forced && !hasSteppedDown && core.hasFreshLeader;
  if (core.kind === "observer" || fresh || message.term < core.term) {
    return answer(core, from, message, false);
  }
  const { lastTerm, lastIndex } = message;
  // If our data was restored, our own log proves nothing: we may have helped to commit entries that
  // we have lost. The candidate must then be as up to date as every voter (R19).
  if (core.mayHaveLostData && !isLongestOfAll(core, lastTerm, lastIndex)) {
    return answer(core, from, message, false);
  }
  // Every committed entry is on a majority. Since each of those voters refuses a candidate that is
  // behind it, a candidate that lacks such an entry cannot win and overwrite it.
  const upToDate = isUpToDate(lastTerm, lastIndex, core.log);
  // The candidate misses the leader as we do, but lacks entries. The group may then depend on our own
  // election, which a single pause must not put off.
  if (!upToDate && core.role.state === "follower" && core.adaptiveTimeout.hasPausedOnce)
    core.hurryElection();
  // If two pre-votes cross, both succeed and the real vote is split. The later turn gives way.
  const isRival = message.pre && core.role.state === "candidate" && core.role.pre;
  if (isRival && upToDate && message.term > core.term && compareTurns(from, core.id) < 0)
    core.follow(core.term, undefined);
  // A pre-vote changes neither our term nor our vote, so several members may be granted it (R11).
  if (message.pre) return answer(core, from, message, upToDate && message.term > core.term);
  if (message.term > core.term) core.follow(message.term, undefined);
  const isFree = core.vote === undefined || core.vote === from; // one vote per term (R4)
  const granted = upToDate && isFree;
  // End any pre-vote of our own, which would compete with the candidate that we just chose.
  if (granted) core.follow(core.term, undefined);
  // Remember that we compared the logs. Only this candidate may now send us entries (R19).
  if (granted && core.mayHaveLostData) core.comparedTerm = core.term;
  if (granted && core.vote !== from) {
    core.vote = from;
    core.durability.hardChanged();
  }
  // Only a granted vote delays our own election. If refusals did too, a candidate that cannot win
  // would keep the members that can win from ever running.
  if (granted) core.resetElectionTimer();
  answer(core, from, message, granted);
}

/** The end of a log. */
export type LogEnd = Pick<Log, "lastTerm" | "lastIndex">;

/**
 * True if a candidate's log is at least as up to date as `log`: its last entry has a later term, or
 * the same term and at least the same index (Raft §5.4.1).
 */
function isUpToDate(lastTerm: number, lastIndex: number, log: LogEnd): boolean {
  return lastTerm > log.lastTerm || (lastTerm === log.lastTerm && lastIndex >= log.lastIndex);
}

/**
 * True if every voter has reported the end of its log, and no voter is ahead of the candidate. A
 * member that may have lost entries votes only on this condition (R19).
 */
function isLongestOfAll(core: Core, lastTerm: number, lastIndex: number): boolean {
  const voters = new Set(core.voteQuorums.flat()).add(core.id);
  // We may have lost configuration entries too, so also count the members that say they are voters.
  for (const [member, { voting }] of core.logEnds) if (voting) voters.add(member);
  return [...voters].every((voter) => {
    const end = voter === core.id ? core.log : core.logEnds.get(voter);
    return end !== undefined && isUpToDate(lastTerm, lastIndex, end);
  });
}

function answer(core: Core, to: MemberId, request: VoteRequest, granted: boolean): void {
  const reply: VoteReply = {
    kind: "vote-reply",
    instance: core.instance,
    term: core.term,
    pre: request.pre,
    granted,
    ballot: request.term,
  };
  // A real answer waits for the disk. If we crashed and forgot the vote after sending it, we could
  // vote twice in this term and elect two leaders (R4).
  if (request.pre) core.send(to, reply);
  else core.sendAfter(core.durability.hardGeneration, to, reply);
}

/** Handles a vote reply. A grant or refusal counts only in the ballot that it answers (R15). */
export function onVoteReply(core: Core, from: MemberId, message: VoteReply): void {
  const { role } = core;
  // The voter is in a later term, so we cannot win this ballot. Adopt that term, or our next ballot
  // would be refused too.
  if (!message.granted && message.term > core.term) return core.follow(message.term, undefined);
  if (role.state !== "candidate") return;
  // A learner's or stranger's vote would make a majority that need not overlap with others (R1,
  // R3).
  if (!core.voteQuorums.some((voters) => voters.includes(from))) return;
  // A late grant from a pre-vote or an earlier term is no promise for this election (R15).
  if (message.ballot !== role.ballotTerm || message.pre !== role.pre) return;
  if (message.granted) role.granted.add(from);
  else role.denied.add(from);
  tally(core, role);
}

function tally(core: Core, candidate: Candidate): void {
  if (hasMajority(core.voteQuorums, (voter) => candidate.granted.has(voter))) {
    if (candidate.pre) campaign(core, false);
    else becomeLeader(core);
    return;
  }
  // Silence is not a refusal yet, but it is never a vote (R3). Give up once refusals rule out a
  // win.
  const mayStillWin = hasMajority(core.voteQuorums, (voter) => !candidate.denied.has(voter));
  if (!mayStillWin) core.follow(core.term, undefined);
}

/**
 * Handles a reply from a member that is in a later term. Terms never fall, so that member would
 * refuse all our entries from now on, and we must move to its term.
 */
export function onLaterTerm(core: Core, from: MemberId, term: number): void {
  const { role } = core;
  const led = role.state === "leader";
  // A removed member may have raised its term since, and must not be able to depose the leader.
  if (led && !core.membership.find(from)) return;
  const hasHandedOver = led && role.transfer?.sent === true;
  const wasPaused = led && core.now - role.pausedAtMs < core.limits.minElectionMs;
  core.follow(term, undefined);
  // A healthy leader runs again at once, which spares the group an election timeout. After a
  // handover or a pause it does not, because the later term is probably its successor's.
  if (led && !hasHandedOver && !wasPaused && core.isPromotable) campaign(core, true);
}
