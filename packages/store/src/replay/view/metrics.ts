import { defineMetric } from "@mosaik/primitives";

/** The metrics of the views of event logs that a node folds. The label is `NAME`, or `NAME.vVERSION` if it has a version. */
export const viewMetrics = {
  lag: defineMetric("mosaik_view_lag", {
    kind: "gauge",
    unit: "events",
    label: "view",
    help: "Events that the view still has to fold, as far as its node knows the end of the log.",
  }),
} as const;
