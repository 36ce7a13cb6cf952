import { defineMetric } from "@mosaik/primitives";
import { defineSection } from "@mosaik/transport/advanced";
import * as v from "valibot";

const text = v.pipe(v.string(), v.maxLength(512));
const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));

const view = v.object({
  name: text,
  stream: text,
  ready: v.boolean(),
  entries: count,
  missed: count,
  /** Number of items that are known to have been sent and are not folded yet. */
  lag: v.optional(count),
  producers: count,
  /** The offset of the next item, for the first 256 producers. */
  version: v.record(text, v.object({ incarnation: text, sequence: count })),
});

/** A view as {@link ViewsSection} reports it. */
export type ReportedView = v.InferOutput<typeof view>;

/** The diagnostics section that lists the views that a node folds, by their ids. */
export const ViewsSection = defineSection("views", {
  version: 1,
  value: v.record(text, view),
});

/** The metrics of views. */
export const viewMetrics = {
  storageErrors: defineMetric("mosaik_view_storage_errors_total", {
    kind: "counter",
    help: "Failures of the storage of views, by kind: corrupt (damaged files) or io.",
    unit: "errors",
    label: "failure",
  }),
} as const;
