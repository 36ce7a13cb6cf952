import { checkOptions, checkType, type OptionNames } from "@mosaik/primitives/internal";
import type { JobSettings } from "../../queue/operations/records/job-record.ts";
import { mergeSettings, readSettings } from "../../queue/settings.ts";
import type { StepOptions } from "../step-api.ts";

/** The checked options of a step. */
export interface StepSettings {
  /** The step's retry options, with those of its job as defaults. */
  readonly retry: JobSettings;
  /** The time limit of one attempt. It is not inherited from the job. */
  readonly timeoutMs: number | undefined;
  readonly hasCompensation: boolean;
}

const stepOptions: OptionNames<StepOptions> = { retry: true, timeoutMs: true, compensate: true };

/** @throws `TypeError` or `RangeError` if an option is unknown or invalid. */
export function readStepOptions<Value>(
  options: StepOptions<Value> | undefined,
  ofJob: JobSettings,
): StepSettings {
  checkOptions("step()", options, stepOptions);
  const own = options && readSettings(options);
  const { compensate } = options ?? {};
  const hasCompensation = compensate !== undefined;
  checkType(
    "compensate",
    "a function",
    compensate,
    !hasCompensation || typeof compensate === "function",
  );
  return { retry: mergeSettings(ofJob, own ?? null), timeoutMs: own?.timeoutMs, hasCompensation };
}
