import type { PeerInfo } from "@mosaik/discovery";
import { describe, expect, it, onTestFinished } from "vitest";
import { offerQueryLimits } from "../../discovery/src/config.ts";
import type { NodeInit } from "../../discovery/test/simulated-network.ts";
import { defineStream } from "../src/index.ts";
import { type Cluster, inCluster, type Node } from "./cluster.ts";

const Numbers = defineStream<number>("numbers");
const Flag = defineStream<number>("flag");

/** Starts a node with more producers or consumers than its entry lists, so that its peers have to ask it. */
async function busyNode(
  cluster: Cluster,
  role: "produce" | "consume",
  init: NodeInit = {},
): Promise<Node> {
  const node = await cluster.nodeWith(init);
  for (let at = 0; at < 70; at++) {
    const Other = defineStream<number>(`${role}-${at}`);
    if (role === "produce") node.streams.produce(Other);
    else node.streams.consume(Other);
  }
  return node;
}

function lowerLimits(limits: { readonly timeoutMs?: number; readonly wantedMax?: number }): void {
  const before = { ...offerQueryLimits };
  Object.assign(offerQueryLimits, limits);
  onTestFinished(() => void Object.assign(offerQueryLimits, before));
}

const producesFlag = ({ offers }: PeerInfo): boolean =>
  offers.get("stream.producer")?.has(Flag.id) === true;

describe("a new producer", () => {
  it("waits for the consumers of a node that it has to ask", () =>
    inCluster(async (cluster) => {
      const [source, busy] = [await cluster.node(), await busyNode(cluster, "consume")];
      const waiting = busy.streams.consume(Numbers);
      await cluster.sleep(1_000);
      source.streams.consume(Numbers); // it subscribes before any answer can arrive
      const producer = source.streams.produce(Numbers);
      for (const item of [1, 2, 3]) await producer.send(item);
      await cluster.sleep(1_000);
      expect(waiting.totals).toMatchObject({ items: 3, gaps: 0 });
    }));

  it("waits only a second for a node that does not answer", () =>
    inCluster(async (cluster) => {
      const [source, busy] = [await cluster.node(), await busyNode(cluster, "consume")];
      await cluster.sleep(1_000);
      cluster.pause(busy);
      source.streams.consume(Numbers);
      await cluster.within(1_010, source.streams.produce(Numbers).send(1));
      cluster.resume(busy);
    }));

  it("does not wait for a node with which it can have no connection", () =>
    inCluster(async (cluster) => {
      const seed = await cluster.node();
      const source = await cluster.nodeWith({ isListening: false });
      await busyNode(cluster, "consume", { isListening: false });
      seed.streams.consume(Numbers);
      await cluster.sleep(1_000);
      await cluster.within(100, source.streams.produce(Numbers).send(1));
    }));

  it("still waits for a known consumer when it closes, after a node that does not answer has delayed a flush", () =>
    inCluster(async (cluster) => {
      const seed = await cluster.node();
      const [source, busy] = [await cluster.node(), await busyNode(cluster, "consume")];
      await cluster.sleep(1_000);
      cluster.pause(busy);
      const producer = source.streams.produce(Numbers, { recent: { items: 10 } });
      await producer.send(1);
      await cluster.within(1_010, producer.flush());
      await cluster.within(1, producer.flush());
      const decision = Promise.withResolvers<boolean>();
      const consumer = seed.streams.consume(Numbers, {
        start: "first",
        peers: () => decision.promise,
      });
      await cluster.sleep(200);
      const closing = producer.close();
      await cluster.sleep(200);
      decision.resolve(true);
      await closing;
      expect(consumer.totals.items).toBe(1);
      cluster.resume(busy);
    }));
});

