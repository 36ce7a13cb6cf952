import { listSchedules, type ScheduleInfo } from "@mosaik/store";
import { endLeases, listLocks } from "@mosaik/store/tools";
import * as v from "valibot";
import { defineMutation, defineQuery } from "../procedure.ts";

/** The most schedules in one answer. A search finds the others. */
const schedulesMax = 1_000;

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
      for await (const each of listSchedules(node.data.client, undefined, { signal })) {
        if (!`${each.name} ${each.queue ?? ""}`.toLowerCase().includes(search.toLowerCase()))
          continue;
        if (schedules.length === schedulesMax) return { schedules, hasMore: true };
        schedules.push(each);
      }
      return { schedules, hasMore: false };
    },
    "list",
  ),
};
