import { defineMetric, type MeterRegistry } from "@mosaik/primitives";
import type { JobState } from "./queue/operations/records/job-record.ts";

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
    help: "Runs and attempts of steps on this node that have thrown or timed out.",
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

/** Removes what workers have counted for a queue that was dropped. */
export function removeWorkerMetrics(meter: MeterRegistry, queue: string): void {
  const { failures, waitTime, runTime } = queueMetrics;
  for (const metric of [failures, waitTime, runTime]) meter.remove(metric, queue);
}
