import type { Infer } from "@mosaik/primitives";
import { layout } from "@mosaik/primitives/binary";
import { findCollection } from "../diagnostics/collections.ts";
import { browseLimits } from "../diagnostics/limits.ts";
import type {
  AppendEventAction,
  EventReport,
  LogEventsSection,
  MoveGroupAction,
} from "../diagnostics/sections.ts";
import { valueBytes, valueText } from "../diagnostics/values.ts";
import { encodeKey } from "../encoding/key-format.ts";
import type { KeyspaceMachine } from "../engine/machine.ts";
import { type Call, type CollectionRef, call } from "../engine/operation.ts";
import { duplicateWindowMsDefault } from "../jobs/config.ts";
import { decodeName } from "./event-format.ts";
import { groupRef } from "./group-names.ts";
import { moveGroup } from "./operations/group-operations.ts";
import { blockLayout, blocksFrom, readLogHead } from "./operations/log-layout.ts";
import { type Appended, appendEvents } from "./operations/log-operations.ts";

/** A page of the events of a log. A log that does not exist has no events. */
export function describeEvents(
  machine: KeyspaceMachine,
  query: Infer<typeof LogEventsSection.query>,
): Infer<typeof LogEventsSection.value> {
  const log = findCollection(machine, query.log);
  if (log?.kind !== "event-log") return { events: [], nextOffset: 0 };
  const table = machine.view(log);
  const { next: nextOffset } = readLogHead(table);
  const { limit = browseLimits.rowsDefault, from = Math.max(0, nextOffset - limit) } = query;
  const events: EventReport[] = [];
  let length = 0;
  for (const [, block] of table.scan(blocksFrom(from))) {
    const { atMs, firstOffset, events: stored } = layout.decode(blockLayout, block.value);
    for (const [at, event] of stored.entries()) {
      const offset = firstOffset + at;
      if (offset < from) continue;
      const [id, key] = [decodeName(event.id), decodeName(event.key)];
      const shown = valueText(log, event.value, query.whole);
      length += (id?.length ?? 0) + (key?.length ?? 0) + (shown.value?.length ?? 0);
      if (length > browseLimits.pageLength && events.length > 0) return { events, nextOffset };
      const names = { ...(id !== undefined && { id }), ...(key !== undefined && { key }) };
      if (events.push({ offset, atMs, ...names, ...shown }) === limit)
        return { events, nextOffset };
    }
  }
  return { events, nextOffset };
}

/** The call that appends an event. @throws `RangeError` if there is no such log, or the value cannot be encoded. */
export function appendCall(
  machine: KeyspaceMachine,
  { log: name, id, key, value }: Infer<typeof AppendEventAction.input>,
): Call<readonly Appended[]> {
  const log = getLog(machine, name);
  return call(log, appendEvents, [
    {
      id: id === undefined ? undefined : encodeKey(id),
      key: key === undefined ? undefined : encodeKey(key),
      value: valueBytes(log, value),
      duplicateWindowMs: duplicateWindowMsDefault,
    },
  ]);
}

/** The call that moves a consumer group. @throws `RangeError` if there is no such log. */
export function moveCall(
  machine: KeyspaceMachine,
  { log, group, to, discardDeadLetters }: Infer<typeof MoveGroupAction.input>,
): Call<void> {
  const start = typeof to === "number" ? ({ kind: "offset", offset: to } as const) : { kind: to };
  return call(groupRef(getLog(machine, log), group), moveGroup, { start, discardDeadLetters });
}

function getLog(machine: KeyspaceMachine, name: string): CollectionRef {
  const log = findCollection(machine, name);
  if (log?.kind !== "event-log") throw new RangeError(`there is no event log "${name}"`);
  return log;
}
