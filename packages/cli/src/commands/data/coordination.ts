import {
  type LockReport,
  LocksSection,
  type ScheduleReport,
  SchedulesSection,
} from "@mosaik/store";
import type { ListFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { showListing } from "../../network/listing.ts";
import { peerLabel } from "../../output/peer-label.ts";
import { type Column, formatCount, formatDuration, notice } from "../../output/printer.ts";
import { openToRead } from "./data-nodes.ts";

/** Lists the locks and elections that are held or waited for. */
export async function listLocks(environment: Environment, options: ListFlags): Promise<void> {
  await showListing(environment, options, async (session, printer) => {
    await using dataNode = await openToRead(environment, options, session);
    const { locks, total } = await dataNode.read(LocksSection, { signal: session.deadline });
    printer.list("locks", locks, lockColumns);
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
    await using dataNode = await openToRead(environment, options, session);
    const schedules: ScheduleReport[] = [];
    for (let start: string | undefined = ""; start !== undefined; ) {
      const query: { start: string } = { start };
      const page = await dataNode.read(SchedulesSection, { query, signal: session.deadline });
      schedules.push(...page.schedules);
      start = page.next;
    }
    printer.list("schedules", schedules, scheduleColumns);
  });
}

const timeOf = (at: number | undefined): string =>
  at === undefined ? "" : new Date(at).toISOString();

const scheduleColumns: readonly Column<ScheduleReport>[] = [
  { title: "NAME", of: ({ name }) => name, style: () => "cyan" },
  { title: "QUEUE", of: ({ queue = "" }) => queue },
  { title: "TIMES", of: ({ times }) => times },
  { title: "TIME ZONE", of: ({ timeZone }) => timeZone },
  { title: "LAST RUN", of: ({ lastAt }) => timeOf(lastAt) },
  { title: "NEXT RUN", of: ({ nextAt }) => timeOf(nextAt) },
  { title: "AUTHOR", of: ({ author }) => peerLabel(author) },
];
