import { quotaBytesDefault } from "@mosaik/store/internal";

const MiB = 1_024 * 1_024;

/** The part of V8's heap limit that is its young generation, where no data can stay. */
const youngGenerationBytes = 192 * MiB;
/** The heap that a data node needs without any data, with its log of recent changes. */
const baseHeapBytes = 64 * MiB;
const defaultBytesMin = 4 * MiB;

/** The limits of a process, in bytes. */
interface MemoryLimits {
  readonly heapBytes: number;
  /** The memory of its machine, or of its container. */
  readonly machineBytes: number;
}

/**
 * The default quota of a data node in memory, in bytes: a quarter of the heap that is free for data.
 *
 * A data node that loads a snapshot has the data twice for a moment, and the other half belongs to the application.
 * Large values, snapshots and the log lie outside the heap, so the machine's memory is a second limit.
 */
export function memoryQuotaBytes(limits: MemoryLimits | undefined = memoryLimits()): number {
  if (limits === undefined) return quotaBytesDefault.memory;
  const { heapBytes, machineBytes } = limits;
  const oldBytes = Math.max(heapBytes - youngGenerationBytes, heapBytes / 4);
  const bytes = Math.min((oldBytes - baseHeapBytes) / 4, machineBytes / 8);
  return Math.max(defaultBytesMin, Math.floor(bytes));
}

/**
 * The default quota of a data node on disk, in bytes. A disk also holds the log, and during a catch-up a snapshot and a
 * second copy of the data. The default follows the size of the disk, not its free space, so that it is the same after
 * each restart.
 */
export function diskQuotaBytes(diskBytes: number | undefined): number {
  if (!diskBytes) return quotaBytesDefault.disk; // some file systems report no size
  return Math.max(defaultBytesMin, Math.min(quotaBytesDefault.disk, Math.floor(diskBytes / 4)));
}

/** Returns `undefined` in browsers, which do not report their limits. */
function memoryLimits(): MemoryLimits | undefined {
  const { process } = globalThis;
  if (process?.getBuiltinModule === undefined) return undefined;
  const totalBytes = process.getBuiltinModule("os").totalmem();
  return {
    heapBytes: process.getBuiltinModule("v8").getHeapStatistics().heap_size_limit,
    machineBytes: Math.min(totalBytes, process.constrainedMemory?.() || totalBytes),
  };
}
