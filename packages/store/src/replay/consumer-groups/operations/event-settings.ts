/**
 * How the job of an event, and its assignment, say how many items a recording lacks right before that event.
 *
 * The number takes the place of `scheduledMs`, which is free because no schedule adds an event. Stored job records have
 * it there, and their layout is positional, so it cannot get a field of its own.
 *
 * @module
 */

import type { EventFacts } from "../../../jobs/queue/operations/records/feed-record.ts";
import type { JobSettings } from "../../../jobs/queue/operations/records/job-record.ts";

/** The settings of the job of an event. A count of 0 is left out, which is all that level 1 ever stores. */
export function settingsOfEvent(event: EventFacts, missingBefore = 0): JobSettings {
  return { event, scheduledMs: missingBefore > 0 ? missingBefore : undefined };
}

/** Reads the count from the settings of the job of an event. */
export function missingBeforeIn(settings: JobSettings | null): number {
  return settings?.scheduledMs ?? 0;
}
