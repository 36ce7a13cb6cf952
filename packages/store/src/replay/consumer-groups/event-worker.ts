import { isMosaikError, PermanentError } from "@mosaik/primitives";
import {
  checkInteger,
  checkOptions,
  checkType,
  inspectable,
  invariant,
  messagingSpan,
  type OptionNames,
  sleep,
} from "@mosaik/primitives/internal";
import type { KeyspaceClient } from "../../client/client.ts";
import { runTransaction } from "../../client/transaction/transaction.ts";
import { workerBackoff } from "../../config.ts";
import { type CollectionRef, call } from "../../engine/operation.ts";
import { idempotencyKeyOf } from "../../jobs/idempotency-key.ts";
import { encodeJobId } from "../../jobs/queue/job-format.ts";
import type { EventFacts } from "../../jobs/queue/operations/records/feed-record.ts";
import { readSettings } from "../../jobs/queue/settings.ts";
import { lateWrite, RunWrites, unlessAborted } from "../../jobs/worker/run-writes.ts";
import { Worker } from "../../jobs/worker/worker.ts";
import type { JobRun, JobWorker } from "../../jobs/worker/worker-api.ts";
import { type RunFormat, readWorkOptions } from "../../jobs/worker/worker-init.ts";
import {
  decodeName,
  type EventFormat,
  eventsMissed,
  readStart,
} from "../event-log/event-format.ts";
import { logLimits } from "../event-log/operations/limits.ts";
import { gapOf } from "./gaps.ts";
import type { EventHandler, EventRun, WorkEventsOptions } from "./group-api.ts";
import { missingBeforeIn } from "./operations/event-settings.ts";
import { acknowledgeEvent, createGroup, findBlockingEvent } from "./operations/group-operations.ts";

/** The names of a log and of one of its groups, and the queue of that group. */
interface GroupNames {
  readonly log: string;
  readonly group: string;
  readonly queue: CollectionRef;
}

/** The job of an event, as its run has read it. A gap has no value. */
interface EventJob<Value> {
  readonly facts: EventFacts;
  readonly missingBefore: number;
  readonly value: Value;
}

const workOptions: OptionNames<WorkEventsOptions> = {
  concurrency: true,
  keyBatchSize: true,
  leaseMs: true,
  start: true,
  retry: true,
  interrupted: true,
  timeoutMs: true,
  onGap: true,
  signal: true,
};

/** Starts the worker of a job queue for a consumer group. */
export function startEventWorker<Value>(
  client: KeyspaceClient,
  names: GroupNames,
  format: EventFormat<Value>,
  handler: EventHandler<Value>,
  options: WorkEventsOptions = {},
): JobWorker<Value | undefined> {
  checkType("the handler of work()", "a function", handler, typeof handler === "function");
  checkOptions("work()", options, workOptions);
  const { concurrency, leaseMs, signal } = readWorkOptions(options);
  const { onGap, keyBatchSize = logLimits.keyBatchEvents } = options;
  checkInteger("keyBatchSize", keyBatchSize, 1, logLimits.keyBatchEvents);
  checkType("onGap", "a function", onGap, onGap === undefined || typeof onGap === "function");
  const settings = readSettings(options) ?? {};
  const start = readStart(options.start ?? "first");
  const ended = new AbortController();
  // The error can be ignored: if its cause persists, the worker reports it when it fails to register.
  if (start.kind === "latest") createAtLatest(client, names, ended.signal).catch(() => {});
  return Worker.start<EventJob<Value>, Value | undefined>({
    client,
    queue: names.queue,
    format: runFormat(names, format),
    handler: (job, run) => {
      const gap = gapOf(Number(run.id), job.facts);
      if (gap === undefined) return handle(client, names, handler, job, run);
      if (onGap !== undefined) return onGap(gap);
      throw new PermanentError(eventsMissed(names.log, gap).message);
    },
    settings,
    rules: { interrupted: options.interrupted },
    concurrency,
    leaseMs,
    signal,
    start,
    keyBatchSize,
    onEnd: () => ended.abort(),
    replaysEveryStep: false,
    findBlocking: findBlockingEvent,
    threads: undefined,
  });
}

