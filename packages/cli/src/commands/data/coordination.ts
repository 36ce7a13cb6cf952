import type { ScheduleInfo } from "@mosaik/store";
import { type LockReport, listLocks } from "@mosaik/store/tools";
import type { ListFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { showListing } from "../../network/listing.ts";
import { peerLabel } from "../../output/peer-label.ts";
import { type Column, formatCount, formatDuration, notice } from "../../output/printer.ts";
import { connectToData } from "./data-nodes.ts";

/** A schedule as it is printed. Its times are in milliseconds since 1970. */
type ScheduleRow = Readonly<Record<"name" | "times" | "timeZone" | "author", string>> & {
  readonly queue?: string;
  readonly lastAt?: number;
  readonly nextAt?: number;
};

/** Lists the locks and elections that are held or waited for. */
export async function printLocks(environment: Environment, options: ListFlags): Promise<void> {
  await showListing(environment, options, async (session, printer) => {
    const data = await connectToData(environment, options, session, "read");
    const { locks, total } = await listLocks(data, { signal: session.deadline });
    const rows = locks.map(({ name, kind, holder, waiting, waiters }) => ({
      name,
      kind,
      ...(holder && { holder }),
      waiting,
      waiters,
    }));
    printer.list("locks", rows, lockColumns);
    if (total > locks.length) notice(environment, options, `${locks.length} of ${total} are shown`);
  });
}

const lockColumns: readonly Column<LockReport>[] = [
  { title: "NAME", of: ({ name }) => name, style: () => "cyan" },
  { title: "KIND", of: ({ kind }) => kind },
  { title: "HOLDER", of: ({ holder }) => (holder ? peerLabel(holder.peer) : "") },
  { title: "TOKEN", of: ({ holder }) => formatCount(holder?.token), align: "right" },
  { title: "LEASE", of: ({ holder }) => formatDuration(holder?.leaseMs), align: "right" },
  { title: "WAITING", of: ({ waiting }) => String(waiting), align: "right" },
  { title: "NEXT", of: ({ waiters }) => waiters.map(peerLabel).join(" ") },
];

/** Lists the schedules of `node.schedule` and of job queues. */
export async function printSchedules(environment: Environment, options: ListFlags): Promise<void> {
  await showListing(environment, options, async (session, printer) => {
    await connectToData(environment, options, session, "list");
    const stored: ScheduleInfo[] = [];
    for await (const one of session.node.schedule.list({ signal: session.deadline }))
      stored.push(one);
    const schedules = stored.map(({ name, queue, times, timeZone, author, last, next }) => ({
      name,
      ...(queue !== undefined && { queue }),
      times: typeof times === "string" ? times : `every ${times.everyMs / 1_000} s`,
      timeZone,
      author,
      ...(last && { lastAt: last.getTime() }),
      ...(next && { nextAt: next.getTime() }),
    }));
    printer.list("schedules", schedules, scheduleColumns);
  });
}

const timeOf = (at: number | undefined): string =>
  at === undefined ? "" : new Date(at).toISOString();

const scheduleColumns: readonly Column<ScheduleRow>[] = [
  { title: "NAME", of: ({ name }) => name, style: () => "cyan" },
  { title: "QUEUE", of: ({ queue = "" }) => queue },
  { title: "TIMES", of: ({ times }) => times },
  { title: "TIME ZONE", of: ({ timeZone }) => timeZone },
  { title: "LAST RUN", of: ({ lastAt }) => timeOf(lastAt) },
  { title: "NEXT RUN", of: ({ nextAt }) => timeOf(nextAt) },
  { title: "AUTHOR", of: ({ author }) => peerLabel(author) },
];
