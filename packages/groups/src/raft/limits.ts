/** The timings and limits that users can set. Each member chooses those that are marked as local. */
export interface GroupLimits {
  /**
   * The interval between heartbeats, in milliseconds. A shorter interval causes more traffic, and a
   * longer interval slows failover. Default: 500.
   */
  readonly heartbeatMs: number;
  /**
   * The shortest election timeout, in milliseconds: at least 3 heartbeats. A follower starts an
   * election if it has not heard from its leader for a random time between this and
   * `maxElectionMs`. Shorter timeouts cause needless elections, and longer ones slow failover. Default: 2,000.
   */
  readonly minElectionMs: number;
  /** The longest election timeout, in milliseconds. Default: 2,500. */
  readonly maxElectionMs: number;
  /**
   * How long a new node looks for other members before it bootstraps a group, in milliseconds.
   * With less, more instances in memory must merge. With more, the first start is slower. Default: 3,000.
   */
  readonly bootstrapDelayMs: number;
  /** Automatic demotions and removals leave at least this many voters. Default: 2. */
  readonly minVoters: number;
  /**
   * How many members vote once there are enough of them, at most 7. Further members with data are
   * spares. Each voter adds a copy and a reply to every commit. Default: 3, or the number of
   * founders if that is higher.
   */
  readonly maxVoters: number;
  /**
   * How long a voter may be silent before it loses its vote, in milliseconds. A silent in-memory
   * member is then removed. With less, a short pause costs the vote. With more, a second failure may stop the group.
   * Default: 10,000.
   */
  readonly demoteAfterMs: number;
  /**
   * How long a learner must have been answering before it gets a vote, in milliseconds. This damps
   * flapping, but slows recovery. Default: 1,000.
   */
  readonly promoteAfterMs: number;
  /** The maximum number of entries in one append message. Default: 1,024. Local. */
  readonly maxAppendEntries: number;
  /**
   * The number of entries between two snapshots. Snapshots are taken at multiples of it, so that
   * all members have the same snapshots. If the state is large compared with the log, only every
   * second, fourth, … multiple is used. Default: 10,000. Local.
   */
  readonly snapshotEntries: number;
  /**
   * A snapshot is due after this many bytes of log, however few entries they are. For a large state
   * the limit grows to half of the state's size, or to four times its size if the state is in memory
   * and the log on disk, up to 256 MiB. The trailing entries may take a quarter of
   * `snapshotLogBytes`. Default: 32 MiB. Local.
   */
  readonly snapshotLogBytes: number;
  /**
   * How long a snapshot transfer may go without progress, in milliseconds. Default: 10,000. Local.
   */
  readonly snapshotTimeoutMs: number;
}

/**
 * The timings and limits of a group. Each member chooses the values that are marked as local. All
 * members share the other values, which are either {@link GroupSettings} from the log or constants.
 */
