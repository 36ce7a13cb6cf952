/**
 * A simulated disk for tests. {@link MemoryDisk} can crash, damage bytes, fill up and fail any
 * call.
 *
 * @module
 */
export {
  type CrashOutcome,
  type DiskCall,
  type DiskCallResult,
  MemoryDisk,
  type MemoryDiskOptions,
} from "./memory-disk.ts";
