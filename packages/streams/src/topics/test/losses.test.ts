import { jsonCodec, rawCodec } from "@mosaik/primitives";
import { expect, it } from "vitest";
import { z } from "zod";
import { defineTopic, type Loss, type TopicSubscription } from "../index.ts";
import { offerKinds } from "../registrars.ts";
import { TopicProtocol } from "../wire.ts";
import { collect, inCluster, type Node, Numbers, range } from "./cluster.ts";

const Blocks = defineTopic("blocks", { codec: rawCodec });
const block = new Uint8Array(50_000);

async function countBlocks(node: Node, pattern: string) {
  const counts = { received: 0, missed: 0 };
  await node.topics.subscribe(Blocks, pattern, {
    onMessage: () => counts.received++,
    onMissed: ({ count = Number.NaN }) => (counts.missed += count),
  });
  return counts;
}

async function next<Value>(subscription: TopicSubscription<Value>) {
  return (await subscription[Symbol.asyncIterator]().next()).value;
}

it("loses nothing of a loop at full speed, on other nodes or on its own", () =>
  inCluster(async (cluster) => {
    const publisher = await cluster.node({ topics: { queueBytes: 2_000_000 } });
    const readers = [publisher, await cluster.node()].map(async (node) => {
      const subscription = await node.topics.subscribe(Blocks, "a", { bufferBytes: 3_000_000 });
      const read = async (): Promise<number> => {
        let count = 0;
        for await (const { missed } of subscription) {
          count += 1 + missed;
          if (count === 400) break;
          for (const _ of range(5)) await undefined; // slower than the publisher
        }
        return subscription.missed;
      };
      return { missed: read() };
    });
    const reading = await Promise.all(readers);
    for (const _ of range(400)) await publisher.topics.publish(Blocks, "a", block);
    expect(await Promise.all(reading.map(({ missed }) => missed))).toEqual([0, 0]);
  }));

it("drops the oldest messages of a subscription that is not read, and of no other", () =>
  inCluster(async (cluster) => {
    const [publisher, node] = [await cluster.node(), await cluster.node()];
    const unread = await node.topics.subscribe(Numbers, "a", { bufferBytes: 1_000 });
    const healthy = await collect(node, "a");
    for (const number of range(100)) await publisher.topics.publish(Numbers, "a", number);
    await cluster.sleep(500);
    expect(healthy.values).toEqual(range(100));
    expect(unread.missed).toBe(97);
    expect(await next(unread)).toMatchObject({ value: 97, missed: 97, publisher: publisher.peer });
    expect(await next(unread)).toMatchObject({ value: 98, missed: 0 });
    expect(node.logged).toEqual([expect.stringContaining("not read fast enough")]);
  }));

it("bounds the buffers of a node together, at the expense of the largest", () =>
  inCluster(async (cluster) => {
    const { topics } = await cluster.node({ topics: { totalBufferBytes: 1_000_000 } });
    const losses: Loss[] = [];
    const large = await topics.subscribe(Blocks, "large", { onMissed: (it) => losses.push(it) });
    const small = await topics.subscribe(Blocks, "small");
    await topics.publish(Blocks, "small", block);
    for (const _ of range(100)) await topics.publish(Blocks, "large", block);
    await cluster.sleep(10);
    expect(small.missed).toBe(0);
    expect(large.missed).toBeGreaterThan(80);
    expect(losses.reduce((sum, { count = 0 }) => sum + count, 0)).toBe(large.missed);
  }));

it("waits a second for a paused node, and tells it exactly what each pattern missed at the end", () =>
  inCluster(async (cluster) => {
    const publisher = await cluster.node({ topics: { queueBytes: 2_000_000 } });
    const [healthy, paused] = [await cluster.node(), await cluster.node()];
    const all = await countBlocks(healthy, ">");
    const [even, both] = [await countBlocks(paused, "n.0"), await countBlocks(paused, "n.*")];
    await publisher.topics.publish(Blocks, "warm-up", block);
    await cluster.until(() => all.received === 1);

    cluster.pause(paused);
    const startMs = publisher.clock.monotonic();
    for (const at of range(200)) await publisher.topics.publish(Blocks, `n.${at % 2}`, block);
    expect(publisher.clock.monotonic() - startMs).toBeLessThan(1_300);
    await cluster.until(() => all.received === 201, 100);
    cluster.resume(paused);
    await cluster.sleep(500);
    expect(both.missed).toBeGreaterThan(100);
    expect([even.received + even.missed, both.received + both.missed]).toEqual([100, 200]);
  }));

