const KiB = 1_024;

/** The limits of job queues. Data nodes enforce them, and clients check them first to give better errors. */
export const queueLimits = {
  /** The longest name of a schedule, in characters. With a time appended, it is the id of a job. */
  scheduleNameLength: 200,
  /** A value of up to this many bytes lies in the record of its job. A larger one would make each change of the job costly. */
  inlineValueBytes: 384,
  /** A value of up to this many bytes is copied into its delivery. For a larger one, that costs more than a read. */
  mailedValueBytes: (64 * KiB) as number,
  /** The largest encoded result, in bytes. */
  outputBytes: (256 * KiB) as number,
  /** The largest encoded progress, in bytes. It lies in the record of its job, so every change of the job copies it. */
  progressBytes: (4 * KiB) as number,
  /** A result of up to this many bytes lies in the record of its job. */
  inlineOutputBytes: 1_024,
  /** The longest stored error, in characters. */
  errorLength: 4_096,
  /** The number of earlier attempts that a job keeps, with their errors. Older attempts make room. */
  attemptsKept: 20,
  /** The number of runs that a job keeps beside those, because a shutdown has aborted them. */
  abortedRunsKept: 5,
  /** The longest line of a job's log, in characters. It always fits into a page. */
  logLineLength: 1_000,
  /** The most lines, and the most bytes, in one page of a job's log. Each new line rewrites the last page. */
  logPageLines: 64,
  logPageBytes: (4 * KiB) as number,
  /** The number of pages that a job keeps. The oldest page makes room. */
  logPages: 16,
  /** The most groups of dead letters, which one read returns together. Further errors share the group `other`. */
  failureGroups: 256,
  /** The characters of an error, and of its root cause, by which dead letters are grouped. */
  failureTextLength: 200,
  /** How far the history of a queue goes back, in minutes: a day. */
  historyMinutes: 1_440,
  /** The longest name of a worker, in characters. */
  workerNameLength: 64,
  /** The number of workers whose names are kept after they have left. An attempt that has failed keeps the name itself. */
  formerWorkers: 1_000,
  /** The most workers that are listed. */
  listedWorkers: 1_000,
  /** The most ids that one read returns. */
  listedIds: 4_096,
  /** The most jobs of a key that one read examines. Even the largest records then fit into its budget. */
  examinedJobs: 256,
  /** The highest priority. Its negative is the lowest. */
  priority: 1e15,
  /** The longest delay, retention or period of a rate limit, in milliseconds: a hundred years. */
  durationMs: (100 * 365 * 86_400_000) as number,
  /** The most jobs that one worker runs at a time. */
  concurrency: 1_000,
  /** The most handlers that one worker keeps in memory for each kind of wait; see parked-runs.ts and retained-runs.ts. */
  cachedHandlers: 1_000,
  /** The most bytes that the values and records of a worker's retained runs have together. */
  retainedRunBytes: (64 * 1_024 * KiB) as number,
  /** How long a parked run whose job has woken waits for a slot, in milliseconds. The jobs in the slots may be waiting for it. */
  slotWaitMs: 5_000,
  /** The most jobs that one operation adds, changes, starts, wakes or removes. A timer continues with the rest. */
  batchJobs: 256,
  /** Once an operation has read this many bytes of the originals of duplicates, it leaves the rest to their producer. */
  originalBytes: (256 * KiB) as number,
  /** One operation stops starting jobs once it has handed out this many bytes of values. */
  startedBytes: (1_024 * KiB) as number,
  /** After this many bytes of values, a worker gets no more jobs until it has confirmed that they have arrived. */
  unconfirmedBytes: (1_024 * KiB) as number,
  /** A job becomes a dead letter when this many of its runs were lost with their workers. */
  losses: 5,
  /** When a run is lost because its lease has expired, the later runs of its job get a lease this many times as long. */
  leaseGrowth: 4,
  /** The longest lease that a job earns in this way, in milliseconds. A ticket allows that much by default. */
  earnedLeaseMs: 600_000,
  /** After this many lost runs a job is suspected of killing its workers, and never runs beside another suspect. */
  suspectLosses: 2,
  /** How long a job waits for an idle worker before its last run, in milliseconds. A supervisor restarts one by then. */
  idleWorkerWaitMs: 60_000,
  /** How often a suspect that waits for the workers of other queues looks again, in milliseconds. */
  suspectRetryMs: 1_000,
  /** How long a last attempt waits for another worker, in milliseconds. That worker may be busy for hours. */
  lastAttemptWaitMs: 300_000,
  /** How many of the newest or oldest jobs are examined for a trial. Each costs a read. */
  trialCandidates: 32,
  /** How long a job stays declined before it becomes a dead letter, in milliseconds. It outlasts a long weekend. */
  declinedMs: (7 * 86_400_000) as number,
  /** The longest stored reason of a decline, in characters. */
  reasonLength: 1_024,
  /** The most workers that a job remembers as having declined it. It is then offered only to newer workers. */
  decliners: 128,
  /** How many declined jobs a cursor reads from an index at a time. */
  offersRead: 32,
  /** The longest `timeoutMs`, which is the longest time that a timer of JavaScript can wait: almost 25 days. */
  timeoutMs: (2 ** 31 - 1) as number,
  /** The longest name of a step, a wait or a signal, in characters. */
  stepNameLength: 200,
  /** The most characters of the names in a worker's `steps` together. Every workflow stores that list. */
  stepListLength: 10_000,
  /** The most steps and waits of one job. Every resume reads and replays all of them. */
  steps: 25_000,
  /** The most bytes that the names, results and errors of a job's steps have together. */
  stepLogBytes: (16 * 1_024 * KiB) as number,
  /** The most bytes of a job's signals, received or not. They have their own share, so that senders cannot fail the job. */
  signalBytes: (8 * 1_024 * KiB) as number,
  /** The most signals that a job keeps until it waits for them. */
  keptSignals: 1_000,
  /** How many of the signals that a job has left are named in the log. The names for a whole batch of jobs share one answer. */
  namedLeftovers: 3,
  /** The most signals and children in one `run.race`. */
  raceMembers: 32,
  /** The most waits of one job that end together because their time has come. Its run asks for the rest. */
  dueWaits: 32,
  /** The most unfinished ancestors of a child. Each is checked for a cancellation before the child starts. */
  ancestors: 100,
  /** The most entries of step logs that one operation deletes. A timer continues with the rest. */
  sweptEntries: 4_096,
} as const;
