import { onAbort, sleep } from "@mosaik/primitives";
import { systemClock } from "@mosaik/primitives/system";

/** Waits for a time. Rejects with the reason of `signal` when it aborts. */
export function pause(ms: number, signal: AbortSignal): Promise<void> {
  return sleep(systemClock, ms, signal);
}

/** Rejects with the reason of `signal` when it aborts, and never resolves. */
export function whenAborted(signal: AbortSignal): Promise<never> {
  return new Promise((_, reject) => onAbort(signal, reject));
}
