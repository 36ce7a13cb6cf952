import { defineMetric } from "@mosaik/primitives";

const gauge = (name: string, unit: string, help: string) =>
  defineMetric(name, { kind: "gauge", unit, help, label: "group" });
const counter = (name: string, unit: string, help: string) =>
  defineMetric(name, { kind: "counter", unit, help, label: "group" });

/** Metrics of groups. */
export const groupsMetrics = {
  members: gauge("mosaik_group_members", "members", "Members of the group."),
  voters: gauge("mosaik_group_voters", "members", "Members that vote."),
  bonds: gauge("mosaik_group_bonds", "members", "Authenticated links to other members."),
  offline: gauge(
    "mosaik_group_offline",
    "members",
    "1 while the group has no leader, or this member is not in it or has not caught up.",
  ),
  failureMargin: gauge(
    "mosaik_group_failure_margin",
    "members",
    "Voters that may fail before the group cannot write, as the member sees it. Negative: no quorum.",
  ),
  halted: gauge("mosaik_group_halted", "members", "1 after this member stopped by an error."),
  conflicts: gauge(
    "mosaik_group_conflicts",
    "instances",
    "Other instances of the group in sight. Their writes never reach this one (split brain).",
  ),
  term: gauge("mosaik_group_term", "terms", "Current term."),
  leads: gauge("mosaik_group_leads", "leaders", "1 at the leader, 0 elsewhere."),
  committed: gauge("mosaik_group_committed", "positions", "Last position known to be committed."),
  lag: gauge("mosaik_group_lag", "positions", "Committed positions that are not applied yet."),
  elections: counter(
    "mosaik_group_elections_total",
    "elections",
    "Elections in which this member was a candidate.",
  ),
  leaderChanges: counter(
    "mosaik_group_leader_changes_total",
    "changes",
    "Changes of the leader, including its loss.",
  ),
  refused: counter(
    "mosaik_group_refused_total",
    "calls",
    "Calls of execute or feed that failed with OVERLOADED. They were not applied.",
  ),
  commandTime: defineMetric("mosaik_group_command_seconds", {
    kind: "histogram",
    help: "Time from a call of execute to its result.",
    unit: "seconds",
    label: "group",
    buckets: [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5],
  }),
  logWriteTime: defineMetric("mosaik_group_log_write_seconds", {
    kind: "histogram",
    help: "Time to write to the log of the group, including the sync of a log on disk.",
    unit: "seconds",
    label: "group",
    buckets: [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10],
  }),
  storageErrors: defineMetric("mosaik_group_storage_errors_total", {
    kind: "counter",
    help: "Failures of the storage of groups, by kind, such as corrupt (damaged files), full or io.",
    unit: "errors",
    label: "failure",
  }),
  alarms: counter("mosaik_group_alarms_total", "alarms", "Protocol violations and other alarms."),
} as const;
