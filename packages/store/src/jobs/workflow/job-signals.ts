import type { JobStep } from "./step-api.ts";

/** A signal that a job has got, or has waited for. */
export interface JobSignal {
  readonly name: string;
  /**
   * `kept`: it has arrived, and no wait has received it yet. `dropped`: it has arrived, and fits no schema. `missed`: a wait
   * for it has ended without it.
   */
  readonly state: "awaited" | "received" | "kept" | "dropped" | "missed";
  /** When it entered that state. */
  readonly at: Date;
  readonly value: unknown;
}

/** Picks the signals from the timeline of a job. A race that has not received a signal yields one for each of its names. */
export function signalsOf(steps: readonly JobStep[]): JobSignal[] {
  return steps.flatMap(({ signals = [], state, startedAt, endedAt, result }) =>
    signals.map((name) => ({
      name,
      state: signalStates[state],
      at: endedAt ?? startedAt,
      value: result,
    })),
  );
}

const signalStates = {
  waiting: "awaited",
  completed: "received",
  unreceived: "kept",
  failed: "dropped",
  "timed-out": "missed",
  abandoned: "missed",
} as const;
