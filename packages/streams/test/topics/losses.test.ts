import { jsonCodec, rawCodec } from "@mosaik/primitives";
import { expect, it } from "vitest";
import { z } from "zod";
import {
  defineTopic,
  parseTrustedPattern,
  type TopicGap,
  type TopicSubscription,
} from "../../src/topics/index.ts";
import { offerKinds } from "../../src/topics/registrars.ts";
import { TopicProtocol } from "../../src/topics/wire.ts";
import { collect, inCluster, type Node, Numbers, range } from "./cluster.ts";

const Blocks = defineTopic("blocks", { codec: rawCodec });
const block = new Uint8Array(50_000);

async function countBlocks(node: Node, pattern: string) {
  const counts = { received: 0, missed: 0 };
  await node.topics.subscribe(Blocks, parseTrustedPattern(pattern), {
    onMessage: () => counts.received++,
    onGap: ({ count = Number.NaN }) => (counts.missed += count),
  });
  return counts;
}

async function next<Value>(subscription: TopicSubscription<Value>) {
  return (await subscription[Symbol.asyncIterator]().next()).value;
}

it("a loop that publishes at full speed loses no message, for remote or local subscribers", () =>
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

function burst(node: Node, count: number, value: Uint8Array = block): Promise<void>[] {
  return range(count).map(() => node.topics.publish(Blocks, "a", value));
}

it.each([
  { count: 200, bytes: 50_000, isFirst: true },
  { count: 200, bytes: 50_000, isFirst: false },
  { count: 30_000, bytes: 4, isFirst: false },
])(
  "a burst loses no message, for remote or local subscribers: %o",
  { tags: "slow" },
  ({ count, bytes, isFirst }) =>
    inCluster(async (cluster) => {
      const publisher = await cluster.node({ topics: { queueBytes: 100_000 } });
      const nodes = [publisher, await cluster.node(), await cluster.node()];
      const subscriptions = await Promise.all(
        nodes.map(({ topics }) => topics.subscribe(Blocks, "a", { bufferBytes: 100_000 })),
      );
      const reading = subscriptions.map(async (subscription) => {
        const numbers: number[] = [];
        for await (const { value } of subscription) {
          if (numbers.push(new DataView(value.buffer, value.byteOffset).getUint32(0)) === count)
            break;
        }
        return numbers;
      });
      if (!isFirst) {
        await publisher.topics.publish(Blocks, "warm-up", block);
        await cluster.sleep(500);
      }
      const value = new Uint8Array(bytes);
      const publishes = range(count).map((number) => {
        new DataView(value.buffer).setUint32(0, number);
        return publisher.topics.publish(Blocks, "a", value);
      });
      // Closing must not overtake the messages that still wait.
      await Promise.all([...publishes, publisher.topics.close()]);
      const all = await cluster.within(1_000, Promise.all(reading));
      expect(all).toEqual(nodes.map(() => range(count)));
    }),
);

it.each(["another node", "its own loop"])(
  "a publisher refuses the messages of a burst that overflow its buffer for %s, and delivers the rest",
  (reader) =>
    inCluster(async (cluster) => {
      const publisher = await cluster.node({ topics: { queueBytes: 1e6, burstBytes: 2e6 } });
      const node = reader === "another node" ? await cluster.node() : publisher;
      const own = await countBlocks(publisher, "a");
      const subscription = await node.topics.subscribe(Blocks, "a");
      let received = 0;
      void (async () => {
        for await (const _ of subscription) received++;
      })();
      await publisher.topics.publish(Blocks, "warm-up", block);
      await cluster.sleep(500);
      for (const round of [1, 2]) {
        [received, own.received] = [0, 0];
        const results = await Promise.allSettled(burst(publisher, 200));
        const resolved = results.filter(({ status }) => status === "fulfilled").length;
        await cluster.sleep(500);
        expect(results.at(-1)).toMatchObject({ reason: { code: "OVERLOADED" } });
        expect(resolved, `round ${round}`).toBeGreaterThanOrEqual(40);
        expect([received, own.received, subscription.missed]).toEqual([resolved, resolved, 0]);
      }
    }),
);

it.each(["pause", "kill"] as const)(
  "the %s of one subscriber neither delays a burst for the others nor keeps the publisher's buffer full",
  { tags: "slow" },
  (fault) =>
    inCluster(async (cluster) => {
      const publisher = await cluster.node({ topics: { queueBytes: 2e6, burstBytes: 11e6 } });
      const [healthy, victim] = [await cluster.node(), await cluster.node()];
      const [all, some] = [await countBlocks(healthy, "a"), await countBlocks(victim, "a")];
      await publisher.topics.publish(Blocks, "warm-up", block);
      await cluster.sleep(500);
      cluster[fault](victim);
      for (const round of [1, 2]) {
        const publishing = Promise.all(burst(publisher, 200));
        await cluster.until(() => all.received === round * 200, 500);
        await cluster.within(round === 1 ? 3_100 : 1_100, publishing);
      }
      if (fault === "kill") return;
      cluster.resume(victim);
      await cluster.sleep(500);
      expect(some.missed).toBeGreaterThan(300);
      expect(some.received + some.missed).toBe(400);
    }),
);

it.each([1e6, 32e6])(
  "a publish waits only for earlier messages while a stream keeps a queue of %i bytes busy",
  { tags: "slow" },
  (queueBytes) =>
    inCluster(
      async (cluster) => {
        const publisher = await cluster.node({ topics: { queueBytes } });
        const counts = await countBlocks(await cluster.node(), "a");
        await publisher.topics.publish(Blocks, "warm-up", block);
        await cluster.sleep(500);
        let hasResolved = false;
        void Promise.all(burst(publisher, 120)).then(() => (hasResolved = true));
        for (const _ of range(40)) {
          void burst(publisher, 10); // as much as the link carries
          await cluster.sleep(100);
        }
        expect(hasResolved).toBe(true);
        await cluster.sleep(2_000);
        expect(counts).toEqual({ received: 520, missed: 0 });
      },
      { bytesPerSecond: 5e6 },
    ),
);

it("a burst waits for all nodes that follow its subject, and for no other", { tags: "slow" }, () =>
  inCluster(
    async (cluster) => {
      const publisher = await cluster.node({ topics: { queueBytes: 2e6 } });
      const [busy, other] = [await cluster.node(), await cluster.node()];
      const counts = await countBlocks(busy, "*");
      await countBlocks(other, "b");
      await countBlocks(other, "other.c");
      await publisher.topics.publish(Blocks, "warm.up", block);
      await cluster.sleep(500);
      const publish = (subject: string) =>
        Promise.all(range(100).map(() => publisher.topics.publish(Blocks, subject, block)));
      void burst(publisher, 600);
      await cluster.within(2_000, publish("other.c"));
      await publish("b");
      expect(counts.received).toBeGreaterThan(650);
    },
    { bytesPerSecond: 5e6 },
  ),
);

it("a closing node rejects the messages of a burst that it has no time to send", () =>
  inCluster(
    async (cluster) => {
      const publisher = await cluster.node({ topics: { queueBytes: 2e6 } });
      await countBlocks(await cluster.node(), "a");
      await publisher.topics.publish(Blocks, "warm-up", block);
      await cluster.sleep(500);
      const publishing = Promise.allSettled(burst(publisher, 400));
      await publisher.close({ timeoutMs: 5_000 });
      expect((await publishing).at(-1)).toMatchObject({ reason: { code: "UNKNOWN_OUTCOME" } });
    },
    { bytesPerSecond: 2e6 },
  ));

it("a publisher that was blocked itself does not treat a subscriber as slow", () =>
  inCluster(async (cluster) => {
    const publisher = await cluster.node({ topics: { queueBytes: 2e6 } });
    const counts = await countBlocks(await cluster.node(), "a");
    await publisher.topics.publish(Blocks, "warm-up", block);
    await cluster.sleep(500);
    const publishing = Promise.all(burst(publisher, 200));
    cluster.pause(publisher);
    await cluster.sleep(3_200);
    cluster.resume(publisher);
    await publishing;
    await cluster.sleep(500);
    expect(counts).toEqual({ received: 200, missed: 0 });
  }));

it("unsent messages are rejected if a burst blocks the publisher until its links break", () =>
  inCluster(async (cluster) => {
    const publisher = await cluster.node({ topics: { queueBytes: 2e6 } });
    await countBlocks(await cluster.node(), "a");
    await publisher.topics.publish(Blocks, "warm-up", block);
    await cluster.sleep(500);
    const publishing = Promise.allSettled(burst(publisher, 200));
    cluster.pause(publisher);
    await cluster.sleep(10_000);
    cluster.resume(publisher);
    const codes = (await publishing).map((result) => "reason" in result && result.reason.code);
    // The first messages had left before the process was blocked.
    expect(new Set(codes.slice(70))).toEqual(new Set(["UNKNOWN_OUTCOME"]));
  }));

it(
  "a subscription that is not read loses its oldest messages, and other subscriptions lose none",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const [publisher, node] = [await cluster.node(), await cluster.node()];
      const unread = await node.topics.subscribe(Numbers, "a", { bufferBytes: 1_000 });
      const healthy = await collect(node, "a");
      for (const number of range(100)) await publisher.topics.publish(Numbers, "a", number);
      await cluster.sleep(500);
      expect(healthy.values).toEqual(range(100));
      expect(unread.missed).toBe(97);
      expect(await next(unread)).toMatchObject({
        value: 97,
        missed: 97,
        publisher: publisher.peer,
      });
      expect(await next(unread)).toMatchObject({ value: 98, missed: 0 });
      expect(node.logged).toEqual([expect.stringContaining("not read fast enough")]);
    }),
);

