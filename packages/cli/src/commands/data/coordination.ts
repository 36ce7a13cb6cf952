import type { ScheduleInfo } from "@mosaik/store";
import { type LockReport, listLocks, listSchedulesIn } from "@mosaik/store/internal";
import type { Environment } from "../../environment.ts";
import { peerLabel } from "../../output/peer-label.ts";
import {
  type Column,
  type Facts,
  formatCount,
  formatDuration,
  notice,
} from "../../output/printer.ts";
import { type DataListFlags, listData } from "./listing.ts";

/** A schedule as it is printed. */
type ScheduleRow = Readonly<Record<"name" | "times" | "timeZone" | "author", string>> & {
  readonly queue?: string;
  readonly lastAt?: Date;
  readonly nextAt?: Date;
};

type LockRow = Omit<LockReport, "holder"> & { readonly holder?: ReturnType<typeof holderOf> };

/** Lists the locks and elections that are held or waited for. */
export async function printLocks(environment: Environment, options: DataListFlags): Promise<void> {
  await listData<LockRow & Facts>(environment, options, {
    name: "locks",
    intent: "read",
    columns: lockColumns,
    async *pagesOf({ node, deadline: signal }, space) {
      const { locks, total } = await listLocks(node.data, { space, signal });
      yield locks.map(({ name, kind, holder, waiting, waiters }) => ({
        name,
        kind,
        ...(holder && { holder: holderOf(holder) }),
        waiting,
        waiters,
      }));
      if (total > locks.length)
        notice(environment, options, `${locks.length} of ${total} are shown`);
    },
  });
}

function holderOf({ sinceMs, ...holder }: NonNullable<LockReport["holder"]>) {
  return { ...holder, since: new Date(sinceMs) };
}

const lockColumns: readonly Column<LockRow>[] = [
  { title: "NAME", of: ({ name }) => name, style: () => "cyan" },
  { title: "KIND", importance: 3, of: ({ kind }) => kind },
  { title: "HOLDER", of: ({ holder }) => (holder ? peerLabel(holder.peer) : "") },
  { title: "TOKEN", importance: 2, of: ({ holder }) => formatCount(holder?.token), align: "right" },
  {
    title: "LEASE",
    importance: 1,
    of: ({ holder }) => formatDuration(holder?.leaseMs),
    align: "right",
  },
  { title: "WAITING", importance: 3, of: ({ waiting }) => String(waiting), align: "right" },
  {
    title: "NEXT",
    importance: 2,
    holds: "prose",
    of: ({ waiters }) => waiters.map(peerLabel).join(" "),
  },
];

/** Lists the schedules of `node.schedule` and of job queues. */
export async function printSchedules(
  environment: Environment,
  options: DataListFlags,
): Promise<void> {
  await listData<ScheduleRow>(environment, options, {
    name: "schedules",
    intent: "list",
    columns: scheduleColumns,
    async *pagesOf({ node, deadline: signal }, space) {
      const stored: ScheduleInfo[] = [];
      for await (const one of listSchedulesIn(node.data.client, space, { signal }))
        stored.push(one);
      yield stored.map(({ name, queue, times, timeZone, author, lastAt, nextAt }) => ({
        name,
        ...(queue !== undefined && { queue }),
        times: typeof times === "string" ? times : `every ${times.everyMs / 1_000} s`,
        timeZone,
        author,
        ...(lastAt && { lastAt }),
        ...(nextAt && { nextAt }),
      }));
    },
  });
}

const timeOf = (at: Date | undefined): string => at?.toISOString() ?? "";

const scheduleColumns: readonly Column<ScheduleRow>[] = [
  { title: "NAME", of: ({ name }) => name, style: () => "cyan" },
  { title: "QUEUE", importance: 3, of: ({ queue = "" }) => queue },
  { title: "TIMES", importance: 3, of: ({ times }) => times },
  { title: "TIME ZONE", importance: 1, of: ({ timeZone }) => timeZone },
  { title: "LAST RUN", importance: 2, of: ({ lastAt }) => timeOf(lastAt) },
  { title: "NEXT RUN", of: ({ nextAt }) => timeOf(nextAt) },
  { title: "AUTHOR", importance: 1, of: ({ author }) => peerLabel(author) },
];
