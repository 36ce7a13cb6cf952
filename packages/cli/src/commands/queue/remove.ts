import { quoteArguments } from "@mosaik/primitives/internal";
import { jobStates, type NamedQueue, parseGroupName } from "@mosaik/store/internal";
import type { JobState, RemovedJob } from "mosaik";
import type { ActFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { CliError } from "../../errors.ts";
import { withNode } from "../../network/join.ts";
import { confirm } from "../../output/confirm.ts";
import { Printer } from "../../output/printer.ts";
import { checkSelection, countOfJobs, noSuchJobs } from "./change.ts";
import { hidesWaitingEvents, reachQueue, refuseEventsAhead } from "./show.ts";

/** The most jobs that are counted for a confirmation, so that the question comes soon. */
const countedMax = 10_000;
/** The most jobs of a consumer group's key that are printed one by one. */
const printedMax = 10;

type StateCounts = Partial<Record<JobState, number>>;

/** Removes jobs by their ids or their key, and prints what is gone. */
export async function removeJobs(
  environment: Environment,
  name: string,
  ids: readonly string[],
  options: ActFlags & { readonly key?: string | undefined; readonly dryRun?: boolean | undefined },
): Promise<void> {
  const { key, dryRun = false } = options;
  checkSelection("remove", ids, key);
  const printer = new Printer(environment, options);
  await withNode(environment, options, async (session) => {
    // Each of the many reads and writes has a time limit of its own.
    const { signal } = session;
    const queue = await reachQueue(environment, options, session, name, dryRun ? "read" : "act");
    if (
      key !== undefined &&
      (dryRun || !options.yes) &&
      (await hidesWaitingEvents(session, name))
    ) {
      const message = `the space of '${name}' finds the events of a key only from level 3 on`;
      throw new CliError("REJECTED", message, {
        hint: `upgrade all its data nodes, or remove events by their offsets: mosaik queues remove ${quoteArguments(name)} OFFSET`,
      });
    }
    await refuseEventsAhead(session, queue, ids);
    let count: number;
    if (dryRun) {
      const states = await countStates(
        key === undefined ? jobsWithIds(queue, ids, signal) : queue.jobs({ key }, { signal }),
      );
      count = sumOf(states);
      const text = `${countOfJobs(count)} would be removed${formatStates(states)}`;
      printer.one({ queue: name, count, states, dryRun }, () => [[{ text }]]);
    } else {
      if (!options.yes)
        await confirm(environment, options, await questionOf(queue, ids, key, signal));
      const removed = await queue.removeMany(key === undefined ? ids : { key }, { signal });
      const states = await countStates(removed);
      count = removed.length;
      // A job of a queue may have more to report than its state.
      const isSummed =
        key !== undefined && count > printedMax && parseGroupName(name) !== undefined;
      printer.one({ queue: name, count, states, removed }, () => [
        [{ text: `${countOfJobs(count)} removed${isSummed ? formatStates(states) : ""}` }],
        ...(isSummed ? [] : removed).map((job) => [{ text: `  ${describeRemoved(job)}` }]),
      ]);
    }
    if (ids.length > 0 && count === 0)
      throw noSuchJobs(name, ids, { jobs: "jobs", state: "STATE" });
  });
}

async function questionOf(
  queue: NamedQueue,
  ids: readonly string[],
  key: string | undefined,
  signal: AbortSignal,
): Promise<string> {
  if (key === undefined) return `remove ${countOfJobs(ids.length)} in '${queue.name}'?`;
  const states = await countStates(queue.jobs({ key }, { limit: countedMax + 1, signal }));
  const count = sumOf(states);
  const found =
    count > countedMax
      ? `more than ${countOfJobs(countedMax)}, which --dry-run counts`
      : countOfJobs(count) + formatStates(states);
  return `remove all jobs with the key '${key}' in '${queue.name}'? It has ${found}`;
}

async function* jobsWithIds(
  queue: NamedQueue,
  ids: readonly string[],
  signal: AbortSignal,
): AsyncGenerator<{ readonly state: JobState }> {
  for (const id of new Set(ids)) {
    const job = await queue.get(id, { signal });
    if (job !== undefined) yield job;
  }
}

async function countStates(
  jobs: Iterable<{ readonly state: JobState }> | AsyncIterable<{ readonly state: JobState }>,
): Promise<StateCounts> {
  const counts: StateCounts = {};
  for await (const { state } of jobs) counts[state] = (counts[state] ?? 0) + 1;
  return counts;
}

function sumOf(counts: StateCounts): number {
  return Object.values(counts).reduce((sum, count) => sum + count, 0);
}

/** Returns a text such as ` (199 waiting, 1 delayed)`, which is empty if there are no jobs. */
function formatStates(counts: StateCounts): string {
  const parts = jobStates.flatMap((state) => (counts[state] ? [`${counts[state]} ${state}`] : []));
  return parts.length === 0 ? "" : ` (${parts.join(", ")})`;
}

function describeRemoved({ id, state, hadSuccessor, signals, hadStepsToUndo }: RemovedJob): string {
  return [
    `'${id}' was ${state === "failed" ? "a dead letter" : state}`,
    ...(hadSuccessor ? ["its replacement was discarded too"] : []),
    ...(signals > 0 ? [`it had not received ${signals} of its signals`] : []),
    ...(hadStepsToUndo ? ["its steps were not undone"] : []),
  ].join("; ");
}
