/**
 * Materialized views. {@link Views}, which is `node.views`, reduces a stream to one value per key,
 * as described with {@link defineView}.
 *
 * @module
 */

export type { CheckpointStorage, StoredCheckpoint } from "./checkpoint-storage.ts";
export {
  defineView,
  type FoldContext,
  type ViewDefinition,
  type ViewOptions,
} from "./define-view.ts";
export { type ReportedView, ViewsSection, viewMetrics } from "./diagnostics.ts";
export type { FoldOptions } from "./folded-view.ts";
export { type Offset, type Position, reaches } from "./position.ts";
export type { View, ViewChange } from "./view.ts";
export { type Views, type ViewsOptions, views } from "./views.ts";
