import { ByteReader, type Layout, layout, writeBytes } from "@mosaik/primitives/internal";
import { frameWritesMax } from "../config.ts";

/**
 * Joins encoded writes or outcomes, each after its length. They pass from the client through the
 * leader into the log as one piece, which only the state machine takes apart.
 */
export function joinParts(parts: readonly Uint8Array[]): Uint8Array {
  return writeBytes((writer) => {
    for (const part of parts) writer.bytes(part);
  });
}

/** The parts that {@link joinParts} has joined, as views. @throws `LayoutError` */
export function splitParts(joined: Uint8Array): Uint8Array[] {
  const parts: Uint8Array[] = [];
  for (const reader = new ByteReader(joined); reader.left > 0; ) parts.push(reader.bytes());
  return parts;
}

/** The joined writes of a frame, or their outcomes. Their lengths must add up. */
export const partsLayout: Layout<Uint8Array> = layout.checked(layout.bytes(), (joined) => {
  const reader = new ByteReader(joined);
  for (let count = 0; count < frameWritesMax && reader.left > 0; count++) reader.skip(reader.u32());
  return joined.length > 0 && reader.left === 0;
});

/** Writes that a client sends together. Data nodes apply the writes of a session in order, each at most once. */
export interface WriteFrame {
  /** Eight random bytes, which identify the session together with the client's peer id. */
  readonly session: Uint8Array;
  /** The number of its first write. A session numbers its writes from 1. */
  readonly sequence: number;
  /** The client needs no outcomes up to this number, and will not send those writes again. */
  readonly settled: number;
  /** A version from before the client first sent any write whose outcome it still does not know. */
  readonly sentAfterVersion: number;
  /**
   * A version that the client knew when it last had no frame under way. A collection that was frozen at some time after
   * that refuses these writes, because it may have refused earlier ones, which they must not overtake.
   */
  readonly placedAfter: number;
  /** The epoch that the frame is meant for. It has no effect in another epoch. */
  readonly epoch: number;
  /** The joined writes, each of which is atomic by itself. */
  readonly writes: Uint8Array;
}

/** The layout of a {@link WriteFrame}. */
export const frameLayout: Layout<WriteFrame> = layout.struct({
  session: layout.checked(layout.bytes(), ({ length }) => length === 8),
  // The number of the last write must be a safe integer too, or no snapshot could hold it.
  sequence: layout.uint(1, Number.MAX_SAFE_INTEGER - frameWritesMax),
  settled: layout.uint(),
  sentAfterVersion: layout.uint64,
  placedAfter: layout.uint64,
  epoch: layout.uint64,
  writes: partsLayout,
});

/**
 * Why a frame has no results.
 *
 * - `refused`: this transmission had no effect. Send it again.
 * - `deferred`: this transmission had no effect, because other commands had spent the budget of its entry.
 * - `uncertain`: this transmission may have had an effect. Send it again to find out.
 * - `forgotten`: this transmission had no effect, and the data nodes no longer know what became of earlier ones.
 */
export type FrameFailure = "refused" | "deferred" | "uncertain" | "forgotten";

/** The layout of a {@link FrameFailure}. */
export const frameFailureLayout: Layout<FrameFailure> = layout.oneOf([
  "refused",
  "uncertain",
  "forgotten",
  "deferred",
]);
