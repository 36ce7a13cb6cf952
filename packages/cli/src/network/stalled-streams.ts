import type { EventEmitter } from "node:events";
import { onAbort } from "@mosaik/primitives/internal";

/** How long a client has to read the end of its event stream when the gateway shuts down, in milliseconds. */
const lastEventMs = 1_000;

/**
 * Cuts off an event stream that is still open a second after `closing` has aborted. The gateway ends its streams at
 * once, but that end never reaches a client that has stopped reading. Other responses are left to finish.
 */
export function cutIfStalled(
  response: Response,
  outgoing: Pick<EventEmitter, "once"> & { readonly destroyed: boolean; destroy(): unknown },
  closing: AbortSignal,
): void {
  if (response.headers.get("content-type") !== "text/event-stream" || outgoing.destroyed) return;
  let timer: NodeJS.Timeout | undefined;
  const waiting = onAbort(closing, () => {
    timer = setTimeout(() => outgoing.destroy(), lastEventMs).unref();
  });
  outgoing.once("close", () => {
    waiting[Symbol.dispose]();
    clearTimeout(timer);
  });
}
