import type { Infer } from "@mosaik/primitives";
import type { ScheduleReport, SchedulesSection } from "../../diagnostics/sections.ts";
import type { KeyspaceMachine } from "../../engine/machine.ts";
import { schedulePage } from "./operations.ts";
import {
  noNextMs,
  type ScheduleRecord,
  schedulesCollection,
  unplannedMs,
} from "./record-operations.ts";

/** A page of the schedules of `node.schedule` and of queues. It evaluates no cron expression. */
export function describeSchedules(
  machine: KeyspaceMachine,
  start?: string,
): Infer<typeof SchedulesSection.value> {
  const { schedules, next } = schedulePage(machine.view(schedulesCollection), { start });
  return { schedules: schedules.map(reportOf), ...(next !== undefined && { next }) };
}

function reportOf(record: ScheduleRecord): ScheduleReport {
  const { name, queue, times, timeZone, author, lastMs, nextMs } = record;
  return {
    name,
    ...(queue !== "" && { queue }),
    times: typeof times === "string" ? times : `every ${times / 1_000} s`,
    timeZone,
    author,
    ...(lastMs !== null && { lastAt: lastMs }),
    ...(nextMs !== unplannedMs && nextMs !== noNextMs && { nextAt: nextMs }),
  };
}
