import { layout } from "@mosaik/primitives/internal";
import { defineRead, keyLayout, noInput, type ReadOperation } from "../../../engine/operation.ts";
import type { Key } from "../../../engine/table.ts";
import { counterLayout } from "../../../items/fields.ts";
import type { ConsumerGroupStatus } from "../../event-log/event-api.ts";
import { logLimits } from "../../event-log/operations/limits.ts";
import { statusLayout, statusOfGroup } from "./group-operations.ts";
import { readLargestCursors } from "./key-cursors.ts";
import { keyRemovalLevel } from "./removed-keys.ts";

interface GroupOverview {
  readonly status: ConsumerGroupStatus;
  /** The keys are encoded, because a key may have half of a surrogate pair, which a text on the wire cannot. */
  readonly cursors: readonly { readonly key: Key; readonly count: number }[];
}

/**
 * Reads the status of a group, and its keys with the most waiting events. Keys are the application's data, so they are
 * not in the group's report, which needs no right to read the log.
 */
export const getOverview: ReadOperation<null, GroupOverview | undefined> = defineRead({
  name: "group.overview",
  since: keyRemovalLevel,
  needs: "read",
  input: noInput,
  output: layout.optional(
    layout.struct({
      status: statusLayout,
      cursors: layout.list(layout.struct({ key: keyLayout, count: counterLayout })),
    }),
  ),
  run: (table, _input, context, group) => {
    const status = statusOfGroup(group, context);
    if (status === undefined) return undefined;
    const cursors = status.pending === 0 ? [] : readLargestCursors(table, logLimits.namedKeys);
    return { status, cursors };
  },
});
