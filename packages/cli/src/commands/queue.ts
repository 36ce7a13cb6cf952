import { createCommand, InvalidArgumentError, Option } from "@commander-js/extra-typings";
import { acting, inspecting, listing, parseCount, parseDuration } from "../config/options.ts";
import type { Environment } from "../environment.ts";

/** The `queue` command. */
export function queueCommand(environment: Environment) {
  return createCommand("queue")
    .description("inspect job queues and workflows, and add, signal, cancel or retry jobs")
    .addCommand(ls(environment))
    .addCommand(jobs(environment))
    .addCommand(show(environment))
    .addCommand(add(environment))
    .addCommand(signal(environment))
    .addCommand(retry(environment))
    .addCommand(change(environment, "promote", "make delayed jobs ready to run now"))
    .addCommand(
      change(environment, "cancel", "cancel jobs but keep their records; running jobs are aborted"),
    )
    .addCommand(change(environment, "remove", "remove jobs from a queue; running jobs are aborted"))
    .addCommand(
      mode(environment, "pause", "pause a queue: no new jobs start, and running jobs continue"),
    )
    .addCommand(
      mode(environment, "drain", "drain a queue: new jobs are refused, and queued jobs still run"),
    )
    .addCommand(mode(environment, "resume", "resume a paused or draining queue"));
}

const nameText = "name of the queue";

function ls(environment: Environment) {
  return listing(createCommand("ls"))
    .description("list the queues with their workers and the number of jobs by state")
    .action(async (options) => {
      const { listQueues } = await import("../queues/show.ts");
      await listQueues(environment, options);
    });
}

function jobs(environment: Environment) {
  return inspecting(createCommand("jobs"))
    .description("list a queue's jobs in one state; by default, the failed jobs and their errors")
    .argument("<name>", nameText)
    .addOption(
      new Option("--state <state>", "state of the jobs (default: failed)").choices([
        "waiting",
        "delayed",
        "running",
        "sleeping",
        "completed",
        "failed",
        "cancelled",
      ] as const),
    )
    .option("--limit <number>", "maximum number of jobs to print (default: 64)", parseCount)
    .action(async (name, options) => {
      const { listJobs } = await import("../queues/show.ts");
      await listJobs(environment, name, options);
    });
}

function show(environment: Environment) {
  return inspecting(createCommand("show"))
    .description("show a job with the timeline of its steps, waits and children")
    .argument("<name>", nameText)
    .argument("<job>", "id of the job")
    .action(async (name, id, options) => {
      const { showJob } = await import("../queues/timeline.ts");
      await showJob(environment, name, id, options);
    });
}

function signal(environment: Environment) {
  return acting(createCommand("signal"))
    .description("send a signal to a workflow; only its worker checks the value against the schema")
    .argument("<name>", nameText)
    .argument("<job>", "id of the job")
    .argument("<signal>", "name of the signal")
    .argument("[value]", "value of the signal as JSON")
    .action(async (queue, id, signal, value, options) => {
      const { sendSignal } = await import("../queues/change.ts");
      await sendSignal(
        environment,
        { queue, id, signal, ...(value !== undefined && { value }) },
        options,
      );
    });
}

function add(environment: Environment) {
  return acting(createCommand("add"))
    .description("add a job to a queue; only its worker checks the value against the schema")
    .argument("<name>", nameText)
    .argument("<value>", "value of the job as JSON")
    .option("--id <id>", "job id, used for deduplication (default: a new id)")
    .option("--key <key>", "jobs with the same key run in order, and keys take turns")
    .option(
      "--priority <number>",
      "jobs with a higher priority start first (default: 0)",
      parsePriority,
    )
    .option("--delay <duration>", "delay the job by this long, such as 30s", parseDuration)
    .action(async (name, value, options) => {
      const { addJobToQueue } = await import("../queues/change.ts");
      await addJobToQueue(environment, name, value, options);
    });
}

function parsePriority(text: string): number {
  if (/^-?\d{1,15}$/.test(text)) return Number(text);
  throw new InvalidArgumentError("expected an integer");
}

function retry(environment: Environment) {
  return acting(createCommand("retry"))
    .description("retry failed or cancelled jobs with a fresh set of attempts")
    .argument("<name>", nameText)
    .argument("[jobs...]", "ids of the jobs (default: all failed jobs)")
    .action(async (name, ids, options) => {
      const { changeQueue } = await import("../queues/change.ts");
      await changeQueue(environment, name, { change: "retry", ids }, options);
    });
}

function change(
  environment: Environment,
  kind: "promote" | "cancel" | "remove",
  description: string,
) {
  return acting(createCommand(kind))
    .description(description)
    .argument("<name>", nameText)
    .argument("<jobs...>", "ids of the jobs")
    .action(async (name, ids, options) => {
      const { changeQueue } = await import("../queues/change.ts");
      await changeQueue(environment, name, { change: kind, ids }, options);
    });
}

function mode(environment: Environment, kind: "pause" | "drain" | "resume", description: string) {
  return acting(createCommand(kind))
    .description(description)
    .argument("<name>", nameText)
    .action(async (name, options) => {
      const { changeQueue } = await import("../queues/change.ts");
      await changeQueue(environment, name, { change: kind, ids: [] }, options);
    });
}