it("waits for a paused publisher only once, and tells what that has cost", () =>
  inCluster(async (cluster) => {
    const [subscriber, publisher] = [await cluster.node(), await cluster.node()];
    await publisher.topics.publish(Numbers, "other", 0);
    await collect(subscriber, "first");
    await cluster.sleep(500);
    cluster.pause(publisher);
    const late = await cluster.within(2_100, collect(subscriber, "a"));
    await cluster.within(10, collect(subscriber, "b"));
    void publisher.topics.publish(Numbers, "a", 1);
    cluster.resume(publisher);
    await cluster.sleep(100);
    await publisher.topics.publish(Numbers, "a", 2);
    await cluster.sleep(100);
    expect(late.values).toEqual([2]);
    expect(late.losses).toEqual([
      { count: undefined, reason: "disconnected", publisher: publisher.peer },
    ]);
  }));

it("tells of a publisher that was killed, and hears its next run from the first message", () =>
  inCluster(async (cluster) => {
    const secretKey = new Uint8Array(32).fill(7);
    const [subscriber, first] = [await cluster.node(), await cluster.node({ secretKey })];
    const got = await collect(subscriber, "a");
    await first.topics.publish(Numbers, "a", 1);
    await cluster.until(() => got.values.length === 1);
    cluster.kill(first);
    await cluster.until(() => got.losses.length > 0, 20_000);
    expect(got.losses[0]).toMatchObject({ reason: "disconnected", publisher: first.peer });
    await (await cluster.node({ secretKey })).topics.publish(Numbers, "a", 2);
    await cluster.until(() => got.values.length === 2);
  }));

it("counts a message that does not fit the subscriber's schema as missed", () =>
  inCluster(async (cluster) => {
    const Texts = defineTopic("numbers", { schema: z.string() });
    const [publisher, node] = [await cluster.node(), await cluster.node()];
    const subscription = await node.topics.subscribe(Numbers, "a");
    await publisher.topics.publish(Texts, "a", "one");
    await publisher.topics.publish(Numbers, "a", 2);
    expect(await next(subscription)).toMatchObject({ value: 2, missed: 1 });
    expect(node.logged).toEqual([expect.stringContaining("does not fit")]);
  }));

it("warns of a publisher with another codec, and does not wait for it", () =>
  inCluster(async (cluster) => {
    const [publisher, node] = [await cluster.node(), await cluster.node()];
    await publisher.topics.publish(defineTopic("numbers", { codec: jsonCodec }), "a", 1);
    await cluster.within(500, collect(node, "a"));
    expect(node.logged).toEqual([expect.stringContaining("another codec")]);
  }));

it("tells each subscription once of a publisher to which no link comes about", () =>
  inCluster(async (cluster) => {
    const node = await cluster.node();
    const early = await collect(node, "a");
    const silent = await cluster.manual();
    silent.context.serve(TopicProtocol, (link) => link.listen({ message() {}, closed() {} }));
    silent.discovery.offer(offerKinds.publish, Numbers.id);
    await cluster.sleep(16_000);
    const all = [early, await collect(node, "a"), await cluster.within(15_100, collect(node, "b"))];
    await cluster.sleep(4_000);
    const once = [{ count: undefined, reason: "disconnected", publisher: silent.peer }];
    expect(all.map(({ losses }) => losses)).toEqual([once, once, once]);
  }));

it("warns if it gives up looking for the other users of a topic", () =>
  inCluster(async (cluster) => {
    const node = await cluster.node({ seeds: ["/memory/99"] });
    await cluster.within(2_100, collect(node, "a"));
    expect(node.logged).toEqual([expect.stringContaining("who else uses a topic")]);
  }));

it("warns if a node that only publishes closes without having discovered another", () =>
  inCluster(async (cluster) => {
    const script = await cluster.node({ discoversAfterMs: 60_000 });
    await script.topics.publish(Numbers, "a", 1);
    await script.close();
    expect(script.logged).toEqual([expect.stringContaining("nobody has received its messages")]);
  }));
