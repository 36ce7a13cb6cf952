/**
 * What can be wrong with the checkpoint of a view that has not stopped.
 *
 * @module
 */

import { isMosaikError } from "@mosaik/primitives";
import { defineProblem } from "@mosaik/transport";

/** The saves of this node fail, and no other node saves either. */
export const ViewUnsaved = defineProblem<{ view: string }>("view.unsaved", {
  severity: "warning",
  title: ({ view }) => `The view ${view} cannot save its checkpoint`,
  remedy: "fix the error in the log of the node before the retention removes the unsaved events",
});

/** The view has met a checkpoint of its own version that other code has written. */
export const ViewChanged = defineProblem<{ view: string }>("view.changed", {
  severity: "warning",
  title: ({ view }) => `The view ${view} has changed without a new version`,
  remedy: "give the changed view a higher version, with previous and migrate",
});

/** The view needs a converted checkpoint, which this node cannot store. */
export const ViewWaiting = defineProblem<{ view: string }>("view.waiting", {
  severity: "warning",
  title: ({ view }) => `The view ${view} waits for its migration`,
  remedy: "start this version of the view on a node that can write its checkpoint",
});

/** Whether an error concerns the data nodes, and says nothing about the checkpoint. */
export function isOutage(error: unknown): boolean {
  if (!isMosaikError(error)) return false;
  return error.retryable || error.code === "UNKNOWN_OUTCOME" || error.code === "DATA_LOST";
}

/** The code of an error. Its message may quote an entry, which the readers of the diagnostics must not see. */
export function shownCode(error: unknown): string {
  return isMosaikError(error) ? error.code : "INTERNAL";
}
