import type { PeerInfo, PeerPredicate } from "@mosaik/discovery";
import { describe, expect, it, onTestFinished } from "vitest";
import { z } from "zod";
import { warnings } from "../../discovery/test/cluster.ts";
import { consumerLimits } from "../src/config.ts";
import { type Consumer, defineStream } from "../src/index.ts";
import { inCluster } from "./cluster.ts";

const Text = defineStream<string>("text");
const tagged =
  (...tags: readonly string[]): PeerPredicate =>
  (peer) =>
    tags.every((tag) => peer.tags.has(tag));

describe("a consumer", () => {
  it("reports that it has no room for a producer, until another producer closes", () => {
    const { producersMax } = consumerLimits;
    Object.assign(consumerLimits, { producersMax: 1 });
    onTestFinished(() => void Object.assign(consumerLimits, { producersMax }));
    return inCluster(async (cluster) => {
      const [home, other] = await Promise.all([cluster.node(), cluster.node()]);
      const first = home.streams.produce(Text);
      const consumer = home.streams.consume(Text);
      await cluster.within(3_000, consumer.when.subscribed());
      expect(home.status.value.problems).toEqual([]);
      other.streams.produce(Text);
      await cluster.until(() => home.status.value.problems[0]?.name === "limit.reached", 3_000);
      await first.close();
      await cluster.until(() => consumer.producers[0]?.peer === other.peer, 3_000);
      expect(home.status.value.problems).toEqual([]);
    });
  });

  it("subscribes only to producers that match its predicate", () =>
    inCluster(async (cluster) => {
      const [n0, both, one, other] = await Promise.all([
        cluster.node(),
        cluster.node("tag1", "tag2"),
        cluster.node("tag1"),
        cluster.node("tag3"),
      ]);
      for (const { streams } of [both, one, other]) streams.produce(Text);
      const consumer = n0.streams.consume(Text, { peers: tagged("tag1", "tag2") });
      await cluster.within(3_000, consumer.when.subscribed());
      await cluster.sleep(2_000);
      expect(consumer.producers.map(({ peer }) => peer)).toEqual([both.peer]);
      expect(consumer.refusals).toEqual(
        new Map([
          [one.peer, "not-wanted"],
          [other.peer, "not-wanted"],
        ]),
      );
    }));

  it("has a consumer back at once whose right was renewed too late", () =>
    inCluster(async (cluster) => {
      const [n0, n1] = await Promise.all([cluster.node(), cluster.node()]);
      let lookUpMs = 0;
      const allow = async (_: PeerInfo, now: number) => {
        const ms = lookUpMs;
        lookUpMs = 10;
        await cluster.sleep(ms);
        return { until: new Date(now + 3_000) };
      };
      const producer = n0.streams.produce(Text, { allow });
      await n1.streams.consume(Text).when.subscribed();
      lookUpMs = 5_000;
      await cluster.within(5_000, producer.when.unsubscribed());
      await cluster.within(1_000, producer.when.subscribed());
    }));

  it("has its own predicate, independent of other consumers of the node", () =>
    inCluster(async (cluster) => {
      const [n0, n1, n2] = await Promise.all([
        cluster.node(),
        cluster.node("tag1", "tag2"),
        cluster.node("tag4", "tag5"),
      ]);
      const [p1, p2] = [n1.streams.produce(Text), n2.streams.produce(Text)];
      const picky = n0.streams.consume(Text, { peers: tagged("tag2") });
      const open = n0.streams.consume(Text);
      await cluster.within(3_000, open.when.subscribed({ atLeast: 2 }));
      await cluster.within(3_000, picky.when.subscribed());
      await cluster.sleep(1_000);
      expect(picky.producers.map(({ peer }) => peer)).toEqual([n1.peer]);
      expect([p1.consumers.length, p2.consumers.length]).toEqual([2, 1]);
    }));

  it("evaluates its predicate again when tags change, in both directions", () =>
    inCluster(async (cluster) => {
      const [n0, n1, n2] = await Promise.all([
        cluster.node(),
        cluster.node("leader"),
        cluster.node("follower"),
      ]);
      for (const { streams } of [n1, n2]) streams.produce(Text);
      const consumer = n0.streams.consume(Text, { peers: tagged("leader") });
      await cluster.within(3_000, consumer.when.subscribed());
      expect(consumer.producers.map(({ peer }) => peer)).toEqual([n1.peer]);
      n1.discovery.removeTags("leader");
      await cluster.within(3_000, consumer.when.unsubscribed());
      n2.discovery.addTags("leader");
      await cluster.within(3_000, consumer.when.subscribed());
      await cluster.sleep(1_000);
      expect(consumer.producers.map(({ peer }) => peer)).toEqual([n2.peer]);
    }));

  it("measures the round-trip time before it decides by it", () =>
    inCluster(async (cluster) => {
      const [n0, n1] = await Promise.all([cluster.node(), cluster.node()]);
      const producer = n1.streams.produce(Text);
      const near = n0.streams.consume(Text, {
        peers: ({ rttMs }) => rttMs !== undefined && rttMs < 5_000,
      });
      await cluster.within(5_000, producer.send("hello"));
      expect(await near.receive({ timeoutMs: 60_000 })).toBe("hello");
    }));

  it("never subscribes to a producer with a round-trip time above its limit", () =>
    inCluster(async (cluster) => {
      const [n0, n1] = await Promise.all([cluster.node(), cluster.node()]);
      const producer = n1.streams.produce(Text);
      const far = n0.streams.consume(Text, { peers: ({ rttMs = 1e9 }) => rttMs < 1e-6 });
      let subscribed = false;
      far.when.subscribed().then(
        () => {
          subscribed = true;
        },
        () => {}, // the consumer is closed when the test ends
      );
      await cluster.sleep(3_000);
      expect([subscribed, far.producers.length, producer.consumers.length]).toEqual([false, 0, 0]);
      expect(far.refusals.get(n1.peer)).toBe("not-wanted");
    }));

  it("subscribes to no producer for which its predicate throws", () =>
    inCluster(async (cluster) => {
      const [n0, n1] = await Promise.all([cluster.node(), cluster.node()]);
      n1.streams.produce(Text);
      const consumer = n0.streams.consume(Text, {
        peers: () => {
          throw new Error("a bug of the user's");
        },
      });
      await cluster.sleep(2_000);
      expect(consumer.refusals.get(n1.peer)).toBe("not-wanted");
    }));
});

