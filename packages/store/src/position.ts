import type { PeerId } from "@mosaik/primitives";
import { producerRunsMax } from "./config.ts";

/** The position of an item among those of one producer. */
export interface Offset {
  /** Id of the producer's run. Later runs have greater ids. */
  readonly incarnation: string;
  /** Number of the item in this run, from 0. */
  readonly sequence: number;
}

/** A position in a stream: the offset of the next item of each producer. */
export type Position = ReadonlyMap<PeerId, Offset>;

/** How far a reader has come in one run: it has had all items before this one, or was told of a gap. */
export interface RunOffset extends Offset {
  readonly producer: PeerId;
}

/**
 * A position that also says where the earlier runs were left. A replay that starts from it reports further items of
 * those runs as late, and also runs that the position does not know.
 */
export class PositionWithRuns extends Map<PeerId, Offset> {
  /** The oldest run first. */
  readonly left: readonly RunOffset[];

  constructor(position: Position, left: readonly RunOffset[]) {
    super(position);
    this.left = left;
  }
}

/** The oldest run that a list of offsets still knows of, because only the latest runs are remembered. */
export function firstRunOf(offsets: readonly RunOffset[]): string {
  return offsets.length < producerRunsMax ? "" : (offsets[0]?.incarnation ?? "");
}

/** Compares offsets of one producer: negative if `left` comes first. */
export function compareOffsets(left: Offset, right: Offset): number {
  if (left.incarnation !== right.incarnation) return left.incarnation < right.incarnation ? -1 : 1;
  return left.sequence - right.sequence;
}

/**
 * True if a position is at or after another one for every producer in that one. Every position reaches
 * the start of a run, because the run has no items before it.
 */
export function reaches(position: Position, wanted: Position): boolean {
  for (const [producer, offset] of wanted) {
    if (offset.sequence === 0) continue;
    const own = position.get(producer);
    if (own === undefined || compareOffsets(own, offset) < 0) return false;
  }
  return true;
}
