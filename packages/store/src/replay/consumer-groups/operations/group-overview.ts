import { layout } from "@mosaik/primitives/internal";
import { decodeKey } from "../../../engine/encoding/key-format.ts";
import { defineRead, noInput, type ReadOperation } from "../../../engine/operation.ts";
import { counterLayout } from "../../../items/fields.ts";
import type { ConsumerGroupStatus, WaitingKey } from "../../event-log/event-api.ts";
import { logLimits } from "../../event-log/operations/limits.ts";
import { statusLayout, statusOfGroup } from "./group-operations.ts";
import { readLargestCursors } from "./key-cursors.ts";
import { keyRemovalLevel } from "./removed-keys.ts";

interface GroupOverview {
  readonly status: ConsumerGroupStatus;
  readonly waitingKeys: readonly WaitingKey[];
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
      waitingKeys: layout.list(layout.struct({ key: layout.text(), waiting: counterLayout })),
    }),
  ),
  run: (table, _input, context, group) => {
    const status = statusOfGroup(group, context);
    if (status === undefined) return undefined;
    const cursors = status.pending === 0 ? [] : readLargestCursors(table, logLimits.namedKeys);
    const waitingKeys = cursors.map(({ key, count }) => ({
      key: String(decodeKey(key)),
      waiting: count,
    }));
    return { status, waitingKeys };
  },
});
