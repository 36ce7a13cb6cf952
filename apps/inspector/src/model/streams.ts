import { lossesOf, type ObservedProducer, type ObservedStream } from "mosaik/internal";

/** Consumers that share a stream, as its producers report them, or else as they report themselves. */
export interface ConsumerGroup {
  readonly name: string;
  /** The unacknowledged items of the members on each node, by peer. */
  readonly members: ReadonlyMap<string, number>;
  /** Items that wait for a member. */
  readonly waitingItems: number;
  readonly waitingBytes: number;
  /** The age of the oldest item that it has not finished. It is `undefined` without a producer. */
  readonly unfinishedAgeMs: number | undefined;
  /** Items that it will never handle. */
  readonly lost: number;
  /** Items that its workers have set aside. Only producers count them, so it is `undefined` without one. */
  readonly deadLetters: number | undefined;
  /** The number of producers that require it. */
  readonly requiredBy: number;
}

/** The consumer groups of a stream, sorted by name. */
export function consumerGroupsOf(
  stream: Pick<ObservedStream, "producers" | "consumers" | "subscriptions">,
): ConsumerGroup[] {
  const losses = lossesOf(stream).groups;
  const emptyGroup = (name: string): ConsumerGroup => ({
    name,
    members: new Map(),
    waitingItems: 0,
    waitingBytes: 0,
    unfinishedAgeMs: undefined,
    lost: losses.get(name)?.total ?? 0,
    deadLetters: undefined,
    requiredBy: 0,
  });
  const found = new Map<string, ConsumerGroup>();
  for (const { groups = [] } of stream.producers) {
    for (const group of groups) {
      const { name, members, waitingItems, waitingBytes, deadLetters = 0, required } = group;
      const known = found.get(name) ?? emptyGroup(name);
      const sums = new Map(known.members);
      for (const [peer, items] of Object.entries(members)) {
        sums.set(peer, (sums.get(peer) ?? 0) + items);
      }
      found.set(name, {
        name,
        members: sums,
        waitingItems: known.waitingItems + waitingItems,
        waitingBytes: known.waitingBytes + waitingBytes,
        unfinishedAgeMs: Math.max(known.unfinishedAgeMs ?? 0, group.unfinishedAgeMs),
        lost: known.lost,
        deadLetters: (known.deadLetters ?? 0) + deadLetters,
        requiredBy: known.requiredBy + Number(required),
      });
    }
  }
  // The workers of a group outlast its producers, and remember what it has lost.
  for (const [name, workers] of Map.groupBy(stream.consumers, ({ group }) => group)) {
    if (name === undefined || found.has(name)) continue;
    found.set(name, {
      ...emptyGroup(name),
      members: new Map(workers.map(({ peer }) => [peer, 0])),
    });
  }
  return [...found.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** The fate of items for a consumer that is too slow, by lag policy. */
const policies: ReadonlyMap<string, string> = new Map([
  ["wait", "the producer waits"],
  ["drop-oldest", "drops the oldest"],
  ["disconnect", "disconnects it"],
]);

/** What a producer does if one of its consumers or groups is too slow, in words. A group is never disconnected. */
export function slowConsumerRuleOf({
  lag,
  consumers,
  groups = [],
}: Pick<ObservedProducer, "lag" | "consumers" | "groups">): string {
  const policy = policies.get(lag.policy) ?? lag.policy;
  if (groups.length === 0 || lag.policy === "wait") return policy;
  const rules: string[] = [];
  if (Object.values(consumers).some(({ group, passive }) => group === undefined && !passive))
    rules.push(policy);
  if (groups.some(({ required }) => !required)) rules.push("drops the oldest of a group");
  if (groups.some(({ required }) => required)) rules.push("waits for a required group");
  return rules.join("; ");
}

/** True if some losses are known only to producers, which do not know what a consumer had received but not read. */
export function mayHaveLostMore(
  stream: Pick<ObservedStream, "producers" | "consumers" | "subscriptions">,
): boolean {
  const { consumers, groups, others } = lossesOf(stream);
  const hasMember = (name: string): boolean => stream.consumers.some(({ group }) => group === name);
  return (
    others.total > 0 ||
    consumers.some(({ report, lost }) => report === undefined && lost.total > 0) ||
    [...groups].some(([name, { total }]) => total > 0 && !hasMember(name))
  );
}
