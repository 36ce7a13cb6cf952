import { type GroupLimits, type RaftLimits, raftLimits } from "./raft/limits.ts";

/** The timings that all members of a group share, in whole milliseconds. */
export type GroupTimings = Pick<
  GroupLimits,
  | "heartbeatMs"
  | "minElectionMs"
  | "maxElectionMs"
  | "bootstrapDelayMs"
  | "demoteAfterMs"
  | "promoteAfterMs"
>;

/**
 * Limits of a group, for experts and tests. `minVoters` applies only to a new group. Each member
 * may choose the other values for itself.
 */
export interface GroupTuning
  extends Partial<
    Pick<
      GroupLimits,
      | "minVoters"
      | "maxAppendEntries"
      | "snapshotEntries"
      | "snapshotLogBytes"
      | "snapshotTimeoutMs"
    >
  > {
  /** @internal */
  readonly membersMax?: RaftLimits["membersMax"];
  /** @internal */
  readonly inflightMessagesMax?: RaftLimits["inflightMessagesMax"];
  /** @internal */
  readonly snapshotTrailing?: RaftLimits["snapshotTrailing"];
  /** @internal */
  readonly logMemoryBytes?: RaftLimits["logMemoryBytes"];
  /** @internal */
  readonly heldLogBytes?: RaftLimits["heldLogBytes"];
  /** @internal */
  readonly throttledBytesPerSecondMin?: RaftLimits["throttledBytesPerSecondMin"];
  /** @internal */
  readonly applyBacklogBytes?: RaftLimits["applyBacklogBytes"];
  /** @internal */
  readonly peerFetchEntries?: RaftLimits["peerFetchEntries"];
}

/**
 * The default timings, which suit members in different regions: a heartbeat every 500 ms, and an
 * election after 2 to 2.5 seconds of silence.
 */
export const groupTimings: GroupTimings = {
  heartbeatMs: raftLimits.heartbeatMs,
  minElectionMs: raftLimits.minElectionMs,
  maxElectionMs: raftLimits.maxElectionMs,
  bootstrapDelayMs: raftLimits.bootstrapDelayMs,
  demoteAfterMs: raftLimits.demoteAfterMs,
  promoteAfterMs: raftLimits.promoteAfterMs,
};

/**
 * Timings for members in one data centre: a heartbeat every 50 ms, and an election after 300 to 450
 * ms of silence.
 *
 * A new node looks for members for 500 ms, a silent voter loses its vote after 3 seconds, and a learner must answer
 * for 300 ms to get one.
 *
 * @example
 * ```ts
 * await node.groups.join(Counter, { key, timings: lanTimings, storage: "memory" });
 * ```
 */
export const lanTimings: GroupTimings = {
  heartbeatMs: 50,
  minElectionMs: 300,
  maxElectionMs: 450,
  bootstrapDelayMs: 500,
  demoteAfterMs: 3_000,
  promoteAfterMs: 300,
};

/** The factor on the election timeout of a member whose participation is `reluctant`. */
export const lowPriorityFactor = 3;

/**
 * The time limit of a command or a strong query, in milliseconds. It is enough for one election that
 * fails and one that succeeds, and at least 5 seconds as in etcd, because a busy machine needs that long.
 */
export function requestTimeoutMsOf({ maxElectionMs }: GroupTimings): number {
  return Math.max(5_000, 4 * maxElectionMs);
}

/**
 * Pending calls per handle. Too small: throughput is limited to this many per round trip; too
 * large: memory, and results remembered in every member's state.
 */
export const commandsMax = 4_096;
/** Bytes of in-flight commands per handle. */
export const commandsBytesMax: number = 16 * 1_024 * 1_024;
/** Commands per batch. */
export const batchCommandsMax = 1_024;
/**
 * Commands and bytes of a log entry in which calls of one turn of the event loop share a position. More would save
 * little.
 */
export const sharedFrameCommandsMax = 16;
export const sharedFrameBytesMax: number = 16 * 1_024;
/** Pending strong queries per member. */
export const queriesMax = 65_536;

/**
 * Sessions whose last results are remembered; beyond it the least recently used one is forgotten.
 */
export const sessionsMax = 4_096;
/**
 * Bytes of remembered results per session. Beyond it the oldest are forgotten; a result that is
 * larger by itself is not remembered.
 */
export const answerBytesMax: number = 256 * 1_024;
/** Bytes of remembered results of all sessions. Beyond it, those of the least recently used sessions are forgotten. */
export const allAnswersBytesMax: number = 16 * 1_024 * 1_024;

/**
 * Shortest event loop delay, ms, that is subtracted from the silence of other members. Too small:
 * each hiccup makes timeouts a little longer; too large: a busy machine causes elections.
 */
export const loopDelayMinMs = 20;

