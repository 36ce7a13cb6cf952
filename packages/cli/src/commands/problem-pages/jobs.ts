import type { ProblemPages } from "./page.ts";

/** The problems of functions, jobs and the outbox. */
export const jobPages: ProblemPages = {
  "function.no-handler": {
    text: [
      "Start a node that serves it, with the name and version that the evidence gives. At least three calls of one caller have failed for want of a handler, over ten seconds or more. The problem ends when a handler appears, or five minutes after the last failure.",
    ],
  },
  "handler.failing": {
    text: [
      "The handler of that function, queue or consumer group has failed for 30 seconds without a success, on at least 5 calls or 16 jobs, steps, events or items. Read the errors in the node's log, and fix what the handler depends on. If the calls of a function time out while they wait for a pool, set `maxConcurrent`.",
      "For `lead()` of a group, three throws are enough, and the leader also hands over. Catch the errors that every member would get, and give requests a timeout. Three throws are also enough for the function of an election. If every candidate reports it, look for an input that no node can get past.",
      "The problem ends with a success, or five minutes after the last failure. The node stays ready.",
    ],
  },
  "overload.lasting": {
    text: [
      "A function or group has refused requests for lack of capacity in every ten seconds of a minute. Add handlers, make the work cheaper, or let the callers send less. More members do not make a group faster. The problem ends after ten seconds without a refusal.",
    ],
    see: ["Functions"],
  },
  "queue.no-worker": {
    text: ["A job has waited for five minutes. Start a worker, or pause the queue."],
  },
  "queue.idle": {
    text: [
      "It has a backlog and idle workers, but nothing has started for five minutes. Read the logs of the workers, and check the quotas of the space and of their tickets.",
    ],
  },
  "queue.failing": {
    text: [
      "Its jobs or their steps have failed or been interrupted for five minutes, and no job has completed. Fix the cause before their attempts run out. If the queue has no workers, the warning ends five minutes after the last failure.",
    ],
  },
  "queue.stuck-handlers": {
    text: [
      "Handlers have ignored their aborted signal for their `leaseMs`. They keep their slots, but no longer their keys. Restart those workers, and pass `run.signal` to what the handler waits for.",
    ],
  },
  "queue.declined": {
    text: [
      "A job has been declined for a minute. Read the reasons with `mosaik queues jobs QUEUE --state declined`, then roll back or deploy a release that can run the jobs. Otherwise they become dead letters after seven days.",
      "After a rollback, a workflow waits if it has run or asked for a step that the old release lacks. Redeploy the newer release. Adding that name to `steps` skips a new step, **but repeats a renamed one**.",
    ],
  },
  "queue.dead-letters": {
    text: [
      "Read their errors with `mosaik queues jobs QUEUE`, then retry or remove them. Otherwise they are removed after 30 days (`retainFailed`).",
    ],
  },
  "worker.stalled": {
    text: [
      "A handler without a `timeoutMs` has run for five minutes without a step or `run.progress()`, and other work waits for it. The worker's log names the job. Restart the worker, which runs the handler again, and set `timeoutMs` to the time that the handler may take.",
      "A workflow is reported even if nothing waits for it, once it has spent five minutes outside its steps and waits. Look for a limiter around a wait: a job that sleeps never returns its permit. Put limiters only around steps.",
    ],
  },
  "worker.full": {
    text: [
      "The worker keeps a handler in memory if it holds a lock while one of its steps waits for a retry, and it has reached its limit of 1,000 such handlers. Fix what those steps call, or start more workers.",
    ],
  },
  "worker.stopped": {
    text: [
      "The process got SIGTERM, but another listener took that signal and has not closed the node. Three jobs in a row then threw, so the worker takes no more. Those jobs have lost no attempt. Playwright does this: it closes its browser, and leaves the process running.",
      "Restart the process. Then pass `closeOnSignals: true`, or await `node.close()` in a listener of your own. With `handleSIGTERM: false`, Playwright keeps its browser open for the running jobs.",
    ],
  },
  "thread.failed": {
    text: ["The worker's thread cannot load the handler. Read the error in the log of the node."],
  },
  "schedule.failing": {
    text: [
      "The function of `node.schedule` has thrown in every run for five minutes or more. Read its node's log.",
    ],
  },
  "schedule.stalled": {
    text: ["Its next run is five minutes overdue. Restart the node, or choose a longer interval."],
  },
  "outbox.stalled": {
    text: ["Its log says why. The rows stay in the table."],
    see: ["PostgreSQL"],
  },
  "outbox.refused": {
    text: [
      "The table belongs to another network, or to other data under the same name, so the relay leaves its rows alone. Give each application its own table, or restore a backup of the store to which the table belongs. To give the table and its rows to this network, run `mosaik outbox bind --table TABLE`.",
    ],
    see: ["PostgreSQL"],
  },
  "outbox.copied": {
    text: [
      "The database is a copy, so its waiting rows may already have been delivered from the original. To use the copy, run `mosaik outbox bind --table TABLE --waiting-rows ACTION`, where the action is `run` or `discard`. The rows stay in the table until then.",
    ],
    see: ["PostgreSQL"],
  },
  "outbox.unattended": {
    text: ["Call `outbox.relay(pool)` in at least one process."],
  },
  "outbox.held": {
    text: ["Read the column `error` of the table."],
  },
};
