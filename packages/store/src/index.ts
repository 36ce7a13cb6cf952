/**
 * Stream histories and materialized views.
 *
 * {@link History}, which is `node.history`, retains the items of a stream in memory or on disk,
 * replays them, and runs durable consumer groups. {@link Views}, which is `node.views`, reduces a
 * stream to one value per key, as described with {@link defineView}.
 *
 * @module
 */
export {
  historyMetrics,
  type ReportedView,
  type RetainedStream,
  RetainedStreamsSection,
  ViewsSection,
} from "./diagnostics.ts";
export type {
  BlockLog,
  BlockStorage,
  DroppedRun,
  FoundRecords,
  PlacedRecord,
  RecordHeader,
  StoredRecord,
} from "./history/block-storage.ts";
export type { HistoryStatus, RetainedHistory, RetainOptions } from "./history/retained-history.ts";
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
export type { CheckpointStorage, StoredCheckpoint } from "./views/checkpoint-storage.ts";
export {
  defineView,
  type FoldContext,
  type ViewDefinition,
  type ViewOptions,
  type ViewPolicy,
} from "./views/define-view.ts";
export type { FoldOptions } from "./views/folded-view.ts";
export type { ViewReadOptions } from "./views/remote-view.ts";
export type { View, ViewChange } from "./views/view.ts";
export { type Views, type ViewsOptions, views } from "./views/views.ts";
