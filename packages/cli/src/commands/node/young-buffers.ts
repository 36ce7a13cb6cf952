import { subscribe, unsubscribe } from "node:diagnostics_channel";
import v8 from "node:v8";
import { runInNewContext } from "node:vm";

/**
 * How much buffers may grow between two collections, in bytes. V8 begins a full collection when they have grown by 8 MB,
 * if the process was quiet before.
 */
const growthBytesMax = 5 * 1024 * 1024;
/**
 * How much of the young generation may be in use, in bytes. Under any steady load, V8 lets it grow to two halves of
 * 64 MB, but pages that are never reached take no memory.
 */
const youngBytesMax = 6 * 1024 * 1024;
/** The bytes that are read between two looks at the size of all buffers. */
const lookEveryBytes = 256 * 1024;

/**
 * Frees the buffers that nodes have read and dropped, until it is disposed of: whenever buffers have grown by 5 MiB, or
 * young objects take 6 MiB, it has V8 collect its young generation. Only a command that owns its process may call this.
 *
 * Such a collection takes about a millisecond. But buffers never start one, whatever their size: they start full
 * collections, of 5 to 20 ms each. At 300 MB/s these stopped a process for a fifth of the time.
 */
export function collectYoungBuffers(): Disposable {
  let unseenBytes = 0;
  /** The smallest size of all buffers since the last collection. V8 frees them a little after it, in another thread. */
  let lowestBytes = Number.POSITIVE_INFINITY;
  let collect: (() => void) | undefined;

  const onRead = (bytes: unknown): void => {
    unseenBytes += Number(bytes);
    if (unseenBytes < lookEveryBytes) return;
    unseenBytes = 0;
    // What was read says little about the garbage, since a data node copies a write several times.
    const bufferBytes = v8.getHeapStatistics().external_memory;
    lowestBytes = Math.min(lowestBytes, bufferBytes);
    if (bufferBytes - lowestBytes < growthBytesMax && youngBytes() < youngBytesMax) return;
    lowestBytes = bufferBytes;
    collect ??= findCollect();
    collect();
  };
  subscribe("mosaik:read", onRead);
  return { [Symbol.dispose]: () => void unsubscribe("mosaik:read", onRead) };
}

function youngBytes(): number {
  try {
    const spaces = v8.getHeapSpaceStatistics();
    return spaces.find((space) => space.space_name === "new_space")?.space_used_size ?? 0;
  } catch {
    return 0; // another runtime
  }
}

/** Finds V8's own function, which only contexts have that are created while a flag is set. */
function findCollect(): () => void {
  try {
    v8.setFlagsFromString("--expose-gc");
    const gc: unknown = runInNewContext("globalThis.gc");
    v8.setFlagsFromString("--no-expose-gc");
    if (typeof gc !== "function") return () => {};
    return () => void gc({ type: "minor" });
  } catch {
    return () => {}; // another runtime, whose own collections must do
  }
}
