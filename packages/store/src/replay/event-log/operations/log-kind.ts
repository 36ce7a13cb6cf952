import { boundWrites } from "../../../engine/bound-operations.ts";
import type { Kind } from "../../../engine/operation.ts";
import { countDeadLetters, dropGroups } from "../../consumer-groups/operations/log-hooks.ts";
import { logKeys, readLogHead } from "./log-layout.ts";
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
    const { first, next } = readLogHead(context.table(log));
    return { entries: next - first, deadLetters: countDeadLetters(log, context) };
  },
  dropping: dropGroups,
};
