import { isMosaikError } from "@mosaik/primitives";
import type { ConsumerGroupStatus } from "@mosaik/store/event-log";
import {
  type NamedQueue,
  openByName,
  openQueueByName,
  parseGroupName,
} from "@mosaik/store/internal";
import type { Job, JobState, QueueStatus } from "@mosaik/store/jobs";
import type { InspectFlags, ListFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { CliError } from "../../errors.ts";
import { type ClientNode, type NodeSession, withNode } from "../../network/join.ts";
import { type Column, type Facts, jsonOf, notice, Printer } from "../../output/printer.ts";
import { firstLineOf } from "../../output/text.ts";
import { valueField } from "../../output/values.ts";
import { printListing } from "../collections/list.ts";
import { connectToData } from "../data/data-nodes.ts";

/** A job of a queue that was opened by name. */
export type AnyJob = Job<unknown>;

/** A job as it is printed. */
type JobFacts = Omit<AnyJob, "value" | "progress" | "result"> & Facts;

type QueueRow = QueueStatus["counts"] &
  Pick<QueueStatus, "mode" | "pausedUntil" | "workers"> & { readonly name: string };

/** The number of jobs that are listed without `--limit`. */
const jobsDefault = 64;

/** Opens a job queue, or the jobs of a consumer group. @throws `NOT_FOUND`, and the errors of {@link connectToData}. */
export async function reachQueue(
  environment: Environment,
  options: InspectFlags,
  session: NodeSession<ClientNode>,
  name: string,
  intent: "read" | "act",
): Promise<NamedQueue> {
  const data = await connectToData(environment, options, session, intent);
  try {
    return await openQueueByName(data, name, { signal: session.deadline });
  } catch (error) {
    if (!isMosaikError(error, "NOT_FOUND") && !isMosaikError(error, "INCOMPATIBLE")) throw error;
    throw new CliError("NOT_FOUND", `there is no job queue '${name}'`, {
      hint: "mosaik queues ls",
    });
  }
}

/** Whether a name is that of a consumer group whose space is below level 3, and so cannot list the events that wait in the log. */
export async function hidesWaitingEvents(
  session: NodeSession<ClientNode>,
  name: string,
): Promise<boolean> {
  const status = await statusOfGroup(session, name);
  return status !== undefined && status.waitingKeys === undefined;
}

/** @throws `REJECTED` if an id names an event that a consumer group has not come to, which a change by ids would leave. */
export async function refuseEventsAhead(
  session: NodeSession<ClientNode>,
  queue: NamedQueue,
  ids: readonly string[],
): Promise<void> {
  const status = ids.length === 0 ? undefined : await statusOfGroup(session, queue.name);
  if (status === undefined) return;
  for (const id of ids.filter((id) => Number(id) >= status.nextOffset)) {
    if ((await queue.get(id, { signal: session.deadline }))?.state !== "waiting") continue;
    const message = `'${queue.name}' has not come to the event ${id}, so nothing was changed`;
    throw new CliError("REJECTED", message, {
      hint: "select all events of its key with --key; to skip events, see mosaik event-logs seek --help",
    });
  }
}

async function statusOfGroup(
  { node, deadline: signal }: NodeSession<ClientNode>,
  name: string,
): Promise<ConsumerGroupStatus | undefined> {
  if (parseGroupName(name) === undefined) return undefined;
  const opened = await openByName(node.data, name, { signal });
  return opened.kind === "consumer-group" ? await opened.group.status({ signal }) : undefined;
}

/** A copy of a job, an attempt or a step whose `error` has its stacks, which an operator needs. */
export function withStack<Snapshot extends Pick<AnyJob, "errorStack">>(
  snapshot: Snapshot,
): Snapshot {
  const { errorStack } = snapshot;
  return errorStack === undefined ? snapshot : { ...snapshot, error: errorStack };
}

/** Turns the values of a job into their printed form, because JSON cannot express all of them. */
export function jobFacts(job: AnyJob): JobFacts {
  const { value, progress, result, ...facts } = withStack(job);
  return {
    ...facts,
    ...valueField("value", value),
    progress: valueField("progress", progress)["progress"],
    result: valueField("result", result)["result"],
  };
}

/** Lists the queues of the network. */
export async function listQueues(environment: Environment, options: ListFlags): Promise<void> {
  await printListing(environment, options, {
    name: "queues",
    columns: queueColumns,
    rowOf: ({ name, queue, group }) =>
      group !== undefined
        ? undefined
        : queue && {
            name,
            mode: queue.mode,
            pausedUntil:
              queue.pausedUntilMs === undefined ? undefined : new Date(queue.pausedUntilMs),
            workers: queue.workers,
            ...queue.counts,
          },
  });
}

const countColumn = (
  state: "workers" | "waiting" | "delayed" | "running" | "sleeping" | "declined" | "completed",
  importance?: 1 | 2 | 3,
): Column<QueueRow> => ({
  ...(importance && { importance }),
  title: state.toUpperCase(),
  of: (queue) => String(queue[state]),
  align: "right",
});

const queueColumns: readonly Column<QueueRow>[] = [
  { title: "NAME", of: ({ name }) => name, style: () => "cyan" },
  {
    title: "MODE",
    importance: 3,
    holds: "prose",
    of: ({ mode, pausedUntil }) =>
      pausedUntil === undefined ? mode : `${mode}, held until ${pausedUntil.toISOString()}`,
    style: ({ mode, pausedUntil }) =>
      mode === "running" && pausedUntil === undefined ? "green" : "yellow",
  },
  countColumn("workers", 3),
  countColumn("waiting"),
  countColumn("delayed", 1),
  countColumn("running", 3),
  countColumn("sleeping", 2),
  countColumn("declined", 2),
  countColumn("completed", 1),
  {
    title: "FAILED",
    of: ({ failed }) => String(failed),
    align: "right",
    style: ({ failed }) => (failed > 0 ? "red" : undefined),
  },
];

/** Lists the jobs of a queue in one state, or those with a key. */
export async function listJobs(
  environment: Environment,
  name: string,
  options: InspectFlags & {
    readonly state?: JobState | undefined;
    readonly key?: string | undefined;
    readonly limit?: number | undefined;
  },
): Promise<void> {
  const { key, state = "failed", limit = jobsDefault } = options;
  const printer = new Printer(environment, options);
  await withNode(environment, options, async (session) => {
    const queue = await reachQueue(environment, options, session, name, "read");
    if (key !== undefined) {
      const filter = options.state === undefined ? { key } : { key, state };
      const found: JobFacts[] = [];
      // The jobs of a key are not counted, so one job more tells whether there are others.
      for await (const job of queue.jobs(filter, { limit: limit + 1, signal: session.signal }))
        found.push(jobFacts(job));
      printer.list("jobs", found.slice(0, limit), jobColumns.toSpliced(1, 0, stateColumn));
      if (found.length > limit)
        notice(environment, options, "there are more jobs; a higher --limit shows them");
      if (await hidesWaitingEvents(session, name)) {
        const text =
          "warning: the events that wait in the log are missing, because the space is below level 3; upgrade all its data nodes";
        notice(environment, options, text);
      }
      return;
    }
    const total = (await queue.counts({ signal: session.deadline }))[state];
    const shown: JobFacts[] = [];
    for await (const job of queue.jobs(state, { limit, signal: session.signal }))
      shown.push(jobFacts(job));
    const hasKeys = shown.some(({ key }) => key !== undefined);
    printer.list("jobs", shown, hasKeys ? jobColumns.toSpliced(1, 0, keyColumn) : jobColumns);
    if (total > limit)
      notice(environment, options, `${limit} of ${total} are shown; for all, use --limit ${total}`);
  });
}

/** The most characters of a value in the list. `queues show` prints more. */
const previewLengthMax = 40;

function previewOf(value: unknown): string {
  const text = jsonOf(value);
  if (text.length <= previewLengthMax) return text;
  return `${text.slice(0, previewLengthMax - 1).toWellFormed()}…`;
}

const stateColumn: Column<JobFacts> = { title: "STATE", of: ({ state }) => state };
const keyColumn: Column<JobFacts> = { title: "KEY", importance: 3, of: ({ key = "" }) => key };

const jobColumns: readonly Column<JobFacts>[] = [
  { title: "JOB", of: ({ id }) => id, style: () => "cyan" },
  { title: "SINCE", importance: 2, of: ({ at }) => at.toISOString() },
  { title: "ATTEMPT", importance: 1, of: ({ attempt }) => String(attempt), align: "right" },
  { title: "VALUE", importance: 2, holds: "preview", of: ({ value }) => previewOf(value) },
  {
    title: "ERROR",
    holds: "prose",
    of: ({ error, declineReason = error }) => firstLineOf(declineReason),
    full: ({ error = "", declineReason = error }) => declineReason,
    style: () => "red",
  },
];
