import { formatBytes } from "@mosaik/primitives/internal";
import { countOf } from "../format.ts";

/** Says which limit holds up a consumer group, and what lets the group go on. */
export function describeGroupLimit(
  limit: { readonly name: string; readonly value: number } | undefined,
): {
  readonly cause: string;
  readonly remedy: string;
} {
  const fix = "fix what makes its events fail or wait";
  switch (limit?.name) {
    case "heldBytes":
      return {
        cause: `the events that it has started and not finished have reached the limit of ${formatBytes(limit.value)}, in which each counts a few kilobytes more than its value`,
        remedy: `${fix}, or discard them; fewer \`retry.attempts\` or smaller events let more of them fail at a time`,
      };
    case "cursors":
      return {
        cause: `it has reached the limit of ${countOf(limit.value, "key")} with waiting events`,
        remedy: `${fix}, or remove the events of some keys with \`mosaik queues remove NAME --key KEY\``,
      };
    case "cursorOverflows":
      return {
        cause: `it has reached the limit of ${countOf(limit.value, "key")} with hundreds of waiting events each`,
        remedy: `upgrade all data nodes of its space, since level 3 has no such limit, or ${fix}`,
      };
    // COMPAT(9b0124bb5): its data nodes do not name the limit.
    default:
      return {
        cause: "so many events wait for a retry or for their keys",
        remedy: `${fix}, or discard them`,
      };
  }
}
