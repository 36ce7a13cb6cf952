import { boundWrites } from "../../../engine/bound-operations.ts";
import type { Kind } from "../../../engine/operation.ts";
import { readQueueHead } from "../../../work/jobs/queue/operations/records/queue-head.ts";
import { groupRef } from "../group-names.ts";
import { logKeys, readGroupNames, readLogHead } from "./log-layout.ts";
import {
  appendEvents,
  checkIds,
  findIds,
  getLog,
  getMissingItems,
  readBlocks,
  readEvents,
} from "./log-operations.ts";
import { isLogPublic } from "./public-access.ts";
import { recordEvents, recordRound } from "./record-operations.ts";
import { applyRetention } from "./retention.ts";

/** An event log. It has no plain writes, because its entries only make sense together. */
export const eventLogKind: Kind = {
  name: "event-log",
  // The cost of an append depends on the groups and the retention of the log, which its client cannot influence.
  boundsOwnWork: true,
  operations: [
    appendEvents,
    findIds,
    checkIds,
    recordEvents,
    recordRound,
    isLogPublic,
    getLog,
    getMissingItems,
    readEvents,
    readBlocks,
    ...boundWrites,
  ],
  isTimer: (key) => key === logKeys.timer,
  expired: (table, _key, _entry, context, log) =>
    applyRetention(table, { ...readLogHead(table), wakeAt: 0 }, context, log),
  configured: (table, context, log) => applyRetention(table, readLogHead(table), context, log),
  contents: (log, context) => {
    const table = context.table(log);
    const { first, next } = readLogHead(table);
    let deadLetters = 0;
    for (const name of readGroupNames(table))
      deadLetters += readQueueHead(context.table(groupRef(log, name))).counts.failed;
    return { entries: next - first, deadLetters };
  },
  dropping: (table, context, log) => {
    for (const name of readGroupNames(table)) context.drop(groupRef(log, name));
  },
};
