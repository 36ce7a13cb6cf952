import type { PeerId } from "@mosaik/primitives";
import { Deadline } from "@mosaik/primitives/internal";
import { systemClock } from "@mosaik/primitives/system";
import type { ScheduleInfo } from "@mosaik/store";
import { endLeases, listLocks, listSchedulesIn } from "@mosaik/store/internal";
import * as v from "valibot";
import {
  checkSchedules,
  type RunnerReport,
  readRunnerReport,
  runnerAnswerMs,
} from "../../commands/data/schedule-trouble.ts";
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
        spaces.map(async (space) => {
          const { schedules, hasMore } = await searchSchedules(context, space, search);
          const checked = await checkSchedules(schedules, {
            data: context.node.data,
            space,
            signal: context.signal,
            askRunners: (peers) => askRunners(context, peers),
          });
          return { schedules: checked.map((each) => ({ ...each, space })), hasMore };
        }),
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

/** A node that does not answer is left out. The frame of the screen says that it cannot be inspected. */
async function askRunners({ inspectionOf, signal }: ProcedureContext, peers: readonly PeerId[]) {
  using deadline = new Deadline(systemClock, runnerAnswerMs, { signal });
  const reports = new Map<string, RunnerReport>();
  await Promise.allSettled(
    peers.map(async (peer) => {
      const inspection = inspectionOf?.(peer);
      if (inspection) reports.set(peer, await readRunnerReport(inspection, deadline.signal));
    }),
  );
  return reports;
}

async function searchSchedules({ node, signal }: ProcedureContext, space: string, search: string) {
  const schedules: ScheduleInfo[] = [];
  const { scannedMax, listedMax } = inspectorLimits;
  let scanned = 0;
  for await (const each of listSchedulesIn(node.data.client, space, { signal })) {
    if (scanned++ === scannedMax) return { schedules, hasMore: true };
    if (!`${each.name} ${each.queue ?? ""}`.toLowerCase().includes(search.toLowerCase())) continue;
    if (schedules.length === listedMax) return { schedules, hasMore: true };
    schedules.push(each);
  }
  return { schedules, hasMore: false };
}
