import type { Clock, Timer } from "@mosaik/primitives";
import { workReportIntervalMs } from "../config.ts";
import type { StreamMessage } from "../wire.ts";

/** What the application does with the items of a consumer. */
interface Reading {
  /** True while the body of a loop over the consumer runs. */
  isLoopRunning(): boolean;
  /** Grows with each item that the application takes, from any producer. */
  readCost(): number;
}

/**
 * Tells a closing producer again and again that the application is working, until it is canceled. Credit cannot say
 * that, because a slow loop may need minutes to earn any. A process that is frozen stops reporting by itself.
 */
export function reportWork(
  clock: Clock,
  reading: Reading,
  send: (message: StreamMessage) => void,
): Timer {
  let reportedCost = reading.readCost();
  let timer: Timer;
  const report = (): void => {
    timer = clock.after(workReportIntervalMs, report); // first, because sending may cancel it
    // An application that takes an item has finished the item before it.
    const hasFinished = reading.readCost() > reportedCost;
    reportedCost = reading.readCost();
    if (hasFinished || reading.isLoopRunning()) send({ kind: "working", hasFinished });
  };
  timer = clock.after(0, report);
  return { cancel: () => timer.cancel() };
}
