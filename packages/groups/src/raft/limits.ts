/**
 * Timings and limits of a group. All members share those that are not marked as local: the
 * {@link GroupSettings} by the configuration in the log, the others since they are constants.
 */
export interface RaftLimits {
  /** Heartbeat interval, ms. Too small: traffic; too large: slow failover. */
  readonly heartbeatMs: number;
  /**
   * Range of the election timeout, ms, at least 3 heartbeats: a follower starts an election after
   * this silence, chosen at random each time.
   */
  readonly electionMinMs: number;
  readonly electionMaxMs: number;
  /**
   * Upper limit for the factor that extends election timeouts while heartbeats arrive irregularly.
   */
  readonly timeoutFactorMax: number;
  /** Time that a blank node looks for others before it bootstraps a group, ms. */
  readonly bootstrapDelayMs: number;
  /**
   * Number of nodes that must agree on the genesis record; with named founders the number of names.
   * Local.
   */
  readonly founders: number;
  /** Automatic demotion and removal leave at least this many voters. */
  readonly minVoters: number;
  /**
   * Number of voters once there are enough members; others with data are spares. Each voter adds a
   * copy and a reply per commit.
   */
  readonly votersMax: number;
  /** Upper limit for members. */
  readonly membersMax: number;
  /** Silence after which a voter is demoted, and an in-memory member then removed, ms. */
  readonly demoteAfterMs: number;
  /** Silence after which one of three durable voters is demoted although no spare replaces it, ms. */
  readonly demoteThirdAfterMs: number;
  /** Silence after which a durable learner is removed, ms. */
  readonly removeAfterMs: number;
  /** Time that a learner must have answered before it is promoted, ms: damps flapping. */
  readonly promoteAfterMs: number;
  /**
   * Factor on this node's election timeouts; above 1 for a node with low election priority. Local.
   */
  readonly electionTimeoutFactor: number;
  /** Entries and bytes per append. Local. */
  readonly appendEntriesMax: number;
  readonly appendBytesMax: number;
  /** Appends in flight to one member: number and bytes. Local. */
  readonly inflightMessagesMax: number;
  readonly inflightBytesMax: number;
  /** Size of a command, bytes. */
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
  /**
   * Distance of positions at which snapshots may be taken, so that all members have the same ones:
   * at each multiple while the state is small compared with the log, otherwise at every second,
   * fourth, … And number of entries kept before a snapshot for members that lag. Local.
   */
  readonly snapshotEntries: number;
  readonly snapshotTrailing: number;
  /**
   * A snapshot is due after this many bytes of log, however few entries they are. For a large state
   * the limit grows to half of the state's size, up to `snapshotLogBytesMax`. The trailing entries
   * may take a quarter of `snapshotLogBytes`. Local.
   */
  readonly snapshotLogBytes: number;
  readonly snapshotLogBytesMax: number;
  /**
   * Bytes of log that stay in memory if the storage can read entries back. Members that lag by more
   * are served from disk. Local.
   */
  readonly logMemoryBytes: number;
  /**
   * Bytes of committed entries that may wait for the state machine. Beyond this, a follower delays
   * its confirmations and a leader refuses proposals (backpressure). Local.
   */
  readonly applyBacklogBytes: number;
  /** Time limit for a snapshot transfer without progress, ms. Local. */
  readonly snapshotTimeoutMs: number;
  /**
   * Bytes of log that are held for a member that is catching up, in addition to three times the size of
   * the state. Local.
   */
  readonly heldLogBytes: number;
  /**
   * The rate at which a leader always admits writes, in bytes per second, however slow a member is that is catching up.
   * With `Infinity` it never slows them down. Local.
   */
  readonly throttledBytesPerSecondMin: number;
  /** Lag in entries from which on a member also fetches the log from others; 0: never. Local. */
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
  "electionMinMs",
  "electionMaxMs",
  "bootstrapDelayMs",
  "demoteAfterMs",
  "promoteAfterMs",
  "minVoters",
  "votersMax",
] as const satisfies readonly (keyof RaftLimits)[];

