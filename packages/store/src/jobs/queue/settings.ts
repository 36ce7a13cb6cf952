import type { Random } from "@mosaik/primitives";
import {
  backoffMs,
  checkDuration,
  checkInteger,
  checkOptions,
  checkType,
} from "@mosaik/primitives/internal";
import { retryDefaults, retryJitter } from "../config.ts";
import type { JobOptions } from "./job.ts";
import { queueLimits } from "./operations/limits.ts";
import type { JobSettings } from "./operations/records/job-record.ts";

/**
 * Checks `retry`, `timeoutMs` and `interrupted` of a definition or of a job. Returns `undefined` if it has none of them.
 *
 * @throws `TypeError` for an unknown option, and `RangeError` for one that is out of range.
 */
export function readSettings({
  retry,
  timeoutMs,
  interrupted,
}: Pick<JobOptions, "retry" | "timeoutMs" | "interrupted">): JobSettings | undefined {
  if (retry === undefined && timeoutMs === undefined && interrupted === undefined) return undefined;
  const isKnown = interrupted === undefined || interrupted === "retry" || interrupted === "fail";
  checkType("interrupted", '"retry" or "fail"', interrupted, isKnown);
  checkOptions("retry", retry, retryDefaults);
  const { attempts: wanted, backoffMs, maxBackoffMs } = retry ?? {};
  const attempts = wanted === undefined ? undefined : orEndless(wanted, Number.MAX_SAFE_INTEGER);
  if (attempts !== undefined) checkInteger("retry.attempts", attempts, 1);
  if (backoffMs !== undefined)
    checkInteger("retry.backoffMs", backoffMs, 0, queueLimits.durationMs);
  if (maxBackoffMs !== undefined)
    checkInteger("retry.maxBackoffMs", maxBackoffMs, 0, queueLimits.durationMs);
  if (timeoutMs !== undefined) checkInteger("timeoutMs", timeoutMs, 1, queueLimits.timeoutMs);
  return { attempts, backoffMs, maxBackoffMs, timeoutMs, interrupted };
}

/**
 * Checks a `totalTimeoutMs`, and returns `undefined` if it sets no deadline.
 *
 * @throws `RangeError` if it is out of range.
 */
export function readDeadlineMs(totalTimeoutMs: number | undefined): number | undefined {
  if (totalTimeoutMs === undefined || totalTimeoutMs === Number.POSITIVE_INFINITY) return undefined;
  checkDuration("totalTimeoutMs", totalTimeoutMs, "pass Infinity for a job that never times out");
  checkInteger("totalTimeoutMs", totalTimeoutMs, 1);
  return totalTimeoutMs;
}

/**
 * Returns the settings of a job. Whatever the job does not set comes from the queue's definition.
 */
export function mergeSettings(definition: JobSettings, own: JobSettings | null): JobSettings {
  if (own === null) return definition;
  return {
    attempts: own.attempts ?? definition.attempts,
    backoffMs: own.backoffMs ?? definition.backoffMs,
    maxBackoffMs: own.maxBackoffMs ?? definition.maxBackoffMs,
    timeoutMs: own.timeoutMs ?? definition.timeoutMs,
  };
}

/** The pause after a number of failures, in milliseconds; `undefined` if the job has used up its attempts. */
export function retryDelayMs(
  settings: JobSettings,
  failures: number,
  random: Random,
  attempts: number = settings.attempts ?? retryDefaults.attempts,
): number | undefined {
  if (failures >= attempts) return undefined;
  const firstMs = settings.backoffMs ?? retryDefaults.backoffMs;
  // These two together say how long the retries last, and the default limit would cut that time short.
  const isChosen = settings.attempts !== undefined && settings.backoffMs !== undefined;
  const defaultMaxMs = isChosen ? queueLimits.durationMs : retryDefaults.maxBackoffMs;
  // If the first delay is longer than the default limit, the user meant it, so it is not capped.
  const longestMs = settings.maxBackoffMs ?? Math.max(firstMs, defaultMaxMs);
  return Math.ceil(backoffMs({ firstMs, longestMs, jitter: retryJitter }, failures, random));
}

/** Replaces `Infinity`, which cannot be stored, with a limit that is never reached. */
export function orEndless(value: number, endless: number): number {
  return value === Number.POSITIVE_INFINITY ? endless : value;
}