export interface RaftLimits extends GroupLimits {
  /** Upper limit for the factor that extends the election timeouts of a member that is slow. */
  readonly timeoutFactorMax: number;
  /**
   * Number of nodes that must agree on the genesis record; with named founders the number of names.
   * Local.
   */
  readonly founders: number;
  /** The maximum number of members. Default: 256. */
  readonly membersMax: number;
  /**
   * How long one of three durable voters may be silent before it is demoted although no spare
   * replaces it, in milliseconds.
   */
  readonly demoteThirdAfterMs: number;
  /** How long a durable learner may be silent before it is removed, in milliseconds. */
  readonly removeAfterMs: number;
  /**
   * Factor on this node's election timeouts; above 1 for a node with low election priority. Local.
   */
  readonly electionTimeoutFactor: number;
  /** The maximum size of the entries in one append message, in bytes. Local. */
  readonly appendBytesMax: number;
  /** The maximum number of append messages in flight to one member. Default: 64. Local. */
  readonly inflightMessagesMax: number;
  /** The maximum size of the appends in flight to one member, in bytes. Local. */
  readonly inflightBytesMax: number;
  /** The maximum size of a command, in bytes. */
  readonly commandBytesMax: number;
  /** Proposed commands that are not committed yet: number and bytes. Local. */
  readonly proposalsMax: number;
  readonly uncommittedBytesMax: number;
  /** Reads waiting for a round. Local. */
  readonly readsMax: number;
  /**
   * Time that a round of reads waits for as many voters as it needs before it asks all, ms; 0: it asks all at once.
   * Too small: more messages; too large: a voter that pauses delays reads. Local.
   */
  readonly readPatienceMs: number;
  /**
   * Upper limit for the number of terms that a message may be ahead: more than any correct member
   * needs, even if terms start with a clock in ms.
   */
  readonly termJumpMax: number;
  /** How many entries before a snapshot are kept for members that lag. Default: 1,000. Local. */
  readonly snapshotTrailing: number;
  readonly snapshotLogBytesMax: number;
  /** How many bytes snapshots may write for each byte of the log. Local. */
  readonly writesPerLogByte: number;
  /**
   * How many bytes of log stay in memory if the storage can read entries back. Members that lag by
   * more are served from disk. Default: 16 MiB. Local.
   */
  readonly logMemoryBytes: number;
  /**
   * How many bytes of committed entries may wait for the state machine. Beyond this, a follower
   * delays its acknowledgements and a leader refuses proposals (backpressure). Default: 32 MiB.
   * Local.
   */
  readonly applyBacklogBytes: number;
  /**
   * How many bytes of log are kept for a member that is catching up, in addition to three times the
   * size of the state. Default: 64 MiB. Local.
   */
  readonly heldLogBytes: number;
  /**
   * The write rate that a leader always admits, in bytes per second, however slowly a member is
   * catching up. `Infinity` turns throttling off. Default: 256 KiB. Local.
   */
  readonly throttledBytesPerSecondMin: number;
  /**
   * A member that is this many entries behind also fetches the log from members other than the
   * leader. 0 turns this off. Default: 4,096. Local.
   */
  readonly peerFetchEntries: number;
  /** Entries up to one checkpoint. */
  readonly checkpointEntriesMax: number;
  /**
   * Entries and bytes in a range of the log that a member fetches from another; a larger entry is a
   * range by itself. Too small: many digests and round trips; too large: few members take part, and
   * digests are computed over more at once.
   */
  readonly fetchEntriesMax: number;
  readonly fetchBytesMax: number;
}

/** Names of the settings that a group keeps in its log, in their order on the wire. */
export const settingNames = [
  "heartbeatMs",
  "minElectionMs",
  "maxElectionMs",
  "bootstrapDelayMs",
  "demoteAfterMs",
  "promoteAfterMs",
  "minVoters",
  "maxVoters",
] as const satisfies readonly (keyof RaftLimits)[];

/**
 * The settings that a group keeps in its log. All members use them, regardless of their own
 * options. `Group.configure` changes them.
 */
export type GroupSettings = Pick<GroupLimits, (typeof settingNames)[number]>;

type GivenSettings = { readonly [Name in keyof GroupSettings]?: number | undefined };

/** Picks the group settings out of limits or options, and leaves out everything else. */
export function settingsOf(limits: GroupSettings): GroupSettings;
export function settingsOf(limits: GivenSettings): Partial<GroupSettings>;
export function settingsOf(limits: GivenSettings): Partial<GroupSettings> {
  const given = settingNames.filter((name) => limits[name] !== undefined);
  return Object.fromEntries(given.map((name) => [name, limits[name]]));
}

/** The feature level of the first release, which every member knows (R20). */
export const firstLevel = 1;

/**
 * For how long the leader of a continued group leaves the machine's level as it is, in milliseconds. The other
 * members need a few seconds to join the new instance, and those of an earlier release would be locked out (R20).
 */
export const rejoinMs = 60_000;

/**
 * A restored state gets a position that is a multiple of this, and at least this far ahead of the log.
 * So positions keep rising, although commands are committed while the state is uploaded.
 */
export const restorePositionStep = 1_000_000_000;

/** Upper limit for founders and voters: each voter adds a copy and a reply per commit. */
export const foundersMax = 7;
/** Upper limit for a timing, ms: a day. */
const timingMsMax = 86_400_000;

/** The reason why a group cannot work with settings, with the values; `undefined` if it can. */
export function settingsProblem(settings: GroupSettings): string | undefined {
  const { heartbeatMs, minElectionMs, maxElectionMs, minVoters, maxVoters } = settings;
  const wrong = settingNames.find((name) => {
    const value = settings[name];
    return !Number.isInteger(value) || value < 0 || value > timingMsMax;
  });
  if (wrong !== undefined) {
    return `${wrong} is ${settings[wrong]}: expected whole milliseconds, at most a day`;
  }
  if (heartbeatMs < 1 || minElectionMs < 3 * heartbeatMs || maxElectionMs <= minElectionMs) {
    const given = `${heartbeatMs}, ${minElectionMs} and ${maxElectionMs}`;
    return (
      "minElectionMs must be at least 3 heartbeats and below maxElectionMs: heartbeatMs, " +
      `minElectionMs and maxElectionMs are ${given}`
    );
  }
  if (minVoters >= 1 && minVoters <= maxVoters && maxVoters <= foundersMax) return undefined;
  const given = `${minVoters} and ${maxVoters}`;
  return `minVoters and maxVoters must be from 1 to ${foundersMax}, minVoters the lower one: they are ${given}`;
}

