import { MosaikError } from "@mosaik/primitives";
import {
  changeJobAsSeen,
  type ErrorChain,
  parseErrorChain,
  parseValue,
  revisionOfJob,
} from "@mosaik/store/internal";
import type { JobStep } from "mosaik";
import { signalsOf } from "mosaik/internal";
import * as v from "valibot";
import { firstLineOf } from "../../output/text.ts";
import { defineMutation, defineQuery } from "../procedure.ts";
import { type ShownValue, showValue } from "../show-value.ts";
import { abandonWaits, openQueue, waitsAmong } from "./queues.ts";

/** The most characters of a value that the page keeps reading, and of a value that the user has asked to see in full. */
const valueLengthMax = 4_000;
const wholeValueLengthMax = 1_000_000;
/** The most characters of the result of a step, or of the value of a signal. */
const stepValueLengthMax = 2_000;
const stepsPerPage = 100;
/** The latest signals that are listed, and the latest steps from which a restart is offered. */
const signalsMax = 100;
const restartPointsMax = 200;

/** A step with its result as text, and its error taken apart. */
export interface ShownStep extends Omit<JobStep, "result" | "error" | "errorStack"> {
  readonly result: ShownValue | undefined;
  readonly error: ErrorChain | undefined;
}

const place = { queue: v.string(), id: v.string() };

/** Single jobs, and what can be done to them. */
export const jobProcedures = {
  /** Returns `null` if the queue has no such job. */
  "job.get": defineQuery(v.object(place), async ({ queue: name, id }, context) => {
    const options = { signal: context.signal };
    const queue = await openQueue(context, name);
    const [job, attempts, log, stored] = await Promise.all([
      queue.get(id, options),
      queue.attempts(id, options),
      queue.logs(id, options),
      queue.steps(id, options),
    ]);
    if (job === undefined) return null;
    const steps = abandonWaits(stored, job);
    const { value, result, progress, error: _, ...facts } = job;
    const show = (part: unknown) =>
      part === undefined ? undefined : showValue(part, valueLengthMax);
    const signals = signalsOf(steps);
    const waits = signals.filter(({ state }) => state !== "kept" && state !== "dropped");
    const discardable = steps.filter(isDiscardable).map(({ name }) => name);
    const failing = steps.findLast(isFailing);
    // A job does not show the error of a compensation, and has room for only one of its parallel steps.
    const lastError = failing?.state === "waiting" ? failing.errorStack : job.errorStack;
    return {
      ...facts,
      revision: revisionOfJob(job),
      value: showValue(value, valueLengthMax),
      result: show(result),
      progress: show(progress),
      error: lastError ? parseErrorChain(lastError) : undefined,
      failingStep:
        failing && lastError?.includes(firstLineOf(failing.error))
          ? { name: failing.name, child: failing.child, isRetrying: failing.state === "waiting" }
          : undefined,
      attempts: attempts.map((attempt) => ({
        ...attempt,
        error: attempt.errorStack ? parseErrorChain(attempt.errorStack) : undefined,
      })),
      log,
      waiting: job.state === "sleeping" ? waitsAmong(steps) : undefined,
      signals: signals.slice(-signalsMax).map((signal) => ({
        ...signal,
        value: showStepValue(signal.value),
      })),
      waitedFor: [...new Set(waits.map(({ name }) => name))].slice(-signalsMax),
      signalCount: signals.length,
      stepCount: steps.length,
      restart: { count: discardable.length, points: discardable.slice(-restartPointsMax) },
    };
  }),

  "job.value": defineQuery(
    v.object({ ...place, part: v.picklist(["value", "result", "progress"]) }),
    async ({ queue, id, part }, context) => {
      const job = await (await openQueue(context, queue)).get(id, { signal: context.signal });
      if (job === undefined) throw new MosaikError("NOT_FOUND", "the queue no longer has this job");
      return showValue(job[part], wholeValueLengthMax);
    },
  ),

  "job.steps": defineQuery(
    v.object({
      ...place,
      earlier: v.boolean(),
      start: v.pipe(v.number(), v.integer(), v.minValue(0)),
    }),
    async ({ queue, id, earlier, start }, context) => {
      const { signal } = context;
      const handle = await openQueue(context, queue);
      const [job, stored] = await Promise.all([
        handle.get(id, { signal }),
        handle.steps(id, { earlier, signal }),
      ]);
      const all = abandonWaits(stored, job);
      const end = start + stepsPerPage;
      const steps = all.slice(start, end).map(
        (step): ShownStep => ({
          ...step,
          result: showStepValue(step.result),
          error: step.errorStack ? parseErrorChain(step.errorStack) : undefined,
        }),
      );
      return { steps, total: all.length, next: end < all.length ? end : undefined };
    },
  ),

  /** Returns false if the job is no longer in a state that allows the change. */
  "job.change": defineMutation(
    v.object({ ...place, change: v.picklist(["retry", "promote"]) }),
    async ({ queue, id, change }, context) =>
      Boolean(await (await openQueue(context, queue))[change](id, { signal: context.signal })),
  ),

  /** Returns false if the job no longer has the `revision` that the user has seen. */
  "job.discard": defineMutation(
    v.object({
      ...place,
      revision: v.string(),
      change: v.picklist(["cancel", "remove", "restart"]),
      fromStep: v.optional(v.string()),
    }),
    (seen, { node, signal }) => changeJobAsSeen(node.data, seen, { signal }),
  ),

  /** `value` is JSON or superjson, and is empty for a signal without a value. */
  "job.signal": defineMutation(
    v.object({ ...place, name: v.string(), value: v.string() }),
    async ({ queue, id, name, value }, context) => {
      const parsed = parseSignalValue(value);
      return (await openQueue(context, queue)).signal(id, name, parsed, { signal: context.signal });
    },
  ),
};

function showStepValue(value: unknown) {
  return value === undefined ? undefined : showValue(value, stepValueLengthMax);
}

function isFailing({ kind, state, error }: JobStep): boolean {
  return kind !== "signal" && error !== undefined && (state === "failed" || state === "waiting");
}

/** A restart keeps the signals that no wait has received. */
function isDiscardable({ kind, state }: JobStep): boolean {
  return kind !== "signal" || (state !== "unreceived" && state !== "failed");
}

function parseSignalValue(text: string): unknown {
  try {
    return text.trim() === "" ? undefined : parseValue(text);
  } catch (cause) {
    const message =
      cause instanceof RangeError
        ? `no signal was sent, because ${cause.message}`
        : "the value is not JSON, so no signal was sent; a string needs double quotes";
    throw new MosaikError("INVALID_VALUE", message, { cause });
  }
}
