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
} from "../../network/schedule-trouble.ts";
import { inspectorLimits } from "../config.ts";
import { defineMutation, defineQuery, type ProcedureContext } from "../procedure.ts";
import { reachSpaces } from "./spaces.ts";

const locksPerPage = 100;
const collator = new Intl.Collator("en", { numeric: true });

const lockQuery = v.object({
  /** Only the locks with exactly this name. */
  name: v.optional(v.string()),
  /** Only the locks whose names contain this text. */
  search: v.optional(v.string(), ""),
  /** The number of locks before the page. */
  skip: v.optional(v.pipe(v.number(), v.safeInteger(), v.minValue(0)), 0),
});

/** Locks, elections and schedules. */
export const coordinationProcedures = {
  "lock.list": defineQuery(lockQuery, (query, context) => browseLocks(context, query)),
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

/** A page of the matching locks of all spaces that answer, by name. `unread` counts those that old data nodes hold back. */
async function browseLocks(
  context: ProcedureContext,
  { name, search, skip }: v.InferOutput<typeof lockQuery>,
) {
  const { node, signal } = context;
  const { spaces, silentSpaces } = await reachSpaces(context);
  const listings = await Promise.all(
    spaces.map(async (space) => {
      const { locks, total } = await listLocks(node.data, { space, name, signal });
      return { locks: locks.map((lock) => ({ ...lock, space })), unread: total - locks.length };
    }),
  );
  const found = listings
    .flatMap(({ locks }) => locks)
    .filter((lock) => lock.name.toLowerCase().includes(search.toLowerCase()))
    .sort((a, b) => collator.compare(a.name, b.name));
  const last = Math.max(0, Math.ceil(found.length / locksPerPage) - 1) * locksPerPage;
  const skipped = Math.min(skip, last);
  const startAt = (index: number): string => (index <= 0 ? "" : String(index));
  return {
    locks: found.slice(skipped, skipped + locksPerPage),
    skipped,
    total: found.length,
    previous: skipped > 0 ? startAt(skipped - locksPerPage) : undefined,
    next: skipped < last ? startAt(skipped + locksPerPage) : undefined,
    last: startAt(last),
    unread: listings.reduce((sum, { unread }) => sum + unread, 0),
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

/** A search looks at all schedules, or the later ones could not be reached. */
async function searchSchedules({ node, signal }: ProcedureContext, space: string, search: string) {
  const schedules: ScheduleInfo[] = [];
  for await (const each of listSchedulesIn(node.data.client, space, { signal })) {
    if (!`${each.name} ${each.queue ?? ""}`.toLowerCase().includes(search.toLowerCase())) continue;
    if (schedules.length === inspectorLimits.listedMax) return { schedules, hasMore: true };
    schedules.push(each);
  }
  return { schedules, hasMore: false };
}