describe("a producer", () => {
  it("accepts only consumers that match its predicate", () =>
    inCluster(async (cluster) => {
      const [n0, both, one, other] = await Promise.all([
        cluster.node(),
        cluster.node("tag1", "tag2"),
        cluster.node("tag1"),
        cluster.node("tag3"),
      ]);
      const producer = n0.streams.produce(Text, { allow: tagged("tag1", "tag2") });
      const consumers = [both, one, other].map(({ streams }) => streams.consume(Text));
      await cluster.within(3_000, producer.when.subscribed());
      await cluster.sleep(2_000);
      expect(producer.consumers.map(({ peer }) => peer)).toEqual([both.peer]);
      expect(consumers.map((consumer) => consumer.producers.length)).toEqual([1, 0, 0]);
      expect(consumers[1]?.refusals.get(n0.peer)).toBe("not-allowed");
    }));

  it("sends nothing to a consumer before its rule has answered, nor after any answer but true", () =>
    inCluster(async (cluster) => {
      const [n0, n1] = await Promise.all([cluster.node(), cluster.node()]);
      const answers = [false, true, "yes", undefined, new Error("no")].map((answer) => {
        const stream = defineStream<string>(`answered with ${answer}`);
        const allow = async (): Promise<boolean> => {
          await cluster.sleep(2_000);
          if (answer instanceof Error) throw answer;
          return answer as boolean; // callers in JavaScript return anything
        };
        return [n0.streams.produce(stream, { allow }), n1.streams.consume(stream)] as const;
      });
      const producers = () => answers.map(([, consumer]) => consumer.producers.length);
      await cluster.sleep(1_500);
      expect(producers()).toEqual([0, 0, 0, 0, 0]);
      await cluster.sleep(3_000);
      expect(producers()).toEqual([0, 1, 0, 0, 0]);
      expect(answers.map(([producer]) => producer.consumers.length)).toEqual([0, 1, 0, 0, 0]);
    }));

  it("and a consumer end a subscription within a second after a ticket expired, unless it was renewed", () =>
    inCluster(async (cluster) => {
      const [n0, n1] = await Promise.all([cluster.node(), cluster.node()]);
      const ticket = (ms: number): string => `${n0.clock.now() + ms}`;
      const isValid = ({ tickets }: PeerInfo, now: number): boolean =>
        tickets.some((expiry) => now < Number(expiry));
      for (const { discovery } of [n0, n1]) discovery.addTicket(ticket(5_000));
      const producer = n0.streams.produce(Text, { allow: isValid });
      const consumer = n1.streams.consume(Text, { peers: isValid });
      await cluster.within(3_000, consumer.when.subscribed());
      const subscribedAt = n0.clock.now();
      await cluster.sleep(1_000);
      for (const { discovery } of [n0, n1]) discovery.addTicket(ticket(60_000));
      await cluster.sleep(58_000);
      expect(producer.consumers[0]?.uptimeMs).toBeGreaterThan(n0.clock.now() - subscribedAt - 100);
      await cluster.sleep(3_000);
      expect([producer.consumers, consumer.producers]).toEqual([[], []]);
    }));

  it("ends a subscription whose ticket expires while the last items are sent", () =>
    inCluster(async (cluster) => {
      const n0 = await cluster.nodeWith({ options: { tuning: { closeTimeoutMs: 60_000 } } });
      const n1 = await cluster.node();
      const until = n0.clock.now() + 5_000;
      const producer = n0.streams.produce(Text, { allow: () => ({ until: new Date(until) }) });
      n1.streams.consume(Text); // and reads nothing
      await cluster.within(3_000, producer.when.subscribed());
      for (let count = 0; count < 100; count++) producer.trySend("x".repeat(50_000));
      const closing = producer.close();
      await cluster.within(until + 1_000 - n0.clock.now(), closing);
      expect(n0.clock.now()).toBeGreaterThanOrEqual(until);
    }));

  it("keeps a consumer while its rule is asked again", () =>
    inCluster(async (cluster) => {
      const [n0, n1] = await Promise.all([cluster.node(), cluster.node("trusted")]);
      let asked = 0;
      const allow = async ({ tags }: PeerInfo): Promise<boolean> => {
        asked++;
        await cluster.sleep(500);
        return tags.has("trusted");
      };
      const producer = n0.streams.produce(Text, { allow });
      const consumer = n1.streams.consume(Text, { peers: async () => true });
      await cluster.within(3_000, consumer.when.subscribed());
      n1.discovery.addTags("another");
      await cluster.sleep(2_000);
      asked = 0;
      await cluster.sleep(40_000);
      expect(asked).toBe(2);
      expect(producer.consumers[0]?.uptimeMs).toBeGreaterThan(40_000);
      n1.discovery.removeTags("trusted");
      await cluster.within(3_000, producer.when.unsubscribed());
    }));

  it("has its own predicate, independent of other producers", () =>
    inCluster(async (cluster) => {
      const [n1, n2, n3, n4] = await Promise.all([
        cluster.node(),
        cluster.node(),
        cluster.node("tag1", "tag2"),
        cluster.node("tag3", "tag4"),
      ]);
      const picky = n1.streams.produce(Text, { allow: tagged("tag2") });
      const open = n2.streams.produce(Text);
      const [c3, c4] = [n3.streams.consume(Text), n4.streams.consume(Text)];
      await cluster.within(3_000, open.when.subscribed({ atLeast: 2 }));
      await cluster.within(3_000, picky.when.subscribed());
      await cluster.sleep(1_000);
      expect(picky.consumers.map(({ peer }) => peer)).toEqual([n3.peer]);
      expect([c3.producers.length, c4.producers.length]).toEqual([2, 1]);
    }));

  it("evaluates its predicate again when tags change, and accepts consumers it had refused", () =>
    inCluster(async (cluster) => {
      const [n0, n1] = await Promise.all([cluster.node(), cluster.node("trusted")]);
      const producer = n0.streams.produce(Text, { allow: tagged("trusted") });
      const consumer = n1.streams.consume(Text);
      await cluster.within(3_000, consumer.when.subscribed());
      n1.discovery.removeTags("trusted");
      await cluster.within(3_000, producer.when.unsubscribed());
      await cluster.within(3_000, consumer.when.unsubscribed());
      expect(consumer.refusals.get(n0.peer)).toBe("not-allowed");
      n1.discovery.addTags("trusted");
      await cluster.within(3_000, producer.when.subscribed());
    }));

  it("knows the round-trip time when it decides", () =>
    inCluster(async (cluster) => {
      const [n0, n1] = await Promise.all([cluster.node(), cluster.node()]);
      const allow: PeerPredicate = ({ rttMs }) => rttMs !== undefined && rttMs < 5_000;
      const producer = n0.streams.produce(Text, { allow });
      const consumer = n1.streams.consume(Text);
      await cluster.within(3_000, producer.send("hello"));
      expect(await consumer.receive({ timeoutMs: 60_000 })).toBe("hello");
    }));

  it("refuses consumers with a round-trip time above its limit", () =>
    inCluster(async (cluster) => {
      const [n0, n1] = await Promise.all([cluster.node(), cluster.node()]);
      const producer = n0.streams.produce(Text, { allow: ({ rttMs = 1e9 }) => rttMs < 1e-6 });
      const consumer = n1.streams.consume(Text);
      await cluster.sleep(3_000);
      expect([producer.consumers.length, consumer.producers.length]).toEqual([0, 0]);
      expect(consumer.refusals.get(n0.peer)).toBe("not-allowed");
    }));

  it("accepts up to maxConsumers, and the next one when another leaves", () =>
    inCluster(async (cluster) => {
      const [n0, n1, n2] = await Promise.all([cluster.node(), cluster.node(), cluster.node()]);
      const producer = n0.streams.produce(Text, { maxConsumers: 1 });
      const c1 = n1.streams.consume(Text);
      await cluster.within(3_000, producer.when.subscribed());
      const c2 = n2.streams.consume(Text);
      await cluster.sleep(3_000);
      expect(producer.consumers).toHaveLength(1);
      expect(c2.refusals.get(n0.peer)).toBe("no-capacity");
      await c1.close();
      await cluster.within(15_000, c2.when.subscribed());
    }));

  it("refuses consumers of another codec or version as incompatible, until it changes", () =>
    inCluster(async (cluster) => {
      const [n0, n1] = await Promise.all([cluster.node(), cluster.node()]);
      const old = n0.streams.produce(defineStream<string>("text", { version: 1 }));
      const consumer = n1.streams.consume(defineStream<string>("text", { version: 2 }));
      await cluster.sleep(25_000);
      expect(consumer.refusals).toEqual(new Map([[n0.peer, "incompatible"]]));
      await old.close();
      await cluster.sleep(200);
      const fresh = n0.streams.produce(defineStream<string>("text", { version: 2 }));
      await cluster.within(3_000, fresh.send("hello"));
      expect(await consumer.receive({ timeoutMs: 60_000 })).toBe("hello");
    }));

  it.each([
    ["another version: both log", { version: 2 }, true],
    ["another schema: it logs", { schema: z.number() }, false],
  ])("sends to a consumer with %s a warning that names the other", (_, other, both) =>
    inCluster(async (cluster) => {
      const [atProducer, atConsumer] = [warnings(), warnings()];
      const n0 = await cluster.nodeWith({ log: atProducer.log });
      const n1 = await cluster.nodeWith({ log: atConsumer.log });
      const producer = n0.streams.produce(Text);
      const consumer = n1.streams.consume(defineStream<unknown>("text", other));
      for (const pending of [consumer.receive({ timeoutMs: 60_000 }), producer.send("hello")])
        pending.catch(() => {}); // at the end
      await cluster.sleep(5_000);
      expect(atProducer.lines).toMatchObject(both ? [{ facts: { consumer: n1.peer } }] : []);
      expect(atConsumer.lines).toMatchObject([{ facts: { producer: n0.peer } }]);
    }),
  );

  it("is asked again after a while if its change is not visible in the catalog", () =>
    inCluster(async (cluster) => {
      const [n0, n1] = await Promise.all([cluster.node(), cluster.node()]);
      const old = n0.streams.produce(defineStream<string>("text", { version: 1 }));
      const consumer = n1.streams.consume(defineStream<string>("text", { version: 2 }));
      await cluster.until(() => consumer.refusals.get(n0.peer) === "incompatible");
      await old.close();
      const fresh = n0.streams.produce(defineStream<string>("text", { version: 2 }));
      await cluster.within(95_000, fresh.send("hello"));
      expect(await consumer.receive({ timeoutMs: 60_000 })).toBe("hello");
    }));

  it("exists once per stream and node: the error for a second one contains the first", () =>
    inCluster(async (cluster) => {
      const n0 = await cluster.node();
      const first = n0.streams.produce(Text, { allow: tagged("a") });
      const again = () => n0.streams.produce(Text, { allow: tagged("b") });
      expect(again).toThrow(
        expect.objectContaining({ code: "ALREADY_EXISTS", data: { producer: first } }),
      );
      await first.close();
      expect(again().definition.id).toBe(first.definition.id);
    }));
});

