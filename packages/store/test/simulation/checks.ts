import { overlaps } from "@mosaik/simulator";
import type { Copier, Operation, Step, Values } from "./events.ts";
import type { FinalLog } from "./final-log.ts";
import type { Holding, Journal } from "./journal.ts";
import {
  accounts,
  centsOf,
  openingCents,
  seatsMax,
  tickEveryMs,
  watchedKey,
  watchedPrefix,
} from "./program.ts";

/** How far the time of the key space may be from the true time: the skew of good clocks, plus a message's delay. */
const timeToleranceMs = 150;
/** How far a schedule may be behind before one job makes up for all missed times, as the guide to cron jobs says. */
const lateMsMax = 15_000;
/**
 * In how many different seconds the data nodes may apply other writes while a time of a schedule is due. Writes that were
 * waiting can overtake the job after each change of the leader, and a slow disk spreads them over a few seconds.
 */
const busySecondsMax = 4;

/**
 * Linearizable keys and strictly serializable transactions, in one pass.
 *
 * A write has its place in the log. A read may take any place whose state it matches. Each operation, in the order of the
 * calls, gets the earliest place that is not before the place of anything that had returned by then; an earlier place
 * never harms a later operation, so if this fails, every assignment does. An operation also comes after the writes
 * to its key that its process has not awaited.
 */
export function* checkOrder(journal: Journal, steps: readonly Step[]): Generator<string> {
  const operations = [...journal.operations.values()].sort((a, b) => a.calledAt - b.calledAt);
  const placed: { readonly returnedAt: number; readonly place: number }[] = [];
  const explained = new Set<number>();
  for (const operation of operations) {
    const { calledAt, returnedAt, outcome, writes, name } = operation;
    // While data nodes change over to a restored state, some still serve the old one.
    const isInRestore = overlaps(journal.restores, calledAt, returnedAt);
    const before = isInRestore ? [] : placed.filter((other) => other.returnedAt < calledAt);
    const ownPlaces = (isInRestore ? [] : (operation.follows ?? [])).flatMap((id) => {
      const write = journal.operations.get(id);
      return write?.outcome === "ok" ? placesOfWrite(steps, write.writes) : [];
    });
    const earliest = Math.max(0, ...before.map(({ place }) => place), ...ownPlaces);
    const matching = Object.keys(writes).length === 0 ? [] : placesOfWrite(steps, writes);
    // The counter reaches the same numbers again after a restore.
    const isOwn = (place: number): boolean =>
      !explained.has(place) && (steps[place]?.at ?? 0) >= calledAt;
    const places = name === "increment" ? matching.filter(isOwn).slice(0, 1) : matching;
    let [place] = places;
    if (places.length > 1) yield `applied ${places.length} times: ${show(operation)}`;
    if (place === undefined) {
      if (outcome === "ok" && Object.keys(writes).length > 0)
        yield `acknowledged but lost: ${show(operation)}`;
      place = steps.findIndex((step, at) => at >= earliest && matches(operation, step.state));
      if (place < 0 || (steps[place]?.at ?? 0) > returnedAt) {
        const hasRead =
          Object.keys({ ...operation.reads, ...operation.excluded }).length > 0 || operation.ranges;
        if (hasRead) yield `no state between its call and its return explains ${show(operation)}`;
        continue;
      }
    } else {
      explained.add(place);
      if (outcome === "failed") yield `applied although it had failed: ${show(operation)}`;
      if (place <= earliest)
        yield `applied before something that it had to follow: ${show(operation)}`;
      if (!matches(operation, steps[place - 1]?.state ?? {}))
        yield `committed on outdated reads: ${show(operation)}`;
    }
    if (outcome !== "unknown" && !isInRestore) placed.push({ returnedAt, place });
  }
  const unexplained = steps.filter(
    ({ cause }, place) => cause === "write" && !explained.has(place),
  );
  const increments = unexplained.filter(({ changes }) => "book/counter" in changes);
  const unknown = operations.filter(
    ({ name, outcome }) => name === "increment" && outcome === "unknown",
  );
  if (increments.length > unknown.length) {
    yield `${increments.length} increments were not acknowledged, but only ${unknown.length} had an unknown outcome`;
  }
  for (const step of unexplained) {
    if (!increments.includes(step))
      yield `nobody asked for this write: ${JSON.stringify(step.changes)}`;
  }
}

/** What the application relies on: transfers keep their sum, seats their limit, and fenced writes their order. */
export function* checkInvariants(steps: readonly Step[]): Generator<string> {
  let fence = 0;
  for (const { state, changes, cause, version } of steps) {
    const sum = accounts.reduce(
      (cents, account) => cents + centsOf(state[`book/${account}`] ?? null),
      0,
    );
    if (sum !== accounts.length * openingCents)
      yield `the accounts hold ${sum} cents at version ${version}`;
    const seats = Object.keys(state).filter((key) => key.startsWith("cache/seat-")).length;
    if (seats > seatsMax) yield `${seats} seats are taken at version ${version}`;
    const written = changes["book/fence"];
    if (cause !== "write" || written === undefined) continue;
    const token = centsOf(written);
    if (token < fence)
      yield `the holder of token ${token} wrote after the holder of token ${fence}`;
    fence = token;
  }
}

