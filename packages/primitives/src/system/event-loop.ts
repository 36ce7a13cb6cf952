// `monitorEventLoopDelay` of Node.js would not do: it knows neither virtual time nor when a delay has happened.

import type { EventLoopWatch } from "../telemetry/host.ts";
import type { Clock } from "../time/clock.ts";

/** The time between two samples, in milliseconds. A stall may be measured as this much shorter than it was. */
const sampleEveryMs = 250;
/** How many samples are kept, which covers at least a minute. */
const samplesMax = 240;

let diskWaitMs = 0;

/** Records that a write has blocked the process, so that the disk is blamed for that time. */
export function countDiskWait(ms: number): void {
  diskWaitMs += ms;
}

/** Measures how late a repeated timer fires, and passes each delay to `observe`, in milliseconds. */
export function watchEventLoop(clock: Clock, observe?: (delayMs: number) => void): EventLoopWatch {
  const samples: { readonly atMs: number; readonly stallMs: number }[] = [];
  const wait = () => ({
    dueMs: clock.monotonic() + sampleEveryMs,
    diskWaitMs,
    timer: clock.after(sampleEveryMs, sample),
  });
  let next = wait();
  const delayMs = (): number => Math.max(0, clock.monotonic() - next.dueMs);
  const stallMs = (): number => Math.max(0, delayMs() - (diskWaitMs - next.diskWaitMs));
  function sample(): void {
    observe?.(delayMs());
    samples.push({ atMs: clock.monotonic(), stallMs: stallMs() });
    if (samples.length > samplesMax) samples.shift();
    next = wait();
  }
  return {
    stalls(withinMs) {
      const fromMs = clock.monotonic() - withinMs;
      const recent = samples.filter(({ atMs }) => atMs > fromMs);
      // Right after a stall, the caller may run before the timer does.
      return [...recent.map((one) => one.stallMs), stallMs()];
    },
    close: () => next.timer.cancel(),
  };
}
