import type { CatchUpProgress } from "../../groups.ts";
import { caughtUpMs, fallenBehindMs } from "../../raft/limits.ts";
import type { RaftStatus } from "../../raft/node.ts";
import type { SnapshotProgress } from "../../snapshots/snapshot-transfer.ts";

/** What a member knows about its position at one moment. */
export interface CatchUpFacts {
  readonly raft: Pick<RaftStatus, "role" | "leader" | "lastIndex" | "sentCommit">;
  readonly applied: number;
  /** Entries that are known to be committed and are not applied. */
  readonly lag: number;
  readonly snapshot: SnapshotProgress;
  /** False until the member has applied what was committed when it joined or started. */
  readonly hasStarted: boolean;
  readonly nowMs: number;
}

const waiting: CatchUpProgress = { phase: "waiting", done: 0, total: 0 };

/**
 * Decides whether a member is catching up, and how far it is.
 *
 * Under constant writes some entries are always missing, and their number says little, because they
 * may have any size. So the lag is measured in time: the member takes the commit index as a goal,
 * and sees how long it needs to get there.
 */
export class CatchUp {
  #isBehind = false;
  /** The commit index that it knew at `#goalMs`; 0 without a goal. */
  #goal = 0;
  #goalMs = 0;
  /** True for the first goal after a snapshot, which may come from a message that waited behind the download. */
  #mayGoalBeOld = false;
  /** The position at which it began to catch up on the log. */
  #from: number | undefined;
  #progress: CatchUpProgress | undefined;

  /** True while the member's state is too old for it to count as online. */
  get isBehind(): boolean {
    return this.#isBehind;
  }

  /** The progress to show. It is the same object as long as nothing changes. */
  get progress(): CatchUpProgress | undefined {
    return this.#progress;
  }

  update(facts: CatchUpFacts): void {
    const [before, next] = [this.#progress, this.#review(facts)];
    const isSame =
      next?.phase === before?.phase && next?.done === before?.done && next?.total === before?.total;
    if (!isSame) this.#progress = next;
  }

  #review(facts: CatchUpFacts): CatchUpProgress | undefined {
    const { raft, applied, lag, snapshot, hasStarted } = facts;
    if (snapshot !== undefined) {
      this.#isBehind = true;
      this.#mayGoalBeOld = true;
      this.#goal = 0;
      this.#from = undefined;
      return snapshot;
    }
    if (raft.leader === undefined) {
      this.#goal = 0; // the time without a leader says nothing about this member's pace
      return undefined;
    }
    if (raft.lastIndex === 0) return waiting;
    // After a snapshot, the member does not know how much is missing until the next entries arrive.
    const knowsLag = raft.role === "leader" || raft.sentCommit > 0;
    if (lag > 0) this.#chase(facts);
    else if (knowsLag) {
      this.#isBehind = false;
      this.#mayGoalBeOld = false;
      this.#goal = 0;
    }
    if (!this.#isBehind && (hasStarted || lag === 0)) {
      this.#from = undefined;
      return undefined;
    }
    this.#from = Math.min(this.#from ?? applied, applied);
    return { phase: "log", done: applied - this.#from, total: applied - this.#from + lag };
  }

  #chase({ raft, applied, lag, nowMs }: CatchUpFacts): void {
    const tookMs = nowMs - this.#goalMs;
    if (applied < this.#goal) {
      // A leader with a backlog refuses proposals until it has applied them, so it cannot fall behind.
      if (tookMs > fallenBehindMs && raft.role !== "leader") this.#isBehind = true;
      return;
    }
    if (this.#goal > 0) {
      if (tookMs <= caughtUpMs && !this.#mayGoalBeOld) this.#isBehind = false;
      this.#mayGoalBeOld = false;
    }
    this.#goal = applied + lag;
    this.#goalMs = nowMs;
  }
}
