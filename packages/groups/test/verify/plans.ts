import type { WorldPlan } from "./world.ts";

/** The defaults of all worlds: three voters with equal logs, and elections in one term. */
export const small: Omit<WorldPlan, "name"> = {
  kinds: ["data", "data", "data"],
  voters: 3,
  term: 1,
  termMax: 2,
  writes: 0,
  crashes: 0,
  reads: 0,
  snapshots: 0,
  removals: 0,
  transfers: 0,
  silences: 0,
  proposals: 0,
  heartbeats: false,
  stepsDown: false,
  preVotes: false,
  slowDisks: false,
  symmetric: true,
  statesMax: 20_000_000,
  checksSteps: true,
  limits: { maxVoters: 3 },
};

const learner = { ...small, voters: 2, heartbeats: true, symmetric: false } as const;
const snapshots = { snapshots: 1, heartbeats: true, limits: { snapshotEntries: 2 } } as const;
/**
 * A change of the voters is not committed because a voter that it needs is silent: it has crashed,
 * or has lost its disk. There are two silences, so that a voter that answers between them does not
 * count as silent: both `minElectionMs` and twice `maxElectionMs` lie between one silence and two.
 * The times are whole milliseconds, because the core rounds the timeout of its quorum check down.
 */
export const reverting = {
  removals: 1,
  heartbeats: true,
  silences: 2,
  silenceMs: 4,
  limits: { minElectionMs: 6, maxElectionMs: 3 },
  statesMax: 300_000,
  isUnreduced: true, // for so few states the reduction takes longer than it saves
  mustRevert: true,
} as const;
/**
 * A strong read after a write, while a member that the first leader has not heard of may lead the next
 * term. The world begins with that first leader: what happened before does not matter.
 */
export const reading = {
  reads: 1,
  writes: 1,
  termMax: 3,
  hasLeader: true,
  candidates: [0, 1], // the two others are equal
  symmetric: false,
} as const;
/**
 * A follower accepts an append that ends before its conflicting entries. That is rare, because a probe
 * usually begins at the first conflict. Here the leader is elected twice, and the refusal of a probe
 * from its first term sends it back to an entry that both have.
 */
export const reelected = {
  logs: [[1], [1], [1, 2, 2]],
  term: 2,
  termMax: 4,
  candidates: [0],
  stepsDown: true,
  symmetric: false,
  limits: { maxAppendEntries: 1 },
} as const;
const divergent = { logs: [[1, 2], [1], [1, 3]], term: 3, termMax: 5, symmetric: false } as const;

/**
 * A world without a group, in which any member may propose a genesis record. Only the bootstrap is
 * explored; other worlds cover elections.
 */
export const bootstrap = {
  ...small,
  voters: 0,
  term: 0,
  termMax: 0,
  proposals: 2,
  symmetric: false,
  isUnreduced: true, // as above
} as const;

/** Worlds that are explored in less than a second. */
export const quickPlans: readonly WorldPlan[] = [
  {
    ...small,
    name: "one voter: 3 terms, 2 writes, 2 crashes, slow disk",
    kinds: ["data"],
    voters: 1,
    termMax: 3,
    writes: 2,
    crashes: 2,
    slowDisks: true,
  },
  {
    ...small,
    name: "two voters: 2 terms, a write, a crash, slow disks",
    kinds: ["data", "data"],
    voters: 2,
    writes: 1,
    crashes: 1,
    slowDisks: true,
  },
  { ...learner, name: "two voters and a learner: promotion" },
  { ...small, name: "three voters: a snapshot", ...snapshots },
  { ...bootstrap, name: "two founders of three: 2 proposals", founders: 2 },
  {
    ...small,
    ...reading,
    name: "a leader and two followers: a new leader, a write, a strong read",
    isUnreduced: true, // as above
  },
];

const long = {
  ...small,
  name: "three voters: 3 terms, 2 writes, a crash",
  termMax: 3,
  writes: 2,
  crashes: 1,
} as const;

