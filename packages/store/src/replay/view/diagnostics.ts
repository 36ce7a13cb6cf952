import { defineSection } from "@mosaik/transport";
import * as v from "valibot";

const text = v.pipe(v.string(), v.maxLength(512));
const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));

const view = v.object({
  name: text,
  /** Absent for a view without checkpoints. */
  version: v.optional(count),
  /** The name of its event log or stream. */
  from: text,
  ready: v.boolean(),
  entries: count,
  missed: count,
  /** For a view of an event log, the offset of the next event that it folds. */
  nextOffset: v.optional(count),
  /** For a view of an event log, by how many events it is behind the end of the log, as far as it knows that end. */
  lag: v.optional(count),
  /** The stored checkpoint, as this node last saw it. `ageMs` is absent if the node does not know when it was saved. */
  checkpoint: v.optional(v.object({ nextOffset: count, ageMs: v.optional(count) })),
  /** The code of the error that has stopped it. */
  error: v.optional(text),
});

/** A view as {@link ViewsSection} reports it. */
export type ReportedView = v.InferOutput<typeof view>;

/** The diagnostics section that lists the views that a node folds. */
export const ViewsSection = defineSection("views", { version: 1, value: v.array(view) });
