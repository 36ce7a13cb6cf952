import { expect, test } from "vitest";
import { defineTopic } from "../../src/topics/index.ts";
import { inCluster, Numbers } from "./cluster.ts";

test("a topic's rule sees that a publisher has made an offer for another topic", () =>
  inCluster(async (cluster) => {
    const [publisher, subscriber] = [await cluster.node(), await cluster.node()];
    const Guarded = defineTopic<number>("guarded", {
      allow: { publish: ({ offers }) => !offers.get("topic.subscriber")?.has(Numbers.id) },
    });
    const Unguarded = defineTopic<number>("guarded");
    const values: number[] = [];
    await subscriber.topics.subscribe(Guarded, "a", {
      onMessage: ({ value }) => values.push(value),
    });
    await publisher.topics.publish(Unguarded, "a", 1);
    await cluster.sleep(1_000);
    await publisher.topics.subscribe(Numbers, "a");
    await cluster.sleep(1_000);
    await publisher.topics.publish(Unguarded, "a", 2);
    await cluster.sleep(1_000);
    expect(values).toEqual([1]);
  }));
