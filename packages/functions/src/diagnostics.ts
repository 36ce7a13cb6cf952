import { defineMetric } from "@mosaik/primitives";
import { defineSection } from "@mosaik/transport";
import * as v from "valibot";

const text = v.pipe(v.string(), v.maxLength(512));
const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));

const identity = { name: text, function: text, version: count, codec: text };

const served = v.object({
  ...identity,
  /** The number of running calls, and their limit. */
  running: count,
  maxConcurrent: count,
  /** Which of the input and the output are streamed. */
  streamed: v.array(v.picklist(["input", "output"])),
  /** True if the function is defined as a subscription. */
  subscription: v.boolean(),
  /** Calls that have run, and how many of them failed with an error that the function does not declare. */
  calls: count,
  failed: count,
  /** The calls per second that have ended in the last few seconds. */
  recentPerSecond: v.pipe(v.number(), v.finite(), v.minValue(0)),
  /** Calls that were refused, and did not run. */
  refused: count,
  /** The total duration of all calls, in milliseconds. */
  totalMs: v.number(),
});

const called = v.object({
  ...identity,
  /** Calls without an answer yet. */
  pending: count,
  /**
   * Settled calls by outcome: `ok`, `declared` (an error that the function declares), `aborted`, the
   * code of a `MosaikError`, or `UNKNOWN` for any other error.
   */
  outcomes: v.record(text, count),
  /** The total duration of all settled calls, in milliseconds. */
  totalMs: v.number(),
  /** The handlers by peer. */
  handlers: v.record(
    text,
    v.object({
      /** The number of unanswered calls from this node to the handler, across all functions. */
      pending: count,
      /** `idle`: the connection was closed after a minute without calls, or none was needed yet. */
      state: v.picklist(["connected", "connecting", "idle", "unreachable", "circuit-open"]),
    }),
  ),
});

/** A function that a node serves, as {@link FunctionsSection} reports it. */
export type ServedFunctionInfo = v.InferOutput<typeof served>;
/** A function that a node has called, as {@link FunctionsSection} reports it. */
export type CalledFunctionInfo = v.InferOutput<typeof called>;

/**
 * The section of a node's diagnostics that lists the functions that it serves and has called, by
 * function id.
 */
export const FunctionsSection = defineSection("functions", {
  version: 1,
  value: v.object({
    served: v.record(text, served),
    called: v.record(text, called),
    /** The totals of the last functions that have left `called` because they were idle. */
    calledEarlier: v.record(text, called),
  }),
});

const seconds = [
  0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 120,
];

/** Metrics of the functions service. */
export const functionMetrics = {
  served: defineMetric("mosaik_function_served_seconds", {
    kind: "histogram",
    help: "Calls that this node has run: their number and how long each took.",
    unit: "seconds",
    label: "function",
    buckets: seconds,
  }),
  running: defineMetric("mosaik_function_running", {
    kind: "gauge",
    help: "Calls that run on this node now.",
    unit: "calls",
    label: "function",
  }),
  failed: defineMetric("mosaik_function_failed_total", {
    kind: "counter",
    help: "Calls whose handler threw an error that the function does not declare, or returned a value that cannot be sent.",
    unit: "calls",
    label: "function",
  }),
  refused: defineMetric("mosaik_function_refused_total", {
    kind: "counter",
    help: "Calls that this node refused, by function. They did not run here.",
    unit: "calls",
    label: "function",
  }),
  refusals: defineMetric("mosaik_function_refusals_total", {
    kind: "counter",
    help: "Calls that this node refused, by reason. They did not run here.",
    unit: "calls",
    label: "reason",
  }),
  called: defineMetric("mosaik_function_call_seconds", {
    kind: "histogram",
    help: "Calls that this node has made: their number and the time until each was settled.",
    unit: "seconds",
    label: "function",
    buckets: seconds,
  }),
  pending: defineMetric("mosaik_function_calls_pending", {
    kind: "gauge",
    help: "Calls of this node that wait for a handler or for the end of their answer, also while no node serves the function.",
    unit: "calls",
    label: "function",
  }),
  errors: defineMetric("mosaik_function_call_errors_total", {
    kind: "counter",
    help: "Calls of this node without an answer, by the code of the error.",
    unit: "calls",
    label: "code",
  }),
} as const;

/**
 * Returns true if the outcome of a call, as diagnostics report it, counts as a failure. A call that
 * was aborted by its caller or ended with a declared error has not failed.
 */
export function isFailure(outcome: string): boolean {
  return outcome !== "ok" && outcome !== "declared" && outcome !== "aborted";
}
