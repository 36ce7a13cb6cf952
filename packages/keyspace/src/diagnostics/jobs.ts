import type { Infer } from "@mosaik/primitives";
import { decodeKey, encodeKey } from "../encoding/key-format.ts";
import { decodeJob, idInIndex, indexPrefixes } from "../kinds/queue/layout.ts";
import { readJobPage, removeJobs, retryJobs, setQueueMode } from "../kinds/queue/operations.ts";
import { type Call, call } from "../operation.ts";
import type { KeyspaceMachine } from "../state/machine.ts";
import { prefixRange, take } from "../table.ts";
import { findCollection } from "./collections.ts";
import { browseLimits } from "./limits.ts";
import type { ChangeQueueAction, JobReport, JobsSection } from "./sections.ts";
import { valueText } from "./values.ts";

/** A job has a shortened value and an error of up to 4,096 characters each, so this many always fit into a message. */
const jobsPerPage = 32;

/** A page of the jobs of a queue. A queue that does not exist has no jobs. */
export function describeJobs(
  machine: KeyspaceMachine,
  { queue: name, state, start, limit = jobsPerPage }: Infer<typeof JobsSection.query>,
): Infer<typeof JobsSection.value> {
  const queue = findCollection(machine, name);
  if (queue?.kind !== "queue") return { jobs: [] };
  const { store, head } = machine;
  const context = { now: head.now, collections: () => store.list(), has: store.has.bind(store) };
  const request = { state, start, limit: Math.min(limit, jobsPerPage) };
  const page = readJobPage.run(machine.view(queue), request, context, queue);
  const jobs = page.jobs.map(({ id, record, value }): JobReport => {
    const { priority, attempt, failures, losses, atMs, error } = decodeJob(record);
    const facts = { state, priority, attempt, failures, losses, atMs, error };
    return { id: String(decodeKey(id)), ...facts, ...valueText(queue, value) };
  });
  return { jobs, ...(page.next !== undefined && { next: page.next }) };
}

const modes = { pause: "paused", drain: "draining", resume: "running" } as const;

/** The call that carries out a change of a queue. @throws `RangeError` if there is no such queue. */
export function queueCall(
  machine: KeyspaceMachine,
  { queue: name, change, ids }: Infer<typeof ChangeQueueAction.input>,
): Call {
  const queue = findCollection(machine, name);
  if (queue?.kind !== "queue") throw new RangeError(`there is no job queue "${name}"`);
  if (change !== "retry" && change !== "remove") return call(queue, setQueueMode, modes[change]);
  const keys = ids?.map((id) => encodeKey(id));
  if (change === "remove") {
    if (keys === undefined) throw new RangeError("the ids of the jobs to remove are missing");
    return call(queue, removeJobs, keys);
  }
  const failed = () =>
    take(machine.view(queue), prefixRange(indexPrefixes.failed), browseLimits.rows);
  return call(queue, retryJobs, keys ?? failed().map(([key]) => idInIndex(key)));
}