/** An entry is not removed before its TTL is over, and is never read afterwards. */
export function* checkExpiry(journal: Journal, steps: readonly Step[]): Generator<string> {
  const operations = [...journal.operations.values()];
  for (const write of operations) {
    const [[key, value] = []] = Object.entries(write.writes);
    const writtenAt = steps[placesOfWrite(steps, write.writes)[0] ?? -1]?.at;
    if (write.ttlMs === undefined || key === undefined || writtenAt === undefined) continue;
    const isExcused = (until: number): boolean =>
      overlaps(journal.timeUnknown, write.calledAt, until);
    for (const [place, { cause, changes, at }] of steps.entries()) {
      if (cause !== "expiry" || !(key in changes) || steps[place - 1]?.state[key] !== value)
        continue;
      const earlyMs = write.calledAt + write.ttlMs - at;
      if (earlyMs > timeToleranceMs && !isExcused(at))
        yield `expired ${Math.round(earlyMs)} ms early: ${show(write)}`;
    }
    for (const read of operations) {
      const lateMs = read.calledAt - writtenAt - write.ttlMs;
      if (read.reads[key] !== value || lateMs <= timeToleranceMs || isExcused(read.returnedAt))
        continue;
      yield `read ${Math.round(lateMs)} ms after it had expired: ${show(read)}`;
    }
  }
}

/**
 * One holder at a time, with rising tokens. A holder whose process was paused may learn late that it has lost its lease,
 * and so may one that an operator has removed by force, but its token is still unique.
 */
export function* checkExclusion(journal: Journal): Generator<string> {
  const byName = Map.groupBy(journal.holdings.values(), ({ name }) => name);
  const wasAwake = ({ process, at, endedAt }: Holding): boolean =>
    // A process that has just resumed may not have run its timers yet.
    !journal.wasPaused(process, at - 1, endedAt - 1) || endedAt === Number.POSITIVE_INFINITY;
  for (const [name, holdings] of byName) {
    for (const [at, later] of holdings.entries()) {
      for (const earlier of holdings.slice(0, at)) {
        const pair = `${show(earlier)} and ${show(later)}`;
        // One lease serves several runs of a schedule.
        const isSameLease =
          name === "schedule" && earlier.process === later.process && earlier.token === later.token;
        if (earlier.token === later.token && !isSameLease)
          yield `one token was given twice: ${pair}`;
        if (journal.wasPaused(later.process, later.at - 1, later.at)) continue;
        if (journal.forcedTokens.has(Math.min(earlier.token, later.token))) continue;
        if (later.token < earlier.token) yield `a token fell: ${pair}`;
        if (later.at < earlier.endedAt && wasAwake(earlier)) yield `two holders at once: ${pair}`;
      }
    }
  }
}

/** A time of the schedule runs again only if its first run could not be recorded, never runs early, and has a key of its own. */
export function* checkSchedule(journal: Journal, epochMs: number): Generator<string> {
  const runs = [...journal.holdings.values()].filter(({ name }) => name === "schedule");
  for (const [scheduledFor = 0, [first, ...again]] of Map.groupBy(
    runs,
    (run) => run.scheduledFor,
  )) {
    if (first === undefined) continue;
    if (scheduledFor - epochMs > first.at + timeToleranceMs)
      yield `a scheduled run began early: ${show(first)}`;
    for (const run of runs) {
      if ((run.scheduledFor === scheduledFor) !== (run.idempotencyKey === first.idempotencyKey))
        yield `the idempotency keys do not follow the times: ${show(first)} and ${show(run)}`;
    }
    let previous = first;
    for (const run of again) {
      const { process, at, isLost } = previous;
      const hasExited = journal.exits.some(
        (exit) => exit.process === process && exit.at >= at && exit.at <= run.at && exit.isCrash,
      );
      const warnings = journal.unrecorded.filter((warning) => warning.process === process);
      const isExcused =
        isLost ||
        overlaps(warnings, at, run.at) ||
        hasExited ||
        journal.wasPaused(process, at, run.at) ||
        overlaps(journal.restores, at, run.at);
      if (!isExcused)
        yield `one time of the schedule ran twice: ${show(previous)} and ${show(run)}`;
      previous = run;
    }
  }
}

/**
 * `queue.schedule` adds exactly one job for each time, never early, and as soon as the data nodes work. Only if the
 * schedule is more than ten seconds behind does one job, for the latest time, make up for the missed times.
 */
