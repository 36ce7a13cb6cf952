import { isMosaikError } from "@mosaik/primitives";
import { quoteArguments, quoteForShell } from "@mosaik/primitives/internal";
import { type NamedQueue, parseTypedValue, signalsOf, undoPrefix } from "@mosaik/store/internal";
import { readArgument } from "../../config/input.ts";
import type { ActFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { CliError } from "../../errors.ts";
import { withNode } from "../../network/join.ts";
import { confirm } from "../../output/confirm.ts";
import { notice, Printer } from "../../output/printer.ts";
import { reachQueue, refuseEventsAhead } from "./show.ts";

/** The most discarded steps that a restart prints. */
const discardedMax = 256;

const modes = { pause: "paused", drain: "draining", resume: "running" } as const;
/** What each change does to jobs, which jobs it applies to, and the `--state` that lists them. */
const jobChanges = {
  retry: { done: "sent back", jobs: "failed or cancelled jobs", state: "failed" },
  promote: { done: "promoted", jobs: "delayed or declined jobs", state: "delayed" },
  cancel: { done: "cancelled", jobs: "unfinished jobs", state: "STATE" },
} as const;
/** A number of jobs, as in `2 jobs`. */
export const countOfJobs = (count: number): string => `${count} ${count === 1 ? "job" : "jobs"}`;
const listOf = (ids: readonly string[]): string =>
  [...ids.slice(0, 5).map((id) => `'${id}'`), ...(ids.length > 5 ? ["…"] : [])].join(", ");

/** Returns the command that changes jobs, and prints their number. Without ids, `retry` means all failed jobs. */
export function changeJobs(change: keyof typeof jobChanges) {
  return (
    environment: Environment,
    name: string,
    ids: readonly string[],
    options: ActFlags & { readonly key?: string | undefined },
  ) => {
    const { key } = options;
    checkSelection(change, ids, key);
    return withNode(environment, options, async (session) => {
      const queue = await reachQueue(environment, options, session, name, "act");
      if (change === "cancel") await refuseEventsAhead(session, queue, ids);
      // A shell variable that is not set leaves no id, so a command without ids may be an accident.
      if (ids.length === 0) {
        const selected = describeSelection(change, ids, key);
        await confirm(environment, options, `${change} ${selected} in '${name}'?`);
      }
      // Each of the many writes has a time limit of its own.
      const { count, leftOut = [] } = await applyChange(queue, change, ids, key, session.signal);
      const { done, jobs, state } = jobChanges[change];
      const undone = `${countOfJobs(leftOut.length)} left out, whose steps were undone or discarded: ${listOf(leftOut)}`;
      const facts = { queue: name, count, ...(leftOut.length > 0 && { leftOut }) };
      new Printer(environment, options).one(facts, () => [
        [{ text: `${countOfJobs(count)} ${done}` }],
        ...(ids.length === 0 && leftOut.length > 0 ? [[{ text: undone }]] : []),
      ]);
      if (ids.length > 0 && leftOut.length > 0) {
        throw new CliError("REJECTED", undone, {
          hint: `run all steps of such a job again: mosaik queues restart ${quoteArguments(name, leftOut[0] ?? "JOB")}`,
        });
      }
      if (ids.length > 0 && count === 0) throw noSuchJobs(name, ids, { jobs, state });
    });
  };
}

/** @throws `USAGE` unless jobs are selected in exactly one way. */
export function checkSelection(
  change: string,
  ids: readonly string[],
  key: string | undefined,
): void {
  if (key !== undefined && ids.length > 0)
    throw new CliError("USAGE", "pass the ids of jobs or --key, but not both");
  if (key === undefined && ids.length === 0 && change !== "retry")
    throw new CliError("USAGE", `pass the ids of the jobs to ${change}, or --key`);
}

/** The error for ids of which none names a job to which a change applies. `state` lists the jobs to which it does. */
export function noSuchJobs(
  name: string,
  ids: readonly string[],
  { jobs, state }: { readonly jobs: string; readonly state: string },
): CliError {
  const which = `${ids.length === 1 ? "the id" : "the ids"} ${listOf(ids)}`;
  return new CliError("NOT_FOUND", `'${name}' has no ${jobs} with ${which}`, {
    hint: `mosaik queues jobs --state ${quoteForShell(state)} ${quoteArguments(name)}`,
  });
}

function describeSelection(
  change: keyof typeof jobChanges,
  ids: readonly string[],
  key: string | undefined,
): string {
  if (ids.length > 0) return countOfJobs(ids.length);
  const all = `all ${change === "retry" ? "failed jobs" : jobChanges[change].jobs}`;
  return key === undefined ? all : `${all} with the key '${key}'`;
}

/** Returns the number of changed jobs, and for a retry the ids of those that can only be restarted. */
async function applyChange(
  queue: NamedQueue,
  change: keyof typeof jobChanges,
  ids: readonly string[],
  key: string | undefined,
  signal: AbortSignal,
): Promise<{ readonly count: number; readonly leftOut?: readonly string[] }> {
  const jobs = key === undefined ? ids : { key };
  switch (change) {
    case "cancel":
      return { count: await queue.cancelMany(jobs, { signal }) };
    case "promote": {
      let count = 0;
      for (const id of ids) if (await queue.promote(id, { signal })) count++;
      return { count };
    }
    case "retry": {
      const leftOut: string[] = [];
      if (ids.length > 0) {
        const count = await queue.retryMany(ids, { signal });
        for (const id of count < ids.length ? ids : [])
          if ((await queue.get(id, { signal }))?.mustRestart) leftOut.push(id);
        return { count, leftOut };
      }
      if (key !== undefined) {
        const count = await queue.retryMany({ key, state: "failed" }, { signal });
        for await (const job of queue.jobs({ key, state: "failed" }, { signal }))
          if (job.mustRestart) leftOut.push(job.id);
        return { count, leftOut };
      }
      const { failed } = await queue.counts({ signal });
      const count = await queue.retryMany({ state: "failed" }, { signal });
      // The jobs that were left out are the oldest dead letters now.
      for await (const job of queue.jobs("failed", { limit: Math.max(0, failed - count), signal }))
        if (job.mustRestart) leftOut.push(job.id);
      return { count, leftOut };
    }
  }
}

/** Returns the command that pauses, drains or resumes a queue. */
export function changeMode(change: keyof typeof modes) {
  return (environment: Environment, name: string, options: ActFlags) =>
    withNode(environment, options, async (session) => {
      const queue = await reachQueue(environment, options, session, name, "act");
      await queue[change]({ signal: session.deadline });
      const mode = modes[change];
      const printer = new Printer(environment, options);
      printer.one({ queue: name, mode }, () => [[{ text: `${name}: ${mode}` }]]);
    });
}

/** Starts a failed or cancelled job over, and prints the steps that this has discarded. */
export async function restartFailedJob(
  environment: Environment,
  name: string,
  id: string,
  options: ActFlags & { readonly fromStep?: string | undefined },
): Promise<void> {
  const { fromStep } = options;
  if (fromStep?.startsWith(undoPrefix)) {
    const message = `'${fromStep}' is a compensation, and a job cannot restart from one`;
    const job = quoteArguments(name, id);
    throw new CliError("REJECTED", message, {
      hint: `if it has failed, run mosaik queues retry ${job}; to run all steps again, run mosaik queues restart ${job}`,
    });
  }
  const printer = new Printer(environment, options);
  await withNode(environment, options, async (session) => {
    const queue = await reachQueue(environment, options, session, name, "act");
    const steps =
      fromStep === undefined ? "all steps" : `the step '${fromStep}' and the later ones`;
    const question = `discard ${steps} of the job '${id}', and run them again with new idempotency keys?`;
    await confirm(environment, options, question);
    const restarted = await queue
      .restart(id, { fromStep, signal: session.signal })
      .catch((error: unknown) => {
        throw refusalOf(error, name, id, fromStep) ?? error;
      });
    if (restarted === undefined) {
      throw new CliError("NOT_FOUND", `'${name}' has no failed or cancelled job '${id}'`, {
        hint: `mosaik queues jobs --state failed ${quoteArguments(name)}`,
      });
    }
    const count = restarted.discarded.length;
    const discarded = restarted.discarded.slice(0, discardedMax);
    const more = count - discarded.length;
    const lines = [
      `restarted the job '${id}'${count > 0 ? ", and discarded these steps and waits:" : ""}`,
      ...discarded.map((step) => `  ${step}`),
      ...(more > 0
        ? [`  and ${more} more; see mosaik queues show --earlier ${quoteArguments(name, id)}`]
        : []),
    ];
    printer.one({ queue: name, id, count, discarded }, () => lines.map((text) => [{ text }]));
  });
}

/** Rewords the refusal of a restart, whose own message names methods and options that the command does not have. */
function refusalOf(
  error: unknown,
  queue: string,
  id: string,
  step: string | undefined,
): CliError | undefined {
  const job = quoteArguments(queue, id);
  const { data } = isMosaikError(error) ? error : {};
  if (data?.["field"] === "fromStep")
    return new CliError("NOT_FOUND", `the job has no step or wait "${step}"`, {
      hint: `mosaik queues show ${job}`,
    });
  const reject = (message: string, hint: string) => new CliError("REJECTED", message, { hint });
  if (data?.["reason"] === "undone")
    return reject(
      "the steps of the job were undone, so restart it from the beginning",
      `mosaik queues restart ${job}`,
    );
  if (data?.["reason"] === "compensating")
    return reject(
      "a compensation has failed, so retry the job before you restart it",
      `mosaik queues retry ${job}`,
    );
  return undefined;
}

/** Adds a job, and prints its id. */
export async function addJobToQueue(
  environment: Environment,
  name: string,
  text: string | undefined,
  options: ActFlags & {
    readonly id?: string | undefined;
    readonly key?: string | undefined;
    readonly priority?: number | undefined;
    readonly delay?: number | undefined;
  },
): Promise<void> {
  const value =
    text === undefined ? undefined : parseTypedValue(await readArgument(environment, text));
  const printer = new Printer(environment, options);
  await withNode(environment, options, async (session) => {
    const queue = await reachQueue(environment, options, session, name, "act");
    const { key, priority, delay: delayMs } = options;
    const job = { id: options.id, key, priority, delayMs, signal: session.deadline };
    const { id, isNew } = await queue.add(value, job);
    const outcome = isNew
      ? `added the job '${id}'`
      : `the job '${id}' already exists, and was not changed`;
    printer.one({ queue: name, id, isNew }, () => [[{ text: outcome }]]);
  });
}

/** Sends a signal to a job that has not ended. It warns if the job has never waited for it, since the name may be mistyped. */
export async function sendSignal(
  environment: Environment,
  name: string,
  id: string,
  signal: string,
  text: string | undefined,
  options: ActFlags & { readonly id?: string | undefined },
): Promise<void> {
  const value =
    text === undefined ? undefined : parseTypedValue(await readArgument(environment, text));
  const printer = new Printer(environment, options);
  await withNode(environment, options, async (session) => {
    const queue = await reachQueue(environment, options, session, name, "act");
    // They are read first, so that the command cannot fail once the signal is sent.
    const awaited = await awaitedSignals(queue, id, session.deadline);
    const isSent = await queue
      .signal(id, signal, value, { id: options.id, signal: session.deadline })
      .catch((error: unknown) => {
        if (isMosaikError(error, "NOT_FOUND")) return false;
        throw error;
      });
    if (!isSent) {
      throw new CliError("NOT_FOUND", `'${name}' has no unfinished job '${id}'`, {
        hint: `mosaik queues jobs --state sleeping ${quoteArguments(name)}`,
      });
    }
    const outcome = `sent the signal '${signal}' to the job '${id}'`;
    printer.one({ queue: name, id, signal }, () => [[{ text: outcome }]]);
    if (awaited.includes(signal)) return;
    const others = awaited.length > 0 ? `only for ${listOf(awaited)}` : "or for any other";
    const warning = `warning: the job has never waited for the signal '${signal}', ${others}; it keeps the signal in case it does`;
    notice(environment, options, warning);
  });
}

/** The names of the signals that a job waits for or has waited for, also before a restart. The latest come first. */
async function awaitedSignals(
  queue: NamedQueue,
  id: string,
  signal: AbortSignal,
): Promise<string[]> {
  const timelines = await Promise.all(
    [true, false].map((earlier) => queue.steps(id, { earlier, signal })),
  );
  const waits = signalsOf(timelines.flat().reverse()).filter(
    ({ state }) => state !== "kept" && state !== "dropped",
  );
  return [...new Set(waits.map(({ name }) => name))];
}
