import {
  type DiskCall,
  type DiskCallResult,
  MemoryDisk,
  memoryStorage,
} from "../../src/storage/memory/index.ts";
import type { GroupLog, LogStorage } from "../../src/storage/port.ts";
import { groupOf, ModelLog, nodeOf, type StorageOperation } from "./log-fixture.ts";

/** The allowed contents of a log: everything acknowledged, with or without the operation in flight. */
export interface Expected {
  readonly acknowledged: ModelLog;
  readonly attempted: ModelLog;
}

/** The result of a run. */
export interface Run extends Expected {
  readonly disk: MemoryDisk;
  /** The error of the storage, if it failed before the end. */
  readonly failure: unknown;
}

/** A callback for every call to the disk of a run, with the allowed contents of the log. */
export type Watcher = (
  call: DiskCall,
  disk: MemoryDisk,
  expected: Expected,
) => DiskCallResult | Promise<DiskCallResult>;

/** Opens a log, performs operations until the storage fails, and closes it. */
export async function run(operations: readonly StorageOperation[], watch: Watcher): Promise<Run> {
  const acknowledged = new ModelLog();
  let attempted = acknowledged;
  const disk: MemoryDisk = new MemoryDisk({
    onCall: (call) => watch(call, disk, { acknowledged: acknowledged.clone(), attempted }),
  });
  try {
    const log = await openLog(storageOn(disk));
    for (const operation of operations) {
      attempted = acknowledged.clone();
      attempted.apply(operation);
      await operation.perform(log);
      acknowledged.apply(operation);
    }
    await log.close();
    return { disk, acknowledged, attempted, failure: undefined };
  } catch (failure) {
    return { disk, acknowledged, attempted, failure };
  }
}

/** A storage with small segments, so that there are many. */
export function storageOn(disk: MemoryDisk): LogStorage {
  return memoryStorage({ disk, tuning: { segmentBytesMax: 1_024 } });
}

/** Opens the log that all these tests use. */
export function openLog(storage: LogStorage, freshIncarnation = "first"): Promise<GroupLog> {
  return storage.open({
    group: groupOf("a"),
    peer: nodeOf("a"),
    signature: "first",
    freshIncarnation,
  });
}

/** True if a log has everything that was acknowledged, and nothing that was not attempted. */
export async function isAsExpected(log: GroupLog, expected: Expected): Promise<boolean> {
  const { acknowledged, attempted } = expected;
  return (await acknowledged.isAllOf(log)) || (await attempted.isAllOf(log));
}
