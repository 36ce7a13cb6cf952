import { defineMetric } from "@mosaik/primitives";
import type { JobState } from "../kinds/queue/layout.ts";

const gauge = (name: string, unit: string, help: string) =>
  defineMetric(`mosaik_keyspace_${name}`, { kind: "gauge", unit, help });

/** The metrics of a data node. Those of its group, such as the time of a commit, are among `groupsMetrics`. */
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
} as const;

const jobs = (state: JobState, help: string) =>
  defineMetric(`mosaik_queue_jobs_${state}`, { kind: "gauge", unit: "jobs", label: "queue", help });

/** The number of jobs by state and queue. Every data node reports the same numbers. */
export const queueMetrics = {
  waiting: jobs("waiting", "Jobs that wait for a worker."),
  delayed: jobs("delayed", "Jobs that wait for their start time, or for their next attempt."),
  running: jobs("running", "Jobs that a worker is running."),
  completed: jobs("completed", "Completed jobs that the queue still keeps."),
  failed: jobs("failed", "Dead letters: jobs whose attempts have all failed."),
} as const;
