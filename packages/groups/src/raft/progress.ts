import type { RaftEntry, SnapshotMeta } from "./log.ts";
import type { CheckpointRange } from "./messages.ts";

/** A member's replication state at its leader (R6). */
export type ProgressState =
  /** The last matching position is unknown: one append at a time. */
  | "probe"
  /** The logs match up to `match`: appends are pipelined, up to the window. */
  | "replicate"
  /** A snapshot is being sent. */
  | "snapshot";

/**
 * The replication progress of one member.
 *
 * 1. `match` only grows: durable there and equal to the leader's log.
 * 2. `match < next`; entries between them are in flight, or being probed.
 */
export class Progress {
  state: ProgressState = "probe";
  match = 0;
  next: number;
  /**
   * The time of its last reply or, before its first reply, the time at which its leader started to
   * track it.
   */
  lastContactMs: number;
  /** Time when it last confirmed an entry, or replied with nothing left to confirm. */
  confirmedMs: number;
  /** True if it has answered this leader. */
  answered = false;
  /** When the member began to answer without any long silence. */
  steadySinceMs: number;
  /** In `probe`: an append is in flight. */
  probing = false;
  /** The commit index last sent to it. */
  sentCommit = 0;
  /** The latest read round it confirmed. */
  round = 0;
  /** In `snapshot`: time of the next attempt. */
  snapshotDeadlineMs = 0;
  /** The snapshot that it was last offered, until it has answered. */
  snapshot: SnapshotMeta | undefined;
  /** The last checkpoint that it was sent, to pace the next. */
  checkpointIndex = 0;
  /** The next checkpoint after `match`, with the ranges hashed so far. */
  nextCheckpoint: { readonly end: number; readonly ranges: CheckpointRange[] } | undefined;
  /** Start of the time in which `match` has not moved although it is behind the commit index. */
  laggingSinceMs: number;
  matchSeen = 0;
  /** True once it needed a snapshot or evicted entries. The log is then held for it while it answers. */
  isCatchingUp = false;
  /** How many snapshots it has installed from this leader. */
  installedSnapshots = 0;
  /** Evicted entries that were read from disk for it and are not sent yet. */
  loaded: readonly RaftEntry[] = [];
  isLoading = false;
  #ends: number[] = [];
  #sizes: number[] = [];
  #bytes = 0;

  constructor(next: number, nowMs: number) {
    this.confirmedMs = nowMs;
    this.next = next;
    this.lastContactMs = nowMs;
    this.steadySinceMs = nowMs;
    this.laggingSinceMs = nowMs;
  }

  /** Number of appends in flight. */
  get inflight(): number {
    return this.#ends.length;
  }

  /** True if another append may be sent. */
  hasRoom(messagesMax: number, bytesMax: number): boolean {
    if (this.state === "snapshot") return false;
    if (this.state === "probe") return !this.probing;
    return this.#ends.length < messagesMax && this.#bytes < bytesMax;
  }

  /** Records an append that was sent with entries up to `lastIndex`. */
  sent(lastIndex: number, bytes: number): void {
    if (this.state === "probe") {
      this.probing = true;
      return;
    }
    this.next = lastIndex + 1;
    this.#ends.push(lastIndex);
    this.#sizes.push(bytes);
    this.#bytes += bytes;
  }

  /** Records that the log matches up to `index`, and is durable there. */
  matched(index: number): void {
    if (this.snapshot !== undefined) this.sentCommit = 0; // a member forgets it when it installs a snapshot
    if (this.snapshot !== undefined && index >= this.snapshot.index) this.installedSnapshots++;
    this.snapshot = undefined;
    if (index > this.match) this.nextCheckpoint = undefined;
    // Replies can arrive out of order, and an old reply must not take back a confirmed position.
    this.match = Math.max(this.match, index);
    this.next = Math.max(this.next, this.match + 1);
    if (this.state === "replicate") {
      let done = 0;
      while (done < this.#ends.length && (this.#ends[done] ?? 0) <= index) {
        this.#bytes -= this.#sizes[done] ?? 0;
        done++;
      }
      if (done > 0) {
        this.#ends.splice(0, done);
        this.#sizes.splice(0, done);
      }
      return;
    }
    this.#clear();
    this.state = "replicate";
    this.next = this.match + 1;
  }

  /** Returns to `probe` from `next` on. */
  probeFrom(next: number): void {
    this.#clear();
    this.state = "probe";
    // Never go back before `match`. A stale hint would resend what the member has confirmed.
    this.next = Math.max(next, this.match + 1);
  }

  /** Waits for a snapshot, or for entries from other members. */
  awaitSnapshot(deadlineMs: number, snapshot?: SnapshotMeta): void {
    this.#clear();
    this.state = "snapshot";
    this.snapshotDeadlineMs = deadlineMs;
    this.snapshot = snapshot;
    this.isCatchingUp ||= snapshot !== undefined;
  }

  /** The whole state except times. */
  describe(): readonly unknown[] {
    const { state, match, next, answered, probing, sentCommit, round, checkpointIndex } = this;
    const facts = [state, match, next, answered, probing, sentCommit, round, checkpointIndex];
    return [...facts, this.matchSeen, this.snapshot, this.#ends];
  }

  #clear(): void {
    this.#ends = [];
    this.#sizes = [];
    this.#bytes = 0;
    this.loaded = [];
    this.probing = false;
  }
}
