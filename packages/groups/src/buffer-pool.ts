import { SharedBuffer } from "@mosaik/primitives";

/** Free buffers by the exponent of their size, which is a power of two. */
const freeBuffers: Uint8Array[][] = [];
/** Size of the largest buffer that is kept, and how many of each size: at most 4 MiB in a process. */
const keptBytesMax = 512 * 1_024;
const keptMax = 4;

/**
 * A buffer of at least this size, with any content, for bytes that are written to a socket or a disk and then
 * dropped. In a process that was quiet before, each 8 MB of new buffers start a full garbage collection: several a
 * second at a busy member.
 *
 * @param isKept - false for bytes that no holder will release: they get a new buffer of exactly their size.
 */
export function takeBuffer(bytes: number, isKept: boolean = bytes <= keptBytesMax): SharedBuffer {
  if (!isKept) return new SharedBuffer(new Uint8Array(bytes), () => {});
  const exponent = Math.ceil(Math.log2(Math.max(bytes, 256)));
  freeBuffers[exponent] ??= [];
  const free = freeBuffers[exponent];
  return new SharedBuffer(free.pop() ?? new Uint8Array(2 ** exponent), (buffer) => {
    if (free.length < keptMax) free.push(buffer);
  });
}
