import { isMosaikError } from "@mosaik/primitives";
import type { KeyspaceClient, WaitOptions } from "../../client/client.ts";
import { decodeKey } from "../../engine/encoding/key-format.ts";
import { type CollectionRef, call } from "../../engine/operation.ts";
import type { ConsumerGroupStatus } from "../event-log/event-api.ts";
import { groupRef } from "../event-log/group-names.ts";
import { getLog } from "../event-log/operations/log-operations.ts";
import { consumerGroupStatus, getProgress } from "./operations/group-operations.ts";
import { getOverview } from "./operations/group-overview.ts";

/** Reads the status of a group. The result is `undefined` if there is no such group. */
export async function readGroupStatus(
  client: KeyspaceClient,
  log: CollectionRef,
  name: string,
  options: WaitOptions | undefined,
): Promise<ConsumerGroupStatus | undefined> {
  const group = groupRef(log, name);
  try {
    const overview = await client.run(call(group, getOverview, null), options);
    if (overview === undefined) return undefined;
    const waitingKeys = overview.cursors.map(({ key, count }) => ({
      key: String(decodeKey(key)),
      waiting: count,
    }));
    return { ...overview.status, waitingKeys };
  } catch (error) {
    // A space below level 3 names no keys.
    if (!isMosaikError(error, "UNSUPPORTED")) throw error;
  }
  const [{ head }, progress] = await Promise.all([
    client.run(call(log, getLog, null), options),
    client.run(call(group, getProgress, null), options),
  ]);
  return progress && consumerGroupStatus(name, progress, head);
}
