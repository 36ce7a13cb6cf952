/**
 * Stream histories and materialized views.
 *
 * {@link History}, which is `node.history`, retains the items of a stream in memory or on disk,
 * replays them, and runs durable consumer groups. {@link Views}, which is `node.views`, reduces a
 * stream to one value per key, as described with {@link defineView}.
 *
 * @module
 */

export type { CheckpointStorage, StoredCheckpoint } from "../view/checkpoint-storage.ts";
export {
  defineView,
  type FoldContext,
  type ViewDefinition,
  type ViewOptions,
} from "../view/define-view.ts";
export type { FoldOptions } from "../view/folded-view.ts";
export type { View, ViewChange } from "../view/view.ts";
export { type Views, type ViewsOptions, views } from "../view/views.ts";
export {
  historyMetrics,
  type ReportedView,
  type RetainedStream,
  RetainedStreamsSection,
  ViewsSection,
} from "./diagnostics.ts";
export { type History, type HistoryOptions, history, type InitialState } from "./history.ts";
export type { PeersByRole } from "./peers.ts";
export { type Offset, type Position, reaches } from "./position.ts";
export type {
  HistoryConsumeOptions,
  HistoryConsumer,
  HistoryStart,
} from "./replay/history-consumer.ts";
export type { Gap, GapReason } from "./replay/producer-cursor.ts";
export type { HistoryDelivery } from "./replay/replay-inbox.ts";
export type {
  BlockLog,
  BlockStorage,
  DroppedRun,
  FoundRecords,
  PlacedRecord,
  RecordHeader,
  StoredRecord,
} from "./retention/block-storage.ts";
export type {
  HistoryStatus,
  RetainedHistory,
  RetainOptions,
} from "./retention/retained-history.ts";
