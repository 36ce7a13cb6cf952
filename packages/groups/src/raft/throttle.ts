import { TokenBucket } from "@mosaik/primitives/internal";
import { heldBytesMax } from "./compaction.ts";
import { isMemoryInstance, type MemberId } from "./membership.ts";
import type { Progress } from "./progress.ts";
import type { Core, Leader, Throttling } from "./state.ts";

/** The time over which speeds are measured, in longest election timeouts. */
const periodElections = 2;
/** A member gains if it confirms this many times as much as is written. */
const gainFactor = 1.1;
/** Periods in a row in which a member must advance without gaining. One or two occur around every restore. */
const slowPeriodsMin = 3;
/** The share of a slow member's speed at which writes are admitted. It catches up with the rest. */
const admittedShare = 0.5;
/** The share of their former rate at which writes are admitted, however slow the member is. */
const guaranteedShare = 0.25;
/** The bytes that are admitted slowly for one member, in multiples of the log that is held for it. */
const patienceHeldLogs = 3;

/** What the leader has admitted since it last measured. */
interface Period {
  readonly seconds: number;
  readonly writtenBytes: number;
  readonly hasRefused: boolean;
  /** The commit index at its start. A member that has not reached it by the end is behind. */
  readonly commit: number;
  /** The rate in bytes per second that writes keep if they are slowed down from now on. */
  readonly guaranteedRate: number;
}

/**
 * Slows down the admission of writes while a member is catching up and does not gain. Without it, a member that
 * applies entries more slowly than they are written would never catch up.
 *
 * 1. Only a member that can become a voter counts, and only if it advances: it confirms entries, or it has
 *    installed a snapshot and needs another one.
 * 2. Writes keep a quarter of their former rate, and at least `throttledBytesPerSecondMin`.
 * 3. A member that does not catch up even so is not waited for any longer.
 */
export class WriteThrottle implements Throttling {
  readonly #members = new Map<MemberId, SlowMember>();
  #bucket: TokenBucket | undefined;
  #periodStart: { readonly atMs: number; readonly commit: number };
  #writtenBytes = 0;
  #hasRefused = false;
  /** The rate of the last period in which writes were not slowed down, in bytes per second. */
  #freeRate = 0;

  constructor({ now, commit }: Core) {
    this.#periodStart = { atMs: now, commit };
  }

  /** Counts a proposal of this size, or returns false if it must be refused for now. */
  admits(nowMs: number, bytes: number): boolean {
    if (this.#bucket !== undefined && this.#bucket.available(nowMs) <= 0) {
      this.#hasRefused = true;
      return false;
    }
    this.#bucket?.spend(nowMs, bytes);
    this.#writtenBytes += bytes;
    return true;
  }

