import type { Random } from "@mosaik/primitives";
import type { Postponement } from "@mosaik/primitives/internal";
import { compensationAttemptsMin, retryDefaults } from "../config.ts";
import { postponementsMax } from "../failure.ts";
import type { JobSettings } from "../queue/operations/records/job-record.ts";
import type { JobAssignment } from "../queue/operations/records/mailbox.ts";
import { retryDelayMs } from "../queue/settings.ts";

/** Only a `transient` failure can lead to another attempt. */
export type Severity = "transient" | "final" | "final-without-compensation";

/** What becomes of a job whose run has failed. */
export type RetryDecision =
  | { readonly kind: "postponed"; readonly postponement: Postponement }
  | {
      readonly kind: "failed";
      /** It is `undefined` if the job has failed for good. */
      readonly retryInMs?: number | undefined;
      /** How long the whole queue pauses. */
      readonly pauseMs?: number | undefined;
    };

/** How many attempts a job may have, and how many it has used. */
export interface RetryBudget {
  readonly settings: JobSettings;
  readonly used: Pick<JobAssignment, "attempt" | "failures" | "postponements">;
  readonly isCompensating: boolean;
}

/** The number of the attempt whose failure is final. Lost attempts have numbers too, but do not count as failures. */
export function lastAttempt(budget: RetryBudget): number {
  const allowed = failuresMax(budget);
  if (allowed === Number.MAX_SAFE_INTEGER) return Number.POSITIVE_INFINITY;
  return budget.used.attempt + Math.max(0, allowed - budget.used.failures - 1);
}

/** Decides what follows a transient failure. A postponement is free, until a job has had too many. */
export function decideRetry(
  budget: RetryBudget,
  postponement: Postponement | undefined,
  random: Random,
): RetryDecision {
  const { settings, used } = budget;
  if (postponement !== undefined && used.postponements < postponementsMax)
    return { kind: "postponed", postponement };
  const backoffMs = retryDelayMs(settings, used.failures + 1, random, failuresMax(budget));
  return {
    kind: "failed",
    retryInMs: backoffMs === undefined ? undefined : (postponement?.delayMs ?? backoffMs),
    pauseMs: postponement?.pausesQueue ? postponement.delayMs : undefined,
  };
}

function failuresMax({ settings, isCompensating }: RetryBudget): number {
  const attempts = settings.attempts ?? retryDefaults.attempts;
  return isCompensating ? Math.max(attempts, compensationAttemptsMin) : attempts;
}
