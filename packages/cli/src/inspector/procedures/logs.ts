import type { CollectionReport, ConsumerGroupReport, Extent } from "@mosaik/store/internal";
import {
  describeCollection,
  dropAsSeen,
  extentOf,
  moveAsSeen,
  openLogByName,
} from "@mosaik/store/internal";
import * as v from "valibot";
import { readMoveEffect } from "../../network/move-effect.ts";
import { defineMutation, defineQuery } from "../procedure.ts";
import { showValue } from "../show-value.ts";
import { seenExtent } from "./extent.ts";
import { listMatching } from "./inventory.ts";

const eventsPerPage = 25;
/** The most characters of an event's value in a table, and of a single event. */
const rowLengthMax = 200;
const valueLengthMax = 100_000;

const log = v.string();
const group = v.string();
const offset = v.pipe(v.number("an offset must be a number"), v.safeInteger(), v.minValue(0));
const move = v.object({ log, group, to: v.union([v.picklist(["first", "latest"]), offset]) });
const seenMove = v.object({ from: offset, to: offset, discarded: offset, revived: offset });

/** An event log with its size. */
type LogListItem = Pick<CollectionReport, "name" | "space" | "bytes"> &
  NonNullable<CollectionReport["log"]> & { readonly extent: Extent };

/** Event logs, their events and their consumer groups. Dead letters are the failed jobs of the queue `LOG#GROUP`. */
export const logProcedures = {
  /** The event logs and consumer groups that match a search, or only one log and its groups. */
  "log.list": defineQuery(
    v.object({ log: v.optional(log), search: v.optional(v.string()) }),
    async ({ search = "", ...only }, context) => {
      const { reports, isCut, silentSpaces } = await listMatching(
        context,
        "queues-and-logs",
        ({ kind, name }) => {
          const [log, group] = name.split("#");
          if (!name.replace("#", " ").toLowerCase().includes(search.toLowerCase())) return false;
          return (kind === "event-log" || group !== undefined) && log === (only.log ?? log);
        },
        only.log ?? search.split(" ")[0],
      );
      const logs: LogListItem[] = [];
      const groups: (ConsumerGroupReport & {
        readonly isPaused: boolean;
        readonly extent: Extent;
      })[] = [];
      for (const { name, space, bytes, log, group, queue } of reports) {
        const extent = extentOf({ ...(log && { log }), ...(group && { group }), queue });
        if (log !== undefined) logs.push({ name, space, bytes, ...log, extent });
        if (group !== undefined)
          groups.push({ ...group, isPaused: queue?.mode === "paused", extent });
      }
      return { logs, groups, hasMore: isCut, silentSpaces };
    },
    "list",
  ),
  /** A page of events, newest first. It begins at the offset `last`, or else at the end of the log. A removed offset gives the oldest page. */
  "log.events": defineQuery(
    v.object({ log, last: v.optional(offset) }),
    async ({ log, last = Number.POSITIVE_INFINITY }, { node, signal }) => {
      const handle = await openLogByName(node.data, log, { signal });
      const { firstOffset, nextOffset } = await handle["~offsets"]({ signal });
      const oldest = firstOffset + eventsPerPage - 1;
      const end = Math.min((last < firstOffset ? oldest : last) + 1, nextOffset);
      const from = Math.max(firstOffset, end - eventsPerPage);
      const events = [];
      if (from < end) {
        // The retention may remove the first of these events at any moment.
        const reading = { start: { offset: from }, follow: false, onGap: () => {}, signal };
        for await (const { offset, at, id, key, missingBefore, value } of handle.read(reading)) {
          if (offset >= end) break;
          const shown = showValue(value, rowLengthMax, "line");
          events.push({ offset, at, id, key, missingBefore, value: shown });
        }
      }
      const older = from > firstOffset ? from - 1 : undefined;
      const newer = end < nextOffset ? end - 1 + eventsPerPage : undefined;
      return { events: events.reverse(), firstOffset, nextOffset, older, newer, oldest };
    },
  ),
  /** The whole value of one event, unless the retention has removed it. */
  "log.event": defineQuery(v.object({ log, offset }), async ({ log, offset }, { node, signal }) => {
    const handle = await openLogByName(node.data, log, { signal });
    const reading = { start: { offset }, follow: false, onGap: () => {}, signal };
    for await (const event of handle.read(reading)) {
      if (event.offset !== offset) break;
      return { value: showValue(event.value, valueLengthMax) };
    }
    return { value: undefined };
  }),
  /** What `log.moveGroup` would do now. `seen` binds the move to that. */
  "log.moveEffect": defineQuery(move, async (input, { node, signal }) => {
    // The group is described first, so that no dead letter is retried unnoticed between the two reads.
    const report = await describeCollection(node.data, `${input.log}#${input.group}`, { signal });
    const { revived = 0 } = extentOf(report ?? {});
    const effect = await readMoveEffect(node.data, input, signal);
    return effect && { ...effect, seen: { ...effect.span, revived } };
  }),
  "log.moveGroup": defineMutation(
    v.object({ ...move.entries, seen: seenMove }),
    async ({ seen, ...input }, { node, signal }) => ({
      discarded: await moveAsSeen(node.data, input, seen, { signal }),
    }),
  ),
  "log.deleteGroup": defineMutation(
    v.object({ log, group, seen: seenExtent }),
    ({ log, group, seen }, { node, signal }) =>
      dropAsSeen(node.data, `${log}#${group}`, seen, { signal }),
  ),
};
