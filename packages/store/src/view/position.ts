import type { PeerId } from "@mosaik/primitives";
import { producerRunsMax } from "./config.ts";

/** The position of an item among the items of one producer. */
export interface Offset {
  /**
   * The id of the producer's run. Each start of a producer begins a new run, and later runs have
   * greater ids.
   */
  readonly incarnation: string;
  /** The number of the item in this run, counted from 0. */
  readonly sequence: number;
}

/** A position in a stream: the offset of the next item of each producer. */
export type Position = ReadonlyMap<PeerId, Offset>;

/** A reader's progress in one run. It has received every earlier item, or a gap for it. */
export interface RunOffset extends Offset {
  readonly producer: PeerId;
}

/**
 * A position that also records where the reader left each earlier run. A replay that starts from it
 * reports further items from those runs as `late`, and does the same for runs that the position
 * does not know.
 */
export class PositionWithRuns extends Map<PeerId, Offset> {
  /** The oldest run first. */
  readonly left: readonly RunOffset[];

  constructor(position: Position, left: readonly RunOffset[]) {
    super(position);
    this.left = left;
  }
}

/**
 * Returns the oldest run that a list of offsets still covers. Only the latest runs are remembered.
 */
export function firstRunOf(offsets: readonly RunOffset[]): string {
  return offsets.length < producerRunsMax ? "" : (offsets[0]?.incarnation ?? "");
}

/** Compares offsets of one producer: negative if `left` comes first. */
export function compareOffsets(left: Offset, right: Offset): number {
  if (left.incarnation !== right.incarnation) return left.incarnation < right.incarnation ? -1 : 1;
  return left.sequence - right.sequence;
}

/**
 * Returns true if `position` is at or after `wanted` for every producer in `wanted`. An offset with
 * sequence 0 is always reached, because no item of its run comes before it.
 *
 * @example
 * ```ts
 * const producer = node.streams.produce(Sales);
 * const isUpToDate = reaches(replay.position, new Map([[node.peer, producer.position]]));
 * ```
 */
export function reaches(position: Position, wanted: Position): boolean {
  for (const [producer, offset] of wanted) {
    if (offset.sequence === 0) continue;
    const own = position.get(producer);
    if (own === undefined || compareOffsets(own, offset) < 0) return false;
  }
  return true;
}
