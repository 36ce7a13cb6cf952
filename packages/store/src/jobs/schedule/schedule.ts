import {
  checkOptions,
  checkType,
  type OptionNames,
  waitOptions,
} from "@mosaik/primitives/internal";
import type { ServiceFactory } from "@mosaik/transport";
import type { WaitOptions } from "../../client/client.ts";
import type { Keyspace } from "../../client/keyspace.ts";
import { Campaigns, type ElectionOptions } from "../../client/lock/campaigns.ts";
import { lockRef } from "../../client/lock/names.ts";
import { schedulersCollection } from "../../engine/lock/operations.ts";
import { schedulesCollection } from "./record-operations.ts";
import {
  type CronOptions,
  checkTerms,
  listSchedules,
  removeSchedule,
  type ScheduleInfo,
  type ScheduleTimes,
} from "./schedule-records.ts";
import { type ScheduledRun, ScheduleRunner } from "./schedule-runner.ts";

/** Options of `node.schedule`. */
export interface ScheduledRunOptions extends Omit<ElectionOptions, "spread">, CronOptions {
  /**
   * What happens to a run whose node dies, or that throws after its signal has aborted or its node has begun to
   * close. With `"retry"`, the run starts again with the same `scheduledAt`, up to three times in total. With
   * `"skip"`, a scheduled time never starts twice. Default: `"retry"`.
   *
   * A run is also interrupted if its end cannot be recorded before another node takes over. A `PermanentError` in a
   * closing node is no interruption. With `"skip"`, a crash can leave a run unfinished.
   */
  readonly interrupted?: "retry" | "skip" | undefined;
}

const optionNames: OptionNames<ScheduledRunOptions> = {
  timeZone: true,
  missed: true,
  interrupted: true,
  leaseMs: true,
  signal: true,
  space: true,
};

/** The type of `node.schedule`, which is a function with the methods `list` and `delete`. */
export interface Schedules {
  /**
   * Runs a function on a cron schedule, on one node that is elected among the nodes that use this
   * name. The data nodes remember which times have run, so each time runs once, even across
   * restarts, deploys and changes of the expression. Times follow the clocks of the data nodes, not
   * the clock of this node.
   *
   * Runs neither overlap nor pile up: of the times that pass during a run, only the latest runs.
   * A run that throws is logged and is not retried, unless its node is closing; use `queue.schedule` if you need retries.
   *
   * A run that returns counts as finished, even if its signal has aborted. To have an aborted run
   * repeated on the next node, throw, for example with `signal.throwIfAborted()`. A closing node
   * lets the current run finish, and aborts its signal only near the deadline of `node.close()`.
   *
   * The two day fields of an expression are joined with OR unless one is `*`, even if one is a step. Scheduled times
   * that are left out are logged as a warning.
   *
   * @param name - any string of 1 to 512 bytes.
   * @param times - a cron expression such as `0 3 * * *`, or an interval such as `{ everyMs: 90_000 }`.
   * @returns A promise that resolves once `signal` has aborted or the node closes, and the current
   * run has ended. Do not await it at startup.
   * @throws `RangeError` if the expression or the time zone is invalid, or if this node already
   * runs this schedule.
   * @example
   * ```ts
   * void node.schedule("cleanup", "0 3 * * *", ({ scheduledAt }) => console.log(scheduledAt), {
   *   timeZone: "Europe/Berlin",
   * });
   * ```
   */
  (
    name: string,
    times: ScheduleTimes,
    run: (run: ScheduledRun) => unknown,
    options?: ScheduledRunOptions,
  ): Promise<void>;
  /**
   * Lists all schedules of the network with their next and last times, including the schedules of
   * queues. A schedule of `node.schedule` appears once a node has been elected for it, and stays
   * until you delete it. They are sorted by queue and name, and read a page at a time.
   *
   * @throws `UNAVAILABLE` or `NO_QUORUM` if the data nodes of any space do not answer.
   * @example
   * ```ts
   * for await (const { name, nextAt } of node.schedule.list()) console.log(name, nextAt);
   * ```
   */
  list(options?: WaitOptions): AsyncIterableIterator<ScheduleInfo>;
  /**
   * Deletes the record of a `node.schedule` schedule that is no longer in use. This does not stop a
   * node that still runs the schedule: that node creates the record again at the next scheduled
   * time.
   *
   * @returns True if the schedule existed.
   * @throws `UNAVAILABLE` or `NO_QUORUM` if the data nodes do not answer and nothing was written,
   * and `UNKNOWN_OUTCOME` if the write may have been applied.
   * @example
   * ```ts
   * await node.schedule.delete("old-cleanup");
   * ```
   */
  delete(name: string, options?: WaitOptions): Promise<boolean>;
}

/**
 * Returns the service behind `node.schedule`, for `composeNode`. It is separate from `keyspaceClient`, so that a page
 * without schedules does not load the cron parser. The schedules of queues do not need it.
 *
 * @example
 * ```ts
 * import { discovery, keyspaceClient, schedules } from "mosaik/advanced";
 *
 * const services = { discovery: discovery(), ...keyspaceClient(), schedule: schedules() };
 * ```
 */
export function schedules(): ServiceFactory<Schedules, { data: Keyspace }> {
  return {
    dependencies: ["data"],
    create: (_context, { data: { client } }) => {
      const campaigns = new Campaigns(client, schedulersCollection, "schedule");
      const schedule = async (
        name: string,
        times: ScheduleTimes,
        run: (run: ScheduledRun) => unknown,
        options: ScheduledRunOptions = {},
      ): Promise<void> => {
        checkOptions("schedule()", options, optionNames);
        const terms = checkTerms(client, name, times, options);
        checkType("the third argument of schedule", "a function", run, typeof run === "function");
        const { interrupted = "retry" } = options;
        if (interrupted !== "retry" && interrupted !== "skip")
          throw new RangeError(
            `interrupted must be "retry" or "skip", got "${String(interrupted)}"`,
          );
        const records = lockRef(schedulesCollection, { sort: "schedule", name }, options);
        const runner = new ScheduleRunner(client, records, terms, run, interrupted);
        const campaign = campaigns.start(
          name,
          (...term) => runner.lead(...term),
          options,
          () => runner.running,
        );
        // A campaign rejects only when it is stopped, which is the orderly end of a schedule.
        await campaign.catch(() => {});
      };
      return Object.assign(schedule, {
        list: (options?: WaitOptions) => {
          checkOptions("list()", options, waitOptions);
          return listSchedules(client, undefined, options);
        },
        delete: async (name: string, options?: WaitOptions) => {
          checkOptions("delete()", options, waitOptions);
          return removeSchedule(client, undefined, name, options);
        },
        close: () => campaigns.close(),
      });
    },
  };
}
