import type { CollectionRef } from "../engine/operation.ts";

/** A consumer group is stored as the queue `LOG#GROUP`. No other queue has this character in its name. */
const groupSeparator = "#";

/** The queue of a consumer group. */
export function groupRef({ name, codec }: CollectionRef, group: string): CollectionRef {
  return { name: name + groupSeparator + group, kind: "queue", codec };
}

/** Splits the name of a queue into those of its log and its group. Returns `undefined` for an ordinary queue. */
export function parseGroupName(queue: string): { log: string; group: string } | undefined {
  const at = queue.indexOf(groupSeparator);
  return at < 0 ? undefined : { log: queue.slice(0, at), group: queue.slice(at + 1) };
}

/** @throws `RangeError` if the name of a queue, a log or a group could be mistaken for the full name of a group. */
export function checkNoSeparator(owner: string, name: string): void {
  if (name.includes(groupSeparator))
    throw new RangeError(
      `the name of ${owner} must not contain "${groupSeparator}", got "${name}"`,
    );
}
