import type { PeerId } from "@mosaik/primitives";
import { Deadline } from "@mosaik/primitives/internal";
import { systemClock } from "@mosaik/primitives/system";
import type { ScheduleInfo } from "@mosaik/store";
import { type LockReport, listLocks, listSchedulesIn } from "@mosaik/store/internal";
import { formatDuration } from "mosaik/internal";
import type { Environment } from "../../environment.ts";
import { inspectNodes, readKeyOf, unseenOf } from "../../network/inspect.ts";
import type { ClientNode, NodeSession } from "../../network/join.ts";
import {
  checkSchedules,
  type RunnerReport,
  readRunnerReport,
  runnerAnswerMs,
  type ScheduleTrouble,
} from "../../network/schedule-trouble.ts";
import { peerLabel } from "../../output/peer-label.ts";
import { type Column, type Facts, formatCount, notice } from "../../output/printer.ts";
import { type DataListFlags, listData } from "./listing.ts";

/** A schedule as it is printed. */
type ScheduleRow = Readonly<Record<"name" | "times" | "timeZone" | "author", string>> & {
  readonly queue?: string;
  readonly lastAt?: Date;
  readonly nextAt?: Date;
  readonly isLastUnstarted?: true;
  readonly trouble?: ScheduleTrouble;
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
        notice(
          environment,
          options,
          `${locks.length} of ${total} are shown, because the data nodes list no more until all are upgraded`,
        );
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
    async *pagesOf(session, space) {
      const { node, deadline: signal } = session;
      const stored: ScheduleInfo[] = [];
      for await (const one of listSchedulesIn(node.data.client, space, { signal }))
        stored.push(one);
      const checked = await checkSchedules(stored, {
        data: node.data,
        space,
        signal,
        askRunners: (peers) => askRunners(environment, options, session, peers),
      });
      yield checked.map(({ name, queue, times, timeZone, author, lastAt, nextAt, ...runs }) => ({
        name,
        ...(queue !== undefined && { queue }),
        times: typeof times === "string" ? times : `every ${times.everyMs / 1_000} s`,
        timeZone,
        author,
        ...(lastAt && { lastAt }),
        ...(nextAt && { nextAt }),
        ...(runs.isLastUnstarted && { isLastUnstarted: true as const }),
        ...(runs.trouble && { trouble: runs.trouble }),
      }));
    },
  });
}

async function askRunners(
  environment: Environment,
  options: DataListFlags,
  { node, deadline: signal }: NodeSession<ClientNode>,
  peers: readonly PeerId[],
): Promise<Map<string, RunnerReport>> {
  const readKey = await readKeyOf(environment, options);
  using deadline = new Deadline(systemClock, runnerAnswerMs, { signal });
  const init = { readKey, signal, deadlineOfEach: () => deadline.signal };
  const results = await inspectNodes(node, peers, init, readRunnerReport);
  const unseen = unseenOf(results, readKey);
  if (unseen) {
    const text = `${unseen.text}\nschedules that fail there are not marked; try: ${unseen.hint}`;
    notice(environment, options, text);
  }
  return new Map([...results].flatMap(([peer, one]) => (one.ok ? [[peer, one.value]] : [])));
}

const timeOf = (at: Date | undefined): string => at?.toISOString() ?? "";

const scheduleColumns: readonly Column<ScheduleRow>[] = [
  { title: "NAME", of: ({ name }) => name, style: () => "cyan" },
  { title: "QUEUE", importance: 3, of: ({ queue = "" }) => queue },
  { title: "TIMES", importance: 2, of: ({ times }) => times },
  { title: "TIME ZONE", importance: 1, of: ({ timeZone }) => timeZone },
  {
    title: "LAST RUN",
    importance: 2,
    of: ({ lastAt, isLastUnstarted }) => (isLastUnstarted ? "not started" : timeOf(lastAt)),
  },
  { title: "NEXT RUN", of: ({ nextAt }) => timeOf(nextAt) },
  { title: "AUTHOR", importance: 1, of: ({ author }) => peerLabel(author) },
  {
    title: "TROUBLE",
    importance: 3,
    holds: "prose",
    of: ({ trouble }) => trouble?.text ?? "",
    style: () => "red",
  },
];
