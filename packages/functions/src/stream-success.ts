import type { Clock, Timer } from "@mosaik/primitives";
import { streamSuccessMs } from "./config.ts";

/**
 * Calls `succeed` once a streamed output has lasted for {@link streamSuccessMs}. Call this at its first item, because
 * a handler that hangs before that has not succeeded, however long it lasts. Both ends of a call judge it in this way.
 *
 * @param startedAt - When the handler got the call, in milliseconds of the monotonic clock.
 */
export function whenStreamHasLasted(clock: Clock, startedAt: number, succeed: () => void): Timer {
  const leftMs = startedAt + streamSuccessMs - clock.monotonic();
  return clock.after(Math.max(0, Math.ceil(leftMs)), succeed);
}
