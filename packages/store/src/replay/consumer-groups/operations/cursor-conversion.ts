/**
 * Converts the cursors that levels 1 and 2 have stored; see key-cursors.ts. The timer of a group does that in the order
 * of the keys, while the group goes on working.
 *
 * @module
 */

import { type Layout, layout } from "@mosaik/primitives/internal";
import { keyLayout } from "../../../engine/operation.ts";
import type { Key } from "../../../engine/table.ts";
import { counterLayout } from "../../../items/fields.ts";
import { queueLimits } from "../../../jobs/queue/operations/limits.ts";
import { queueKeys } from "../../../jobs/queue/operations/records/queue-keys.ts";
import type { QueueWrite } from "../../../jobs/queue/operations/transitions/queue-write.ts";
import { logLimits } from "../../event-log/operations/limits.ts";
import { feedOf } from "./group-extension.ts";
import { pagedLevel } from "./key-cursors.ts";

/** The key at which the conversion goes on, and when. It is `null` once the conversion is done. */
type Conversion = { readonly nextKey: Key; readonly atMs: number } | null;

const conversionLayout: Layout<Conversion> = layout.nullable(
  layout.struct({ nextKey: keyLayout, atMs: counterLayout }),
);

/** Converts the next cursors, if the queue is a consumer group that may have cursors of a lower level. */
export function continueConversion(queue: QueueWrite): void {
  const { table, context, head } = queue;
  if (!head.feed?.cursors.keys || context.level < pagedLevel) return;
  const stored = table.get(queueKeys.cursorConversion);
  let conversion: Conversion =
    stored === undefined ? { nextKey: "", atMs: 0 } : layout.decode(conversionLayout, stored.value);
  if (conversion === null) return;
  if (conversion.atMs <= context.now) {
    const cursors = feedOf(queue)?.cursors;
    const keys = cursors?.listFrom(conversion.nextKey, queueLimits.batchJobs + 1) ?? [];
    const nextKey = keys.find((key, at) => at === queueLimits.batchJobs || !cursors?.convert(key));
    // A step may use up the budget of its write, so the writes in the pause are those that dispatch events.
    const atMs = context.now + logLimits.conversionPauseMs;
    conversion = nextKey === undefined ? null : { nextKey, atMs };
    table.put(queueKeys.cursorConversion, layout.encode(conversionLayout, conversion));
  }
  if (conversion !== null) queue.wakeBy(conversion.atMs);
}
