import { rounded } from "../rounded.ts";
import type { Figures } from "../run-cases.ts";
import { median } from "../statistics.ts";
import type { Outcome } from "./measure.ts";

/** The measurements of all sides of a case, as the figures of a report. */
export function figuresOf(outcome: Outcome): Figures {
  const figures: Record<string, number> = {};
  if (outcome.kind === "failover") {
    for (const [side, timesMs] of outcome.sides) {
      figures[`${side}FailoverMs`] = Math.round(median(timesMs));
      figures[`${side}FailoverMaxMs`] = Math.round(Math.max(...timesMs));
    }
    return figures;
  }
  for (const [side, { leader, follower }] of outcome.sides) {
    figures[`${side}LeaderPerSecond`] = Math.round(leader.perSecond);
    figures[`${side}P50us`] = Math.round(leader.p50us);
    figures[`${side}P99us`] = Math.round(leader.p99us);
    figures[`${side}FollowerPerSecond`] = Math.round(follower.perSecond);
    if (leader.leaderCpuUs !== undefined) {
      figures[`${side}LeaderCpuUs`] = rounded(leader.leaderCpuUs);
    }
    if (side === "ours" || !outcome.sides.has("ours")) continue;
    figures[`${side}Ratio`] = rounded(1 / leader.relative);
    figures[`${side}FollowerPerSecondRatio`] = rounded(1 / follower.relative);
  }
  return figures;
}
