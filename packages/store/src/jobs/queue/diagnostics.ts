import { type Infer, isMosaikError, superjsonCodec } from "@mosaik/primitives";
import { findCollection } from "../../diagnostics/collections.ts";
import { browseLimits } from "../../diagnostics/limits.ts";
import type {
  AddJobAction,
  ChangeQueueAction,
  JobReport,
  JobsSection,
  RestartJobAction,
  SignalJobAction,
} from "../../diagnostics/sections.ts";
import { valueBytes, valueText } from "../../diagnostics/values.ts";
import { decodeKey, encodeKey, encodeKeyPrefix } from "../../encoding/key-format.ts";
import type { KeyspaceMachine } from "../../engine/machine.ts";
import { type Call, type CollectionRef, call } from "../../engine/operation.ts";
import { type Key, prefixRange, type ReadonlyTable } from "../../engine/table.ts";
import { duplicateWindowMsDefault } from "../config.ts";
import { isCompensating, mustRestart } from "../workflow/operations/compensation.ts";
import { readParent } from "../workflow/operations/family-layout.ts";
import { type RestartPage, restartJob } from "../workflow/operations/restarting.ts";
import { signalJob } from "../workflow/operations/step-operations.ts";
import { addJobs } from "./operations/adding.ts";
import { readAttempts } from "./operations/attempts.ts";
import { idInIndex, indexPrefixes, readIndex } from "./operations/job-index.ts";
import { readJobPage } from "./operations/listing.ts";
import {
  cancelJobs,
  promoteJobs,
  removeJobs,
  retryJobs,
  setQueueMode,
} from "./operations/managing.ts";
import { noValue } from "./operations/queue-keys.ts";
import { readJob, type StoredJob } from "./operations/reading.ts";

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
    table: (ref: CollectionRef) => machine.view(ref),
  };
  const limit = Math.min(query.limit ?? jobsPerPage, jobsPerPage);
  const source =
    prefix === undefined
      ? ({ kind: "state", state } as const)
      : ({ kind: "id", prefix: encodeKeyPrefix(prefix) } as const);
  const page = readJobPage.run(table, { source, after: start || undefined, limit }, context, queue);
  const jobs = page.items.map((job) => reportOf(queue, job));
  return { jobs, ...(page.next !== undefined && { next: page.next }) };
}

function reportOf(queue: CollectionRef, { id, record: job, value }: StoredJob): JobReport {
  const { state, priority, attempt, failures, losses, atMs, error, key } = job;
  const endingAs = isCompensating(job) ? job.flow?.ending : undefined;
  const facts = { state, priority, attempt, failures, losses, atMs, error };
  return {
    id: String(decodeKey(id)),
    ...(key !== null && { key: String(decodeKey(key)) }),
    ...facts,
    ...(state === "declined" && job.decline !== null && { declineReason: job.decline.reason }),
    ...(endingAs && { endingAs }),
    ...(mustRestart(job) && { mustRestart: true }),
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
    errors: readAttempts(table, job).flatMap(({ attempt, endedAtMs: atMs = 0, error }) =>
      error === undefined ? [] : [{ attempt, atMs, error }],
    ),
    ...(output !== undefined && { output }),
  };
}

const modes = { pause: "paused", drain: "draining", resume: "running" } as const;
const jobChanges = {
  promote: promoteJobs,
  cancel: cancelJobs,
  remove: removeJobs,
} as const;

/** Writes one call, and returns its output. */
type RunCall = <Output>(call: Call<Output>) => Promise<Output>;

/** Carries out a change of a queue. @throws `RangeError` if there is no such queue. */
export async function changeQueue(
  machine: KeyspaceMachine,
  input: Infer<typeof ChangeQueueAction.input>,
  run: RunCall,
): Promise<Infer<typeof ChangeQueueAction.output>> {
  const { change, start = "", limit = browseLimits.rows } = input;
  const queue = getQueue(machine, input.queue);
  if (change === "pause" || change === "drain" || change === "resume") {
    await run(call(queue, setQueueMode, modes[change]));
    return { changed: 0 };
  }
  const given = input.ids?.map((id) => encodeKey(id));
  if (change !== "retry") {
    if (given === undefined) throw new RangeError(`the ids of the jobs to ${change} are missing`);
    return { changed: await run(call(queue, jobChanges[change], { ids: given })) };
  }
  const table = machine.view(queue);
  const { ids, next } = given ? { ids: given } : oldestDeadLetters(table, start, limit);
  const leftOut = ids.filter((id) => mustRestart(readJob(table, id)?.record));
  return {
    changed: await run(call(queue, retryJobs, { ids })),
    ...(leftOut.length > 0 && { leftOut: leftOut.map((id) => String(decodeKey(id))) }),
    ...(next !== undefined && { next }),
  };
}

function oldestDeadLetters(
  table: ReadonlyTable,
  start: string,
  limit: number,
): { readonly ids: Key[]; readonly next?: string | undefined } {
  const prefix = indexPrefixes.failed;
  const count = Math.min(limit, browseLimits.rows);
  const keys = readIndex(table, { ...prefixRange(prefix), start: prefix + start }, count + 1);
  return { ids: keys.slice(0, count).map(idInIndex), next: keys[count]?.slice(prefix.length) };
}

/** Restarts a job, which takes several writes if it has many steps. @throws `RangeError` if there is no such queue. */
export async function restartWorkflow(
  machine: KeyspaceMachine,
  { queue: name, id, fromStep }: Infer<typeof RestartJobAction.input>,
  run: RunCall,
): Promise<Infer<typeof RestartJobAction.output>> {
  const queue = getQueue(machine, name);
  const job = { id: encodeKey(id), fromStep: fromStep && encodeKey(fromStep) };
  const discarded: RestartPage["discarded"][number][] = [];
  const refuse = (code: "NOT_FOUND" | "REJECTED", message: string) => ({
    refusal: { code, message },
    count: 0,
    discarded: [],
  });
  try {
    for (let start: Key | undefined = ""; start !== undefined; ) {
      const page: RestartPage | null = await run(call(queue, restartJob, { ...job, start }));
      if (page === null)
        return refuse("NOT_FOUND", "the queue has no failed or cancelled job with this id");
      discarded.push(...page.discarded);
      start = page.next;
    }
  } catch (error) {
    // The messages of the operation name methods and options that a tool does not have.
    const { data } = isMosaikError(error) ? error : {};
    if (data?.["field"] === "fromStep")
      return refuse("NOT_FOUND", `the job has no step or wait "${fromStep}"`);
    if (data?.["reason"] === "undone")
      return refuse(
        "REJECTED",
        "the steps of the job were undone, so restart it from the beginning",
      );
    if (data?.["reason"] === "compensating")
      return refuse(
        "REJECTED",
        "a compensation has failed, so retry the job before you restart it",
      );
    throw error;
  }
  const first = discarded.sort(([a], [b]) => a - b).slice(0, browseLimits.rows);
  const names = first.map(([, name]) => String(decodeKey(name)));
  return { count: discarded.length, discarded: names };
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
      duplicateWindowMs: duplicateWindowMsDefault,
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