/**
 * Bytes of commands applied per turn of the event loop. With more, a member that has much to apply
 * sends nothing for longer than an election timeout.
 */
export const applyTurnBytes: number = 128 * 1_024;
/** Time for applying commands per turn of the event loop, ms. A single command may take longer. */
export const applyTurnMs = 4;

/**
 * Time slice for writing or reading a snapshot, ms. A single record may take longer. Commands wait
 * at most this long at each member that they pass.
 */
export const snapshotSliceMs = 4;
/**
 * The longest time slice of snapshot work that a member is waiting for, in milliseconds. On a busy event loop a slice
 * grows up to this length, so that the work gets as much time as everything else together.
 */
export const snapshotSliceMsMax = 12;
/**
 * Chunks that are written to the disk, or read from it for one member, at the same time: 2 MiB. Each disk operation
 * takes a turn of the event loop, in which a leader accepts many writes. With one chunk at a time, a busy leader
 * would add to its log faster than it sends its snapshot.
 */
export const snapshotDiskChunks = 8;
/**
 * Pause after a slice of snapshot work, as a multiple of the slice. All members take snapshots at
 * the same position, and several may share a machine, so commands should hardly notice. Larger: a
 * snapshot takes longer.
 */
export const snapshotPauseFactor = 1;

/**
 * Unsaved changes of a persistent machine at which it takes a checkpoint, in bytes. The machine holds up to
 * twice as much in memory. Smaller: more syncs, and pages that change often are written more often.
 */
export const checkpointBytes: number = 8 * 1_024 * 1_024;
/**
 * The longest time that a change of a persistent machine waits for a checkpoint, in milliseconds. Until then
 * it is durable in the log only, and the space of deleted data is not reused.
 */
export const checkpointAfterMs = 5_000;
/** Pause after a slice of verifying a persistent machine, as a multiple of the slice. Nobody waits for it. */
export const verifyPauseFactor = 4;

/** The number of entries between two fingerprints of a hand-written machine. */
export const fingerprintInterval = 256;

/**
 * The `writesPerLogByte` of a member whose state is in memory and whose log is on disk. Its commands wait for each
 * snapshot, whereas a longer log costs it mostly disk space and a longer replay. Other members keep their log short:
 * either it takes memory, or their checkpoints write only what has changed.
 */
export const writesPerDurableLogByte = 0.5;

/** When a plain state is hashed. */
export const stateHashing = {
  /** The least number of entries between two hashes. It must be a power of two. */
  intervalMin: 64,
  /** How many words (about two characters each) may be hashed for each entry. */
  wordsPerEntry: 16,
  /** The number of entries that each step of a failed hash adds to the interval. */
  entriesPerFailedStep: 2_048,
  /** For how long the log must have been idle before the state at its end is hashed, in milliseconds. */
  idleMs: 1_000,
  /** What each entry of the interval adds to that, so that hashing a large state takes a small share of the time. */
  idleMsPerEntry: 0.0025,
} as const;

/** How often a member sends its new hashes, in milliseconds. */
export const hashExchangeMs = 1_000;

/**
 * A member sends its latest hash at a multiple of each of these numbers. However fast the log grows, one of the
 * multiples comes every 1 to 16 seconds, so that all members send the hash of the same position.
 */
export const hashStrides: readonly number[] = [1, 16, 256, 4_096, 65_536];

/** How long a difference waits for the hashes of a majority before it is reported, in milliseconds. */
export const undecidedReportMs = 5_000;

/** The longest time for which the hash of the results waits for a write that it can join, in milliseconds. */
export const resultsWriteMs = 500;

/** How many state hashes a member remembers, to compare them with those of members that lag. */
export const stateHashesMax = 128;

/**
 * The longest time that a leader holds back an entry that is not committed, in milliseconds. A write takes this much
 * longer if the fastest follower stalls. Smaller: the other followers wake up and sync more often.
 */
export const appendHoldMs = 4;
/**
 * The longest time that a leader holds back committed entries or the commit index, in milliseconds. The state of a
 * follower lags by at most this and {@link appendHoldMs} together. Smaller: followers sync and apply smaller batches.
 */
export const batchHoldMs = 16;
/** The entries and bytes at which an append is worth a message and a sync of its own, and is not held back. */
export const heldEntriesMax = 16;
export const heldAppendBytesMax: number = 32 * 1_024;
/** How often all voters are sent the same entry at once, which shows who is fastest, in milliseconds. */
export const followerRaceMs = 100;
/** How long nothing is held back from a member after it has forwarded a command or a query, in milliseconds. */
export const expediteMs = 1_000;

/** Heartbeats after which a question to the leader is repeated. */
export const retryHeartbeats = 4;

