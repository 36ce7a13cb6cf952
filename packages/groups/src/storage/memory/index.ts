/**
 * In-memory storage for the logs of groups. {@link memoryStorage} forgets everything when the
 * process stops. In tests, give it a {@link MemoryDisk} to simulate restarts, crashes and failing
 * disks.
 *
 * @module
 */
export {
  type CrashOutcome,
  type DiskCall,
  type DiskCallResult,
  MemoryDisk,
  type MemoryDiskOptions,
} from "@mosaik/primitives/storage/memory";
export { type MemoryStorageOptions, memoryStorage } from "./memory-storage.ts";
