import { createCommand, Option } from "@commander-js/extra-typings";
import { acting, inspecting, listing, parseCount } from "../config/options.ts";
import type { Environment } from "../environment.ts";

/** The `queue` command. */
export function queueCommand(environment: Environment) {
  return createCommand("queue")
    .description("inspect job queues, and send failed jobs back")
    .addCommand(ls(environment))
    .addCommand(jobs(environment))
    .addCommand(retry(environment))
    .addCommand(remove(environment))
    .addCommand(mode(environment, "pause", "start no more jobs; running ones continue"))
    .addCommand(mode(environment, "drain", "accept no more jobs; those in the queue still run"))
    .addCommand(mode(environment, "resume", "accept and start jobs again"));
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
    .description("list the failed jobs of a queue with their errors, or those in another state")
    .argument("<name>", nameText)
    .addOption(
      new Option("--state <state>", "state of the jobs (default: failed)").choices([
        "waiting",
        "delayed",
        "running",
        "completed",
        "failed",
      ] as const),
    )
    .option("--limit <number>", "largest number of jobs to print (default: 64)", parseCount)
    .action(async (name, options) => {
      const { listJobs } = await import("../queues/show.ts");
      await listJobs(environment, name, options);
    });
}

function retry(environment: Environment) {
  return acting(createCommand("retry"))
    .description("send failed jobs back to their queue, with all their attempts")
    .argument("<name>", nameText)
    .argument("[jobs...]", "ids of the jobs; without any, all failed ones")
    .action(async (name, ids, options) => {
      const { changeQueue } = await import("../queues/change.ts");
      await changeQueue(environment, name, { change: "retry", ids }, options);
    });
}

function remove(environment: Environment) {
  return acting(createCommand("remove"))
    .description("remove jobs from a queue; running ones are aborted")
    .argument("<name>", nameText)
    .argument("<jobs...>", "ids of the jobs")
    .action(async (name, ids, options) => {
      const { changeQueue } = await import("../queues/change.ts");
      await changeQueue(environment, name, { change: "remove", ids }, options);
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
