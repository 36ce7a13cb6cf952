import { onAbort, sleep } from "@mosaik/primitives/internal";
import { systemClock } from "@mosaik/primitives/system";
import { Interrupted } from "../exit.ts";

/** Waits for a time. Rejects with the reason of `signal` when it aborts. */
export function pause(ms: number, signal: AbortSignal): Promise<void> {
  return sleep(systemClock, ms, signal);
}

/** Rejects with the reason of `signal` when it aborts, and never resolves. */
export function whenAborted(signal: AbortSignal): Promise<never> {
  return new Promise((_, reject) => onAbort(signal, reject));
}

/**
 * Keeps a server running. It resolves on SIGTERM, which is how a service manager ends a server, so that the exit code is 0.
 * After any other signal it rejects, as every other command does when it is interrupted.
 */
export async function whenTerminated(signal: AbortSignal): Promise<void> {
  await whenAborted(signal).catch((reason: unknown) => {
    if (!(reason instanceof Interrupted && reason.signal === "SIGTERM")) throw reason;
  });
}
