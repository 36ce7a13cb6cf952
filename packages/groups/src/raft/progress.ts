import { CatchUpRounds } from "./catch-up-rounds.ts";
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
  /** The commit index last sent to the member, or 0 if the member may have forgotten it. */
  sentCommit = 0;
  /** When the member last made a new bond with this leader. */
  bondedMs: number = Number.NEGATIVE_INFINITY;
  /** The latest round of strong reads that the member has confirmed (R10). */
  round = 0;
  /** What its last reply to a heartbeat said. Until the first reply, it counts as slow. */
  isSlow = true;
  /** The end of the last checkpoint that it was offered. It gets no other before it is there (R13). */
  checkpointIndex = 0;
  /** The next checkpoint after `match`, with the ranges hashed so far. */
  nextCheckpoint: { readonly end: number; readonly ranges: CheckpointRange[] } | undefined;
  /** True once it needed a snapshot or evicted entries. The log is then held for it while it answers. */
  isCatchingUp = false;
  /** Evicted entries that were read from disk for it and are not sent yet. */
  loaded: readonly RaftEntry[] = [];
  /** True while such entries are being read. Each member has one read at a time. */
  isLoading = false;
  /** Whether it keeps up with a log that grows. A learner under load gets its vote by this. */
  readonly catchUpRounds: CatchUpRounds = new CatchUpRounds();

  #state: ProgressState = "probe";
  #match = 0;
  #next: number;
  /** In `probe`: true while an append is in flight. */
  #probing = false;
  /** In `replicate`: the last position and the size of each append in flight, and their total size. */
  #ends: number[] = [];
  #sizes: number[] = [];
  #bytes = 0;

  #snapshot: SnapshotMeta | undefined;
  /** In `snapshot`: the time at which the transfer counts as stalled. */
  #snapshotDeadlineMs = 0;
  #installedSnapshots = 0;

  #answered = false;
  #lastContactMs: number;
  #steadySinceMs: number;
  #confirmedMs: number;
  #laggingSinceMs: number;
  /** The value of `match` at `laggingSinceMs`. */
  #matchSeen = 0;

  /** Starts to track a member. All of its times start at `nowMs`, so that it has time to answer. */
  constructor(next: number, nowMs: number) {
    this.#next = next;
    this.#lastContactMs = nowMs;
    this.#steadySinceMs = nowMs;
    this.#confirmedMs = nowMs;
    this.#laggingSinceMs = nowMs;
  }

  /** How entries are sent to the member now. */
  get state(): ProgressState {
    return this.#state;
  }

  /** The last position that is durable at the member and equal to the leader's log. Commits count it. */
  get match(): number {
    return this.#match;
  }

  /** The first position of the next append. In `probe` it is a guess, which a refusal lowers. */
  get next(): number {
    return this.#next;
  }

  /** The snapshot that the member was last offered, until it confirms a position. */
  get snapshot(): SnapshotMeta | undefined {
    return this.#snapshot;
  }

  /** How many snapshots it has installed from this leader. Writes slow down if it needs a second one. */
  get installedSnapshots(): number {
    return this.#installedSnapshots;
  }

  /** True if the member has answered this leader, so that `lastContactMs` shows that it is there. */
  get answered(): boolean {
    return this.#answered;
  }

  /** The time of its last reply of any kind. Silence is measured from here. */
  get lastContactMs(): number {
    return this.#lastContactMs;
  }

  /** When it began to answer without any long silence. A learner must be steady to get a vote. */
  get steadySinceMs(): number {
    return this.#steadySinceMs;
  }

  /** When it last confirmed an entry, or replied with nothing left to confirm. */
  get confirmedMs(): number {
    return this.#confirmedMs;
  }

  /** When `measureStallMs` last saw the member advance or keep up. A stalled voter loses its vote. */
  get laggingSinceMs(): number {
    return this.#laggingSinceMs;
  }

  /** Number of appends in flight. */
  get inflight(): number {
    return this.#ends.length;
  }

  /** True if another append may be sent. */
  hasRoom(messagesMax: number, bytesMax: number): boolean {
    if (this.#state === "snapshot") return false;
    if (this.#state === "probe") return !this.#probing;
    return this.#ends.length < messagesMax && this.#bytes < bytesMax;
  }

  /** Records an append that was sent with entries up to `lastIndex`. */
  sent(lastIndex: number, bytes: number): void {
    if (this.#state === "probe") {
      this.#probing = true;
      return;
    }
    this.#next = lastIndex + 1;
    this.#ends.push(lastIndex);
    this.#sizes.push(bytes);
    this.#bytes += bytes;
  }

  /** Records that the log matches up to `index`, and is durable there. */
  matched(index: number): void {
    if (this.#snapshot !== undefined) this.sentCommit = 0; // a member forgets it when it installs a snapshot
    if (this.#snapshot !== undefined && index >= this.#snapshot.index) this.#installedSnapshots++;
    this.#snapshot = undefined;
    if (index > this.#match) this.nextCheckpoint = undefined;
    // Replies can arrive out of order, and an old reply must not take back a confirmed position.
    this.#match = Math.max(this.#match, index);
    this.#next = Math.max(this.#next, this.#match + 1);
    if (this.#state === "replicate") {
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
    this.#state = "replicate";
    this.#next = this.#match + 1;
  }

  /** Records a reply. After a silence of more than `silenceMaxMs`, the member is no longer steady. */
  heard(nowMs: number, silenceMaxMs: number): void {
    if (nowMs - this.#lastContactMs > silenceMaxMs) this.#steadySinceMs = nowMs;
    this.#lastContactMs = nowMs;
    this.#answered = true;
  }

  /** Records that the member has confirmed an entry, or has nothing left to confirm. */
  confirmed(nowMs: number): void {
    this.#confirmedMs = nowMs;
  }

  /** For how long calls of this method have found `match` unchanged and behind the commit index. */
  measureStallMs(commit: number, nowMs: number): number {
    if (this.#match >= commit || this.#match > this.#matchSeen) {
      this.#matchSeen = this.#match;
      this.#laggingSinceMs = nowMs;
    }
    return nowMs - this.#laggingSinceMs;
  }

  /** Allows another probe, although the last one has not been answered. */
  allowProbe(): void {
    this.#probing = false;
  }

  /** Returns to `probe` from `next` on. */
  probeFrom(next: number): void {
    this.#clear();
    this.#state = "probe";
    // Never go back before `match`. A stale hint would resend what the member has confirmed.
    this.#next = Math.max(next, this.#match + 1);
  }

  /** Waits for a snapshot, or for entries from other members. */
  awaitSnapshot(deadlineMs: number, snapshot?: SnapshotMeta): void {
    this.#clear();
    this.#state = "snapshot";
    this.#snapshotDeadlineMs = deadlineMs;
    this.#snapshot = snapshot;
    this.isCatchingUp ||= snapshot !== undefined;
  }

  /** Gives the transfer of a snapshot more time, because it has advanced. */
  extendSnapshot(deadlineMs: number): void {
    if (this.#snapshot !== undefined) this.#snapshotDeadlineMs = deadlineMs;
  }

  /** True if the member has not got its snapshot, or its entries from other members, in time. */
  isSnapshotLate(nowMs: number): boolean {
    return this.#state === "snapshot" && nowMs >= this.#snapshotDeadlineMs;
  }

  /** Returns to `replicate`. The same snapshot is offered again, so that its download continues. */
  retrySnapshot(): void {
    const offered = this.#snapshot;
    this.matched(this.#match);
    this.#snapshot = offered;
  }

  /** The whole state except times. */
  describe(): readonly unknown[] {
    const { state, match, next, answered, sentCommit, round, checkpointIndex } = this;
    const facts = [state, match, next, answered, this.#probing, sentCommit, round, checkpointIndex];
    return [...facts, this.#matchSeen, this.#snapshot, this.#ends];
  }

  #clear(): void {
    this.#ends = [];
    this.#sizes = [];
    this.#bytes = 0;
    this.loaded = [];
    this.#probing = false;
  }
}
