import { listSchedules, type ScheduleInfo } from "@mosaik/store";
import { endLeases, listLocks } from "@mosaik/store/tools";
import * as v from "valibot";
import { inspectorLimits } from "../config.ts";
import { defineMutation, defineQuery } from "../procedure.ts";

/** Locks, elections and schedules. */
export const coordinationProcedures = {
  "lock.list": defineQuery(v.object({}), (_, { node, signal }) => listLocks(node.data, { signal })),
  /** The fencing token names the holder that the operator has seen, so that its successor is never hit. */
  "lock.endLease": defineMutation(
    v.object({
      kind: v.picklist(["lock", "election", "schedule"]),
      name: v.string(),
      token: v.pipe(v.number(), v.safeInteger()),
    }),
    async (holder, { node, signal }) => ({
      isEnded: (await endLeases(node.data, holder, { signal })) > 0,
    }),
  ),
  "schedule.list": defineQuery(
    v.object({ search: v.string() }),
    async ({ search }, { node, signal }) => {
      const schedules: ScheduleInfo[] = [];
      const { scannedMax, listedMax } = inspectorLimits;
      let scanned = 0;
      for await (const each of listSchedules(node.data.client, undefined, { signal })) {
        if (scanned++ === scannedMax) return { schedules, hasMore: true };
        if (!`${each.name} ${each.queue ?? ""}`.toLowerCase().includes(search.toLowerCase()))
          continue;
        if (schedules.length === listedMax) return { schedules, hasMore: true };
        schedules.push(each);
      }
      return { schedules, hasMore: false };
    },
    "list",
  ),
};
