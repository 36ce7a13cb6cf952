import {
  JobsSection,
  type QueueMode,
  QueuesSection,
  type ReportedJob,
  type ReportedQueue,
} from "@mosaik/collections";
import type { PeerId } from "@mosaik/primitives";
import type { InspectFlags, ListFlags } from "../config/options.ts";
import type { Environment } from "../environment.ts";
import {
  inspectablePeers,
  inspectNodes,
  inspectToRead,
  onlyMatch,
  readKeyOf,
} from "../network/inspect.ts";
import { type CliNode, type NodeSession, withNode } from "../network/join.ts";
import { type Column, Printer, shortenId } from "../output/printer.ts";
import { repeat } from "../output/repeat.ts";

/** A queue as its leader reports it, or another node if that allows no inspection. */
export interface QueueReport extends ReportedQueue {
  readonly [name: string]: unknown;
  readonly id: string;
  readonly peer: PeerId;
}

/** All queues that nodes report, sorted by name. */
export async function readQueues(
  environment: Environment,
  options: InspectFlags,
  { node, deadline }: NodeSession<CliNode>,
): Promise<QueueReport[]> {
  const peers = inspectablePeers(node);
  const init = { key: await readKeyOf(environment, options), signal: deadline };
  type Told = Readonly<Record<string, ReportedQueue>>;
  const results = await inspectNodes<Told>(node, peers, init, async (inspection) =>
    inspection.sections.has(QueuesSection.name)
      ? inspection.read(QueuesSection, { signal: deadline })
      : {},
  );
  const queues = new Map<string, QueueReport>();
  for (const [peer, result] of results) {
    for (const [id, reported] of Object.entries(result.ok ? result.value : {})) {
      if (reported.leads || !queues.has(id)) queues.set(id, { id, peer, ...reported });
    }
  }
  return [...queues.values()].sort((a, b) => (a.name + a.id < b.name + b.id ? -1 : 1));
}

/**
 * Finds a queue by its name or the start of its id.
 *
 * @throws `NOT_FOUND` or `USAGE`.
 */
export function findQueue(queues: readonly QueueReport[], nameOrId: string): QueueReport {
  const named = queues.filter(({ name }) => name === nameOrId);
  const found = named.length > 0 ? named : queues.filter(({ id }) => id.startsWith(nameOrId));
  return onlyMatch(found, nameOrId, "queue");
}

/** Lists the queues of the network. */
export async function listQueues(environment: Environment, options: ListFlags): Promise<void> {
  const printer = new Printer(environment, options);
  await withNode(environment, options, (session) =>
    repeat(environment, printer, options.watch, async () => {
      printer.list("queues", await readQueues(environment, options, session), queueColumns);
    }),
  );
}

const modeStyles: Readonly<Record<QueueMode, "green" | "yellow">> = {
  running: "green",
  paused: "yellow",
  draining: "yellow",
};

const countColumn = (
  state: "workers" | "waiting" | "delayed" | "running" | "completed",
): Column<QueueReport> => ({
  title: state.toUpperCase(),
  of: (queue) => String(queue[state]),
  align: "right",
});

const queueColumns: readonly Column<QueueReport>[] = [
  { title: "NAME", of: ({ name }) => name, style: () => "cyan" },
  { title: "ID", of: ({ id }) => shortenId(id), full: ({ id }) => id },
  { title: "MODE", of: ({ mode }) => mode, style: ({ mode }) => modeStyles[mode] },
  ...(["workers", "waiting", "delayed", "running", "completed"] as const).map(countColumn),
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
    readonly state?: "waiting" | "delayed" | "running" | "completed" | "failed" | undefined;
    readonly limit?: number | undefined;
  },
): Promise<void> {
  const { state = "failed", limit } = options;
  const printer = new Printer(environment, options);
  await withNode(environment, options, async (session) => {
    const { id, peer } = findQueue(await readQueues(environment, options, session), name);
    const signal = session.deadline;
    await using inspection = await inspectToRead(environment, options, session, peer);
    const query = { queue: id, state, ...(limit === undefined ? {} : { limit }) };
    const { jobs } = await inspection.read(JobsSection, { query, signal });
    printer.list<ReportedJob & { readonly [name: string]: unknown }>("jobs", jobs, jobColumns);
  });
}

const jobColumns: readonly Column<ReportedJob>[] = [
  { title: "JOB", of: ({ key }) => key, style: () => "cyan" },
  { title: "SINCE", of: ({ atMs }) => new Date(atMs).toISOString() },
  { title: "ATTEMPT", of: ({ attempt }) => String(attempt), align: "right" },
  { title: "VALUE", of: ({ value = "" }) => value.slice(0, 40), full: ({ value = "" }) => value },
  {
    title: "ERROR",
    of: ({ error }) => error.split("\n", 1)[0] ?? "",
    full: ({ error }) => error,
    style: () => "red",
  },
];
