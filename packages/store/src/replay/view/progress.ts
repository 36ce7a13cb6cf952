import { isMosaikError } from "@mosaik/primitives";
import type { KeyspaceClient, WaitOptions } from "../../client/client.ts";
import type { CollectionRef } from "../../engine/operation.ts";
import type { PageRequest } from "../event-log/operations/log-operations.ts";
import { readSizedPage, type SizedPage } from "../event-log/sized-page.ts";

/** How far a view has come in its log. */
export interface ViewProgress {
  readonly nextOffset: number;
  /** A version of the key space at which the log had the events before that offset. */
  readonly version: number;
  /** How many of those events the view lacks. The items that the log itself lacks are not among them. */
  readonly missed: number;
}

/** The progress of a view that has folded nothing. */
export const noProgress: ViewProgress = { nextOffset: 0, version: 0, missed: 0 };

/** How many events a view will lack if it continues from a progress, in a log that now begins at `first`. */
export function eventsLacked({ missed, nextOffset }: ViewProgress, first: number): number {
  return missed + Math.max(0, first - nextOffset);
}

/** Whether `a` will lack fewer events than `b` in a log that now begins at `first`, or as few and has come further. */
export function isFurther(a: ViewProgress, b: ViewProgress, first: number): boolean {
  const fewer = eventsLacked(b, first) - eventsLacked(a, first);
  return fewer === 0 ? a.nextOffset > b.nextOffset : fewer > 0;
}

/** Asks for the events that follow a progress. The data nodes refuse that if the log was dropped or rolled back since. */
export function requestAfter({ nextOffset, version }: ViewProgress): PageRequest {
  return { start: { kind: "resume", offset: nextOffset, version }, scale: 1 };
}

/** Reads the events that follow a progress. The result is `undefined` if the log was dropped or rolled back since. */
export async function pageAfter(
  client: KeyspaceClient,
  log: CollectionRef,
  progress: ViewProgress,
  options: WaitOptions | undefined,
): Promise<SizedPage | undefined> {
  try {
    return await readSizedPage(client, log, requestAfter(progress), (read) =>
      client.read(read, options),
    );
  } catch (error) {
    // Without an offset, the error says that the whole key space is lost.
    if (isMosaikError(error, "DATA_LOST") && error.data?.["offset"] !== undefined) return undefined;
    throw error;
  }
}