/**
 * The settings that a group keeps in its log: all members use these, whatever their own options are.
 * `configure` changes them.
 */
export type GroupSettings = Pick<RaftLimits, (typeof settingNames)[number]>;

type GivenSettings = { readonly [Name in keyof GroupSettings]?: number | undefined };

/** The settings among limits, or given ones, without anything else. */
export function settingsOf(limits: GroupSettings): GroupSettings;
export function settingsOf(limits: GivenSettings): Partial<GroupSettings>;
export function settingsOf(limits: GivenSettings): Partial<GroupSettings> {
  const given = settingNames.filter((name) => limits[name] !== undefined);
  return Object.fromEntries(given.map((name) => [name, limits[name]]));
}

/** The feature level of the first release, which every member knows (R20). */
export const firstLevel = 1;

/** Upper limit for founders and voters: each voter adds a copy and a reply per commit. */
export const foundersMax = 7;
/** Upper limit for a timing, ms: a day. */
const timingMsMax = 86_400_000;

/** The reason why a group cannot work with settings, with the values; `undefined` if it can. */
export function settingsProblem(settings: GroupSettings): string | undefined {
  const { heartbeatMs, electionMinMs, electionMaxMs, minVoters, votersMax } = settings;
  const wrong = settingNames.find((name) => {
    const value = settings[name];
    return !Number.isInteger(value) || value < 0 || value > timingMsMax;
  });
  if (wrong !== undefined) {
    return `${wrong} is ${settings[wrong]}: expected whole milliseconds, at most a day`;
  }
  if (heartbeatMs < 1 || electionMinMs < 3 * heartbeatMs || electionMaxMs <= electionMinMs) {
    const given = `${heartbeatMs}, ${electionMinMs} and ${electionMaxMs}`;
    return (
      "electionMinMs must be at least 3 heartbeats and below electionMaxMs: heartbeatMs, " +
      `electionMinMs and electionMaxMs are ${given}`
    );
  }
  if (minVoters >= 1 && minVoters <= votersMax && votersMax <= foundersMax) return undefined;
  const given = `${minVoters} and ${votersMax}`;
  return `minVoters and votersMax must be from 1 to ${foundersMax}, minVoters the lower one: they are ${given}`;
}

/**
 * Time that a leader's disk may take for a batch, in longest election timeouts, before it steps
 * down. Too small: with slow disks everywhere leaders change all the time; too large: one bad disk
 * stops a group.
 */
export const diskTimeoutElections = 4;

/**
 * Time for which a gap between two messages of a leader is remembered, in longest election
 * timeouts. Too small: busy machines forget it before the next gap; too large: failover stays slow.
 */
export const rememberedElections = 60;

/**
 * Interval between two messages with entries to observers, ms, multiplied by their number: 5,000
 * messages per second at most. Smaller: observers take processor time from the voters; larger: with
 * many observers, entries arrive later.
 */
export const observerSendMs = 0.2;

/** Entries in flight to one observer, and per message unless a single one is larger, bytes. */
export const observerWindowBytes: number = 1_024 * 1_024;
export const observerMessageBytes: number = 64 * 1_024;

/**
 * Shortest election timeouts after which an observer replaces a source that is silent or lags.
 * Members report to their observers once per timeout.
 */
export const sourceTimeoutElections = 3;

/** Default timings and limits. */
export const raftLimits: RaftLimits = {
  heartbeatMs: 500,
  electionMinMs: 2_000,
  electionMaxMs: 2_500,
  timeoutFactorMax: 4,
  bootstrapDelayMs: 3_000,
  founders: 1,
  minVoters: 2,
  votersMax: 3,
  membersMax: 256,
  demoteAfterMs: 10_000,
  demoteThirdAfterMs: 86_400_000,
  removeAfterMs: 86_400_000,
  promoteAfterMs: 1_000,
  electionTimeoutFactor: 1,
  appendEntriesMax: 1_024,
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
