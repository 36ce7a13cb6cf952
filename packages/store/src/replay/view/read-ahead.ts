import type { Clock } from "@mosaik/primitives";
import { chunkBytes, chunksAheadMax, chunksAheadMs } from "./config.ts";

/**
 * Yields the chunks of a checkpoint in order, and asks for the next chunks meanwhile. It asks for as many as the link
 * carries in {@link chunksAheadMs}, so a distant view needs few round trips, and a slow link gets one chunk at a time.
 *
 * @param link - knows the shortest round trip to the data node.
 */
export async function* readAhead(
  clock: Clock,
  link: { readonly minRttMs: number },
  count: number,
  read: (at: number) => Promise<Uint8Array | undefined>,
): AsyncGenerator<Uint8Array | undefined> {
  const asked: Promise<Uint8Array | undefined>[] = [];
  let window = 1;
  const ask = async (at: number, sharing: number): Promise<Uint8Array | undefined> => {
    const sentMs = clock.monotonic();
    const chunk = await read(at);
    // A small chunk says nothing about the bandwidth.
    if (chunk === undefined || chunk.length < chunkBytes / 4) return chunk;
    const transferMs = Math.max(1, clock.monotonic() - sentMs - link.minRttMs);
    const fitting = (chunksAheadMs / transferMs) * sharing * (chunk.length / chunkBytes);
    window = Math.min(Math.max(1, Math.floor(fitting)), chunksAheadMax);
    return chunk;
  };
  let next = 0;
  const fill = (): void => {
    while (next < count && asked.length < window) {
      const asking = ask(next++, asked.length + 1);
      asking.catch(() => {}); // it is awaited in its turn, unless the loop has ended before
      asked.push(asking);
    }
  };
  for (fill(); asked.length > 0; ) {
    const chunk = await asked.shift();
    fill();
    yield chunk;
  }
}
