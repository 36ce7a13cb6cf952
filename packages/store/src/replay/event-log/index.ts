/**
 * Event logs: sequences of events that the data nodes store in one order, with durable consumer groups.
 *
 * Describe a log with {@link defineEventLog} and open it with `node.open`. The {@link EventLog} that
 * you get appends events, reads them from any position, and starts the workers of consumer groups.
 *
 * @module
 */

export type { ConsumerGroup } from "../consumer-groups/consumer-group.ts";
export type {
  DeadLetter,
  EventHandler,
  EventRun,
  SeekResult,
  WorkEventsOptions,
} from "../consumer-groups/group-api.ts";
export {
  defineEventLog,
  type EventLogDefinition,
  type EventLogOptions,
  type TransactionEventLog,
} from "./define-event-log.ts";
export type {
  ConsumerGroupStatus,
  EventGap,
  EventInfo,
  EventLogSettings,
  EventLogStatus,
  EventOptions,
  EventPosition,
  EventStart,
  LoggedEvent,
  LogRetention,
  ReadEventsOptions,
  WaitingKey,
} from "./event-api.ts";
export type { EventLog } from "./event-log.ts";
export type { AppendResult } from "./operations/log-operations.ts";