/**
 * The memory that a reader sets aside for a record of a snapshot before its bytes have arrived: 1 MiB. A damaged length
 * can therefore not exhaust the memory.
 */
export const recordReserveBytes: number = 1_024 * 1_024;
/**
 * Wait before the next attempt after a snapshot failed, ms; it doubles up to the maximum. Too
 * small: a lasting failure costs work all the time; too large: the log grows.
 */
export const snapshotBackoff = { firstMs: 1_000, longestMs: 300_000 } as const;
/**
 * Chunks requested from one member at a time: 4 MiB per round trip. Other frames wait behind only one of
 * them, because a chunk is sent only when the link's queue has room.
 */
export const snapshotChunksPerMember = 16;
/** Chunk hashes in one frame of an offer: 512 KiB, for 4 GiB of state. Larger states take several frames. */
export const offerHashesMax: number = 2 ** 14;
/** Chunks of a snapshot that a member accepts an offer for: 1 TiB, whose hashes take 128 MiB of memory. */
export const offerChunksMax: number = 2 ** 22;
/** Chunks requested from all members, or waiting for an earlier one, at a time: 8 MiB in memory. */
export const snapshotWindowChunks = 32;
/**
 * Time without a chunk, ms, after which a member is not asked for this long. The pause doubles each
 * time.
 */
export const snapshotChunkTimeoutMs = 5_000;
/** The same while bytes of that member keep arriving, ms. It is enough for a chunk at 35 kbit/s. */
export const slowChunkTimeoutMs = 60_000;
/** Wait before a member that did not have the snapshot is asked again, ms. */
export const snapshotUnavailableMs = 1_000;
/**
 * Interval at which the leader hears of progress, and after which it offers another snapshot, ms.
 */
export const snapshotProgressMs = 1_000;
/** Snapshots kept readable for members that fetch them, including the current one. */
export const pinnedSnapshotsMax = 3;
/**
 * Idle time after which a snapshot is no longer kept for download, ms: longer than a download may
 * pause.
 */
export const pinnedSnapshotIdleMs = 30_000;
/**
 * States that a node holds while diagnostics clients read them. Changes made meanwhile are in memory twice, so the
 * number is small.
 */
export const capturesMax = 2;
/** How often a client gets a sign of life while the state that it wants is being copied, in milliseconds. */
export const capturePendingMs = 1_000;
/** Conflicting clusters remembered in the status. */
export const conflictsMax = 16;
/** Heartbeats without contact after which a conflicting cluster counts as gone. */
export const conflictHeartbeats = 40;
/**
 * Heartbeats within which a member must have had all committed entries to count as settled. Too
 * small: `settled` flickers with each command; too large: it stays true for a member that falls
 * behind.
 */
export const currentHeartbeats = 10;
/**
 * Longest wait of `close()` for another member to take over the vote, ms, in addition to an
 * election timeout. Too small: on a busy machine voters that close together leave a group without a
 * majority; too large: a process is killed before it has closed (Docker waits for 10 seconds).
 */
export const closeWaitMs = 8_000;
/** Interval between two verifications of a member's log, ms. */
export const verifyEveryMs = 24 * 3_600_000;
/**
 * The time until the first verification with a persistent machine, in milliseconds. Its files are not read at the
 * start, so a member that is restarted every day would otherwise never find damage in data that nobody reads.
 */
export const verifyFirstMs = 3_600_000;

/** A write to a member's log that takes this long raises an alarm, ms: elections and writes wait for it. */
export const slowWriteMs = 1_000;
/** Interval between two looks at the write in progress, ms. */
export const slowWriteEveryMs = 1_500;
/** The alarm ends after this time without a slow write, ms. */
export const slowWriteAlarmMs = 10_000;
/** A disk hangs if one write has been under way for this long, ms. Its member is then not ready. */
export const hungWriteMs = 10_000;
/** The disk is probed after this time without a write, ms, or an idle member would never notice that it hangs. */
export const probeAfterMs = 3_000;
/**
 * How long a member waits for a neighbour's probe of their disk before it makes its own, ms. The looks that raise the
 * alarms come 500 ms after `slowWriteMs` and `hungWriteMs` have passed, so a shorter wait delays no alarm.
 */
export const sharedProbeWaitMs = 400;
/**
 * A process is starved if its event loop has stalled for `stalledMs` within `withinMs`. The longest stall is left out,
 * because a single pause says nothing about the present.
 */
export const starvation = { stalledMs: 5_000, withinMs: 15_000 } as const;

/** Interval between two looks at the free space for a member's log, ms. */
export const spaceEveryMs = 60_000;

/** How many commit positions a lagging member remembers the arrival of. Then it forgets every second one, and so overstates `staleMs` a little. */
export const commitArrivalsMax = 1_024;

