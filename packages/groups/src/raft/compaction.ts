import type { RaftEntry, SnapshotMeta } from "./log.ts";
import type { Progress } from "./progress.ts";
import type { Core } from "./state.ts";

/*
 * Keeps the log bounded in bytes, in memory and on disk.
 *
 * 1. Snapshots are taken at the same positions on every member, so that a member that lags can fetch
 *    a snapshot from several others (R13). `SnapshotPolicy` chooses the positions.
 * 2. Once a snapshot is durable, the log before it is removed, except for some trailing entries and
 *    for the entries that are held for members that lag.
 * 3. If the storage can read entries back, only the newest entries stay in memory.
 */

/** The snapshot to take while entries are being applied, if one is due. */
export function dueSnapshot(core: Core, entries: readonly RaftEntry[]): SnapshotMeta | undefined {
  const index = core.snapshotPolicy.due(entries, core.limits);
  const term = index === undefined ? undefined : core.log.termAt(index);
  if (index === undefined || term === undefined) return undefined;
  const step = core.membership.at(index);
  return { index, term, configuration: step.configuration, configurationIndex: step.index };
}

/** Drops old entries from memory if it has too many. They stay on disk. */
export function evictEntries(core: Core): void {
  const { log, limits, applyingIndex, durability, uncommittedBytes } = core;
  // A leader's uncommitted entries do not count. They would displace all others in a burst, and the
  // slower of two followers would be served from the segment that is being written.
  if (!core.canReadLog || log.memoryBytes <= uncommittedBytes + limits.logMemoryBytes) return;
  // A quarter is evicted at once, because each eviction moves all remaining entries.
  const keptBytes = uncommittedBytes + 0.75 * limits.logMemoryBytes;
  log.evict(Math.min(applyingIndex, durability.durableIndex), keptBytes);
}

/** Handles a durable local snapshot of a state of this size. */
export function onSnapshotSaved(core: Core, meta: SnapshotMeta, bytes: number): void {
  const { log, limits } = core;
  core.snapshotPolicy.saved(bytes);
  if (meta.index <= (core.snapshot?.index ?? 0) || meta.index > core.commit) return;
  core.snapshot = meta;
  const durable = Math.min(meta.index, core.applyingIndex, core.durability.durableIndex);
  const trailingAfter = durable - limits.snapshotTrailing;
  const to = heldAfter(core, log.reachBack(trailingAfter, durable, limits.snapshotLogBytes / 4));
  if (to <= log.baseIndex) return;
  log.compactTo(to);
  core.membership.compactTo(to);
  core.durability.compacted(to);
}

/** The bytes of log that are held for a member that is catching up. */
export function heldBytesMax({ limits, snapshotPolicy }: Core): number {
  return limits.heldLogBytes + 3 * snapshotPolicy.stateBytes;
}

/** The position up to which the log can be removed without harm to members that lag; `wanted` at most. */
function heldAfter(core: Core, wanted: number): number {
  const { role, log, limits, now } = core;
  const { stateBytes } = core.snapshotPolicy;
  let after = wanted;
  const hold = (progress: Progress, isAnswering: boolean): void => {
    const needed = progress.snapshot?.index ?? progress.match;
    if (needed >= after || needed < log.baseIndex) return;
    // The state is copied to a file, sent and restored, one step after the other. If each step is faster
    // than the writes, less than the size of the state is written during it, and the lag shrinks afterwards.
    // For other members, such as one that restarts, the log is held while it is clearly cheaper to
    // send than a snapshot. A member that has confirmed nothing may be new, and needs everything.
    const otherwise = progress.match > 0 ? stateBytes / 2 : 0;
    const isCatchingUp = progress.isCatchingUp && isAnswering;
    const bytesMax = isCatchingUp ? heldBytesMax(core) : otherwise;
    // A part of the entries would be useless: with a gap, the member needs a snapshot anyway.
    if (log.reachBack(needed, wanted, bytesMax) === needed) after = needed;
  };
  for (const progress of role.state === "leader" ? role.progress.values() : []) {
    hold(progress, now - progress.lastContactMs < limits.snapshotTimeoutMs);
  }
  for (const progress of core.feed.progress) hold(progress, true); // an observer leaves with its bond
  return after;
}
