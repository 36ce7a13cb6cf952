import type { ScheduleInfo } from "@mosaik/store";
import { endLeases, listLocks, listSchedulesIn } from "@mosaik/store/internal";
import * as v from "valibot";
import { inspectorLimits } from "../config.ts";
import { defineMutation, defineQuery, type ProcedureContext } from "../procedure.ts";
import { reachSpaces } from "./spaces.ts";

/** Locks, elections and schedules. */
export const coordinationProcedures = {
  "lock.list": defineQuery(v.object({}), (_, context) => listAllLocks(context)),
  /** The fencing token names the holder that the operator has seen, so that its successor is never hit. */
  "lock.endLease": defineMutation(
    v.object({
      kind: v.picklist(["lock", "election", "schedule"]),
      name: v.string(),
      space: v.optional(v.string()),
      token: v.pipe(v.number(), v.safeInteger()),
    }),
    async (holder, { node, signal }) => ({
      isEnded: (await endLeases(node.data, holder, { signal })) > 0,
    }),
  ),
  "schedule.list": defineQuery(
    v.object({ search: v.string() }),
    async ({ search }, context) => {
      const { spaces, silentSpaces } = await reachSpaces(context);
      const found = await Promise.all(
        spaces.map((space) => searchSchedules(context, space, search)),
      );
      return {
        schedules: found.flatMap(({ schedules }) => schedules),
        hasMore: found.some(({ hasMore }) => hasMore),
        silentSpaces,
      };
    },
    "list",
  ),
};

/** The first locks of each space that answers. */
export async function listAllLocks(context: ProcedureContext) {
  const { node, signal } = context;
  const { spaces, silentSpaces } = await reachSpaces(context);
  const listings = await Promise.all(
    spaces.map(async (space) => {
      const { locks, total } = await listLocks(node.data, { space, signal });
      return { locks: locks.map((lock) => ({ ...lock, space })), total };
    }),
  );
  return {
    locks: listings.flatMap(({ locks }) => locks),
    total: listings.reduce((sum, { total }) => sum + total, 0),
    silentSpaces,
  };
}

async function searchSchedules({ node, signal }: ProcedureContext, space: string, search: string) {
  const schedules: (ScheduleInfo & { readonly space: string })[] = [];
  const { scannedMax, listedMax } = inspectorLimits;
  let scanned = 0;
  for await (const each of listSchedulesIn(node.data.client, space, { signal })) {
    if (scanned++ === scannedMax) return { schedules, hasMore: true };
    if (!`${each.name} ${each.queue ?? ""}`.toLowerCase().includes(search.toLowerCase())) continue;
    if (schedules.length === listedMax) return { schedules, hasMore: true };
    schedules.push({ ...each, space });
  }
  return { schedules, hasMore: false };
}
