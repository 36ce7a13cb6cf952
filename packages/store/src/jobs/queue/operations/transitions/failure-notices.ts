import { superjsonCodec } from "@mosaik/primitives";
import { createDate } from "@mosaik/primitives/internal";
import { decodeKey, encodeKey } from "../../../../engine/encoding/key-format.ts";
import { encodeValue } from "../../../../engine/encoding/value-format.ts";
import type { Key } from "../../../../engine/table.ts";
import type { FailureNotice } from "../../failure-notice.ts";
import { readFailureRoute } from "../records/failure-routes.ts";
import { type JobContent, newRecord } from "../records/new-record.ts";
import { valueKey } from "../records/queue-keys.ts";
import type { QueueWrite } from "./queue-write.ts";

/** Has a notice added for each dead letter that a write has made, if the queue has a route. */
export function sendFailureNotices({ table, relay, deadLetters }: QueueWrite): void {
  if (deadLetters.length === 0) return;
  const route = readFailureRoute(table);
  if (route === undefined) return;
  const settings = route.interrupted === "fail" ? { interrupted: route.interrupted } : undefined;
  for (const { id, job } of deadLetters) {
    const notice: FailureNotice = {
      queue: route.source,
      id: String(decodeKey(id)),
      ...(job.key !== null && { key: String(decodeKey(job.key)) }),
      error: job.error,
      failedAt: createDate(job.atMs),
    };
    const value = encodeValue(superjsonCodec, notice);
    const content = {
      value,
      settings,
      deadlineMs: route.deadlineMs,
      trace: job.trace ?? undefined,
    };
    relay.notices.push({ queue: route.target, deliver: (target) => addNotice(target, content) });
  }
}

/** Unlike `enqueue`, it is refused neither by a full queue nor by a draining one, because that would undo the failure. */
function addNotice(target: QueueWrite, content: JobContent): void {
  const { table, context } = target;
  let order: number;
  let id: Key;
  // Clients may add jobs with any id to the target.
  do {
    order = context.nextToken();
    id = encodeKey(`failure-${order}`);
  } while (target.job(id) !== undefined);
  const place = { ...target.dueIn(0), order, addedIn: context.version, dueByMs: 0 };
  const record = newRecord(content, { ...place, addedAtMs: context.now });
  target.move(id, undefined, record);
  if (record.value === null) table.put(valueKey(record), content.value);
}
