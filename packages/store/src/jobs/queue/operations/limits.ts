const KiB = 1_024;

/** The limits of job queues. Data nodes enforce them, and clients check them first to give better errors. */
export const queueLimits: {
  /** The longest id of a job, in characters. */
  readonly idLength: number;
  /** The longest key of a job, in characters. */
  readonly keyLength: number;
  /** The longest name of a schedule, in characters. With a time appended, it is the id of a job. */
  readonly scheduleNameLength: number;
  /** The largest encoded value of a job, in bytes. It leaves room for the rest of the write that adds the job. */
  readonly valueBytes: number;
  /** A value of up to this many bytes lies in the record of its job. A larger one would make each change of the job costly. */
  readonly inlineValueBytes: number;
  /** The largest encoded result or progress, in bytes. */
  readonly outputBytes: number;
  /** A result or a progress of up to this many bytes lies in the record of its job. */
  readonly inlineOutputBytes: number;
  /** The longest stored error, in characters. */
  readonly errorLength: number;
  /** The number of earlier attempts that a job keeps, with their errors. Older attempts make room. */
  readonly attemptsKept: number;
  /** The longest line of a job's log, in characters. It always fits into a page. */
  readonly logLineLength: number;
  /** The most lines, and the most bytes, in one page of a job's log. Each new line rewrites the last page. */
  readonly logPageLines: number;
  readonly logPageBytes: number;
  /** The number of pages that a job keeps. The oldest page makes room. */
  readonly logPages: number;
  /** The most groups of dead letters, which one read returns together. Further errors share the group `other`. */
  readonly failureGroups: number;
  /** The characters of an error, and of its root cause, by which dead letters are grouped. */
  readonly failureTextLength: number;
  /** How far the history of a queue goes back, in minutes: a day. */
  readonly historyMinutes: number;
  /** The longest name of a worker, in characters. */
  readonly workerNameLength: number;
  /** The number of workers whose names are kept after they have left. An attempt that has failed keeps the name itself. */
  readonly formerWorkers: number;
  /** The most workers that are listed. */
  readonly listedWorkers: number;
  /** The most ids that one read returns. */
  readonly listedIds: number;
  /** The highest priority. Its negative is the lowest. */
  readonly priority: number;
  /** The longest delay, retention or period of a rate limit, in milliseconds: a hundred years. */
  readonly durationMs: number;
  /** The most jobs that one worker runs at a time. */
  readonly concurrency: number;
  /** The most handlers that wait in the memory of one worker for the next attempt of a step. It then takes no new jobs. */
  readonly parkedHandlers: number;
  /** How long a parked handler whose job has woken waits for a slot, in milliseconds. The jobs in the slots may be waiting for it. */
  readonly slotWaitMs: number;
  /** The most jobs that one operation adds, changes, starts, wakes or removes. A timer continues with the rest. */
  readonly batchJobs: number;
  /** One operation stops starting jobs once it has handed out this many bytes of values. */
  readonly startedBytes: number;
  /** After this many bytes of values, a worker gets no more jobs until it has confirmed that they have arrived. */
  readonly unconfirmedBytes: number;
  /** A job becomes a dead letter when this many of its runs were lost with their workers. */
  readonly losses: number;
  /** When a run is lost because its lease has expired, the later runs of its job get a lease this many times as long. */
  readonly leaseGrowth: number;
  /** The longest lease that a job earns in this way, in milliseconds. A ticket allows that much by default. */
  readonly earnedLeaseMs: number;
  /** After this many lost runs a job is suspected of killing its workers, and never runs beside another suspect. */
  readonly suspectLosses: number;
  /** How long a job waits for an idle worker before its last run, in milliseconds. A supervisor restarts one by then. */
  readonly idleWorkerWaitMs: number;
  /** How often a suspect that waits for the workers of other queues looks again, in milliseconds. */
  readonly suspectRetryMs: number;
  /** How long a job stays declined before it becomes a dead letter, in milliseconds. It outlasts a long weekend. */
  readonly declinedMs: number;
  /** The longest stored reason of a decline, in characters. */
  readonly reasonLength: number;
  /** The most workers that a job remembers as having declined it. It is then offered only to newer workers. */
  readonly decliners: number;
  /** How many declined jobs a cursor reads from an index at a time. */
  readonly offersRead: number;
  /** The longest `timeoutMs`, which is the longest time that a timer of JavaScript can wait: almost 25 days. */
  readonly timeoutMs: number;
  /** The longest name of a step, a wait or a signal, in characters. */
  readonly stepNameLength: number;
  /** The most steps and waits of one job. Every resume reads and replays all of them. */
  readonly steps: number;
  /** The most bytes that the names, results and errors of a job's steps, and its signals, have together. */
  readonly journalBytes: number;
  /** The most signals that a job keeps until it waits for them. */
  readonly keptSignals: number;
  /** The most signals in one `run.race`. */
  readonly racedSignals: number;
  /** The most waits of one job that end together because their time has come. Its run asks for the rest. */
  readonly dueWaits: number;
  /** The most ancestors of a child that are checked for an unfinished cancellation before the child starts. */
  readonly checkedAncestors: number;
  /** The most entries of journals that one operation deletes. A timer continues with the rest. */
  readonly sweptEntries: number;
} = {
  idLength: 256,
  keyLength: 256,
  scheduleNameLength: 200,
  valueBytes: 500 * KiB,
  inlineValueBytes: 384,
  outputBytes: 256 * KiB,
  inlineOutputBytes: KiB,
  errorLength: 4_096,
  attemptsKept: 20,
  logLineLength: 1_000,
  logPageLines: 64,
  logPageBytes: 4 * KiB,
  logPages: 16,
  failureGroups: 256,
  failureTextLength: 200,
  historyMinutes: 1_440,
  workerNameLength: 64,
  formerWorkers: 1_000,
  listedWorkers: 1_000,
  listedIds: 4_096,
  priority: 1e15,
  durationMs: 100 * 365 * 86_400_000,
  concurrency: 1_000,
  parkedHandlers: 1_000,
  slotWaitMs: 5_000,
  batchJobs: 256,
  startedBytes: 1_024 * KiB,
  unconfirmedBytes: 1_024 * KiB,
  losses: 5,
  leaseGrowth: 4,
  earnedLeaseMs: 600_000,
  suspectLosses: 2,
  idleWorkerWaitMs: 60_000,
  suspectRetryMs: 1_000,
  declinedMs: 7 * 86_400_000,
  reasonLength: 1_024,
  decliners: 128,
  offersRead: 32,
  timeoutMs: 2 ** 31 - 1,
  stepNameLength: 200,
  steps: 25_000,
  journalBytes: 16 * 1_024 * KiB,
  keptSignals: 1_000,
  racedSignals: 32,
  dueWaits: 32,
  checkedAncestors: 16,
  sweptEntries: 4_096,
};

/** The rules of a queue whose definition names none, and of one that has not had a worker yet. */
export const defaultQueueRules = {
  retainJobs: 1_000,
  retainMs: 86_400_000,
  // Dead letters are work that was not done, so they stay long enough for somebody to come back from a holiday.
  retainFailedJobs: 100_000,
  retainFailedMs: 30 * 86_400_000,
  rateJobs: 0,
  rateMs: 0,
  concurrency: 0,
  keyConcurrency: 1,
  keyRateJobs: 0,
  keyRateMs: 0,
} as const;
