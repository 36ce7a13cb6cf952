import type { ObservedStream } from "mosaik/internal";

/** Consumers that share a stream, as its producers report them. */
export interface ConsumerGroup {
  readonly name: string;
  /** The unacknowledged items of the members on each node, by peer. */
  readonly members: ReadonlyMap<string, number>;
  /** Items that wait for a member. */
  readonly waitingItems: number;
  readonly waitingBytes: number;
  /** Items that the producers have dropped from its queues. */
  readonly lost: number;
  /** The number of producers that require it. */
  readonly requiredBy: number;
}

/** The consumer groups of a stream, sorted by name. */
export function consumerGroupsOf({
  producers,
}: Pick<ObservedStream, "producers">): ConsumerGroup[] {
  const found = new Map<string, ConsumerGroup>();
  for (const { groups = [] } of producers) {
    for (const { name, members, waitingItems, waitingBytes, lost, required } of groups) {
      const known = found.get(name) ?? {
        name,
        members: new Map(),
        waitingItems: 0,
        waitingBytes: 0,
        lost: 0,
        requiredBy: 0,
      };
      const sums = new Map(known.members);
      for (const [peer, items] of Object.entries(members)) {
        sums.set(peer, (sums.get(peer) ?? 0) + items);
      }
      found.set(name, {
        name,
        members: sums,
        waitingItems: known.waitingItems + waitingItems,
        waitingBytes: known.waitingBytes + waitingBytes,
        lost: known.lost + lost,
        requiredBy: known.requiredBy + Number(required),
      });
    }
  }
  return [...found.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** Items that producers dropped in the last hour, also for consumers that have left, and items that consumers could not read. */
export function lostOf({ producers, consumers }: ObservedStream): number {
  const dropped = producers.reduce((sum, { lost }) => sum + lost.lastHour, 0);
  return consumers.reduce((sum, { unreadable }) => sum + unreadable.lastHour, dropped);
}
