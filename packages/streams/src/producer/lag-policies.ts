// The lag policies: when a producer waits for its consumers, and which of them it disconnects.
import { batchBytes } from "../config.ts";
import type { LaggingConsumer, LagPolicy, QueueSpace, Space } from "./outgoing-queue.ts";

const unlimited: Space = { itemsLeft: Infinity, bytesLeft: Infinity };

/**
 * Space that a producer with that policy may fill before it must wait.
 *
 * - It never overfills the queue of a consumer with `wait`, or of one that waits for a limit of the producer itself.
 * - It fills the queue of a consumer with `disconnect` by half, unless its own policy is never to wait.
 * - It uses the other half only for a consumer that is about to run out of items, one batch at a time.
 *
 * So a consumer is disconnected only if another one has read more. An empty queue alone does not show that: every
 * consumer begins with one, also the slow one that has just come back.
 */
export function spaceLeft(consumers: Iterable<LaggingConsumer>, own: LagPolicy): Space {
  let limit = unlimited;
  let wanted = unlimited;
  for (const { queue, isPaced } of consumers) {
    const { policy } = queue;
    if (policy === "wait" || (isPaced && policy === "disconnect")) limit = least(limit, queue);
    if (policy === "disconnect" && own !== "drop-oldest") wanted = least(wanted, firstHalf(queue));
  }
  if (hasSpace(wanted)) return least(limit, wanted);
  for (const { queue } of consumers) {
    const space = queue.policy === "latest" ? unlimited : firstHalf(queue);
    if (queue.isStarving && hasSpace(space))
      return least(least(limit, space), { itemsLeft: Infinity, bytesLeft: batchBytes });
  }
  return wanted;
}

/** The consumers to disconnect: those with `disconnect` that are over their limits, while the producer goes on. */
export function tooSlow<Consumer extends LaggingConsumer>(
  consumers: Iterable<Consumer>,
  own: LagPolicy,
): readonly Consumer[] {
  const slow: Consumer[] = [];
  let goesOn = own === "drop-oldest";
  for (const consumer of consumers) {
    const { policy, hasRoom, isOverLimit } = consumer.queue;
    if (hasRoom || policy === "drop-oldest") goesOn = true;
    else if (!consumer.isPaced && policy === "disconnect" && isOverLimit) slow.push(consumer);
  }
  return goesOn ? slow : [];
}

/** True if a consumer with `disconnect` is so far behind that the producer waits for it. */
export function holdsUp({ queue, isPaced }: LaggingConsumer): boolean {
  return queue.policy === "disconnect" && !isPaced && !hasSpace(firstHalf(queue));
}

/** True if there is space for an item. */
export function hasSpace({ itemsLeft, bytesLeft }: Space): boolean {
  return itemsLeft > 0 && bytesLeft > 0;
}

/** The space that both have. */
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