  /** Measures the members and sets the rate, once in each period. */
  review(core: Core, leader: Leader): void {
    const period = this.#endPeriod(core);
    if (period === undefined) return;
    for (const id of this.#members.keys()) if (!leader.progress.has(id)) this.#members.delete(id);
    let rate = Number.POSITIVE_INFINITY;
    let slowest: MemberId | undefined;
    for (const [id, progress] of leader.progress) {
      if (!progress.isCatchingUp || !canVote(core, id)) continue;
      const member = this.#members.get(id) ?? new SlowMember();
      this.#members.set(id, member);
      const wanted = member.review(core, progress, period);
      if (wanted < rate) [rate, slowest] = [wanted, id];
    }
    if ((slowest === undefined) !== (this.#bucket === undefined))
      core.events.push({ kind: "throttled", member: slowest });
    this.#setRate(core, rate);
  }

  #endPeriod({ now, commit, limits }: Core): Period | undefined {
    const start = this.#periodStart;
    if (now - start.atMs < periodElections * limits.maxElectionMs) return undefined;
    const seconds = (now - start.atMs) / 1_000;
    if (this.#bucket === undefined) this.#freeRate = this.#writtenBytes / seconds;
    const period = {
      seconds,
      writtenBytes: this.#writtenBytes,
      hasRefused: this.#hasRefused,
      commit: start.commit,
      guaranteedRate: Math.max(
        guaranteedShare * this.#freeRate,
        limits.throttledBytesPerSecondMin,
        1,
      ),
    };
    this.#periodStart = { atMs: now, commit };
    this.#writtenBytes = 0;
    this.#hasRefused = false;
    return period;
  }

  #setRate({ now, limits }: Core, perSecond: number): void {
    const left = this.#bucket?.available(now) ?? 0;
    this.#bucket = undefined;
    if (!Number.isFinite(perSecond)) return;
    // A refused proposal is sent again after half a heartbeat, and the tokens of that time must not be lost.
    const burst = (perSecond * limits.heartbeatMs) / 1_000;
    this.#bucket = new TokenBucket({ perSecond, burst, nowMs: now });
    this.#bucket.spend(now, Math.max(0, burst - left));
  }
}

/** True for a member with data that may get a vote. A browser tab beside durable voters must not slow them down. */
function canVote({ membership, instance }: Core, id: MemberId): boolean {
  const member = membership.find(id);
  return member?.kind === "data" && (member.isVolatile !== true || isMemoryInstance(instance));
}

/** The measurements of one member that is catching up. */
class SlowMember {
  #match = 0;
  #snapshots = 0;
  #lagBytes = 0;
  #slowPeriods = 0;
  /** The number of snapshots that it had installed when it was last up to date. */
  #formerSnapshots = 0;
  /** How fast it confirms entries when it has enough of them, in bytes per second. */
  #speed = 0;
  /** An estimate of the bytes that it has yet to apply. The leader sees only what it has yet to confirm. */
  #unappliedBytes = 0;
  /** The rate that writes keep, while they are slowed down for this member. */
  #guaranteedRate: number | undefined;
  /** The bytes that were admitted slowly for it since it was last up to date. */
  #throttledBytes = 0;

  /** Returns the rate in bytes per second at which writes may be admitted, which is infinite if it needs no help. */
  review(core: Core, progress: Progress, period: Period): number {
    const { log, limits, now } = core;
    const { seconds, writtenBytes } = period;
    const lagBytes = log.bytesAfter(progress.snapshot?.index ?? progress.match);
    // A snapshot skips entries, which says nothing about how fast the member applies them.
    const hasSkipped =
      progress.snapshot !== undefined || progress.installedSnapshots > this.#snapshots;
    const hasAdvanced = progress.match > this.#match && !hasSkipped;
    const confirmedBytes = hasAdvanced ? Math.max(0, writtenBytes + this.#lagBytes - lagBytes) : 0;
    this.#match = progress.match;
    this.#snapshots = progress.installedSnapshots;
    this.#lagBytes = lagBytes;
    if (this.#guaranteedRate !== undefined) this.#throttledBytes += writtenBytes;

    if (progress.match < period.commit) {
      const isSlow = hasAdvanced && confirmedBytes < gainFactor * writtenBytes;
      this.#slowPeriods = isSlow ? this.#slowPeriods + 1 : 0;
      // Confirmations come in bursts, so one period alone would mislead.
      this.#speed = (this.#speed + confirmedBytes / seconds) / 2;
      this.#unappliedBytes = lagBytes + limits.applyBacklogBytes;
      // The held log has run out while it downloaded and restored a snapshot, and that would happen again.
      const needsAnotherSnapshot =
        progress.snapshot !== undefined && progress.installedSnapshots > this.#formerSnapshots;
      if (this.#slowPeriods >= slowPeriodsMin || needsAnotherSnapshot)
        this.#guaranteedRate ??= period.guaranteedRate;
    } else {
      // It has confirmed nearly everything, but its backlog is still full, and it is not online until that is applied.
      this.#speed = Math.max(this.#speed, confirmedBytes / seconds);
      this.#unappliedBytes -= this.#speed * seconds - writtenBytes;
      this.#slowPeriods = 0;
      this.#formerSnapshots = progress.installedSnapshots;
      if (this.#unappliedBytes <= 0 || !period.hasRefused) {
        this.#guaranteedRate = undefined;
        this.#throttledBytes = 0;
      }
    }

    const isSilent = now - progress.lastContactMs >= limits.minElectionMs;
    const isHopeless = this.#throttledBytes > patienceHeldLogs * heldBytesMax(core);
    if (isSilent || isHopeless) this.#guaranteedRate = undefined;
    if (this.#guaranteedRate === undefined) return Number.POSITIVE_INFINITY;
    return Math.max(this.#guaranteedRate, admittedShare * this.#speed);
  }
}
