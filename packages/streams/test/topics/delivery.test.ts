import { rawCodec } from "@mosaik/primitives";
import { InMemoryMeter } from "@mosaik/primitives/internal";
import { describe, expect, it } from "vitest";
import { topicsMetrics } from "../../src/internal.ts";
import { defineTopic, parseTrustedPattern } from "../../src/topics/index.ts";
import { collect, inCluster, Numbers, range } from "./cluster.ts";

describe("a topic on one node", () => {
  it.each(["a", "*"])(
    "gives a subscription to %s a value that no other subscription has changed",
    (pattern) =>
      inCluster(async (cluster) => {
        const { topics } = await cluster.node();
        const Bytes = defineTopic("bytes", { codec: rawCodec });
        const seen: unknown[] = [];
        const onMessage = ({ value }: { value: Uint8Array }): void => {
          seen.push(value[0]);
          value.fill(9);
        };
        await topics.subscribe(Bytes, "a", { onMessage });
        await topics.subscribe(Bytes, parseTrustedPattern(pattern), { onMessage });
        await topics.publish(Bytes, "a", Uint8Array.of(1));
        expect(seen).toEqual([1, 1]);
      }),
  );

  it("delivers to the subscriptions whose patterns match", () =>
    inCluster(async (cluster) => {
      const node = await cluster.node();
      const patterns = ["room.1", "room.*", "room.>", "*.1.typing", "other"];
      const subscriptions = await Promise.all(patterns.map((each) => collect(node, each)));
      await node.topics.publish(Numbers, "room.1", 1);
      await node.topics.publish(Numbers, "room.2", 2);
      await node.topics.publish(Numbers, "room.1.typing", 3);
      await node.topics.publish(Numbers, "room", 4);
      expect(subscriptions.map(({ values }) => values)).toEqual([[1], [1, 2], [1, 2, 3], [3], []]);
    }));

  it("refuses an invalid subject, pattern, value or option at the call", () =>
    inCluster(async (cluster) => {
      const { topics } = await cluster.node();
      await expect(topics.publish(Numbers, "room.*", 1)).rejects.toThrow(RangeError);
      await expect(topics.publish(Numbers, 42 as never, 1)).rejects.toThrow(TypeError);
      await expect(topics.publish("numbers" as never, "a", 1)).rejects.toThrow(/defineTopic/);
      await expect(topics.subscribe(Numbers, "room..x")).rejects.toThrow(RangeError);
      await expect(topics.subscribe(Numbers, "a", { onMesage() {} } as never)).rejects.toThrow(
        /did you mean "onMessage"/,
      );
      await expect(topics.publish(Numbers, "a", "1" as never)).rejects.toMatchObject({
        code: "INVALID_VALUE",
      });
      await expect(
        topics.publish(defineTopic("any"), "a", "x".repeat(5_000_000)),
      ).rejects.toMatchObject({ code: "TOO_LARGE" });
      expect(() => defineTopic("a/b")).toThrow(RangeError);
    }));

  it("refuses a second definition that would undo the rules of the first", () =>
    inCluster(async (cluster) => {
      const { topics } = await cluster.node();
      await topics.publish(defineTopic("secret", { allow: { subscribe: () => false } }), "a", 1);
      await expect(topics.publish(defineTopic("secret"), "a", 1)).rejects.toThrow(/define it once/);
    }));

  it("keeps the order for every subscription when a handler publishes", () =>
    inCluster(async (cluster) => {
      const node = await cluster.node();
      await node.topics.subscribe(Numbers, "a", {
        onMessage: ({ value }) => value === 1 && node.topics.publish(Numbers, "a", 2),
      });
      const second = await collect(node, "a");
      await node.topics.publish(Numbers, "a", 1);
      expect(second.values).toEqual([1, 2]);
    }));

  it("lets a handler's error affect neither the publisher nor other subscriptions", () =>
    inCluster(async (cluster) => {
      const node = await cluster.node();
      await node.topics.subscribe(Numbers, "a", { onMessage: () => JSON.parse("{") });
      await node.topics.subscribe(Numbers, "a", { onMessage: async () => JSON.parse("{") });
      const other = await collect(node, "a");
      await node.topics.publish(Numbers, "a", 1);
      expect(other.values).toEqual([1]);
      expect(node.logged).toEqual(Array(2).fill("the handler of a subscription threw an error"));
    }));

  it("ends an iteration by close(), by its signal, and when the node closes", () =>
    inCluster(async (cluster) => {
      const node = await cluster.node();
      const aborting = new AbortController();
      const closed = await node.topics.subscribe(Numbers, "a");
      const aborted = await node.topics.subscribe(Numbers, "a", { signal: aborting.signal });
      const left = await node.topics.subscribe(Numbers, "a");
      await node.topics.publish(Numbers, "a", 1);
      await closed.close();
      aborting.abort();
      await node.close();
      const read = await Promise.all(
        [closed, aborted, left].map(async (subscription) => {
          const values: number[] = [];
          for await (const { value } of subscription) values.push(value);
          return values;
        }),
      );
      expect(read).toEqual([[], [], [1]]);
      await expect(node.topics.publish(Numbers, "a", 2)).rejects.toMatchObject({ code: "CLOSED" });
    }));
});

