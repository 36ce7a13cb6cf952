import type { Fault, Strike } from "./fault.ts";

/** Faults of the wall clocks. */
export const clockFaults = {
  "clock-step": { victim: "any", inflict: stepClock },
  "leader-clock-step": { victim: "leader", inflict: stepClock },
} satisfies Record<string, Fault>;

const hourMs = 3_600_000;
const yearMs = 365 * 24 * hourMs;

/** Sets a clock wrong for a while. Among the data nodes of a space only one clock is wrong at a time, so a majority is right. */
async function stepClock({ sim, dice, victim, space, ms, skip }: Strike): Promise<void> {
  const dataNodes = () => sim.dataNodesOf(space);
  if (victim.isDataNode && dataNodes().some(({ clockErrorMs }) => clockErrorMs !== 0))
    return skip();
  const errorMs = dice.pick([yearMs, yearMs, hourMs, 5_000, -5_000, -hourMs]);
  const steppedAt = sim.now;
  // A data node that has started but not joined yet compares the clocks for the first time after this step.
  const isAnyJoining = dataNodes().some(({ status }) => status?.online === false);
  victim.stepClock(errorMs);
  await sim.sleep(ms);
  victim.stepClock(-errorMs);
  if (!victim.isDataNode || errorMs > 0) return;

  // A data node that starts while a clock is behind may find no majority that knows the time.
  const starts = dataNodes().flatMap(({ processes }) => processes.map((one) => one.startedAt));
  const from = isAnyJoining ? steppedAt : Math.min(...starts.filter((at) => at >= steppedAt));
  if (from > sim.now) return;
  const period = { from, to: Number.POSITIVE_INFINITY };
  sim.timeUnknown.push(period);
  await sim.until(() => sim.isSettled, 60_000);
  await sim.sleep(1_500);
  period.to = sim.now;
}
