import { MosaikError } from "@mosaik/primitives";
import { concatBytes, decodeUtf8, encodeUtf8, equalBytes } from "@mosaik/primitives/internal";
import type { SnapshotMeta } from "../raft/log.ts";
import { framed } from "../snapshots/snapshot-file.ts";
import { storageFailure } from "../storage/backend.ts";
import type { GroupLog, LogFolder } from "../storage/port.ts";
import type { Hash } from "../storage/records.ts";
import {
  type AnyPersistentMachine,
  MachineFolder,
  type OpenMachine,
  type OpenState,
} from "./machine-folder.ts";
import { type ReplicatedState, SnapshotRestore } from "./replica.ts";

/*
 * The group's record in a checkpoint:
 *
 *     hash 32 | head length 4 | head (JSON) | the records with which a snapshot begins
 *
 * The hash covers all bytes after it.
 */

interface RecordHead {
  /** The incarnation of the log that the files belong to. */
  readonly incarnation: string;
  readonly meta: SnapshotMeta;
}

const hashBytes = 32;

/** Encodes the record of a checkpoint. `records` are those of `ownRecords`. */
export function encodeRecord(
  head: RecordHead,
  records: Iterable<Uint8Array>,
  hash: Hash,
): Uint8Array {
  const parts = [encodeUtf8(JSON.stringify(head)), ...records].map(framed);
  const body = concatBytes(...parts);
  return concatBytes(hash(body), body);
}

/** The state of a persistent machine at its last checkpoint. */
interface MachineCheckpoint {
  readonly meta: SnapshotMeta;
  readonly state: ReplicatedState<AnyPersistentMachine>;
}

/** The persistent machine of a member, as it was found at the start. */
export interface StoredMachine {
  readonly log: LogFolder;
  readonly folder: MachineFolder;
  readonly current: OpenState;
  /** Absent if the machine is in its initial state. */
  readonly checkpoint: MachineCheckpoint | undefined;
}

/**
 * Opens the machine that the log names, or creates an empty machine if the log names none.
 *
 * A crash between the two steps of a checkpoint leaves the machine ahead of what the log says. This
 * function then completes the checkpoint and returns `"log-changed"`: the log must be opened again, so
 * that it starts after that checkpoint.
 *
 * @throws `STORAGE_FAILED`, with the detail `corrupt` if the machine has lost a checkpoint; `INCOMPATIBLE`.
 */
export async function openStoredMachine(
  { incarnation }: Pick<GroupLog, "incarnation">,
  log: LogFolder,
  open: OpenMachine,
  hash: Hash,
): Promise<StoredMachine | "log-changed"> {
  const folder = new MachineFolder(log, open);
  const known = log.checkpoint;
  try {
    const current = await folder.begin(known?.files);
    folder.latch.check();
    if (known === undefined) return { log, folder, current, checkpoint: undefined };
    const { name, machine } = current;
    const { record } = machine;
    const found = record && decodeRecord(record, machine, hash);
    if (!record || !found) throw folder.damaged(name, "has no intact checkpoint");
    const { meta } = found;
    if (found.incarnation !== incarnation) throw folder.damaged(name, "belongs to another log");
    if (meta.index < known.meta.index) {
      const how = `is at position ${meta.index}, although position ${known.meta.index} was synced`;
      throw folder.damaged(name, how);
    }
    if (meta.index === known.meta.index) return { log, folder, current, checkpoint: found };
    // The process may have ended before its sync, and what we have read may be in the page cache only.
    await current.checkpoint(record);
    await log.saveCheckpoint({ meta, files: name });
    await folder.close();
    return "log-changed";
  } catch (cause) {
    await folder.close();
    throw storageFailure(cause, log.place);
  }
}

/** Decodes a record, or returns `undefined` if it is damaged. */
function decodeRecord(
  record: Uint8Array,
  machine: AnyPersistentMachine,
  hash: Hash,
): (MachineCheckpoint & RecordHead) | undefined {
  const body = record.subarray(hashBytes);
  if (!equalBytes(hash(body), record.subarray(0, hashBytes))) return undefined;
  const headEnd = 4 + new DataView(body.buffer, body.byteOffset).getUint32(0);
  const head = JSON.parse(decodeUtf8(body.subarray(4, headEnd))) as RecordHead; // its hash says that we wrote it
  let state: MachineCheckpoint["state"] | undefined;
  const restore = new SnapshotRestore(machine, (restored) => {
    state = restored;
  });
  if ([...restore.take(body.subarray(headEnd))].every(Boolean)) restore.finish();
  // A state that an operator restored was captured at another position than it has in this log.
  if (state !== undefined) return { ...head, state: { ...state, position: head.meta.index } };
  // An intact record must not count as damage, because damaged data is set aside.
  const message =
    "the checkpoint of the state has a format that this release cannot read: install the release that wrote it";
  throw new MosaikError("INCOMPATIBLE", message, { detail: "format" });
}