/**
 * Creates a group at the end of its log, and keeps the later appends of this node waiting until it exists, also through
 * an outage. They would overtake the registration of the worker, and the group would skip them.
 */
function createAtLatest(
  client: KeyspaceClient,
  { log, queue }: GroupNames,
  ended: AbortSignal,
): Promise<void> {
  return client.runSteps("start", { ...queue, name: log }, undefined, async (order) => {
    for (;;) {
      try {
        return await client.run(call(queue, createGroup, { kind: "latest" }), {
          order,
          isInternal: true,
        });
      } catch (error) {
        const mayPass =
          isMosaikError(error) && (error.retryable || error.code === "UNKNOWN_OUTCOME");
        if (!mayPass) throw error;
        await sleep(client.context.clock, workerBackoff.longestMs, ended);
      }
    }
  });
}

function runFormat<Value>(
  { log, group }: GroupNames,
  { values }: EventFormat<Value>,
): RunFormat<EventJob<Value>> {
  return {
    spans: {
      process: { ...messagingSpan("process", { destination: log, group }), cycle: `log ${log}` },
    },
    decodeValue: (bytes, id, settings) => {
      const facts = settings?.event;
      invariant(facts !== undefined, "the jobs of a consumer group are events");
      const value = facts.gapEnd === undefined ? values.decode(bytes, Number(id)) : undefined;
      const missingBefore = missingBeforeIn(settings);
      return { facts, missingBefore, value: value as Value }; // only a gap has none, and no handler is called for it
    },
    eventValue: ({ value }) => value,
    // A consumer group stores neither results nor progress.
    encodeResult: () => null,
    encodeProgress: () => new Uint8Array(),
  };
}

async function handle<Value>(
  client: KeyspaceClient,
  { log, group, queue }: GroupNames,
  handler: EventHandler<Value>,
  { facts, missingBefore, value }: EventJob<Value>,
  { id, attempt, maxAttempts, token, signal }: JobRun,
): Promise<void> {
  let isAcknowledged = false;
  let hasEnded = false;
  let writes: RunWrites | undefined;
  const acknowledge: EventRun["acknowledge"] = async (callback, options) => {
    const isFunction = typeof callback === "function";
    checkType("the callback of acknowledge()", "a function", callback, isFunction);
    const fence = call(queue, acknowledgeEvent, { id: encodeJobId(id), token });
    const result = await runTransaction(client, unlessAborted(signal, callback), options, [fence]);
    isAcknowledged = true;
    return result;
  };
  const run: EventRun = {
    offset: Number(id),
    at: new Date(facts.atMs),
    id: decodeName(facts.id),
    key: decodeName(facts.key),
    missingBefore,
    // An offset is used again after a restore, or after the log was dropped, but then at a later time.
    idempotencyKey: idempotencyKeyOf([log, group, id, facts.atMs]),
    attempt,
    maxAttempts,
    token,
    signal,
    acknowledge: (callback, options) => {
      if (hasEnded || writes?.hasEnded)
        return Promise.reject(signal.reason ?? lateWrite("run.acknowledge()", "handler"));
      writes ??= new RunWrites(client.context.clock);
      return writes.add(acknowledge(callback, options));
    },
  };
  try {
    await handler(value, run);
    if (writes !== undefined) await writes.finish();
  } catch (error) {
    await writes?.settled();
    if (!isAcknowledged) throw error;
    client.context.log.error(
      "a handler has failed after it had acknowledged its event, so the event will not run again",
      { queue: queue.name, id, error: inspectable(error) },
    );
  } finally {
    hasEnded = true;
  }
}
