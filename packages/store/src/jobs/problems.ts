// The problems that workers report. `mosaik explain` needs an explanation of each.
import { defineProblem } from "@mosaik/transport";
import { companionSeparator } from "../engine/spaces/names.ts";

/** Names a queue or a consumer group in a title, without the article. */
export function describeQueue(queue: string): string {
  const [log, group] = queue.split(companionSeparator);
  return group === undefined ? `queue ${queue}` : `consumer group ${group} of ${log}`;
}

export const WorkerStalled = defineProblem<{ queue: string }>("worker.stalled", {
  severity: "warning",
  title: ({ queue }) => `The ${describeQueue(queue)} waits for a handler that makes no progress`,
  remedy:
    "find the id in the worker's log, and look for a limiter around a wait; restarting the worker runs the handler again",
  queue: ({ queue }) => queue,
});

export const WorkerFull = defineProblem<{ queue: string }>("worker.full", {
  severity: "warning",
  title: ({ queue }) => `The ${describeQueue(queue)} has a worker that takes no jobs`,
  remedy: "fix what its steps call under their locks, or start more workers",
  queue: ({ queue }) => queue,
});

export const WorkerStopped = defineProblem<{ queue: string }>("worker.stopped", {
  severity: "warning",
  title: ({ queue }) => `The ${describeQueue(queue)} has a worker that stopped after SIGTERM`,
  remedy: "restart its process, and pass closeOnSignals: true so that SIGTERM ends it",
  queue: ({ queue }) => queue,
});

export const ThreadFailed = defineProblem<{ queue: string }>("thread.failed", {
  severity: "warning",
  title: ({ queue }) => `The ${describeQueue(queue)} has a worker that takes no jobs`,
  remedy: "read the error in the log of the node",
  queue: ({ queue }) => queue,
  logLevel: "error", // Other workers may keep the queue going, but this worker's module is broken.
});