describe("a topic between nodes", () => {
  it.each(range(8))(
    "delivers the first publish after the first subscribe (seed %i)",
    { tags: "slow" },
    (seed) =>
      inCluster(
        async (cluster) => {
          const nodes = await cluster.nodes(seed % 2 === 0 ? 3 : 12);
          const catalog = seed % 4 === 2 ? "partial" : undefined;
          const subscriber = await cluster.node({ catalog });
          await nodes[1]?.topics.publish(Numbers, "other", 0);
          const got = await collect(subscriber, "a");
          // The publisher has not joined yet, so its own catalog cannot tell it of the subscriber.
          const publisher = await cluster.node();
          await publisher.topics.publish(Numbers, "a", 1);
          await cluster.until(() => got.values.length === 1, 1_500);
          expect(got.losses).toEqual([]);
        },
        { seed, latencyMs: [1, 20] },
      ),
  );

  it("delivers what a running publisher publishes right after subscribe has resolved", () =>
    inCluster(async (cluster) => {
      const [publisher, subscriber] = [await cluster.node(), await cluster.node()];
      await publisher.topics.publish(Numbers, "before", 0);
      for (const number of range(5)) {
        const got = await collect(subscriber, `room.${number}`);
        await publisher.topics.publish(Numbers, `room.${number}`, number);
        await cluster.until(() => got.values.length === 1, 100);
        expect(got.losses).toEqual([]);
      }
    }));

  it("sends a message only to nodes that want it, and once to each", () =>
    inCluster(async (cluster) => {
      const meters = [new InMemoryMeter(), new InMemoryMeter()] as const;
      const publisher = await cluster.node();
      const wanting = await cluster.node({ meter: meters[0] });
      const other = await cluster.node({ meter: meters[1] });
      const got = await Promise.all(["a.b", "a.b", "a.*", ">"].map((it) => collect(wanting, it)));
      await collect(other, "c");
      await (await other.topics.subscribe(Numbers, "a.b")).close();
      await cluster.sleep(100);
      await publisher.topics.publish(Numbers, "a.b", 1);
      await cluster.sleep(500);
      expect(got.map(({ values }) => values)).toEqual([[1], [1], [1], [1]]);
      const received = meters.map((meter) =>
        meter.snapshots.find(({ metric }) => metric.name === topicsMetrics.received.name),
      );
      expect(received.map((it) => it?.numbers.get("numbers"))).toEqual([1, 0]);
    }));

  it("keeps a publisher's order across subjects", () =>
    inCluster(async (cluster) => {
      const [publisher, subscriber] = [await cluster.node(), await cluster.node()];
      const subjects = range(600).map((number) => `ráum.${number}`);
      const values: number[] = [];
      const onMessage = ({ value }: { value: number }) => values.push(value);
      await Promise.all(
        subjects.map((it) => subscriber.topics.subscribe(Numbers, it, { onMessage })),
      );
      for (const [at, subject] of subjects.entries()) {
        await publisher.topics.publish(Numbers, subject, at);
      }
      await cluster.until(() => values.length === 600);
      expect(values).toEqual(range(600));
    }));

  it("leaves out the node's own messages with own: false", () =>
    inCluster(async (cluster) => {
      const [one, other] = [await cluster.node(), await cluster.node()];
      const got = await collect(one, "a", { own: false });
      await one.topics.publish(Numbers, "a", 1);
      await other.topics.publish(Numbers, "a", 2);
      await cluster.sleep(500);
      expect(got.values).toEqual([2]);
    }));

  it("delivers all messages of a node that closes right after publishing, and reports no loss", () =>
    inCluster(async (cluster) => {
      const [subscriber, publisher] = [await cluster.node(), await cluster.node()];
      const got = await collect(subscriber, "a");
      for (const number of range(1_000)) void publisher.topics.publish(Numbers, "a", number);
      await publisher.close();
      expect(got.values).toEqual(range(1_000));
      await cluster.sleep(20_000);
      expect([got.losses, publisher.logged, subscriber.logged]).toEqual([[], [], []]);
    }));
});

// The peer is discovered before the node's services exist, soon after that, or only after the shortest search for peers.
describe.each([0, 50, 295])(
  "a new node that discovers its peer after %i ms",
  (discoversAfterMs) => {
    it("delivers what it publishes just before it closes", () =>
      inCluster(async (cluster) => {
        const { values, losses } = await collect(await cluster.node(), "a");
        const script = await cluster.node({ seededWith: "none", discoversAfterMs });
        await script.topics.publish(Numbers, "a", 1);
        await script.close();
        expect({ values, losses }).toEqual({ values: [1], losses: [] });
      }));

    it("gets what is published once it has subscribed", () =>
      inCluster(async (cluster) => {
        const old = await cluster.node();
        await old.topics.publish(Numbers, "a", 0);
        await cluster.sleep(1_000);
        const node = await cluster.node({ seededWith: "none", discoversAfterMs });
        const { values, losses } = await collect(node, "a");
        await old.topics.publish(Numbers, "a", 1);
        await cluster.sleep(3_000);
        expect({ values, losses }).toEqual({ values: [1], losses: [] });
      }));
  },
);
