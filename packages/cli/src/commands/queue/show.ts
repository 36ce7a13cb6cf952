import { type CollectionReport, type JobReport, JobsSection } from "@mosaik/store";
import { describeCollection } from "@mosaik/store/tools";
import type { DiagnosticsClient } from "@mosaik/transport/advanced";
import type { InspectFlags, ListFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { CliError } from "../../errors.ts";
import { type ClientNode, type NodeSession, withNode } from "../../network/join.ts";
import { type Column, notice, Printer } from "../../output/printer.ts";
import { printListing } from "../collections/list.ts";
import { openToRead } from "../data/data-nodes.ts";
import { pagesOf } from "../data/paced.ts";

type QueueStatus = NonNullable<CollectionReport["queue"]>;
type QueueRow = QueueStatus["counts"] &
  Pick<QueueStatus, "mode" | "pausedUntilMs" | "workers"> & { readonly name: string };

/** The number of jobs that are listed without `--limit`. */
const jobsDefault = 64;

/** The status of a job queue. @throws `NOT_FOUND`. */
export async function getQueue(
  session: NodeSession<ClientNode>,
  _dataNode: DiagnosticsClient,
  name: string,
): Promise<QueueStatus> {
  const queue = (await describeCollection(session.node.data, name))?.queue;
  if (queue !== undefined) return queue;
  throw new CliError("NOT_FOUND", `there is no job queue '${name}'`, { hint: "mosaik queue ls" });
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
            pausedUntilMs: queue.pausedUntilMs,
            workers: queue.workers,
            ...queue.counts,
          },
  });
}

const countColumn = (
  state: "workers" | "waiting" | "delayed" | "running" | "sleeping" | "declined" | "completed",
): Column<QueueRow> => ({
  title: state.toUpperCase(),
  of: (queue) => String(queue[state]),
  align: "right",
});

const queueColumns: readonly Column<QueueRow>[] = [
  { title: "NAME", of: ({ name }) => name, style: () => "cyan" },
  {
    title: "MODE",
    of: ({ mode, pausedUntilMs }) =>
      pausedUntilMs === undefined
        ? mode
        : `${mode}, held until ${new Date(pausedUntilMs).toISOString()}`,
    style: ({ mode, pausedUntilMs }) =>
      mode === "running" && pausedUntilMs === undefined ? "green" : "yellow",
  },
  ...(
    ["workers", "waiting", "delayed", "running", "sleeping", "declined", "completed"] as const
  ).map(countColumn),
  {
    title: "FAILED",
    of: ({ failed }) => String(failed),
    align: "right",
    style: ({ failed }) => (failed > 0 ? "red" : undefined),
  },
];

/** Lists the jobs of a queue in one state. */
export async function listJobs(
  environment: Environment,
  name: string,
  options: InspectFlags & {
    readonly state?: JobReport["state"] | undefined;
    readonly limit?: number | undefined;
  },
): Promise<void> {
  const { state = "failed", limit = jobsDefault } = options;
  const printer = new Printer(environment, options);
  await withNode(environment, options, async (session) => {
    await using dataNode = await openToRead(environment, options, session);
    const total = (await getQueue(session, dataNode, name)).counts[state];
    const jobs: JobReport[] = [];
    const read = (start: string, signal: AbortSignal) =>
      dataNode.read(JobsSection, { query: { queue: name, state, start }, signal });
    for await (const page of pagesOf(session, read)) if (jobs.push(...page.jobs) >= limit) break;
    const shown = jobs.slice(0, limit);
    const hasKeys = shown.some(({ key }) => key !== undefined);
    printer.list("jobs", shown, hasKeys ? jobColumns.toSpliced(1, 0, keyColumn) : jobColumns);
    if (total > limit) notice(environment, options, `${limit} of ${total} are shown; see --limit`);
  });
}

const keyColumn: Column<JobReport> = { title: "KEY", of: ({ key = "" }) => key };

const jobColumns: readonly Column<JobReport>[] = [
  { title: "JOB", of: ({ id }) => id, style: () => "cyan" },
  { title: "SINCE", of: ({ atMs }) => new Date(atMs).toISOString() },
  { title: "ATTEMPT", of: ({ attempt }) => String(attempt), align: "right" },
  { title: "VALUE", of: ({ value = "" }) => value.slice(0, 40), full: ({ value = "" }) => value },
  {
    title: "ERROR",
    of: ({ error, declineReason = error }) => declineReason.split("\n", 1)[0] ?? "",
    full: ({ error, declineReason = error }) => declineReason,
    style: () => "red",
  },
];
