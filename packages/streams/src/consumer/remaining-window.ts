import { windowBytesMin } from "../config.ts";

/**
 * Returns the window for a new subscription while unread items from earlier subscriptions still use
 * part of it. Returns `undefined` if they use more than half, so that an application that does not
 * read cannot fill its memory by resubscribing.
 */
export function remainingWindow(window: number, held: number): number | undefined {
  return held * 2 > window ? undefined : Math.max(windowBytesMin, window - held);
}
