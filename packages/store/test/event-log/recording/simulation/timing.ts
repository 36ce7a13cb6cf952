// The times that the checks of a recording allow, in milliseconds.
import type { Period } from "@mosaik/simulator";
import type { History, RecorderLife } from "./history.ts";

/** A recorder waits for the others for about five seconds, so no shorter wait has been ended by that limit. */
export const waitMsMin = 4_500;
/** A wait has ended by then, also if it began late. */
export const waitMsMax = 8_000;
/** In this time, a recorder that does not wait has written what it has read, and the others have heard of it. */
export const writeMsMax = 1_000;
/** After an outage, a recorder may still be in the pause between two attempts. */
const backoffMsMax = 2_500;

/** When a recorder has first had `ms` without an outage or a pause, counted from a moment on. */
export function afterCalm(
  { outages }: History,
  { pauses }: RecorderLife,
  from: number,
  ms: number,
): number {
  const disturbances: Period[] = [
    ...outages.map((outage) => ({ from: outage.from, to: outage.to + backoffMsMax })),
    ...pauses,
  ];
  let calmFrom = from;
  for (const period of disturbances.sort((a, b) => a.from - b.from)) {
    if (period.from < calmFrom + ms) calmFrom = Math.max(calmFrom, period.to);
  }
  return calmFrom + ms;
}
