import { checkType, isMosaikError } from "@mosaik/primitives";
import { CronTimes } from "@mosaik/primitives/cron";
import { missingGrant } from "@mosaik/transport";
import type { KeyspaceClient, WaitOptions } from "../../client/client.ts";
import { cronLengthMax } from "../../config.ts";
import { getEntry, readPage } from "../../engine/common-operations.ts";
import { type Call, type CollectionRef, call } from "../../engine/operation.ts";
import { compareKeys, type Entry, keyAfter, prefixRange } from "../../engine/table.ts";
import { nameKey } from "../../lock/names.ts";
import {
  deleteSchedule,
  needToChange,
  readSchedule,
  recordPrefix,
  type ScheduledJob,
  type ScheduleRecord,
  type ScheduleTerms,
  type ScheduleUpdate,
  type StoredSchedule,
  scheduleKey,
  schedulesCollection,
  storeSchedule,
} from "./operations.ts";

/** The options that `node.schedule` and `queue.schedule` have in common. */
export interface CronOptions {
  /** The time zone of the expression, as an IANA name such as `Europe/Berlin`. Default: `UTC`. */
  readonly timeZone?: string | undefined;
  /**
   * What happens to scheduled times that could not start within ten seconds, because no node was
   * running or the previous run took too long. With `"once"`, a single run makes up for all of
   * them, and its `at` is the latest missed time. With `"skip"`, missed runs are skipped. Default:
   * `"once"`.
   */
  readonly missed?: "once" | "skip" | undefined;
}

/** A schedule, as `node.schedule.list()` shows it. */
export interface ScheduleInfo {
  /** The name of the schedule. */
  readonly name: string;
  /**
   * The queue to which the schedule adds jobs, or `undefined` for a schedule of `node.schedule`.
   */
  readonly queue: string | undefined;
  /** The cron expression. */
  readonly cron: string;
  /** The IANA name of the expression's time zone. */
  readonly timeZone: string;
  /** Whether one run makes up for missed times, or they are skipped. */
  readonly missed: "once" | "skip";
  /**
   * The next scheduled time that has not started yet, if there is any. It is in the past if no node
   * runs the schedule.
   */
  readonly next: Date | undefined;
  /** The scheduled time of the most recent run, or `undefined` if no run has started yet. */
  readonly last: Date | undefined;
}

/** A schedule that the data nodes run by themselves. */
interface QueueSchedule extends CronOptions {
  readonly name: string;
  readonly cron: string;
  readonly job: ScheduledJob;
}

/**
 * @throws `TypeError` or `RangeError` if the name, the expression, the time zone or the policy is
 * invalid.
 */
export function checkTerms(
  client: KeyspaceClient,
  name: string,
  cron: string,
  { timeZone = "UTC", missed = "once" }: CronOptions,
): ScheduleTerms {
  nameKey("the schedule", name);
  checkType("the cron expression", "a string", cron, typeof cron === "string");
  checkType("timeZone", "a string", timeZone, typeof timeZone === "string");
  if (missed !== "once" && missed !== "skip")
    throw new RangeError(`missed must be "once" or "skip", got "${String(missed)}"`);
  if (cron.length > cronLengthMax)
    throw new RangeError(
      `a cron expression has at most ${cronLengthMax} characters, got ${cron.length}`,
    );
  if (new CronTimes(cron, timeZone).next(client.time().wallMs) === Number.POSITIVE_INFINITY) {
    throw new RangeError(
      `the cron expression "${cron}" matches no time in the future; check that its month has that day`,
    );
  }
  return { name, cron, timeZone, missed };
}

/** Reads the record of a schedule, and returns the call that updates its expression and options. */
export async function prepareUpdate(
  client: KeyspaceClient,
  update: Omit<ScheduleUpdate, "pending">,
  options: WaitOptions | undefined,
): Promise<Call<StoredSchedule>> {
  const queue = update.job?.queue.name ?? "";
  const { name } = update.terms;
  let entry: Entry | undefined;
  try {
    entry = await client.run(
      call(schedulesCollection, getEntry, scheduleKey(queue, name)),
      options,
    );
  } catch (error) {
    if (!isMosaikError(error, "NOT_ALLOWED", "grant")) throw error;
    // The grant for this read would not be enough for the write that follows. The grant for the write includes it.
    throw missingGrant(needToChange(queue, name).anyOf[0]);
  }
  const atMs = entry && nextTime(readSchedule(entry));
  const pending =
    entry === undefined || atMs === undefined ? null : { version: entry.version, atMs };
  return call(schedulesCollection, storeSchedule, { ...update, pending });
}

/**
 * Stores a schedule whose job the data nodes add exactly once at each scheduled time, even
 * while no client runs. It replaces any schedule with the same name and queue, without running
 * a scheduled time twice.
 *
 * @throws `RangeError` if the name, the expression or the time zone is invalid, and the errors of
 * any write.
 */
export async function putSchedule(
  client: KeyspaceClient,
  schedule: QueueSchedule,
  options?: WaitOptions,
): Promise<void> {
  const terms = checkTerms(client, schedule.name, schedule.cron, schedule);
  const { job } = schedule;
  await client.run(await prepareUpdate(client, { terms, job, known: null }, options), options);
}

/**
 * Removes a schedule of a queue or, if no queue is given, a schedule of `node.schedule`. Returns
 * true if it existed.
 */
export async function removeSchedule(
  client: KeyspaceClient,
  queue: CollectionRef | undefined,
  name: string,
  options?: WaitOptions,
): Promise<boolean> {
  nameKey("the schedule", name);
  const removal = call(schedulesCollection, deleteSchedule, { queue: queue?.name ?? "", name });
  return client.run(removal, options);
}

/**
 * Lists the schedules of a queue, or all schedules if no queue is given. They are sorted by queue
 * and name.
 */
export async function listSchedules(
  client: KeyspaceClient,
  queue: CollectionRef | undefined,
  options?: WaitOptions,
): Promise<ScheduleInfo[]> {
  const records: ScheduleRecord[] = [];
  let range = prefixRange(queue === undefined ? recordPrefix : scheduleKey(queue.name));
  for (let isLast = false; !isLast; ) {
    const page = await client.run(call(schedulesCollection, readPage, range), options);
    for (const [key, entry] of page.entries) {
      records.push(readSchedule(entry));
      range = { ...range, start: keyAfter(key) };
    }
    isLast = page.isLast;
  }
  return records
    .sort((a, b) => compareKeys(a.queue, b.queue) || compareKeys(a.name, b.name))
    .map(toInfo);
}

/** Converts the record of a schedule to its public form. */
export function toInfo(record: ScheduleRecord): ScheduleInfo {
  const { name, queue, cron, timeZone, missed, lastMs } = record;
  const nextMs = nextTime(record);
  return {
    name,
    queue: queue === "" ? undefined : queue,
    cron,
    timeZone,
    missed,
    next: nextMs === undefined ? undefined : new Date(nextMs),
    last: lastMs === null ? undefined : new Date(lastMs),
  };
}

function nextTime({ cron, timeZone, doneMs }: ScheduleRecord): number | undefined {
  try {
    const nextMs = new CronTimes(cron, timeZone).next(doneMs);
    return Number.isFinite(nextMs) ? nextMs : undefined;
  } catch {
    // The node that stored the schedule may know a time zone that this node does not. The schedule
    // can still be listed and replaced.
    return undefined;
  }
}