describe("a new consumer", () => {
  it("finds its producer once the node looks for few enough streams again", () =>
    inCluster(async (cluster) => {
      lowerLimits({ wantedMax: 1 });
      const [sink, busy] = [await cluster.node(), await busyNode(cluster, "produce")];
      busy.streams.produce(Numbers);
      await cluster.sleep(1_000);
      const [first, second] = [sink.streams.consume(Flag), sink.streams.consume(Numbers)];
      await cluster.sleep(1_000);
      expect(second.producers).toEqual([]);
      await first.close();
      await cluster.within(100, second.when.subscribed());
    }));

  it("has not caught up before it has read the recent items of a node that it has to ask, even if an earlier question failed", () =>
    inCluster(async (cluster) => {
      lowerLimits({ timeoutMs: 500 });
      const [sink, busy] = [await cluster.node(), await busyNode(cluster, "produce")];
      await sink.streams.produce(Numbers, { recent: { items: 1 } }).send(1);
      await busy.streams.produce(Numbers, { recent: { items: 1 } }).send(2);
      await cluster.sleep(1_000);
      const earlier = sink.streams.consume(Flag);
      const blocked = cluster.block(busy, 600);
      await cluster.sleep(100);
      await Promise.all([earlier.close(), blocked]);
      await cluster.sleep(100);
      const consumer = sink.streams.consume(Numbers, { start: "first" });
      const read: number[] = [];
      void (async () => {
        for await (const item of consumer) read.push(item);
      })();
      await cluster.within(1_000, consumer.when.caughtUp());
      expect(read).toEqual([1, 2]);
    }));

  it("catches up without a node that stays in the catalog and cannot be asked", () =>
    inCluster(async (cluster) => {
      const seed = await cluster.node();
      const sink = await cluster.nodeWith({ isListening: false });
      const hidden = await busyNode(cluster, "produce", { isListening: false });
      seed.streams.produce(Numbers, { recent: { items: 1 } });
      await cluster.sleep(1_000);
      const consumer = sink.streams.consume(Numbers, { start: "first" });
      void consumer.readable().pipeTo(new WritableStream());
      await cluster.within(6_000, consumer.when.caughtUp());
      expect(sink.discovery.catalog.value.peers.has(hidden.peer)).toBe(true);
    }));
});

describe("a function of the application that reads a peer's other offers", () => {
  it("keeps `onlineWhen` of both ends current", () =>
    inCluster(async (cluster) => {
      const [source, sink] = [await cluster.node(), await cluster.node()];
      const onlineWhen = { peers: producesFlag };
      const ends = [
        source.streams.produce(Numbers, { onlineWhen }),
        sink.streams.consume(Numbers, { onlineWhen }),
      ];
      await cluster.sleep(1_000);
      const flags = [source, sink].map((node) => node.streams.produce(Flag));
      await cluster.until(() => ends.every(({ online }) => online), 200);
      for (const flag of flags) await flag.close();
      await cluster.until(() => ends.every(({ online }) => !online), 200);
    }));

  it("sees the current entry in a condition that is made later, and every change after that", () =>
    inCluster(async (cluster) => {
      const [source, sink] = [await cluster.node(), await cluster.node()];
      const ends = [source.streams.produce(Numbers), sink.streams.consume(Numbers)];
      await cluster.sleep(1_000);
      const flags = [source, sink].map((node) => node.streams.produce(Flag));
      await cluster.sleep(1_000);
      const conditions = ends.map(({ when }) => when.subscribed({ peers: producesFlag }));
      expect(conditions.map(({ met }) => met)).toEqual([true, true]);
      for (const flag of flags) await flag.close();
      await cluster.until(() => conditions.every(({ met }) => !met), 200);
    }));

  it("moves a consumer to the producer that it now prefers", () =>
    inCluster(async (cluster) => {
      const [one, other, sink] = [await cluster.node(), await cluster.node(), await cluster.node()];
      for (const node of [one, other]) node.streams.produce(Numbers);
      const flag = one.streams.produce(Flag);
      await cluster.sleep(1_000);
      const prefer = (peer: PeerInfo): number => (producesFlag(peer) ? 1 : 10);
      const consumer = sink.streams.consume(Numbers, { best: 1, prefer });
      const chosen = () => consumer.producers.map(({ peer }) => peer).join();
      await cluster.until(() => chosen() === one.peer);
      await cluster.sleep(1_000);
      await flag.close();
      other.streams.produce(Flag);
      await cluster.until(() => chosen() === other.peer, 1_000);
    }));

  it("is asked again within half a second if it is a rule", () =>
    inCluster(async (cluster) => {
      const [source, sink] = [await cluster.node(), await cluster.node()];
      source.streams.produce(Numbers);
      const consumer = sink.streams.consume(Numbers, { peers: producesFlag });
      await cluster.sleep(1_000);
      const flag = source.streams.produce(Flag);
      await cluster.within(700, consumer.when.subscribed());
      await flag.close();
      await cluster.within(700, consumer.when.unsubscribed());
    }));
});
