// What the diagnostics service adds itself. In sections.ts, these would be bundled into pages without that service.
import * as v from "valibot";
import { defineAction, defineSection } from "./diagnostics.ts";
import { severities } from "./problem.ts";
import { count, text } from "./sections.ts";

/** The problems of `node.status`, the most severe first. A title names its node by the peer id. */
export const ProblemsSection = defineSection("problems", {
  version: 1,
  value: v.object({
    listed: v.array(
      v.object({
        name: text,
        severity: v.picklist(severities),
        title: text,
        message: text,
        remedy: text,
        facts: v.record(text, v.union([text, v.number()])),
        queue: v.optional(text),
        since: v.number(),
      }),
    ),
    /** How many problems did not fit into the list, and the worst severity among them. */
    omitted: v.optional(v.object({ count, severity: v.picklist(severities) })),
  }),
});

/** The metrics of a node, by name. */
export const MetricsSection = defineSection("metrics", {
  version: 1,
  value: v.record(
    text,
    v.object({
      kind: v.picklist(["counter", "gauge", "histogram"]),
      help: text,
      unit: text,
      /** The name of the label, if the metric has several series. */
      label: v.optional(text),
      /** The upper bounds of a histogram's buckets. */
      buckets: v.optional(v.array(v.number())),
      /**
       * The values of a counter or a gauge, by label value. A metric without a label uses the empty
       * string.
       */
      numbers: v.record(text, v.number()),
      /**
       * For a histogram: the count, the sum, and how many observations were at most each bucket's
       * upper bound.
       */
      distributions: v.record(
        text,
        v.object({ count: v.number(), sum: v.number(), atMost: v.array(v.number()) }),
      ),
    }),
  ),
});

/**
 * Which components of the node's log are enabled. The section exists only if the logger can be
 * switched.
 */
export const LogsSection = defineSection("logs", {
  version: 1,
  value: v.object({ namespaces: text }),
});

/** Enables parts of the log: names separated by commas, with `*` for any text, and `-` to exclude. */
export const LogNamespacesAction = defineAction("logs.switch", {
  version: 1,
  input: v.object({ namespaces: text }),
  output: v.object({ namespaces: text }),
});
