/** When a test begins unless it says otherwise. A fixed date makes a daily schedule run alike at any time of day. */
export const startMsDefault: number = Date.UTC(2026, 0, 1);
/** The clocks start this much earlier, in milliseconds, so that the data nodes have a leader when the test begins. */
export const startUpMs = 10_000;
/** How long a node that starts gets to meet the others, in milliseconds. During a fault it may never meet them. */
export const joinMs = 10_000;
/** The time in which the others learn what a node serves and consumes, in milliseconds. */
export const announceMs = 500;

/**
 * How many turns of the simulated event loop a log takes to store a batch. That is longer than the round trips of a
 * read, so reads overtake commits as they do on a real disk. It takes no virtual time, so a test's clock stays exact.
 */
export const commitTurns = 32;

/** How far time advances by itself while a test awaits something, in virtual milliseconds. */
export const waitLimitsMs = {
  /** Longer than every default timeout, so that a call which fails does so with its own error. */
  call: 120_000,
  /** Programs await the next item for as long as they run. This is enough for an item that is on its way. */
  item: 5_000,
  /** For jobs and conditions, which may lie far in the future: a leap year. */
  long: (366 * 86_400_000) as number,
} as const;

/** How long a handler may show no sign of work before time goes on without it, in real milliseconds. */
export const patienceMsDefault = 1_000;
/** Patience is counted in ticks of a real timer, so the time in which the event loop is blocked does not count. */
export const ticksPerPatience = 20;

/** When idle time is skipped, in virtual milliseconds. */
export const skipping = {
  /** Timers up to this length count as heartbeats, unless the application has just acted. */
  shortMs: 5_000,
  /** Timers up to this length that set themselves again count as chores, such as closing idle links. */
  choreMs: 60_000,
  /** No time is skipped for this long after the application has acted, so that its messages arrive. */
  afterActionMs: 1_000,
  /** No time is skipped for this long after a timer that is no heartbeat, so that batches are sent. */
  afterAlarmMs: 100,
  /**
   * Those two times, and the time after a fault, grow by this many of the network's longest latencies. That is enough to
   * dial a node, open a link, and have a request forwarded, committed and answered.
   */
  travelHops: 20,
  /** A skip ends this long before anything is due: the data nodes must agree on the time, and their clients learn it. */
  leadMs: { soleDataNode: 1_000, cluster: 3_000 },
  /** That time grows by this many latencies: one round trip among the data nodes, and one from a client. */
  leadHops: 4,
  /** Rules have this share of that time to extend the answers that a skip has outlasted. A review fits into the rest. */
  renewalShare: 0.4,
  /** After a fault, every heartbeat is simulated for this long and for one lease, so that all nodes notice it. */
  afterFaultMs: 30_000,
  /** No time is skipped for this long after a command of the application's own machine, while its members compare hashes. */
  afterCommandMs: 10_000,
  /** After a join, no time is skipped until the groups are settled, but at most for this long: founders may be missing. */
  afterJoinMs: 120_000,
  /** Skips are multiples of this, so that they do not shift the rounds in which data nodes compare their clocks. */
  unitMs: 1_000,
} as const;

/** How long a random fault lasts, and the pause after it, in virtual milliseconds. Some outlast a worker's lease. */
export const disturbance = { faultMsMax: 20_000, pauseMsMax: 3_000 } as const;

/** How often the plain state of a machine is checked. Sizes are in the words of its hash, about 30 for a small record. */
export const stateChecking = {
  /** A state up to this size is checked at every command and query. */
  smallWordsMax: 1_024,
  /** A larger state is too, until the checks have read this much, which few tests reach. */
  initialWords: 500_000,
  /** From then on, the checks read this much for each call on average, which costs less than the call itself. */
  wordsPerCall: 64,
} as const;
