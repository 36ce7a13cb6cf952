import { overlaps, type Period } from "@mosaik/simulator";
import { type Mood, type RulePlan, runMs } from "./plan.ts";

const lossMs = 26_000;
const expiryMs = 1_000;
const recoveryMs = 90_000;
const newLinkMs = 60_000;
/** A bare `true` outlasts errors for a time between these two. */
const errorsMs = { least: 240_000, most: 300_000 };
const failures: readonly Mood[] = ["throws", "unavailable", "hangs"];

/** A rule, with the latest `until` that it has returned for each guest, in the time of the simulation. */
export interface ModelledRule extends RulePlan {
  readonly until: number[];
}

/** One use of a right by a guest. */
export interface Attempt extends Period {
  readonly guest: number;
  readonly rules: readonly ModelledRule[];
  /** The rules for which the attempt needs a new link. */
  readonly newFor: readonly ModelledRule[];
  readonly isServed: boolean;
}

/** Describes the promise that an attempt shows to be broken, if there is one. */
export function judge(attempt: Attempt, pauses: readonly Period[]): string | undefined {
  const { guest, rules, newFor, from, to, isServed } = attempt;
  const times = (some: readonly ModelledRule[], ...moods: Mood[]): Period[] =>
    some
      .flatMap(({ episodes }) => episodes[guest] ?? [])
      .filter(({ mood }) => moods.includes(mood));
  const hasLasted = (periods: readonly Period[], ms: number): boolean =>
    periods.some((period) => period.from < from - ms && to < period.to);
  const bare = rules.filter((rule) => rule.lifetimeMs === undefined);

  if (isServed) {
    if (hasLasted(times(newFor, ...failures), newLinkMs))
      return "got a new link from an answer that is older than a minute";
    if (overlaps(pauses, from - lossMs, to)) return undefined;
    if (hasLasted(times(rules, "no"), lossMs)) return "kept its access after a rule's no";
    const wasPaused = overlaps(pauses, from - errorsMs.most, to);
    if (!wasPaused && hasLasted(times(bare, "throws"), errorsMs.most))
      return "kept its access after five minutes of errors";
    const hasExpired = rules.some(({ until }) => from > (until[guest] ?? 0) + expiryMs);
    return hasExpired ? "had access beyond a rule's until" : undefined;
  }

  // A pause can end the connections, and so it counts like a no.
  const troubles = [...times(rules, "no", ...failures), ...pauses, { from: 0, to: 0 }];
  if (!overlaps(troubles, from - recoveryMs, to)) return "is not served although its rules say yes";
  const expiring = rules.filter(({ lifetimeMs = runMs }) => lifetimeMs < runMs);
  const ends = [
    ...times(rules, "no"),
    ...times([...expiring, ...newFor], ...failures),
    ...times(bare, "throws")
      .map((period) => ({ from: period.from + errorsMs.least, to: period.to }))
      .filter((period) => period.from < period.to),
    ...pauses,
  ];
  const isRunning = troubles.some(({ to: recoveredAt }) => {
    const servedAt = recoveredAt + recoveryMs;
    const wasServed = servedAt < from && !overlaps(troubles, recoveredAt + 1, servedAt);
    return wasServed && !overlaps(ends, servedAt, to);
  });
  return isRunning ? "was interrupted by a renewal that failed" : undefined;
}