describe("a consumer of the best producers", () => {
  it("finds the nearest ones, and replaces one that dies within a second", {
    tags: "slow",
  }, async () => {
    const distance = new Map<string, number>();
    const latencyMs = (from: string, to: string) =>
      Math.max(1, distance.get(from) ?? 0, distance.get(to) ?? 0);
    await inCluster(
      async (cluster) => {
        const home = await cluster.node();
        const nodes = await Promise.all([1, 2, 3, 4, 5].map(() => cluster.node()));
        for (const [index, { peer }] of nodes.entries()) distance.set(peer, 5 + index * 20);
        const producers = nodes.map(({ streams }) => streams.produce(Text));
        const consumer = home.streams.consume(Text, { best: 2 });
        const subscribed = () => producers.map(({ consumers }) => consumers.length);
        await cluster.until(() => subscribed().join() === "1,1,0,0,0", 60_000);
        await cluster.sleep(60_000);
        expect(subscribed()).toEqual([1, 1, 0, 0, 0]);
        const [nearest] = nodes;
        if (nearest) cluster.kill(nearest);
        await cluster.until(
          () => consumer.producers.every(({ peer }) => peer !== nearest?.peer),
          60_000,
        );
        await cluster.until(() => consumer.producers.length === 2, 1_000);
        expect(subscribed().slice(1)).toEqual([1, 1, 0, 0]);
      },
      { latencyMs },
    );
  });

  it(
    "finds the least busy ones, so that consumers spread over new producers and leave dead ones",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const [first, second] = await Promise.all([cluster.node(), cluster.node()]);
        const producers = [first, second].map(({ streams }) => streams.produce(Text));
        const loads = () => producers.map(({ consumers }) => consumers.length);
        const consumers: Consumer<string>[] = [];
        for (let count = 0; count < 6; count++) {
          const node = await cluster.node();
          consumers.push(node.streams.consume(Text, { best: 1, prefer: "least-busy" }));
          await cluster.until(
            () => loads().reduce((sum, load) => sum + load) === count + 1,
            10_000,
          );
        }
        await cluster.until(() => loads().join() === "3,3", 120_000);
        const third = await cluster.node();
        producers.push(third.streams.produce(Text));
        await cluster.until(() => loads().join() === "2,2,2", 120_000);
        await cluster.sleep(60_000);
        expect(loads()).toEqual([2, 2, 2]);
        cluster.kill(third);
        await cluster.until(() => loads().slice(0, 2).join() === "3,3", 120_000);
        await cluster.until(
          () => consumers.every(({ producers }) => producers.length === 1),
          10_000,
        );
      }),
  );
});

