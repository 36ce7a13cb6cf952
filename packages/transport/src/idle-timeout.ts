import type { Clock, Timer } from "@mosaik/primitives";

/** A clock takes no infinite delay, so an unlimited wait goes in steps of this length, in milliseconds. */
const delayMsMax = 2 ** 31 - 1;

/** A timeout that starts again with each sign of progress, so that a slow link is not taken for a stuck peer. */
interface IdleTimeout {
  /** How long there may be no progress, in milliseconds. */
  readonly idleMs: number;
  /**
   * Returns what is waited for, such as links. Progress of any of them counts. That includes every answer on a link, so
   * a wait needs a `limit` if the peer can ask for answers at will.
   */
  watched(): Iterable<{ readonly stalledMs: number }>;
  /** Shortens each wait to what an overall limit leaves, as the lifecycle of a node does. */
  readonly limit?: { limitMs(ms: number): number };
}

/** Calls `expire` once nothing has made progress for `idleMs`, counted from now at the earliest. */
export function afterIdle(
  clock: Pick<Clock, "after">,
  { idleMs, watched, limit }: IdleTimeout,
  expire: () => void,
): Timer {
  const limited = (ms: number): number => Math.min(limit?.limitMs(ms) ?? ms, delayMsMax);
  const check = (): void => {
    let stalledMs = Number.POSITIVE_INFINITY;
    for (const one of watched()) stalledMs = Math.min(stalledMs, one.stalledMs);
    const leftMs = limited(idleMs - stalledMs);
    if (leftMs >= 1) timer = clock.after(leftMs, check);
    else expire();
  };
  let timer = clock.after(limited(idleMs), check);
  return { cancel: () => timer.cancel() };
}
