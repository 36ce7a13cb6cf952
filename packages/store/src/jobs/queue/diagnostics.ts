import { type Infer, superjsonCodec } from "@mosaik/primitives";
import { findCollection } from "../../diagnostics/collections.ts";
import { browseLimits } from "../../diagnostics/limits.ts";
import type {
  AddJobAction,
  ChangeQueueAction,
  JobReport,
  JobsSection,
  SignalJobAction,
} from "../../diagnostics/sections.ts";
import { valueBytes, valueText } from "../../diagnostics/values.ts";
import { decodeKey, encodeKey, encodeKeyPrefix } from "../../encoding/key-format.ts";
import type { KeyspaceMachine } from "../../engine/machine.ts";
import { type Call, type CollectionRef, call } from "../../engine/operation.ts";
import { prefixRange, type ReadonlyTable, take } from "../../engine/table.ts";
import { isCompensating } from "../workflow/operations/compensation.ts";
import { readParent } from "../workflow/operations/family-layout.ts";
import { signalJob } from "../workflow/operations/step-operations.ts";
import { addJobs } from "./operations/adding.ts";
import { readErrors } from "./operations/job-errors.ts";
import { idInIndex, indexPrefixes, readIndex } from "./operations/job-index.ts";
import {
  cancelJobs,
  promoteJobs,
  removeJobs,
  retryJobs,
  setQueueMode,
} from "./operations/managing.ts";
import { isOutputKey, noValue, queueKeys } from "./operations/queue-keys.ts";
import { type JobPage, readJob, readJobPage, type StoredJob } from "./operations/reading.ts";

/** A job has a shortened value and an error of up to 4,096 characters each, so this many always fit into a message. */
const jobsPerPage = 32;

/** A page of the jobs of a queue. A queue that does not exist has no jobs. */
export function describeJobs(
  machine: KeyspaceMachine,
  query: Infer<typeof JobsSection.query>,
): Infer<typeof JobsSection.value> {
  const { state = "failed", id, prefix, start } = query;
  const queue = findCollection(machine, query.queue);
  if (queue?.kind !== "queue") return { jobs: [] };
  const table = machine.view(queue);
  if (id !== undefined) {
    const job = readJob(table, encodeKey(id));
    return { jobs: job === undefined ? [] : [detailOf(queue, table, job)] };
  }
  const { store, head } = machine;
  const context = {
    now: head.now,
    epoch: head.epoch,
    peer: "",
    collections: store.catalog.list.bind(store.catalog),
    has: store.has.bind(store),
  };
  const limit = Math.min(query.limit ?? jobsPerPage, jobsPerPage);
  const page =
    prefix === undefined
      ? readJobPage.run(table, { state, start, limit }, context, queue)
      : searchJobs(table, prefix, start ?? "", limit);
  const jobs = page.jobs.map((job) => reportOf(queue, job));
  return { jobs, ...(page.next !== undefined && { next: page.next }) };
}

function searchJobs(table: ReadonlyTable, prefix: string, start: string, limit: number): JobPage {
  const first = encodeKeyPrefix(prefix);
  const range = {
    ...prefixRange(queueKeys.job + first),
    start: queueKeys.job + (start > first ? start : first),
  };
  // Each record may be followed by a large output.
  const ids = take(table, range, 2 * (limit + 1))
    .filter(([key]) => !isOutputKey(key))
    .slice(0, limit + 1)
    .map(([key]) => key.slice(queueKeys.job.length));
  const jobs = ids.slice(0, limit).flatMap((id) => readJob(table, id) ?? []);
  const next = ids[limit];
  return { jobs, ...(next !== undefined && { next }) };
}

function reportOf(queue: CollectionRef, { id, record: job, value }: StoredJob): JobReport {
  const { state, priority, attempt, failures, losses, atMs, error, key } = job;
  const endingAs = isCompensating(job) ? job.flow?.ending : undefined;
  const facts = { state, priority, attempt, failures, losses, atMs, error };
  return {
    id: String(decodeKey(id)),
    ...(key !== null && { key: String(decodeKey(key)) }),
    ...facts,
    ...(endingAs && { endingAs }),
    ...valueText(queue, value),
  };
}

function detailOf(queue: CollectionRef, table: ReadonlyTable, stored: StoredJob): JobReport {
  const job = stored.record;
  // Progress is encoded with superjson, whatever the codec of the queue is.
  const codec = job.state === "completed" ? queue.codec : superjsonCodec.id;
  const output = job.output === null ? undefined : valueText({ ...queue, codec }, job.output).value;
  const parent = readParent(table, job);
  return {
    ...reportOf(queue, stored),
    ...(parent && { parent: { queue: parent.queue.name, id: String(decodeKey(parent.id)) } }),
    errors: readErrors(table, job),
    ...(output !== undefined && { output }),
  };
}

const modes = { pause: "paused", drain: "draining", resume: "running" } as const;
const jobChanges = {
  retry: retryJobs,
  promote: promoteJobs,
  cancel: cancelJobs,
  remove: removeJobs,
} as const;

/** The call that carries out a change of a queue. @throws `RangeError` if there is no such queue. */
export function queueCall(
  machine: KeyspaceMachine,
  { queue: name, change, ids, limit = browseLimits.rows }: Infer<typeof ChangeQueueAction.input>,
): Call {
  const queue = getQueue(machine, name);
  if (change === "pause" || change === "drain" || change === "resume")
    return call(queue, setQueueMode, modes[change]);
  if (ids !== undefined)
    return call(queue, jobChanges[change], { ids: ids.map((id) => encodeKey(id)) });
  if (change !== "retry") throw new RangeError(`the ids of the jobs to ${change} are missing`);
  const range = prefixRange(indexPrefixes.failed);
  const failed = readIndex(machine.view(queue), range, Math.min(limit, browseLimits.rows));
  return call(queue, retryJobs, { ids: failed.map(idInIndex) });
}

/** The call that adds a job. @throws `RangeError` if there is no such queue, or the value cannot be encoded. */
export function addJobCall(
  machine: KeyspaceMachine,
  { queue: name, id, key, value, priority, delayMs }: Infer<typeof AddJobAction.input>,
): Call {
  const queue = getQueue(machine, name);
  return call(queue, addJobs, [
    {
      id: encodeKey(id),
      key: key === undefined ? undefined : encodeKey(key),
      value: valueBytes(queue, value),
      priority,
      delayMs,
    },
  ]);
}

/** The call that signals a job. @throws `RangeError` if there is no such queue, or the value cannot be encoded. */
export function signalCall(
  machine: KeyspaceMachine,
  { queue: name, id, signal, value }: Infer<typeof SignalJobAction.input>,
): Call {
  const queue = getQueue(machine, name);
  // Signals are encoded with superjson, whatever the codec of the queue is.
  const bytes =
    value === undefined ? noValue : valueBytes({ ...queue, codec: superjsonCodec.id }, value);
  return call(queue, signalJob, { id: encodeKey(id), signal, value: bytes, isValidated: false });
}

function getQueue(machine: KeyspaceMachine, name: string): CollectionRef {
  const queue = findCollection(machine, name);
  if (queue?.kind !== "queue") throw new RangeError(`there is no job queue "${name}"`);
  return queue;
}