export function* checkScheduledJobs(
  journal: Journal,
  log: FinalLog,
  epochMs: number,
): Generator<string> {
  const jobs = log.scheduledJobs();
  const timeOf = ({ id }: { id: string }): number => Date.parse(id.slice("tick@".length));
  const latestTime = (ms: number): number => ms - (ms % tickEveryMs);
  for (const [place, job] of jobs.entries()) {
    const time = timeOf(job);
    if (job.id !== `tick@${new Date(latestTime(time)).toISOString()}`)
      yield `a job was added for a time that the schedule does not have: ${show(job)}`;
    if (time - epochMs > job.at + timeToleranceMs) yield `a job was added early: ${show(job)}`;

    const previous = jobs[place - 1];
    const scheduledMs = epochMs + (journal.scheduledAt ?? job.at) + timeToleranceMs;
    let due: number;
    // Without a restore, another epoch is that of another space, to which the schedule has been moved.
    const goesOn = previous?.epoch === job.epoch || journal.restores.length === 0;
    if (previous !== undefined && goesOn) due = timeOf(previous) + tickEveryMs;
    // A restore takes the schedule back to its state in the backup, so a time may be added again.
    else if (journal.restores.some(({ from }) => from <= job.at)) continue;
    // The first time is at the latest the one after the first acknowledged call.
    else due = Math.min(time, latestTime(scheduledMs) + tickEveryMs);

    const expected = job.proposedMs - due > lateMsMax ? latestTime(job.proposedMs) : due;
    if (time !== expected)
      yield `the job for ${new Date(expected).toISOString()} was due, but the schedule added ${show(job)}`;

    const dueAt = Math.max(due - epochMs, previous?.at ?? 0);
    const busy = [...log.reachedAt.values()].filter((at) => at > dueAt && at < job.at);
    const busySeconds = new Set(busy.map((at) => Math.floor(at / 1_000))).size;
    if (busySeconds > busySecondsMax && !overlaps(journal.timeUnknown, dueAt, job.at))
      yield `the data nodes worked for ${busySeconds} seconds before they added ${show(job)}`;
  }
}

/** Whatever a watcher or a replica holds at a version is the state at that version. */
export function* checkCopies(journal: Journal, steps: readonly Step[]): Generator<string> {
  for (const { of, process, version, values } of journal.copies) {
    const state = steps.findLast((step) => step.version <= version)?.state ?? {};
    if (isCopyOf(partOf(state, of), values)) continue;
    yield `the ${of} of process ${process} has ${JSON.stringify(values)} at version ${version}, not ${JSON.stringify(state)}`;
  }
}

/** A job that a transaction adds runs if the transaction was committed, and only then. */
export function* checkJobs(
  journal: Journal,
  steps: readonly Step[],
  mustHaveRun: boolean,
): Generator<string> {
  const ran = new Set(journal.jobRuns.map(({ job }) => job));
  const lastEpoch = steps.findLastIndex(({ cause }) => cause === "epoch");
  for (const operation of journal.operations.values()) {
    if (operation.job === undefined) continue;
    const [place] = placesOfWrite(steps, operation.writes);
    if (place === undefined && ran.has(operation.job))
      yield `a job ran without its transaction: ${show(operation)}`;
    const isDue = mustHaveRun && place !== undefined && place > lastEpoch;
    if (isDue && !ran.has(operation.job))
      yield `the job of a committed transaction never ran: ${show(operation)}`;
  }
}

/** The part of a state that a watcher or a replica follows. */
export function partOf(state: Values, copier: Copier): Values {
  const isFollowed = ([name]: [string, unknown]): boolean => {
    if (copier === "key watch") return name === `book/${watchedKey}`;
    return copier !== "prefix watch" || name.startsWith(`book/${watchedPrefix}`);
  };
  return Object.fromEntries(Object.entries(state).filter(isFollowed));
}

/** Whether the values are exactly the entries of the book in a state. */
export function isCopyOf(state: Values, values: Values): boolean {
  return matches({ reads: values, ranges: ["book/"] }, state);
}

/** The places of the steps that made exactly these changes. */
function placesOfWrite(steps: readonly Step[], writes: Values): number[] {
  const entries = Object.entries(writes);
  return steps.flatMap(({ cause, changes }, place) =>
    cause === "write" &&
    entries.every(([key, value]) => changes[key] === value) &&
    Object.keys(changes).length === entries.length
      ? [place]
      : [],
  );
}

function matches(
  { reads, ranges = [], excluded = {} }: Pick<Operation, "reads" | "ranges" | "excluded">,
  state: Values,
): boolean {
  return (
    Object.entries(reads).every(([key, value]) => (state[key] ?? null) === value) &&
    Object.entries(excluded).every(([key, value]) => (state[key] ?? null) !== value) &&
    ranges.every((prefix) =>
      Object.keys(state).every((key) => !key.startsWith(prefix) || key in reads),
    )
  );
}

function show(value: object): string {
  return JSON.stringify(value, (_, item) =>
    typeof item === "number" && item < 1e9 ? Math.round(item * 10) / 10 : item,
  );
}