/**
 * Time that a leader's disk may take for a batch, in longest election timeouts, before it steps
 * down. Too small: with slow disks everywhere leaders change all the time; too large: one bad disk
 * stops a group.
 */
export const diskTimeoutElections = 4;

/**
 * A leader is starved if its event loop stands still twice with hardly any time to work in between.
 * The pauses are in shortest election timeouts. Too short: a load that would block any leader causes
 * elections; too long: writes wait through several pauses, each of which is too short for an election.
 */
export const starvedLeader = { firstPause: 0.25, secondPause: 0.75, heartbeatsBetween: 2 } as const;

/**
 * Time in which extended timeouts return to normal, in longest election timeouts. Too small: busy
 * machines forget a delay before the next; too large: failover stays slow.
 */
export const timeoutDecayElections = 40;

/**
 * Interval between two messages with entries to observers, ms, multiplied by their number: 5,000
 * messages per second at most. Smaller: observers take processor time from the voters; larger: with
 * many observers, entries arrive later.
 */
export const observerSendMs = 0.2;

/**
 * How many bytes of entries may be in flight to one observer, and how many go into one message
 * unless a single entry is larger.
 */
export const observerWindowBytes: number = 1_024 * 1_024;
export const observerMessageBytes: number = 64 * 1_024;

/**
 * Shortest election timeouts after which an observer replaces a source that is silent or lags.
 * Members report to their observers once per timeout.
 */
export const sourceTimeoutElections = 3;

/**
 * A probe goes without its entries if they have more bytes than this. It is repeated with each reply to a heartbeat,
 * and heartbeats overtake it, so large copies would pile up on a slow link.
 */
export const probeBytesMax: number = 4 * 1_024;

/** Default timings and limits. */
export const raftLimits: RaftLimits = {
  heartbeatMs: 500,
  minElectionMs: 2_000,
  maxElectionMs: 2_500,
  timeoutFactorMax: 4,
  bootstrapDelayMs: 3_000,
  founders: 1,
  minVoters: 2,
  maxVoters: 3,
  membersMax: 256,
  demoteAfterMs: 10_000,
  demoteThirdAfterMs: 86_400_000,
  removeAfterMs: 86_400_000,
  promoteAfterMs: 1_000,
  electionTimeoutFactor: 1,
  maxAppendEntries: 1_024,
  appendBytesMax: 512 * 1_024,
  inflightMessagesMax: 64,
  inflightBytesMax: 8 * 1_024 * 1_024,
  commandBytesMax: 512 * 1_024,
  proposalsMax: 16_384,
  uncommittedBytesMax: 64 * 1_024 * 1_024,
  readsMax: 65_536,
  readPatienceMs: 5,
  termJumpMax: 2 ** 41,
  snapshotEntries: 10_000,
  snapshotTrailing: 1_000,
  snapshotTimeoutMs: 10_000,
  snapshotLogBytes: 32 * 1_024 * 1_024,
  snapshotLogBytesMax: 256 * 1_024 * 1_024,
  writesPerLogByte: 4,
  logMemoryBytes: 16 * 1_024 * 1_024,
  applyBacklogBytes: 32 * 1_024 * 1_024,
  heldLogBytes: 64 * 1_024 * 1_024,
  throttledBytesPerSecondMin: 256 * 1_024,
  peerFetchEntries: 4_096,
  checkpointEntriesMax: 16_384,
  fetchEntriesMax: 2_048,
  fetchBytesMax: 128 * 1_024,
};

/** Upper limit for terms and positions: far below the limit of exact integers. */
export const positionMax = 2 ** 52;

/**
 * A member is catching up, and not online, once its state is older than `fallenBehindMs`, and until it
 * is at most `caughtUpMs` old. The distance between the two keeps `online` from flickering.
 */
export const fallenBehindMs = 5_000;
export const caughtUpMs = 1_000;
