import { z } from "zod";
import { defineMap, rawCodec } from "../../src/index.ts";

export const Slots = defineMap("slots", {
  key: z.number(),
  schema: z.instanceof(Uint8Array<ArrayBufferLike>),
  codec: rawCodec,
});

/** The options of a data node that neither looks for others nor is found by them. */
export const lonely = { network: "disk", listen: ["127.0.0.1:0"], mdns: false, founders: 1 };

/**
 * The entries of a numbered atomic write: about 240 kB of small and large values, which is just below the size up to
 * which `setMany` is atomic. Some dozen steps fill a checkpoint. Each value begins with the number of its step.
 */
export function entriesOf(step: number): [number, Uint8Array][] {
  return Array.from({ length: 40 }, (_, at) => {
    const value = new Uint8Array((step + at) % 4 === 0 ? 24_000 : 100).fill(step + at);
    new DataView(value.buffer).setUint32(0, step);
    return [(step * 997 + at * 101) % 5_000, value];
  });
}

/** The step that wrote a value. */
export function stepOf(value: Uint8Array): number {
  return new DataView(value.buffer, value.byteOffset).getUint32(0);
}
