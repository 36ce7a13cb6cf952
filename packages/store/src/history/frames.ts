import {
  frameHeaderBytes,
  frameLength,
  framesCost,
  type SendCredit,
} from "@mosaik/transport/advanced";

/** Encoded items in one buffer, each with a 4-byte header. */
export interface Frames {
  readonly frames: Uint8Array;
  readonly items: number;
  /**
   * The version of the stream in which the items are encoded. `undefined` means the version of the
   * definition.
   */
  readonly version?: number | undefined;
}

/** Items whose version is known, as a history retains them. */
export type VersionedFrames = Frames & { readonly version: number };

/** Byte offset of the item with an index. */
export function offsetOf(frames: Uint8Array, index: number): number {
  let at = 0;
  for (let passed = 0; passed < index; passed++) at += frameHeaderBytes + frameLength(frames, at);
  return at;
}

/** All but the first `items` items. */
export function withoutFirst<Batch extends Frames>(batch: Batch, items: number): Batch {
  if (items <= 0) return batch;
  return {
    ...batch,
    frames: batch.frames.subarray(offsetOf(batch.frames, items)),
    items: batch.items - items,
  };
}

/** The first items: at most `items`, and at most `bytes` unless the first one alone is larger. */
export function firstOf(batch: Frames, items: number, bytes: number): Frames {
  if (batch.items <= items && batch.frames.byteLength <= bytes) return batch;
  let at = 0;
  let count = 0;
  while (count < batch.items && count < items) {
    const end = at + frameHeaderBytes + frameLength(batch.frames, at);
    if (count > 0 && end > bytes) break;
    at = end;
    count++;
  }
  return { ...batch, frames: batch.frames.subarray(0, at), items: count };
}

/** The first items that a reader's credit allows, with their cost; `undefined` if it allows none. */
export function withinCredit(
  batch: Frames,
  credit: SendCredit,
): (Frames & { readonly cost: number }) | undefined {
  const whole = framesCost(batch.frames, batch.items);
  if (credit.allows(whole)) return { ...batch, cost: whole };
  const { bytes, items, cost } = credit.affordablePart(batch.frames);
  if (items === 0) return undefined;
  return { ...batch, frames: batch.frames.subarray(0, bytes), items, cost };
}
