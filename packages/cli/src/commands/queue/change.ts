import { randomBytes } from "node:crypto";
import { AddJobAction, ChangeQueueAction, RestartJobAction, SignalJobAction } from "@mosaik/store";
import type { ActFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { CliError } from "../../errors.ts";
import { withNode } from "../../network/join.ts";
import { confirm } from "../../output/confirm.ts";
import { Printer } from "../../output/printer.ts";
import { openToWrite } from "../data/data-nodes.ts";
import { paced } from "../data/paced.ts";
import { getQueue } from "./show.ts";

/** A change of a queue. Without ids, `retry` means all failed jobs. */
interface QueueEdit {
  readonly change: "retry" | "promote" | "cancel" | "remove" | "pause" | "drain" | "resume";
  readonly ids: readonly string[];
}

/** The maximum number of jobs that one action changes. */
const batchJobs = 256;

const modes = { pause: "paused", drain: "draining", resume: "running" } as const;
/** What each change does to jobs, and which jobs it applies to. */
const jobChanges = {
  retry: { done: "sent back", jobs: "failed or cancelled jobs" },
  promote: { done: "promoted", jobs: "delayed or declined jobs" },
  cancel: { done: "cancelled", jobs: "unfinished jobs" },
  remove: { done: "removed", jobs: "jobs" },
} as const;
const countOf = (count: number): string => `${count} ${count === 1 ? "job" : "jobs"}`;
const listOf = (ids: readonly string[]): string =>
  [...ids.slice(0, 5).map((id) => `'${id}'`), ...(ids.length > 5 ? ["…"] : [])].join(", ");

/** Returns the command that makes a change to jobs. */
export function changeJobs(change: keyof typeof jobChanges) {
  return (environment: Environment, queue: string, ids: readonly string[], options: ActFlags) =>
    changeQueue(environment, queue, { change, ids }, options);
}

/** Returns the command that pauses, drains or resumes a queue. */
export function changeMode(change: keyof typeof modes) {
  return (environment: Environment, queue: string, options: ActFlags) =>
    changeQueue(environment, queue, { change, ids: [] }, options);
}

/** Changes a queue or some of its jobs, and prints the number of changed jobs. */
async function changeQueue(
  environment: Environment,
  queue: string,
  { change, ids }: QueueEdit,
  options: ActFlags,
): Promise<void> {
  const printer = new Printer(environment, options);
  await withNode(environment, options, async (session) => {
    await using dataNode = await openToWrite(environment, options, session);
    const { counts } = await getQueue(session, dataNode, queue);
    const act = (which?: { ids: string[] } | { start: string; limit: number }) => {
      const input = { queue, change, ...which };
      return paced(session.deadline, (signal) =>
        dataNode.act(ChangeQueueAction, input, { signal }),
      );
    };
    if (change === "pause" || change === "drain" || change === "resume") {
      await act();
      const mode = modes[change];
      return printer.one({ queue, mode }, () => [[{ text: `${queue}: ${mode}` }]]);
    }
    if (change === "remove")
      await confirm(environment, options, `remove ${countOf(ids.length)} from '${queue}'?`);
    let count = 0;
    let start: string | undefined = "";
    const leftOut: string[] = [];
    // Dead letters are retried oldest first, and their number is fixed in advance, so a job that
    // fails again at once is not retried twice.
    const wanted = ids.length > 0 ? ids.length : counts.failed;
    for (let at = 0; at < wanted && start !== undefined; at += batchJobs) {
      const outcome = await act(
        ids.length > 0 ? { ids: ids.slice(at, at + batchJobs) } : { start, limit: wanted - at },
      );
      count += outcome.changed;
      leftOut.push(...(outcome.leftOut ?? []));
      if (ids.length === 0) start = outcome.next;
    }
    const { done, jobs } = jobChanges[change];
    const text = `${countOf(count)} ${done}`;
    const undone = `${countOf(leftOut.length)} left out, whose steps were undone or discarded: ${listOf(leftOut)}`;
    printer.one({ queue, count, ...(leftOut.length > 0 && { leftOut }) }, () => [
      [{ text }],
      ...(ids.length === 0 && leftOut.length > 0 ? [[{ text: undone }]] : []),
    ]);
    if (ids.length > 0 && leftOut.length > 0) {
      throw new CliError("REJECTED", undone, {
        hint: `run all steps of such a job again: mosaik queue restart ${queue} JOB`,
      });
    }
    if (ids.length > 0 && count === 0) {
      throw new CliError("NOT_FOUND", `'${queue}' has no ${jobs} with these ids`);
    }
  });
}

/** Starts a failed or cancelled job over, and prints the steps that this has discarded. */
export async function restartFailedJob(
  environment: Environment,
  queue: string,
  id: string,
  options: ActFlags & { readonly fromStep?: string | undefined },
): Promise<void> {
  const { fromStep } = options;
  const input = { queue, id, ...(fromStep !== undefined && { fromStep }) };
  const printer = new Printer(environment, options);
  await withNode(environment, options, async (session) => {
    await using dataNode = await openToWrite(environment, options, session);
    await getQueue(session, dataNode, queue);
    const steps =
      fromStep === undefined ? "all steps" : `the step '${fromStep}' and the later ones`;
    const question = `discard ${steps} of the job '${id}', and run them again with new idempotency keys?`;
    await confirm(environment, options, question);
    const { refusal, count, discarded } = await paced(session.deadline, (signal) =>
      dataNode.act(RestartJobAction, input, { signal }),
    );
    if (refusal !== undefined) {
      throw new CliError(refusal.code, refusal.message, {
        hint: `mosaik queue show ${queue} ${id}`,
      });
    }
    const more = count - discarded.length;
    const lines = [
      `restarted the job '${id}'${count > 0 ? ", and discarded these steps and waits:" : ""}`,
      ...discarded.map((name) => `  ${name}`),
      ...(more > 0 ? [`  and ${more} more; see mosaik queue show ${queue} ${id} --earlier`] : []),
    ];
    printer.one({ queue, id, count, discarded }, () => lines.map((text) => [{ text }]));
  });
}

/** Adds a job, and prints its id. */
export async function addJobToQueue(
  environment: Environment,
  queue: string,
  value: string,
  options: ActFlags & {
    readonly id?: string | undefined;
    readonly key?: string | undefined;
    readonly priority?: number | undefined;
    readonly delay?: number | undefined;
  },
): Promise<void> {
  // The id is chosen here, so that a repeated request cannot add a second job.
  const { id = randomBytes(12).toString("hex"), priority = 0, delay: delayMs = 0 } = options;
  const printer = new Printer(environment, options);
  await withNode(environment, options, async (session) => {
    await using dataNode = await openToWrite(environment, options, session);
    await getQueue(session, dataNode, queue);
    const { key } = options;
    const input = { queue, id, value, priority, delayMs, ...(key !== undefined && { key }) };
    const { isNew } = await paced(session.deadline, (signal) =>
      dataNode.act(AddJobAction, input, { signal }),
    );
    const text = isNew
      ? `added the job '${id}'`
      : `the job '${id}' already exists, and was not changed`;
    printer.one({ queue, id, isNew }, () => [[{ text }]]);
  });
}

/** Sends a signal to a job that has not ended. */
export async function sendSignal(
  environment: Environment,
  queue: string,
  id: string,
  name: string,
  value: string | undefined,
  options: ActFlags,
): Promise<void> {
  const input = { queue, id, signal: name, ...(value !== undefined && { value }) };
  const printer = new Printer(environment, options);
  await withNode(environment, options, async (session) => {
    await using dataNode = await openToWrite(environment, options, session);
    await getQueue(session, dataNode, queue);
    const { isSent } = await paced(session.deadline, (signal) =>
      dataNode.act(SignalJobAction, input, { signal }),
    );
    if (!isSent) {
      throw new CliError("NOT_FOUND", `'${queue}' has no unfinished job '${id}'`, {
        hint: `mosaik queue jobs ${queue} --state sleeping`,
      });
    }
    const text = `sent the signal '${name}' to the job '${id}'`;
    printer.one({ queue, id, signal: name }, () => [[{ text }]]);
  });
}
