/**
 * How parents and their children find each other, also across queues.
 *
 * | queue | key | value |
 * |---|---|---|
 * | the parent's | `C` step log, order of the child | the {@link FamilyLink}, for as long as the parent waits to hear of the child's end |
 * | the child's | `P` order of the child | the {@link FamilyLink}, for as long as the child exists |
 * | either | `Q`, then `C` or `P`, another queue | the {@link Relative}, for as long as such links lead to that queue |
 * | either | `U` number | a {@link Cascade} that one write could not finish |
 *
 * @module
 */

import { type Layout, layout } from "@mosaik/primitives/internal";
import { encodeKey } from "../../../engine/encoding/key-format.ts";
import {
  collectionLayout,
  type EngineRef,
  keyLayout,
  type ReadContext,
} from "../../../engine/operation.ts";
import { counterKey, type Key, prefixRange } from "../../../engine/table.ts";
import { counterLayout } from "../../../items/fields.ts";
import {
  type FamilyLink,
  type JobRef,
  jobRefFields,
} from "../../queue/operations/records/parent-link.ts";
import { queueKeys } from "../../queue/operations/records/queue-keys.ts";

/** A queue that has to be told when this one is dropped, and the number of links that lead to it. */
export interface Relative {
  readonly queue: EngineRef;
  readonly links: number;
}

/**
 * Why a child has no result for its parent. `uncompensated`: it has failed without undoing its steps. `too-large`: it has
 * completed, but the parent's step log is full.
 */
export type ChildFailure =
  | "failed"
  | "cancelled"
  | "replaced"
  | "removed"
  | "too-large"
  | "uncompensated";

/** The `target` of a record of the kind `child`. */
export interface ChildTarget extends JobRef {
  readonly failure?: ChildFailure | undefined;
}

/** Work on more links than one write may touch. */
export type Cascade =
  /** Cancels the children that a step log still waits for. */
  | { readonly kind: "cancel"; readonly stepLog: number }
  /**
   * Goes through the links with a prefix, from the key `start` on, and ends those to a queue that was dropped. A child
   * whose order is not below `before` belongs to a new queue with that name.
   */
  | {
      readonly kind: "dropped";
      readonly queue: string;
      readonly before: number;
      readonly prefix: Key;
      readonly start: Key;
    };

const childLayout: Layout<ChildTarget> = layout.struct({
  ...jobRefFields,
  failure: layout.optional(
    layout.oneOf(["failed", "cancelled", "replaced", "removed", "too-large", "uncompensated"]),
  ),
});

/** The layout of a {@link Cascade}. */
export const cascadeLayout: Layout<Cascade> = layout.variant("kind", {
  cancel: { stepLog: counterLayout },
  dropped: { queue: layout.text(), before: counterLayout, prefix: keyLayout, start: keyLayout },
});

/** The layout of a {@link Relative}. */
export const relativeLayout: Layout<Relative> = layout.struct({
  queue: collectionLayout,
  links: counterLayout,
});

/** The key of a {@link Relative}, for the links with a prefix. */
export function relativeKey(prefix: Key, { name }: EngineRef): Key {
  return queueKeys.relative + prefix + encodeKey(name);
}

/** The queues with a job that waits for a child in this queue, or that a job of this queue waits for. */
export function waitingRelatives(
  queue: EngineRef,
  context: Pick<ReadContext, "has" | "table">,
): string[] {
  const { relative, children, parent } = queueKeys;
  const relatives = (prefix: Key): EngineRef[] =>
    [...context.table(queue).scan(prefixRange(relative + prefix))]
      .map(([, { value }]) => layout.decode(relativeLayout, value).queue)
      .filter((other) => context.has(other));
  // A child keeps its link after its parent has stopped waiting.
  const parents = relatives(parent).filter(
    (other) => context.table(other).get(relativeKey(children, queue)) !== undefined,
  );
  return [...relatives(children), ...parents].map(({ name }) => name);
}

/** The prefix of the links to the children of a step log. */
export function childrenPrefix(stepLog: number): Key {
  return queueKeys.children + counterKey(stepLog);
}

/** The key of a link in the queue of the parent. */
export function childKey({ stepLog, child }: FamilyLink): Key {
  return childrenPrefix(stepLog) + counterKey(child.order);
}

/** Encodes the `target` of a record of the kind `child`. */
export function encodeChild(child: ChildTarget): Uint8Array {
  return layout.encode(childLayout, child);
}

/** Decodes the `target` of a record of the kind `child`. */
export function decodeChild(bytes: Uint8Array): ChildTarget {
  return layout.decode(childLayout, bytes);
}
