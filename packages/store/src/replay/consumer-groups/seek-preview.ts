import type { KeyspaceClient, WaitOptions } from "../../client/client.ts";
import { type CollectionRef, call } from "../../engine/operation.ts";
import { getLog } from "../event-log/operations/log-operations.ts";
import { groupOf } from "./consumer-group.ts";
import type { SeekResult } from "./group-api.ts";
import { getProgress } from "./operations/group-operations.ts";

/** What a seek would do at this moment. */
interface SeekPreview extends SeekResult {
  /** The offsets of the log's oldest event and of its next one. A seek beyond `nextOffset` is refused. */
  readonly firstOffset: number;
  readonly nextOffset: number;
  /** How many of the discarded events the retention has removed. Their gap would never be reported. */
  readonly unreported: number;
  /** How many of the discarded events are running or pending. */
  readonly unfinished: number;
  /** The missed events that the group has already made into gaps. A seek resets this count. */
  readonly missedBefore: number;
}

/** Works out the result of `beginSeek` without changing anything. Resolves with `undefined` if there is no such group. */
export async function previewSeek(
  client: KeyspaceClient,
  log: CollectionRef,
  group: string,
  target: "first" | "latest" | number,
  options?: WaitOptions,
): Promise<SeekPreview | undefined> {
  const [{ head }, progress] = await Promise.all([
    client.run(call(log, getLog, null), options),
    client.run(call(groupOf(log, group), getProgress, null), options),
  ]);
  if (progress === undefined) return undefined;
  const from = progress.cursor;
  const to = typeof target === "number" ? target : { first: head.first, latest: head.next }[target];
  const skips = target === "latest" || to > Math.max(from, head.first);
  const unfinished = skips ? progress.running + progress.pending : 0;
  return {
    from,
    to,
    discarded: Math.max(0, to - from) + unfinished,
    firstOffset: head.first,
    nextOffset: head.next,
    unreported: Math.max(0, Math.min(to, head.first) - from),
    unfinished,
    missedBefore: progress.missed,
  };
}
