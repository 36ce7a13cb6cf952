import { formatIsoTime, invariant } from "@mosaik/primitives";
import { layout } from "@mosaik/primitives/binary";
import { encodeKey } from "../../encoding/key-format.ts";
import {
  call,
  defineWrite,
  type Kind,
  keyLayout,
  type WriteOperation,
} from "../../engine/operation.ts";
import { need, needToKeep, textOf } from "../../engine/rights.ts";
import { isWithin, type Key, keyRange, prefixRange } from "../../engine/table.ts";
import { addJobs } from "../queue/operations/adding.ts";
import { counterLayout } from "../queue/operations/fields.ts";

import {
  advanceSchedule,
  checkDataNode,
  deleteSchedule,
  findScheduleRecord,
  finishRun,
  needToRun,
  recordPrefix,
  scheduledJobKey,
  scheduledJobLayout,
  scheduleKey,
  schedulesCollection,
  scheduleTimeLayout,
  storeSchedule,
  storeScheduleRecord,
} from "./operations.ts";

// Only data nodes import this file, so that a page without queues need not load the code that adds jobs.

/**
 * Adds the job of a schedule for a scheduled time and records the run, if the record still has
 * the given version.
 */
export const fireSchedule: WriteOperation<
  { readonly key: Key; readonly version: number; readonly atMs: number },
  void
> = defineWrite({
  name: "schedule.fire",
  needs: () => [needToKeep],
  allowance: "reserve",
  input: layout.struct({ key: keyLayout, version: counterLayout, atMs: scheduleTimeLayout }),
  output: layout.nothing,
  run: (table, { key, version, atMs }, context) => {
    checkDataNode(context);
    const stored = findScheduleRecord(table, key);
    if (stored?.version !== version) return;
    storeScheduleRecord(table, key, { ...stored, doneMs: atMs, lastMs: atMs }, context);
    const entry = table.get(scheduledJobKey(key));
    invariant(entry !== undefined, "a schedule of a queue has a job");
    const { queue, ...job } = layout.decode(scheduledJobLayout, entry.value);
    const id = encodeKey(`${stored.name}@${formatIsoTime(atMs)}`);
    context.call(call(queue, addJobs, [{ id, ...job }]));
  },
});

/** The kind of {@link schedulesCollection}. */
export const scheduleKind: Kind = {
  name: "schedule",
  ownCollections: [schedulesCollection],
  needToRead: (range) => {
    const { start = "" } = range;
    const [queue = ""] = start.slice(recordPrefix.length).split("\xff", 1);
    if (queue === "") return isWithin(range, keyRange(start)) ? needToRun(start) : undefined;
    const name = textOf(queue);
    const isOfQueue = isWithin(range, prefixRange(scheduleKey(name)));
    return isOfQueue ? need({ kind: "queue", name }, "read") : undefined;
  },
  operations: [storeSchedule, advanceSchedule, finishRun, fireSchedule, deleteSchedule],
};
