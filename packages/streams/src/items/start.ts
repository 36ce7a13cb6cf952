import type { PeerId } from "@mosaik/primitives";
import { checkOptions, checkType } from "@mosaik/primitives/internal";

/** A place among the items of one producer. */
export interface ProducerPosition {
  /** The id of the producer's run. It changes each time the node starts to produce the stream. */
  readonly incarnation: string;
  /** The number of the next item in this run, counted from 0. */
  readonly sequence: number;
}

/** A place in a stream: the position of the next item of each producer. */
export type StreamPosition = ReadonlyMap<PeerId, ProducerPosition>;

/**
 * Where a consumer starts with each producer, including producers that start or restart later.
 *
 * - `"latest"`: With the next item that is sent.
 * - `"first"`: With the first item of the producer's current run. Items that are no longer among
 *   the producer's `recent` items are reported as a gap.
 * - `"initial-state"`: With the producer's `initialState`, followed by the items that are sent
 *   after it was taken. A producer without that option serves the consumer as for `"first"`.
 *   A later state replaces the earlier items, so read `deliveries()`, or pass `merge: true`.
 * - `{ position }`: After the last item that an earlier consumer has read. Pass that consumer's
 *   `position`. A run that the position does not know is read as for `"first"`.
 */
export type StreamStart =
  | "latest"
  | "first"
  | "initial-state"
  | { readonly position: StreamPosition };

/** Throws a `TypeError` if the option `start` of a consumer is invalid. */
export function checkStart(start: StreamStart = "latest"): void {
  if (start === "latest" || start === "first" || start === "initial-state") return;
  const expected = '"latest", "first", "initial-state" or { position }';
  checkType("start", expected, start, typeof start === "object" && start !== null);
  checkOptions("start", start, { position: true });
  const { position } = start;
  const isValid = position instanceof Map && [...position.values()].every(isProducerPosition);
  checkType("start.position", "the position of an earlier consumer", position, isValid);
}

function isProducerPosition(position: ProducerPosition | undefined): boolean {
  if (typeof position?.incarnation !== "string") return false;
  const { incarnation, sequence } = position;
  return /^[0-9a-f]{16}$/.test(incarnation) && Number.isSafeInteger(sequence) && sequence >= 0;
}