describe("a stream whose definition says who may produce and consume", () => {
  const Guarded = defineStream<string>("guarded", {
    allow: { produce: tagged("producer"), consume: tagged("consumer") },
  });

  it("connects those that may, and shows the others why not", () =>
    inCluster(async (cluster) => {
      const [p, q, c, d] = await Promise.all([
        cluster.node("producer"),
        cluster.node(),
        cluster.node("consumer"),
        cluster.node(),
      ]);
      const producers = [p, q].map(({ streams }) => streams.produce(Guarded));
      const consumers = [c, d].map(({ streams }) => streams.consume(Guarded));
      await cluster.within(3_000, consumers[0]?.when.subscribed() ?? Promise.reject());
      await cluster.sleep(2_000);
      expect(producers.map((one) => one.consumers.map(({ peer }) => peer))).toEqual([[c.peer], []]);
      expect(consumers[0]?.refusals).toEqual(new Map([[q.peer, "not-wanted"]]));
      const refusals = { [p.peer]: "not-allowed", [q.peer]: "not-wanted" };
      expect(Object.fromEntries(consumers[1]?.refusals ?? [])).toEqual(refusals);
      q.discovery.addTags("producer");
      await cluster.within(
        3_000,
        consumers[0]?.when.subscribed({ atLeast: 2 }) ?? Promise.reject(),
      );
    }));

  it("also asks the rules of the producer and the consumer", () =>
    inCluster(async (cluster) => {
      const [p, c] = await Promise.all([cluster.node("producer"), cluster.node("consumer")]);
      const producer = p.streams.produce(Guarded, { allow: tagged("vip") });
      const consumer = c.streams.consume(Guarded);
      await cluster.sleep(2_000);
      expect(producer.consumers).toEqual([]);
      c.discovery.addTags("vip");
      await cluster.within(3_000, consumer.when.subscribed());
    }));
});
