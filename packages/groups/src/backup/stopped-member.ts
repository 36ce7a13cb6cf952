import { type Clock, type GroupId, MosaikError, silentLogger } from "@mosaik/primitives";
import type { RawDefinition } from "../machine/machine-definition.ts";
import { Checkpoints, type SnapshotLoader } from "../replica/checkpoints.ts";
import { CrashNote } from "../replica/crash-note.ts";
import { ReplayCheck } from "../replica/replay-check.ts";
import { Replica } from "../replica/replica.ts";
import { ResultsNote } from "../replica/results-note.ts";
import { openStoredMachine, type StoredMachine } from "../replica/stored-state.ts";
import {
  emptyChain,
  encodeHead,
  extendChain,
  framed,
  type SnapshotHead,
} from "../snapshots/snapshot-file.ts";
import type { GroupLog, SnapshotSource } from "../storage/port.ts";
import type { Hash } from "../storage/records.ts";

/** What a snapshot of a stopped member contains. */
export interface StoredSnapshot {
  readonly head: SnapshotHead;
  /** If the snapshot ends before an entry at which the member has halted, the reason for that halt. */
  readonly haltReason: string | undefined;
}

export interface StoppedMember {
  readonly group: GroupId;
  readonly definition: RawDefinition;
  readonly openLog: () => Promise<GroupLog>;
  readonly clock: Clock;
  readonly hash: Hash;
}

/**
 * Yields a snapshot file with the state of a member that is not running.
 *
 * The stored commit index lags behind what was acknowledged, so the whole log is applied. Its last
 * entries may never be committed, so they must not reach a checkpoint, and stay in memory.
 */
export async function* snapshotOfStopped(
  member: StoppedMember,
): AsyncGenerator<Uint8Array, StoredSnapshot> {
  const { definition, hash } = member;
  const log = await member.openLog();
  try {
    const { folder } = log;
    const stored =
      folder && definition.open && (await openStoredMachine(log, folder, definition.open, hash));
    if (stored !== "log-changed") {
      try {
        return yield* snapshotOf(member, log, stored);
      } finally {
        await stored?.folder.close();
      }
    }
  } finally {
    await log.close();
  }
  return yield* snapshotOfStopped(member);
}

async function* snapshotOf(
  { group, definition, clock, hash }: StoppedMember,
  log: GroupLog,
  stored: StoredMachine | undefined,
): AsyncGenerator<Uint8Array, StoredSnapshot> {
  const found = log.stored;
  if (found === undefined || (found.snapshot === undefined && found.entries.length === 0))
    throw new MosaikError("NOT_FOUND", "this member has no data yet; use another member's folder");
  const note = await CrashNote.open(log);
  await note?.close();
  const resultsNote = await ResultsNote.open(log);
  await resultsNote?.close();
  const ignore = (): void => {};
  const replica = new Replica(definition, ignore, false, stored);

  // A persistent machine has a snapshot only if its member stopped while it was loading that snapshot.
  const source = await log.openSnapshot();
  if (source !== undefined) {
    const quiet = { log: silentLogger, saved: ignore, failed: ignore }; // failures are thrown too
    const files =
      stored && new Checkpoints({ stored, replica, storage: log, clock, hash, ...quiet });
    const loader = await files?.startRestore(source.meta);
    await load(source, loader ?? replica.startRestore(source.meta.index));
  } else if (stored?.checkpoint) replica.adopt(replica.state);

  const fatal = found.entries.find((entry) => note?.isFatal(entry));
  const replay = new ReplayCheck(definition, resultsNote?.withResults(found) ?? found, undefined);
  for (const entry of found.entries) {
    if (entry === fatal) break;
    const hasCommands = replica.apply(entry) !== undefined;
    const refusal = replay.applied(replica.results, hasCommands);
    if (refusal) throw refusal;
  }
  replica.settle();

  const { name: machine, signature } = definition;
  const head = { group, machine, signature, position: replica.position, term: found.hard.term };
  yield framed(encodeHead(head));
  let chain = emptyChain;
  const view: Iterable<Uint8Array> & Partial<Disposable> = replica.state.machine.snapshot();
  try {
    for (const chunk of replica.snapshot(view)) {
      if (chunk === undefined) continue;
      chain = extendChain(hash, chain, chunk);
      yield framed(chunk);
    }
  } finally {
    view[Symbol.dispose]?.();
  }
  // The machine may have swallowed an error, and left out what it could not read.
  stored?.folder.latch.check();
  yield framed(chain);
  return { head, haltReason: fatal && note?.describe(fatal, definition) };
}

async function load(source: SnapshotSource, loader: SnapshotLoader): Promise<void> {
  let isOurs = true;
  for (let at = 0; at < source.chunks && isOurs; at++) {
    isOurs = [...loader.take(await source.read(at))].every(Boolean);
    await loader.drain?.();
  }
  await source.close();
  if (isOurs && (await loader.finish())) return;
  throw new MosaikError("CORRUPT_DATA", "the stored snapshot is not one of this machine");
}
