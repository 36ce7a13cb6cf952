import type { PeerId, Random } from "@mosaik/primitives";
import { hashText, rendezvousScore } from "@mosaik/primitives/internal";

/** What load balancing needs to know about a handler. */
export interface HandlerLoad {
  readonly peer: PeerId;
  /** The number of calls from this node that the handler has not answered, without the streaming calls of other functions. */
  readonly pending: number;
  /** The round-trip time, in milliseconds. */
  readonly rttMs: number;
}

/**
 * Picks the better of two random handlers ("the power of two choices", Mitzenmacher, 2001). This
 * spreads the load evenly, and keeps callers from all rushing to the same idle handler.
 */
export function chooseByLoad<Item extends HandlerLoad>(
  random: Random,
  handlers: readonly Item[],
): Item | undefined {
  const { length } = handlers;
  if (length < 2) return handlers[0];
  const first = Math.floor(random.next() * length);
  const second = (first + 1 + Math.floor(random.next() * (length - 1))) % length;
  const [one, other] = [handlers[first], handlers[second]];
  if (one === undefined || other === undefined) return one;
  return cost(one) <= cost(other) ? one : other;
}

/**
 * The expected wait for an answer. One millisecond is added, so that tiny round-trip times do not
 * dominate.
 */
function cost({ pending, rttMs }: HandlerLoad): number {
  return (pending + 1) * (rttMs + 1);
}

/**
 * Chooses the handler of a key by rendezvous hashing, so that a handler that joins or leaves moves only its
 * own keys.
 */
export function chooseByKey<Item extends Pick<HandlerLoad, "peer">>(
  key: string,
  handlers: readonly Item[],
): Item | undefined {
  const keyHash = hashText(key);
  let best: Item | undefined;
  let bestScore = -1;
  for (const handler of handlers) {
    const score = rendezvousScore(keyHash, Number.parseInt(handler.peer.slice(0, 8), 16));
    const isBetter =
      score > bestScore || (score === bestScore && handler.peer > (best?.peer ?? ""));
    if (!isBetter) continue;
    best = handler;
    bestScore = score;
  }
  return best;
}
