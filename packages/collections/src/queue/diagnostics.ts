import { defineMetric, type Infer } from "@mosaik/primitives";
import type { ServiceContext } from "@mosaik/transport";
import { defineAction, defineSection } from "@mosaik/transport/advanced";
import * as v from "valibot";
import { browseLimits, jobLimits } from "../config.ts";
import type { EncodedChange } from "../machine.ts";
import type { CollectionAccess } from "../operations.ts";
import { formatValue } from "../values.ts";
import { execute, machineOf } from "./access.ts";
import { jobStates, type StoredJob } from "./job.ts";

const text = v.pipe(v.string(), v.maxLength(512));
const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));

const queue = v.object({
  name: text,
  group: text,
  /** `running`, `paused` or `draining`. */
  mode: v.picklist(["running", "paused", "draining"]),
  /** True for the leader of the queue's group. */
  leads: v.boolean(),
  workers: count,
  waiting: count,
  delayed: count,
  running: count,
  completed: count,
  failed: count,
});

/** A job queue as {@link QueuesSection} reports it. */
export type ReportedQueue = v.InferOutput<typeof queue>;

/** The open job queues of a node, with the number of jobs by state. Their ids are those of `CollectionsSection`. */
export const QueuesSection = defineSection("collections.queues", {
  version: 1,
  value: v.record(text, queue),
});

const job = v.object({
  key: v.string(),
  state: v.picklist(jobStates),
  attempt: count,
  failures: count,
  losses: count,
  priority: v.number(),
  atMs: v.number(),
  error: v.string(),
  /** The value as JSON, shortened to 4,096 characters. */
  value: v.optional(v.string()),
});

/** A job as {@link JobsSection} reports it. */
export type ReportedJob = v.InferOutput<typeof job>;

/** Jobs of a queue in one state, in the order of `jobs()`: at most 256. */
export const JobsSection = defineSection("collections.jobs", {
  version: 1,
  isContent: true,
  value: v.object({ jobs: v.array(job), count }),
  query: v.object({
    /** An id of {@link QueuesSection}. */
    queue: text,
    state: v.picklist(jobStates),
    /** Default: 64. */
    limit: v.optional(v.pipe(count, v.minValue(1), v.maxValue(browseLimits.itemsMax))),
  }),
});

/**
 * Changes a queue or its jobs. `retry` and `remove` need the keys of jobs; `retry` without any sends up to 1,000
 * dead letters back. Returns the number of changed jobs, or 1 if the mode has changed.
 */
export const ChangeQueueAction = defineAction("collections.queue", {
  version: 1,
  input: v.object({
    queue: text,
    kind: v.picklist(["retry", "remove", "pause", "drain", "resume"]),
    keys: v.optional(v.pipe(v.array(v.string()), v.maxLength(jobLimits.changedMax))),
  }),
  output: v.object({ count }),
});

const openQueues = new WeakMap<ServiceContext, Map<string, CollectionAccess>>();

/** Adds a queue to the diagnostics and metrics of its node, until its handle is closed. */
export function describeQueue(access: CollectionAccess): void {
  const { context, group, collection, collectionState, name } = access;
  const open = openQueues.get(context) ?? describeQueues(context);
  const id = `${group.id}/${collection}`;
  open.set(id, access);
  const label = `${name} ${group.id.slice(0, 8)}`;
  const gauges = jobStates.map(
    (state) => [state, context.meter.gauge(queuesMetrics[state], label)] as const,
  );
  const measure = (): void => {
    for (const [state, gauge] of gauges) gauge.set(machineOf(access).count(state));
  };
  measure();
  const measuring = collectionState.changed.subscribe(measure);
  group.status.subscribe(
    () => {},
    () => {
      measuring[Symbol.dispose]();
      if (open.get(id) === access) open.delete(id);
    },
  );
}

function describeQueues(context: ServiceContext): Map<string, CollectionAccess> {
  const open = new Map<string, CollectionAccess>();
  openQueues.set(context, open);
  const find = (id: string): CollectionAccess => {
    const found = open.get(id);
    if (found === undefined)
      throw new RangeError(`this node has no open queue with the id "${id}"`);
    return found;
  };
  const { diagnostics } = context;
  diagnostics.addSection(QueuesSection, () =>
    Object.fromEntries([...open].map(([id, access]) => [id, reportOf(access)])),
  );
  diagnostics.addSection(JobsSection, ({ queue: id, state, limit = browseLimits.itemsDefault }) => {
    const machine = machineOf(find(id));
    return {
      jobs: firstOf(machine.jobs(state), limit).map(jobOf),
      count: machine.count(state),
    };
  });
  diagnostics.addAction(ChangeQueueAction, async (input) => {
    const access = find(input.queue);
    if (access.isReader) throw new RangeError("this node can only read the queue: ask a writer");
    const { applied, more } = await execute(access, changeOf(access, input));
    return { count: typeof more?.[0] === "number" ? more[0] : Number(applied) };
  });
  return open;
}

function changeOf(
  access: CollectionAccess,
  { kind, keys }: Infer<typeof ChangeQueueAction.input>,
): EncodedChange {
  if (kind === "pause") return ["mode", "paused"];
  if (kind === "drain") return ["mode", "draining"];
  if (kind === "resume") return ["mode", "running"];
  if (keys !== undefined) return [kind, keys];
  if (kind === "remove") throw new RangeError("the keys of the jobs to remove are missing");
  const failed = firstOf(machineOf(access).jobs("failed"), jobLimits.changedMax);
  return ["retry", failed.map(({ key }) => key)];
}

function firstOf<Item>(items: Iterable<Item>, limit: number): Item[] {
  const first: Item[] = [];
  for (const item of items) {
    if (first.length === limit) break;
    first.push(item);
  }
  return first;
}

function reportOf(access: CollectionAccess): ReportedQueue {
  const { name, group } = access;
  const machine = machineOf(access);
  const counts = Object.fromEntries(jobStates.map((state) => [state, machine.count(state)]));
  return {
    ...{ name, group: group.id, mode: machine.mode, workers: [...machine.workers].length },
    leads: group.status.value.role === "leader",
    ...(counts as Record<(typeof jobStates)[number], number>), // one for each state
  };
}

function jobOf(stored: StoredJob): ReportedJob {
  const { key, state, attempt, failures, losses, priority, atMs, error } = stored;
  const value = formatValue(stored.shown)?.slice(0, browseLimits.valueMax);
  const facts = { key, state, attempt, failures, losses, priority, atMs, error };
  return value === undefined ? facts : { ...facts, value };
}

const gaugeOf = (state: string, help: string) =>
  defineMetric(`mosaik_queue_jobs_${state}`, {
    kind: "gauge",
    help,
    unit: "jobs",
    label: "queue",
  });

/** The metrics of job queues. Labels consist of the queue's name and the first digits of its group's id. */
export const queuesMetrics = {
  waiting: gaugeOf("waiting", "Jobs that wait for a worker."),
  delayed: gaugeOf("delayed", "Jobs that wait for a time, or for another attempt."),
  running: gaugeOf("running", "Jobs that run."),
  completed: gaugeOf("completed", "Completed jobs that the queue keeps."),
  failed: gaugeOf("failed", "Dead letters: jobs whose attempts have all failed."),
} as const;