/** The first and the longest pause before `lead` calls a function again that has thrown, in milliseconds. Nobody else does its work meanwhile. */
export const leadBackoff = { firstMs: 100, longestMs: 10_000 } as const;

/**
 * A leader gives way once one call of `lead` has thrown this often, over at least `forMs`, so that a short outage costs
 * no election. The count starts again after `resetAfterMs` without a throw.
 */
export const failingLeader = { throws: 3, forMs: 30_000, resetAfterMs: 300_000 } as const;

/** How long a reluctant leader waits after a failed hand-over, in milliseconds, because each attempt stops writes. */
export const reluctantRetryMs = 30_000;

/** How long a planned hand-over waits for a function of `lead` and its handlers to end, in milliseconds. */
export const leadStopMs = 5_000;

/**
 * How long a leader waits for an earlier run of `lead` that hangs, before its first attempts to give way and before each
 * later one, in milliseconds. Each attempt stops the group's other functions, and the run may hang on all members.
 */
export const hungLeaderWaitsMs = { first: [5_000, 300_000], later: 3_600_000 } as const;

/** First and longest pause between attempts to open a storage that failed, ms. */
export const reopenBackoff = { firstMs: 1_000, longestMs: 30_000 } as const;
/**
 * The pause between attempts to open a storage on a full disk, in milliseconds. It does not grow, because whoever has
 * made room expects the member to return at once.
 */
export const fullDiskRetryMs = 200;

/**
 * Longest wait of `close()` for commands that the member took along from another instance, ms. They
 * exist nowhere else, so this is longer than other waits.
 */
export const settleWaitMs = 10_000;
/**
 * Election timeouts without a leader after which an in-memory group starts again with the members
 * that remain, if enough of them do (R22).
 */
export const orphanElections = 8;
/**
 * How many nodes a member remembers as having left the network. Beyond this it forgets the oldest, and
 * then needs other evidence that such a voter has stopped (R22).
 */
export const departedNodesMax = 1_024;
/** Alarms kept in the status. The oldest alarm about a peer is dropped first. */
export const alarmsMax = 16;

/** Upper limit for one frame between members, bytes. Commands may take half of an append. */
export const frameBytesMax: number = 1_024 * 1_024;
/** Bytes of commands sent to the leader in one frame. */
export const submitBytesMax: number = 512 * 1_024;

/** Limits for bonds: the authenticated links between members. */
export const bondLimits = {
  /** Time for a whole handshake, ms. */
  handshakeTimeoutMs: 5_000,
  /** Time for a dial, ms. */
  dialTimeoutMs: 10_000,
  /** The pause before a priority link that has failed is opened again, ms. */
  priorityRetryMs: 1_000,
  /** For how long a bond still counts as congested after the last sign of it, since bytes are in flight, ms. */
  congestedMs: 1_000,
  /** Head start of the peer with the lower id when both could dial, ms. */
  dialDeferMs: 200,
  /** First and longest wait between two dials, ms. */
  backoff: { firstMs: 200, longestMs: 10_000 },
  /**
   * Failed proofs and protocol violations before a peer is banned, the window in which they count,
   * and the length of the ban, ms.
   */
  failuresMax: 5,
  failuresWithinMs: 600_000,
  banMs: 600_000,
  /**
   * Bonded members, bonded observers, concurrent dials, pending handshakes, and remembered peers.
   */
  bondsMax: 256,
  observersMax: 1_024,
  dialsMax: 16,
  pendingMax: 64,
  /** Handshakes that show a peer to be no member, after which its offer no longer keeps a group from starting. */
  denialsMax: 3,
  peersMax: 1_024,
  /** How long a member with an incompatible machine is reported after the last handshake, ms. It spans several dials. */
  mismatchReportMs: 45_000,
  /** How many of a machine's latest versions two members compare. Their digests must fit into one message. */
  outlinesMax: 128,
  /** Members that an observer bonds with: one is its source, the other a standby. */
  sourcesMax: 2,
  /**
   * Interval at which an observer compares its members with others by `prefer`, ms. Shorter: a bond may be replaced
   * again before distances are known well.
   */
  compareMs: 15_000,
  /**
   * Delay before a member announces its changed list of bonds, ms, so that several changes share a
   * message.
   */
  announceDelayMs: 200,
} as const;

/** Time without a leader after which a group is a problem in the status of the node, ms. */
export const offlineReportMs = 60_000;
/** The same before the group has begun: a person who starts its members for the first time waits for it. */
export const notBegunReportMs = 8_000;
/** How long a new version of a machine waits for a member before that is reported, in milliseconds. Most rollouts end sooner. */
export const switchReportMs = 300_000;

/**
 * How long `leave()` waits while the group does not shrink, in election timeouts. That is enough for an election, the
 * promotion of a spare and a transfer of leadership.
 */
export const leaveElections = 4;