/** Worlds that take almost an hour and several gigabytes: `pnpm verify --long`. */
export const longPlans: readonly WorldPlan[] = [long];

/**
 * The worlds that `pnpm verify` explores. Those with a `statesMax` of their own are larger, and
 * their result says that they were not exhausted. An earlier run of the reverted removal, without
 * reductions, had no violation in 3,000,000 states.
 */
export const plans: readonly WorldPlan[] = [
  ...quickPlans,
  { ...small, name: "three voters: a write, a crash", writes: 1, crashes: 1 },
  { ...small, name: "three voters: a crash, slow disks", crashes: 1, slowDisks: true },
  { ...small, name: "three voters: 2 writes", writes: 2 },
  { ...small, name: "three voters: 3 terms, a write", termMax: 3, writes: 1 },
  { ...small, name: "three voters: 2 writes, a crash", writes: 2, crashes: 1 },
  { ...small, name: "three voters: 3 terms, a crash", termMax: 3, crashes: 1 },
  { ...small, name: "three voters: a write, heartbeats", writes: 1, heartbeats: true },
  { ...small, name: "three voters: 3 terms, 2 writes", termMax: 3, writes: 2 },
  { ...long, statesMax: 300_000, isUnreduced: true },
  { ...small, name: "three voters: a removal", removals: 1, heartbeats: true },
  {
    ...small,
    name: "three voters: a demotion",
    silences: 1,
    limits: { demoteAfterMs: 1, minVoters: 2 },
  },
  {
    ...small,
    name: "three voters: 3 terms, a demotion",
    termMax: 3,
    silences: 1,
    limits: { demoteAfterMs: 1, minVoters: 2 },
  },
  { ...small, ...reverting, name: "three voters: a reverted removal" },
  { ...small, ...reverting, name: "three voters: a reverted removal, a crash", crashes: 1 },
  { ...learner, name: "two voters and a learner: promotion, a crash", crashes: 1 },
  { ...learner, name: "two voters and a learner: promotion, a write", writes: 1 },
  { ...small, name: "three voters: a snapshot, a crash", crashes: 1, ...snapshots },
  { ...small, name: "three voters: divergent logs, 2 more terms", ...divergent },
  { ...small, name: "three voters: divergent logs, a leader elected twice", ...reelected },
  { ...small, name: "three voters: 3 terms, a transfer", termMax: 3, transfers: 1 },
  { ...small, name: "three voters: a write, pre-votes", preVotes: true, writes: 1 },
  {
    ...small,
    name: "a leader that steps down and runs again: pre-votes",
    termMax: 3,
    hasLeader: true,
    candidates: [0, 1], // the two others are equal
    symmetric: false,
    preVotes: true,
    stepsDown: true,
  },
  { ...small, name: "three voters: a write, a strong read", reads: 1, writes: 1 },
  {
    ...small,
    ...reading,
    name: "a leader and two followers: 2 more terms, a write, a strong read",
    termMax: 4,
  },
  {
    ...small,
    ...reading,
    name: "a leader and two followers: a write, a strong read, a crash",
    crashes: 1,
  },
  {
    ...small,
    ...reading,
    name: "a leader, two followers and a learner: a write, a strong read",
    kinds: ["data", "data", "data", "data"],
  },
  {
    ...small,
    ...reading,
    name: "a leader and two followers: a removal, a write, a strong read",
    removals: 1,
    heartbeats: true,
    statesMax: 300_000,
    isUnreduced: true, // as for a reverted removal
  },
  { ...small, name: "three voters: a write, slow disks", writes: 1, slowDisks: true },
  { ...bootstrap, name: "two founders of three: 3 proposals", founders: 2, proposals: 3 },
  { ...bootstrap, name: "two founders of three: 2 proposals, a crash", founders: 2, crashes: 1 },
  {
    ...bootstrap,
    name: "three founders of four: 2 proposals",
    kinds: ["data", "data", "data", "data"],
    founders: 3,
  },
];
