import { isMosaikError, MosaikError } from "@mosaik/primitives";
import type { KeyspaceClient, WaitOptions } from "../../client/client.ts";
import { afterParts } from "../../client/requests.ts";
import { type CollectionRef, call } from "../../engine/operation.ts";
import type { Key } from "../../engine/table.ts";
import type { JobState } from "../../jobs/queue/operations/records/job-record.ts";
import { type RemovedEvent, removeKey, type UnfinishedRemoval } from "./operations/key-removal.ts";

/**
 * Removes the events of a key from a consumer group, and returns them by their offsets.
 *
 * @throws `UNSUPPORTED` while the space is below level 3. Nothing has changed then.
 */
export async function discardEventsOfKey(
  client: KeyspaceClient,
  group: CollectionRef,
  selection: { readonly key: Key; readonly sparesDeadLetters: boolean },
  options: WaitOptions | undefined,
): Promise<RemovedEvent[]> {
  // A seek between two writes brings events back, which are then removed for a second time.
  const states = new Map<number, JobState>();
  let unfinished: UnfinishedRemoval | undefined;
  try {
    do {
      const write = call(group, removeKey, { ...selection, unfinished });
      const step = await client.run(write, { signal: options?.signal });
      for (const { offset, state } of step.jobs) states.set(offset, state);
      for (const offset of step.waiting) states.set(offset, "waiting");
      unfinished = step.unfinished;
    } while (unfinished !== undefined);
  } catch (error) {
    if (unfinished !== undefined)
      throw afterParts(error, `${states.size} events of the key were removed from "${group.name}"`);
    throw isMosaikError(error, "UNSUPPORTED") ? keysNeedLevel(group.name, error) : error;
  }
  const removed = [...states].map(([offset, state]) => ({ offset, state }));
  return removed.sort((a, b) => a.offset - b.offset);
}

/** The error for a space that cannot remove the events of a key. */
function keysNeedLevel(group: string, cause: unknown): MosaikError {
  const message =
    `nothing was removed from "${group}", because its space finds the events of a key only from level 3 on; ` +
    "upgrade all its data nodes, or remove events by their offsets";
  return new MosaikError("UNSUPPORTED", message, { cause, data: { collection: group } });
}
