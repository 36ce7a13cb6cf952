import { defineMetric } from "@mosaik/primitives";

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
  collections: gauge("collections", "collections", "Collections and queues in the space."),
  entries: gauge("entries", "entries", "Stored entries, including indexes, locks and schedules."),
  bytes: gauge("bytes", "bytes", "Size of all keys and values in the space."),
  quota: gauge("quota_bytes", "bytes", "The quota of the space."),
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

const ofLog = (name: string, unit: string, help: string) =>
  defineMetric(`mosaik_log_${name}`, { kind: "gauge", unit, label: "log", help });

const ofGroup = (name: string, unit: string, help: string) =>
  defineMetric(`mosaik_log_group_${name}`, { kind: "gauge", unit, label: "group", help });

/**
 * The metrics of event logs, and of their consumer groups, whose label is `LOG#GROUP`. Every data node reports the same
 * values. The workers of a group count their runs in `queueMetrics`, under that same name.
 */
export const logMetrics = {
  events: ofLog("events", "events", "Events that the log keeps."),
  bytes: ofLog("bytes", "bytes", "Size of the events that the log keeps, and of their ids."),
  nextOffset: ofLog("next_offset", "events", "Events that were ever appended to the log."),
  missingItems: ofLog("missing_items", "items", "Items of recorded streams that the log lacks."),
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
