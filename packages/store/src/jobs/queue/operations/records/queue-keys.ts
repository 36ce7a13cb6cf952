/**
 * How a queue is stored in its table. Numbers in keys are counter keys, and ids are encoded keys.
 *
 * A job with a small value and no key has one entry of its own: its record. It shares all other entries with the jobs
 * that were added, assigned or completed in the same write.
 *
 * | key | value |
 * |---|---|
 * | `h` | the `QueueHead` |
 * | `ht` | the `FailureRoute`, if the queue sends failure notices |
 * | `hs` name | nothing: that queue sends its failure notices to this one |
 * | `sm` | the mode, unless it is `running` |
 * | `sj` id | the `JobRecord`; watchers follow the prefix `s` |
 * | `sj` id `o` | a result that is too large for the record; see job-output.ts |
 * | `v` order | a value that is too large for the record of the job with that order |
 * | `n` id | the `JobRecord` of the job that takes over the id next; see successors.ts |
 * | `i` id | the `WindowRecord` of an id that a client has chosen; it expires when the duplicate window ends |
 * | `I` id, or `D` … | the ids of the signals that were sent to a job; see duplicates.ts |
 * | `u` name, order | the id of an unfinished job with that `unique` name |
 * | `e` order, number | an earlier `RawJobAttempt` of the job with that order |
 * | `y` order, number | a page of the log of that job; see job-log.ts |
 * | `H` group | a group of dead letters; see failure-groups.ts |
 * | `F` group, … | a page of the index of that group's jobs |
 * | `S` slot | a sample of the counters; see history.ts |
 * | `w`, `d`, `b`, `Z`, `W`, `c`, `f` or `x`, … | a page of the index of a state; see job-index.ts |
 * | `w` line, order, id | the rank of a waiting job with a key; the lines sort after all pages |
 * | `E` time, … | a page of the index of deadlines; see deadlines.ts |
 * | `_` time, … | a page of the index of the jobs that are set aside; see retrying.ts |
 * | `X` or `Y`, … | a page of an index by which declined jobs are offered; see declining.ts |
 * | `V` version, worker | nothing: the index of workers by the version up to which they were offered the declined jobs |
 * | `K` key | the `KeyRecord` of a key that is in use |
 * | `j` key, part, order | the id of a job with that key; see key-index.ts |
 * | `A` worker, token | the key that the handler of an aborted run, or a client, still holds; see key-holds.ts |
 * | `T` rank, order, key | nothing: the index of the keys whose first job may start |
 * | `R` time, token | the key of a run that has started by then, while it counts against the rate limit of that key |
 * | `L` | the next key to which changed limits have to be applied |
 * | `g` second | the `AgeRecord` of the jobs that have been waiting since that second |
 * | `J` step log, … | the steps, waits and signals of a job; see step-layout.ts |
 * | `P`, `C`, `Q` or `U`, … | the links between parents and children; see family-layout.ts |
 * | `G` step log | nothing: a step log whose job is gone, and whose entries are still being deleted |
 * | `a` worker, … | what the queue has to tell a worker; see mailbox.ts |
 * | `k` worker | the `WorkerRecord` |
 * | `m` worker | the `WorkerProfile` |
 * | `M` | the workers that have left, and whose profiles are kept |
 * | `oa` worker | nothing: the index of workers with a free slot whose circuits allow a job |
 * | `ob` worker | nothing: the index of the other workers with a free slot |
 * | `z` worker | nothing: the index of healthy workers |
 * | `l` lease id | the number of the worker that holds the lease |
 * | `r` time, token | nothing: a run that has started by then, while it counts against the rate limit |
 * | `hm` | how often a consumer group has been moved; see consumer-groups/operations/group-seek.ts |
 * | `B` offset | marks an event that a consumer group will take again after a seek; see consumer-groups/operations/group-seek.ts |
 * | `p`, `q`, `O`, `N`, `[`, `]` or `hc`, … | the events that wait for their keys; see consumer-groups/operations/key-cursors.ts |
 * | `hr`, or `^` key | the keys whose removed events a consumer group passes over; see consumer-groups/operations/removed-keys.ts |
 * | `t` | nothing: it expires when the queue next has something to do |
 *
 * @module
 */

import { counterKey, type Key } from "../../../../engine/table.ts";

/** The keys and key prefixes of a queue. */
export const queueKeys = {
  head: "h",
  failureRoute: "ht",
  failureSource: "hs",
  watched: "s",
  mode: "sm",
  job: "sj",
  value: "v",
  successor: "n",
  window: "i",
  signalWindow: "I",
  sentSignal: "D",
  unique: "u",
  attempt: "e",
  log: "y",
  failureGroup: "H",
  failureMembers: "F",
  sample: "S",
  profile: "m",
  formerWorkers: "M",
  deadline: "E",
  aside: "_",
  age: "g",
  mailbox: "a",
  worker: "k",
  freeWorker: "o",
  allowedWorker: "oa",
  barredWorker: "ob",
  healthyWorker: "z",
  offeredWorker: "V",
  declinedByPlace: "X",
  declinedByVersion: "Y",
  lease: "l",
  starts: "r",
  keyRecord: "K",
  byKey: "j",
  hold: "A",
  readyKey: "T",
  keyStarts: "R",
  review: "L",
  seeks: "hm",
  rewindMarker: "B",
  cursor: "p",
  cursorStart: "q",
  cursorPage: "[",
  longCursor: "]",
  cursorConversion: "hc",
  readyCursor: "O",
  discardedEvent: "N",
  removals: "hr",
  removedKey: "^",
  timer: "t",
  stepLog: "J",
  discarded: "G",
  parent: "P",
  children: "C",
  relative: "Q",
  cascade: "U",
} as const;

/** The key of a large value. It does not depend on the id, so a successor takes over without copying its value. */
export function valueKey({ order }: { readonly order: number }): Key {
  return queueKeys.value + counterKey(order);
}

/** The key of a large output. It continues the key of the job, so that one subscription follows both. */
export function outputKey(id: Key): Key {
  return `${queueKeys.job}${id}o`;
}

/** Whether a watched key is that of a large output. The key of a record ends like its id, with a zero byte. */
export function isOutputKey(key: Key): boolean {
  return key.endsWith("o");
}
