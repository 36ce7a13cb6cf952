/**
 * Materialized views. {@link Views}, which is `node.views`, reduces an event log or a live stream to
 * one value per key, as described with {@link defineView}.
 *
 * @module
 */

export {
  defineView,
  type ItemInfo,
  type LogViewDefinition,
  removeEntry,
  type StreamViewDefinition,
  type ViewDefinition,
  type ViewOptions,
} from "./define-view.ts";
export type { LogView, LogViewConditions } from "./log-view.ts";
export type { FoldOptions } from "./stream-view.ts";
export type { View, ViewChange, ViewConditions, ViewEntries } from "./view.ts";
export { type Views, views } from "./views.ts";
