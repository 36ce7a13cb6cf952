import { sleep } from "@mosaik/primitives";
import { systemClock } from "@mosaik/primitives/system";
import type { Environment } from "../environment.ts";
import type { Printer } from "./printer.ts";

const everyMsDefault = 2_000;
/** Clears the screen and moves the cursor to the top left. */
const clear = "\u001b[2J\u001b[H";

/**
 * Runs an action once, or with `--watch` repeatedly until interrupted, replacing the previous
 * output on a terminal.
 */
export async function repeat(
  environment: Environment,
  printer: Printer,
  watch: true | number | undefined,
  once: () => Promise<void>,
): Promise<void> {
  if (watch === undefined) return once();
  const everyMs = watch === true ? everyMsDefault : watch;
  for (;;) {
    if (printer.format === "table" && environment.stdout.isTTY === true)
      environment.stdout.write(clear);
    await once();
    await pause(everyMs, environment.signal);
  }
}

/** Waits for a time. Rejects with the reason of `signal` when it aborts. */
export function pause(ms: number, signal: AbortSignal): Promise<void> {
  return sleep(systemClock, ms, signal);
}

/** Rejects with the reason of `signal` when it aborts, and never resolves. */
export function whenAborted(signal: AbortSignal): Promise<never> {
  return new Promise((_, reject) => {
    if (signal.aborted) reject(signal.reason);
    signal.addEventListener("abort", () => reject(signal.reason), { once: true });
  });
}