it("the buffers of a node share one limit, and the largest buffer loses messages first", () =>
  inCluster(async (cluster) => {
    const { topics } = await cluster.node({ topics: { totalBufferBytes: 1_000_000 } });
    const losses: TopicGap[] = [];
    const large = await topics.subscribe(Blocks, "large", { onGap: (it) => losses.push(it) });
    const small = await topics.subscribe(Blocks, "small");
    await topics.publish(Blocks, "small", block);
    for (const _ of range(100)) await topics.publish(Blocks, "large", block);
    await cluster.sleep(10);
    expect(small.missed).toBe(0);
    expect(large.missed).toBeGreaterThan(80);
    expect(losses.reduce((sum, { count = 0 }) => sum + count, 0)).toBe(large.missed);
  }));

it("a publisher waits three seconds for a paused node, which later learns exactly how much each pattern has missed", () =>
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
    expect(publisher.clock.monotonic() - startMs).toBeLessThan(3_300);
    await cluster.until(() => all.received === 201, 100);
    cluster.resume(paused);
    await cluster.sleep(500);
    expect(both.missed).toBeGreaterThan(100);
    expect([even.received + even.missed, both.received + both.missed]).toEqual([100, 200]);
  }));

it("only the first subscribe() waits for a paused publisher, and the subscription reports its loss", () =>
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

it("a subscription reports a killed publisher, and gets every message after that publisher restarts", () =>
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

it("a message that does not fit the subscriber's schema counts as missed", () =>
  inCluster(async (cluster) => {
    const Texts = defineTopic("numbers", { schema: z.string() });
    const [publisher, node] = [await cluster.node(), await cluster.node()];
    const subscription = await node.topics.subscribe(Numbers, "a");
    await publisher.topics.publish(Texts, "a", "one");
    await publisher.topics.publish(Numbers, "a", 2);
    expect(await next(subscription)).toMatchObject({ value: 2, missed: 1 });
    expect(node.logged).toEqual([expect.stringContaining("does not fit")]);
  }));

it("a subscriber warns of a publisher with another codec, and does not wait for it", () =>
  inCluster(async (cluster) => {
    const [publisher, node] = [await cluster.node(), await cluster.node()];
    await publisher.topics.publish(defineTopic("numbers", { codec: jsonCodec }), "a", 1);
    await cluster.within(500, collect(node, "a"));
    expect(node.logged).toEqual([expect.stringContaining("another codec")]);
  }));

it("each subscription reports one loss for a publisher that never answers", () =>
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

it("a node warns if it gives up looking for the other users of a topic", () =>
  inCluster(async (cluster) => {
    const node = await cluster.node({ seeds: ["/memory/99"] });
    await cluster.within(2_100, collect(node, "a"));
    expect(node.logged).toEqual([expect.stringContaining("who else uses a topic")]);
  }));

it("a node that only publishes warns if it closes before it has discovered a peer", () =>
  inCluster(async (cluster) => {
    const script = await cluster.node({ discoversAfterMs: 60_000 });
    await script.topics.publish(Numbers, "a", 1);
    await script.close();
    expect(script.logged).toEqual([expect.stringContaining("nobody has received its messages")]);
  }));
