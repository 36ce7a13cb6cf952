/**
 * What the command line and the inspector need to work with stored data whose definitions they do not have. Everything
 * here goes through the ordinary client, with its grants and budgets. It can change in any release.
 *
 * @module
 */
export { inventoryPages } from "../../client/keyspace.ts";
export { requestTimeoutMs } from "../../config.ts";
export { OpaqueValue } from "../../engine/encoding/any-value.ts";
export type { LockSort } from "../../engine/rights.ts";
export type { Move, MoveSet } from "../../engine/spaces/move.ts";
export type { ConsumerGroupReport } from "../../work/event-log/operations/group-report.ts";
export { type ErrorChain, errorTitles, parseErrorChain } from "../../work/jobs/error-chain.ts";
export { listSchedulesIn } from "../../work/jobs/schedule/schedule-records.ts";
export { type MovePlan, type MoveRequest, planMove, readMove } from "../mover/move-plan.ts";
export {
  cancelMove,
  type MoveOptions,
  type MoveProgress,
  type MoveResult,
  moveData,
} from "../mover/mover.ts";
export {
  describeCollection,
  describeListed,
  dropByName,
  listCollections,
  probeSpace,
} from "./collections.ts";
export { type DuplicateName, findDuplicates } from "./duplicates.ts";
export {
  type EntryEdit,
  type EntryQuery,
  type EntryReport,
  parseTypedValue,
  readEntries,
  removeEntry,
  writeEntries,
} from "./entries.ts";
export { findByName } from "./find.ts";
export type { LockListing, LockReport } from "./lock-operations.ts";
export { countLeases, endLeases, type LeaseChoice, listLocks } from "./locks.ts";
export {
  type NamedLog,
  type NamedQueue,
  type Opened,
  openByName,
  openLogByName,
  openQueueByName,
} from "./open.ts";
export type { CollectionReport } from "./operations.ts";
export { type ValueText, valueText } from "./text.ts";
