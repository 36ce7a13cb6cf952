import type { Clock, Logger } from "@mosaik/primitives";

/** The shortest time between two warnings, in milliseconds. A handler that blocks usually does so again. */
const warningIntervalMs = 60_000;

/**
 * Returns a function that takes each delay of the event loop, in milliseconds, and warns if this process has stood
 * still for so long that its peers give it up. Otherwise a handler that blocks repeats its work for ever, and no log says why.
 */
export function standstillWarning(
  clock: Pick<Clock, "monotonic">,
  log: Pick<Logger, "warn">,
  maxSilenceMs: number,
): (delayMs: number) => void {
  let warnedAtMs = Number.NEGATIVE_INFINITY;
  return (delayMs) => {
    if (delayMs < maxSilenceMs || clock.monotonic() < warnedAtMs + warningIntervalMs) return;
    warnedAtMs = clock.monotonic();
    const seconds = (delayMs / 1_000).toFixed(1);
    log.warn(
      `this process stood still for ${seconds} seconds, so its peers may have taken it for lost and given its work to others: either a handler has blocked the event loop, and needs smaller batches or a worker thread, or the machine was suspended`,
      { stoodStillMs: Math.round(delayMs) },
    );
  };
}
