/**
 * How the job of an event, and its assignment, say how many items a recording lacks right before that event.
 *
 * Workers and tools decode job records and mail themselves. Both layouts are positional, so a new field would break the
 * clients of an earlier release. The number therefore takes the place of `scheduledMs`, which is free because no
 * schedule adds an event. An earlier client decodes that field too, and makes no use of it for an event.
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
