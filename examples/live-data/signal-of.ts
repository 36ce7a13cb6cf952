import { addAbortListener } from "node:events";
import type { ServerResponse } from "node:http";
import { finished } from "node:stream";

/** Returns a signal that aborts when the response closes, and drops the response at `closing`. */
export function signalOf(res: ServerResponse, closing: AbortSignal): AbortSignal {
  const closed = new AbortController();
  const dropping = addAbortListener(closing, () => res.destroy());
  // Unlike a listener for "close", this also notices a visitor who has already left.
  finished(res, () => {
    dropping[Symbol.dispose]();
    closed.abort();
  });
  return closed.signal;
}
