import { type Bug, coreBugs } from "../raft/bugs.ts";

/** A way to break a rule of `RULES.md`, and a test that must then fail. */
export interface BrokenRule extends Bug {
  readonly rule: string;
  /** The name of a file that the rule names as its test. */
  readonly test: string;
  /** A pattern for the titles to run, so that a long file need not run as a whole. Default: all titles. */
  readonly titles?: string;
}

function bug(description: string, from: string, to: string): Bug {
  return { bug: description, patches: [{ from, to }] };
}

const durableAtOnce = bug(
  "takes every write for durable at once",
  "return generation <= this.#durable;",
  "return generation <= this.#generation;",
);
const neverHalts = bug(
  "goes on although its hash differs from the majority's",
  'if (verdict === "wrong") wrong(position);',
  "",
);
const neverMerges = bug(
  "stays in the younger of two instances in memory",
  'if (move === "stay" || ',
  "if (true || ",
);
const trustsOldData = bug(
  "trusts data that was restored",
  "this.mayHaveLostData = wasSuspect || (init.isCopy === true && init.stored !== undefined);",
  "this.mayHaveLostData = false;",
);

/** At least one entry for each test that `RULES.md` names for a rule. */
export const brokenRules: readonly BrokenRule[] = [
  { rule: "R1", test: "t02-one-missing-bond.txt", ...coreBugs["15"] },
  {
    rule: "R1",
    test: "t14-disks-lost-in-a-change.txt",
    ...bug(
      "lets only the new voters elect a leader during a change",
      "return sets.length === 1 ? sets : sets.filter((voters) => voters.includes(this.id));",
      "return sets.slice(0, 1);",
    ),
  },
  {
    rule: "R2",
    test: "t13-demotion-races.txt",
    ...bug(
      "commits a change without the previous voters",
      "if (old && hears(core, leader, old)) return Math.min(held, heldBy(core, leader, old));",
      "",
    ),
  },
  { rule: "R2", test: "t14-disks-lost-in-a-change.txt", ...coreBugs["16d"] },
  {
    rule: "R3",
    test: "t01-unrecorded-abstention.txt",
    ...bug(
      "leaves the voters that refuse out of the majority",
      "if (hasMajority(core.voteQuorums, (voter) => candidate.granted.has(voter))) {",
      "if (core.voteQuorums.some(({ length }) => candidate.granted.size * 2 > length - candidate.denied.size)) {",
    ),
  },
  {
    rule: "R3",
    test: "t03-two-writers-and-an-observer.txt",
    ...bug(
      "counts a missing answer as a vote",
      "(voter) => candidate.granted.has(voter)",
      "(voter) => !candidate.denied.has(voter)",
    ),
  },
  {
    rule: "R4",
    test: "t06-restart-without-disk.txt",
    ...bug(
      "gives a newcomer a vote at once",
      "role.joins.set(from, { id: from, kind, voting: false,",
      "role.joins.set(from, { id: from, kind, voting: true,",
    ),
  },
  {
    rule: "R4",
    test: "t07-restart-within-a-term.txt",
    ...bug(
      "forgets its vote in a restart",
      "this.vote = this.term === hard.term ?",
      "this.vote = false ?",
    ),
  },
  { rule: "R4", test: "t12-full-cluster-restart.txt", ...durableAtOnce },
  { rule: "R5", test: "t09-entry-of-an-earlier-term.txt", ...coreBugs["4"] },
  {
    rule: "R6",
    test: "t20-a-lost-append.txt",
    ...bug(
      "does not notice that its last append was lost",
      'if (progress.state === "replicate" && progress.match < core.log.lastIndex) {',
      "if (false) {",
    ),
  },
  { rule: "R6", test: "follower.test.ts", ...coreBugs["5"] },
  { rule: "R7", test: "follower.test.ts", ...coreBugs["7"] },
  {
    rule: "R7",
    test: "t04-partition-with-the-leader-in-the-minority.txt",
    ...bug(
      "keeps an entry that conflicts with the leader's",
      "if (term === entry.term) continue;",
      "if (term !== undefined) continue;",
    ),
  },
  {
    rule: "R8",
    test: "t08-two-founders-meet-late.txt",
    ...bug(
      "does not report another instance",
      'core.events.push({ kind: "instance-conflict", from, instance, isLed });',
      "",
    ),
  },
  {
    rule: "R8",
    test: "follower.test.ts",
    ...bug(
      "handles the messages of another instance",
      "if (message.instance !== core.instance && !this.#joinsInstanceOf(from, message)) return;",
      "if (message.instance !== core.instance && !core.isFounded && !this.#joinsInstanceOf(from, message)) return;",
    ),
  },
  {
    rule: "R9",
    test: "client-sessions.test.ts",
    ...bug(
      "acknowledges a command when one of another session is applied",
      "this.#sessions.get(key)?.applied(applied, findApplied);",
      "for (const session of this.#sessions.values()) session.applied(applied, findApplied);",
    ),
  },
  { rule: "R10", test: "t10-strong-read-at-a-deposed-leader.txt", ...coreBugs["11a"] },
  { rule: "R10", test: "t10-strong-read-at-a-deposed-leader.txt", ...coreBugs["11b"] },
  {
    rule: "R10",
    test: "verify.integration.test.ts",
    titles: "no violation in .*read",
    ...coreBugs["11a"],
  },
  {
    rule: "R11",
    test: "t05-lone-node-with-an-inflated-term.txt",
    ...bug(
      "campaigns without a pre-vote",
      "startElection(core, { pre: true, forced: false, ballotTerm: core.term + 1 });",
      "campaign(core, false);",
    ),
  },
  {
    rule: "R11",
    test: "election.test.ts",
    ...bug(
      "votes although it hears from a leader",
      "const fresh = !message.forced && !hasSteppedDown && core.hasFreshLeader;",
      "const fresh = false;",
    ),
  },
  {
    rule: "R11",
    test: "paused-followers.test.ts",
    ...bug(
      "refuses its own leader in a later term",
      "const hasSteppedDown = from === core.leader && message.term > core.term;",
      "const hasSteppedDown = false;",
    ),
  },
  {
    rule: "R12",
    test: "t18-a-leader-that-is-no-member.txt",
    ...bug("leads on without a vote", "  role.isLeaving = true;\n  handOver(core, role);", ""),
  },
  {
    rule: "R12",
    test: "t21-a-removed-leader-under-load.txt",
    ...bug(
      "steps down before a voter has the whole log",
      "if (!hasCandidate || successor(core, leader) !== undefined) stepDown",
      "stepDown",
    ),
  },
  {
    rule: "R12",
    test: "t22-a-removed-leader-without-a-successor.txt",
    ...bug(
      "waits for a successor that is silent or leaving",
      "if (!hasCandidate || successor(",
      "if (successor(",
    ),
  },
  {
    rule: "R13",
    test: "t11-catch-up-from-a-dead-branch.txt",
    ...bug(
      "accepts fetched entries with another digest",
      "if (rangeDigest(range.entries, core.hash) === range.digest)",
      "if (true)",
    ),
  },
  {
    rule: "R14",
    test: "hostile.test.ts",
    titles: "a malicious member",
    ...bug(
      "handles messages outside of the limits",
      "const refusal = refusalOf(core, message);",
      "const refusal = undefined;",
    ),
  },
  { rule: "R15", test: "election.test.ts", ...coreBugs["10b"] },
  { rule: "R15", test: "follower.test.ts", ...coreBugs["20"] },
  { rule: "R16", test: "faults.test.ts", titles: "is detected, and its member", ...neverHalts },
  {
    rule: "R16",
    test: "copies.test.ts",
    ...bug(
      "hands out its state as an answer",
      "isBuiltIn ? answer : copyAnswer(answer);",
      "isBuiltIn ? answer : answer;",
    ),
  },
  { rule: "R16", test: "divergence.test.ts", titles: "halt an observer", ...neverHalts },
  { rule: "R17", test: "faults.test.ts", titles: "merge if they are in memory", ...neverMerges },
  { rule: "R17", test: "one-group.test.ts", ...neverMerges },
  {
    rule: "R18",
    test: "verify.integration.test.ts",
    titles: "no violation in two founders",
    ...bug(
      "proposes its own genesis record although another was accepted",
      "accepted && !isOver ? accepted : this",
      "this",
    ),
  },
  { rule: "R19", test: "restored-data.test.ts", ...trustsOldData },
  { rule: "R19", test: "election.test.ts", ...trustsOldData },
  {
    rule: "R20",
    test: "t19-a-member-of-an-earlier-release.txt",
    ...bug(
      "raises the level although a member does not know it",
      "const level = Math.min(core.level, ...known);",
      "const level = core.level;",
    ),
  },
  {
    rule: "R21",
    test: "settings.test.ts",
    ...bug(
      "uses its own options instead of the settings in the log",
      "this.#limits = { ...this.#ownLimits, ...settings };",
      "this.#limits = this.#ownLimits;",
    ),
  },
  {
    rule: "R22",
    test: "starting-again.test.ts",
    ...bug(
      "takes the silence of a voter for evidence that it has stopped",
      "const ended = absent.filter(hasEnded);",
      "const ended = absent;",
    ),
  },
  {
    rule: "R23",
    test: "placed.test.ts",
    ...bug(
      "removes a dismissed voter before its successor votes",
      "return staying.length >= core.limits.maxVoters;",
      "return true;",
    ),
  },
  {
    rule: "R24",
    test: "restarts.test.ts",
    titles: "changed rules are refused",
    ...bug(
      "starts although its replay gives other results",
      "if (results.hash !== this.#results.hash && code !== this.#accepted)",
      "if (false)",
    ),
  },
  {
    rule: "R25",
    test: "storage-choice.test.ts",
    titles: "stays out of a group in memory",
    ...bug(
      "joins an instance in memory with a disk",
      "return member.isVolatile || !isMemoryInstance(instance);",
      "return true;",
    ),
  },
  {
    rule: "R26",
    test: "turns.test.ts",
    titles: "get different",
    ...bug(
      "orders members by peer id",
      "const [a, b] = [turnOf(one), turnOf(other)];",
      "const [a, b] = [one, other];",
    ),
  },
  { rule: "R27", test: "witness.test.ts", ...coreBugs["11e"] },
];
