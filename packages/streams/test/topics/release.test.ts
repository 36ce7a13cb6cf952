import { idleNameMs } from "@mosaik/discovery/internal";
import { expect, test } from "vitest";
import { defineTopic } from "../../src/topics/index.ts";
import { offerKinds } from "../../src/topics/registrars.ts";
import { collect, inCluster, type Node, Numbers, range } from "./cluster.ts";

function offered({ discovery }: Node): string[] {
  const { offers } = discovery.catalog.value.me;
  return Object.values(offerKinds).filter((kind) => offers.get(kind)?.size);
}

test(
  "a subscriber goes with its last subscription, and its publisher after the idle time",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const [publisher, subscriber] = [await cluster.node(), await cluster.node()];
      const subscription = await subscriber.topics.subscribe(Numbers, "a");
      await publisher.topics.publish(Numbers, "a", 1);
      await cluster.sleep(2.5 * idleNameMs);
      await subscription.close();
      await cluster.sleep(1);
      expect(offered(subscriber)).toEqual([]);
      await cluster.sleep(idleNameMs - 1_000);
      expect(offered(publisher)).toEqual([offerKinds.publish]);
      await cluster.sleep(2_000);
      expect(offered(publisher)).toEqual([]);
    }),
);

test("a released topic still refuses a definition with other allow rules", () =>
  inCluster(async (cluster) => {
    const node = await cluster.node();
    const Strict = defineTopic("secrets", { allow: { subscribe: () => false } });
    await node.topics.publish(Strict, "a", 1);
    await cluster.sleep(idleNameMs + 5_000);
    expect(offered(node)).toEqual([]);
    await expect(node.topics.publish(defineTopic("secrets"), "a", 1)).rejects.toThrow(TypeError);
    await node.topics.publish(Strict, "a", 1);
  }));

test.each(["is withdrawn", "is taken over by the next publisher"])(
  "a subscriber misses nothing if it links to a released publisher, whose offer then %s",
  (fate) =>
    inCluster(async (cluster) => {
      const [publisher, subscriber] = [await cluster.node(), await cluster.node()];
      await publisher.topics.publish(Numbers, "a", 1);
      // This stands for an offer whose withdrawal is still on its way.
      const stale = publisher.discovery.offer(offerKinds.publish, Numbers.id);
      await cluster.sleep(idleNameMs + 5_000);
      const seen = await collect(subscriber, "a");
      if (fate === "is withdrawn") stale[Symbol.dispose]();
      await cluster.sleep(3_000);
      await publisher.topics.publish(Numbers, "a", 2);
      await cluster.sleep(10_000);
      expect(seen).toEqual({ values: [2], losses: [] });
    }),
);

test(
  "the next publisher tells a subscriber that was cut off of what a released publisher has sent",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const [publisher, subscriber] = [await cluster.node(), await cluster.node()];
      const seen = await collect(subscriber, "a");
      {
        using _ = cluster.memory.partition([subscriber.peer], [publisher.peer]);
        await publisher.topics.publish(Numbers, "a", 1);
        await cluster.until(() => offered(publisher).length === 0, 6 * idleNameMs);
      }
      await cluster.sleep(2 * idleNameMs);
      await publisher.topics.publish(Numbers, "a", 2);
      await cluster.sleep(1_000);
      expect(seen).toMatchObject({ values: [2], losses: [{ reason: "disconnected" }] });
    }),
);

test.each(["before", "during"])(
  "a subscription that began %s a partition is told of what a released publisher has sent",
  (start) =>
    inCluster(async (cluster) => {
      const [publisher, subscriber] = [await cluster.node(), await cluster.node()];
      const early = start === "before" ? await collect(subscriber, "a") : undefined;
      const partition = cluster.memory.partition([subscriber.peer], [publisher.peer]);
      const seen = early ?? (await collect(subscriber, "a"));
      await publisher.topics.publish(Numbers, "a", 1);
      await cluster.until(() => offered(publisher).length === 0, 6 * idleNameMs);
      partition[Symbol.dispose]();
      await cluster.sleep(2 * idleNameMs);
      expect(seen).toMatchObject({ values: [], losses: [{ reason: "disconnected" }] });
    }),
);

test.each([
  { catalog: "partial", topics: 0, isolated: "publisher" },
  { catalog: "partial", topics: 0, isolated: "subscriber" },
  { catalog: "partial", topics: 70, isolated: "publisher" },
  { catalog: "partial", topics: 70, isolated: "subscriber" },
  { catalog: undefined, topics: 70, isolated: "subscriber" },
] as const)(
  "a released publisher finds a subscriber that its catalog does not list: %o",
  { tags: "slow" },
  ({ catalog, topics, isolated }) =>
    inCluster(async (cluster) => {
      const source = await cluster.node();
      const [publisher, subscriber] = [
        await cluster.node({ catalog }),
        await cluster.node({ catalog }),
      ];
      for (const n of range(topics))
        subscriber.discovery.offer(offerKinds.subscribe, defineTopic(`other-${n}`).id);
      await cluster.sleep(5_000);
      const [alone, other] =
        isolated === "publisher" ? [publisher, subscriber] : [subscriber, publisher];
      const partition = cluster.memory.partition([alone.peer], [source.peer, other.peer]);
      const seen = await collect(subscriber, "a");
      await publisher.topics.publish(Numbers, "a", 1);
      await cluster.until(() => offered(publisher).length === 0, 6 * idleNameMs);
      partition[Symbol.dispose]();
      await cluster.sleep(3 * idleNameMs);
      expect(seen).toMatchObject({ values: [], losses: [{ reason: "disconnected" }] });
    }),
);
