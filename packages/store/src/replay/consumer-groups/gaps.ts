import type { EventFacts } from "../../jobs/queue/operations/records/feed-record.ts";
import type { EventGap } from "../event-log/event-api.ts";
import { decodeName } from "../event-log/event-format.ts";

/** Returns the gap that the job at the offset `from` represents, or `undefined` if the job is an ordinary event. */
export function gapOf(
  from: number,
  { gapEnd, key }: Pick<EventFacts, "gapEnd" | "key">,
): EventGap | undefined {
  if (gapEnd === undefined) return undefined;
  return { from, to: gapEnd, ...(key !== undefined && { key: decodeName(key) }) };
}
