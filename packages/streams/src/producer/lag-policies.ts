// The lag policies: when a producer waits for its consumers, and which of them it leaves behind.
import { packBytes } from "../config.ts";
import type { LaggingConsumer, LagPolicy, QueueSpace, Space } from "../items/outgoing-queue.ts";

const unlimited: Space = { itemsLeft: Infinity, bytesLeft: Infinity };
export const onePack: Space = { itemsLeft: Infinity, bytesLeft: packBytes };

/**
 * Returns the space that a producer may fill before it must wait. If `waits` is false, the producer
 * never waits for consumers with the policy `disconnect`.
 *
 * - The producer never overfills the queue of a consumer with `wait`, or of a consumer that is
 *   delayed by the producer's own bandwidth limit.
 * - It fills the queue of a consumer with `disconnect` halfway.
 * - It uses the other half only for the sake of another consumer. If that consumer is about to run
 *   out of items, the producer adds one pack at a time. If that consumer is reading while the slow
 *   one is stuck, there is no such restraint.
 *
 * An empty queue alone does not prove that a consumer is faster, because every consumer starts with
 * an empty queue, including a slow consumer that has just reconnected.
 */
export function spaceLeft(consumers: Iterable<LaggingConsumer>, waits: boolean): Space {
  let limit = unlimited;
  let ofAll = unlimited;
  let ofReaders = unlimited;
  for (const consumer of consumers) {
    const { queue, isPaced } = consumer;
    const { policy } = queue;
    if (policy === "wait" || (isPaced && policy === "disconnect")) limit = least(limit, queue);
    if (policy !== "disconnect" || !waits) continue;
    const half = firstHalf(queue);
    ofAll = least(ofAll, half);
    if (!consumer.isStuck) ofReaders = least(ofReaders, half);
  }
  if (hasSpace(ofAll)) return least(limit, ofAll);
  for (const { queue, hasRead } of consumers) {
    const space = queue.policy === "latest" ? limit : least(limit, firstHalf(queue));
    if (!hasSpace(space)) continue;
    if (hasRead && hasSpace(ofReaders)) return least(space, ofReaders);
    if (queue.isStarving) return least(space, onePack);
  }
  return ofAll;
}

/**
 * True if a consumer with `disconnect` is so far behind that the producer must either wait for it
 * or leave it behind.
 */
export function holdsUp({ queue, isPaced }: LaggingConsumer): boolean {
  return queue.policy === "disconnect" && !isPaced && !hasSpace(firstHalf(queue));
}

/** True if a consumer with this policy has chosen to lose the items that it is too slow for. */
export function dropsItems(policy: LagPolicy): boolean {
  return policy === "drop-oldest" || policy === "latest";
}

/** True if there is space for an item. */
export function hasSpace({ itemsLeft, bytesLeft }: Space): boolean {
  return itemsLeft > 0 && bytesLeft > 0;
}

/** Returns the smaller of two spaces, in items and in bytes. */
export function least(one: Space, other: Space): Space {
  return {
    itemsLeft: Math.min(one.itemsLeft, other.itemsLeft),
    bytesLeft: Math.min(one.bytesLeft, other.bytesLeft),
  };
}

/** The space until a queue is half full. */
function firstHalf({ itemsLeft, bytesLeft, waiting }: QueueSpace): Space {
  return {
    itemsLeft: Math.ceil((itemsLeft - waiting.items) / 2),
    bytesLeft: Math.ceil((bytesLeft - waiting.bytes) / 2),
  };
}
