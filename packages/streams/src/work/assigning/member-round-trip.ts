import { aheadMs } from "./member-pace.ts";

/** The work that every member holds covers two waits of this many milliseconds. */
const coveredMs = aheadMs / 2;

/**
 * The longest wait of a member that counts although no ping confirms it, in milliseconds. On a slow link, more
 * items only make that wait longer.
 */
const unconfirmedMsMax = 250;

/** What the producer knows when a member reports. */
interface RoundTripSample {
  /** The shortest of the last few pings. */
  readonly pingMs: number;
  /** How long the member says that it had to wait for items. */
  readonly idleMs: number;
  readonly hasBacklog: boolean;
}

/**
 * Estimates how long a member waits for new items after it has reported others.
 *
 * Pings alone mislead in both directions. A synchronous handler delays them by the items that it holds, which would
 * earn it even more items. And the shortest ping shows neither jitter nor a busy producer. So during a backlog, the
 * estimate rises only as far as the member has really been idle.
 */
export class MemberRoundTrip {
  #pingMs = 0;
  #hadBacklog = false;

  /** Returns the estimate in milliseconds. */
  update({ pingMs, idleMs, hasBacklog }: RoundTripSample): number {
    // Without a backlog, the member was idle because there was nothing to do.
    const waitedMs = this.#hadBacklog ? idleMs - coveredMs : 0;
    const trustsPing = this.#pingMs === 0 || !hasBacklog;
    this.#pingMs = trustsPing ? pingMs : Math.min(pingMs, Math.max(this.#pingMs, waitedMs));
    this.#hadBacklog = hasBacklog;
    return Math.max(this.#pingMs, Math.min(waitedMs, unconfirmedMsMax));
  }
}
