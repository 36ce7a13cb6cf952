import { defineMetric } from "@mosaik/primitives";
import type { JobState } from "../../work/jobs/queue/operations/job-record.ts";

/** The label is empty in the default space, and exporters leave an empty label out. */
const gauge = (name: string, unit: string, help: string) =>
  defineMetric(`mosaik_keyspace_${name}`, { kind: "gauge", unit, help, label: "space" });

const scheduleTime = (run: "last" | "next") =>
  defineMetric(`mosaik_schedule_${run}_run_timestamp_seconds`, {
    kind: "gauge",
    unit: "seconds",
    label: "schedule",
    help: `The scheduled time of the ${run} run, since 1970, or 0 if there is none. Only the first 256 schedules have it.`,
  });

/**
 * The metrics of a data node. The metrics of its group, such as commit latency, are in
 * `groupsMetrics`.
 */
export const keyspaceMetrics = {
  collections: gauge("collections", "collections", "Collections and queues in the key space."),
  entries: gauge("entries", "entries", "Stored entries, including indexes, locks and schedules."),
  bytes: gauge("bytes", "bytes", "Size of all keys and values in the key space."),
  quota: gauge("quota_bytes", "bytes", "The quota of the key space."),
  quotaUsed: gauge(
    "quota_used_bytes",
    "bytes",
    "What counts against the quota, with the overhead of each entry.",
  ),
  leases: gauge("leases", "leases", "Leases of locks, elections, scheduled runs and workers."),
  clients: gauge("clients", "clients", "Clients that are linked to this data node."),
  watches: gauge("watches", "watches", "Watches and replicas that this data node serves."),
  scheduleLast: scheduleTime("last"),
  scheduleNext: scheduleTime("next"),
} as const;

const jobs = (state: JobState, help: string) =>
  defineMetric(`mosaik_queue_jobs_${state}`, { kind: "gauge", unit: "jobs", label: "queue", help });

const seconds = [0.001, 0.01, 0.1, 0.5, 1, 5, 15, 60, 300, 1_800, 7_200];

/**
 * The metrics of job queues. Every data node reports the same gauges. The counters and histograms come from the nodes
 * with workers, each for its own runs.
 */
export const queueMetrics = {
  waiting: jobs("waiting", "Jobs that wait for a worker."),
  delayed: jobs("delayed", "Jobs that wait for their start time, or for their next attempt."),
  running: jobs("running", "Jobs that a worker is running."),
  sleeping: jobs("sleeping", "Jobs whose handlers wait for a time, a signal or a child."),
  declined: jobs("declined", "Jobs that no worker has been able to run so far."),
  completed: jobs("completed", "Completed jobs that the queue still keeps."),
  failed: jobs("failed", "Dead letters: jobs whose attempts have all failed."),
  cancelled: jobs("cancelled", "Cancelled jobs that the queue still keeps."),
  workers: defineMetric("mosaik_queue_workers", {
    kind: "gauge",
    unit: "workers",
    label: "queue",
    help: "Workers that hold a lease.",
  }),
  stuck: defineMetric("mosaik_queue_stuck_handlers", {
    kind: "gauge",
    unit: "handlers",
    label: "queue",
    help: "Handlers that have not returned since their signal aborted.",
  }),
  oldestWaiting: defineMetric("mosaik_queue_oldest_waiting_seconds", {
    kind: "gauge",
    unit: "seconds",
    label: "queue",
    help: "How long the oldest waiting job has been waiting for a worker.",
  }),
  failures: defineMetric("mosaik_queue_failures_total", {
    kind: "counter",
    unit: "runs",
    label: "queue",
    help: "Runs on this node that have thrown or timed out.",
  }),
  waitTime: defineMetric("mosaik_queue_wait_seconds", {
    kind: "histogram",
    unit: "seconds",
    label: "queue",
    help: "Runs that this node has started, and how long each job had waited for a worker.",
    buckets: seconds,
  }),
  runTime: defineMetric("mosaik_queue_run_seconds", {
    kind: "histogram",
    unit: "seconds",
    label: "queue",
    help: "Handlers that have returned or thrown on this node, and how long each took.",
    buckets: seconds,
  }),
} as const;

const ofLog = (name: string, unit: string, help: string) =>
  defineMetric(`mosaik_log_${name}`, { kind: "gauge", unit, label: "log", help });

const ofGroup = (name: string, unit: string, help: string) =>
  defineMetric(`mosaik_log_group_${name}`, { kind: "gauge", unit, label: "group", help });

/**
 * The metrics of event logs, and of their consumer groups, whose label is `LOG#GROUP`. Every data node reports the same
 * values. The workers of a group count their runs in {@link queueMetrics}, under that same name.
 */
export const logMetrics = {
  events: ofLog("events", "events", "Events that the log keeps."),
  bytes: ofLog("bytes", "bytes", "Size of the events that the log keeps, and of their ids."),
  nextOffset: ofLog("next_offset", "events", "Events that were ever appended to the log."),
  lag: ofGroup("lag", "events", "Events that the consumer group still has to handle."),
  oldest: ofGroup(
    "oldest_seconds",
    "seconds",
    "Age of the oldest event that it still has to handle.",
  ),
  missed: ofGroup("missed", "events", "Events that the retention removed before it came to them."),
  deadLetters: ofGroup("dead_letters", "events", "Events that it has given up on."),
  workers: ofGroup("workers", "workers", "Its workers that hold a lease."),
} as const;
