import { rawCodec } from "@mosaik/primitives";
import { frameHeaderBytes, frameLength, framesCost } from "@mosaik/transport/advanced";
import { describe, expect, it } from "vitest";
import type { RawListener, RawSource } from "../src/advanced.ts";
import { defineStream } from "../src/index.ts";
import { numbered, numberOf } from "./account.ts";
import { inCluster } from "./cluster.ts";

const Bytes = defineStream<Uint8Array>("bytes", { codec: rawCodec });

/** Notes what it is told. */
class Noted implements RawListener {
  readonly events: string[] = [];
  readonly numbers: number[] = [];
  readonly incarnations = new Set<string>();
  #untaken: (() => void)[] = [];

  onSubscribed({ incarnation }: RawSource, sequence: number): void {
    this.incarnations.add(incarnation);
    this.events.push(`begun ${sequence}`);
  }

  onBatch(source: RawSource, frames: Uint8Array, items: number, sequence: number): void {
    for (let at = 0; at < frames.byteLength; at += frameHeaderBytes + frameLength(frames, at)) {
      const length = frameLength(frames, at);
      const start = at + frameHeaderBytes;
      this.numbers.push(numberOf(frames.slice(start, start + length)));
    }
    expect(this.numbers.at(-items)).toBe(sequence);
    this.#untaken.push(() => source.acknowledge(framesCost(frames, items)));
  }

  onGap(_: RawSource, items: number | undefined): void {
    this.events.push(`missed ${items}`);
  }

  onUnsubscribed(): void {
    this.events.push("ended");
  }

  take(): void {
    for (const taken of this.#untaken) taken();
    this.#untaken = [];
  }
}

describe("a consumer of encoded items", () => {
  it("reports subscriptions, items with their sequence, and gaps", () =>
    inCluster(async (cluster) => {
      const [a, b] = [await cluster.node(), await cluster.node()];
      const producer = a.streams.produce(Bytes, { onlineWhen: { atLeast: 0 } });
      for (let n = 0; n < 3; n++) await producer.send(numbered(n));
      const noted = new Noted();
      const consumer = b.streams.consumeRaw(Bytes, { listener: noted });
      await producer.when.subscribed();
      for (let n = 3; n < 6; n++) await producer.send(numbered(n));
      await cluster.until(() => noted.numbers.length === 3);
      expect(noted.numbers).toEqual([3, 4, 5]);
      expect(noted.events).toEqual(["begun 3"]);
      expect([...noted.incarnations]).toEqual([producer.position.incarnation]);
      expect(producer.position.sequence).toBe(6);
      consumer.close();
      await producer.when.unsubscribed();
    }));

  it("that knows a later run than the producer's gets its items in one after that", () =>
    inCluster(async (cluster) => {
      const [a, b, c] = [await cluster.node(), await cluster.node(), await cluster.node()];
      const producer = a.streams.produce(Bytes);
      const [unaware, aware] = [new Noted(), new Noted()];
      b.streams.consumeRaw(Bytes, { listener: unaware });
      await producer.send(numbered(0));
      const known = `ff${producer.position.incarnation.slice(2)}`;
      c.streams.consumeRaw(Bytes, { listener: aware, latestRun: () => known });
      await cluster.within(3_000, producer.when.subscribed({ atLeast: 2 }));
      expect(producer.position.sequence).toBe(0);
      expect(producer.position.incarnation > known).toBe(true);
      await producer.send(numbered(0));
      await cluster.until(() => aware.numbers.length === 1);
      expect(aware.events).toEqual(["begun 0"]);
      expect(unaware.numbers).toEqual([0, 0]);
      expect(unaware.events).toEqual(["begun 0", "ended", "missed undefined", "begun 0"]);
    }));

  it("cannot make a producer begin more than a few runs", () =>
    inCluster(async (cluster) => {
      const [a, b] = [await cluster.node(), await cluster.node()];
      const producer = a.streams.produce(Bytes);
      const runs = Array.from({ length: 8 }, (_, n) => `f${n}`.padEnd(16, "0"));
      for (const run of runs) {
        b.streams.consumeRaw(Bytes, { listener: new Noted(), latestRun: () => run });
        await cluster.sleep(500);
      }
      expect(producer.position.incarnation.slice(0, 2)).toBe("f3");
    }));

  it("returns credit to a producer only when items are acknowledged", () =>
    inCluster(async (cluster) => {
      const [a, b] = [await cluster.node(), await cluster.node()];
      const producer = a.streams.produce(Bytes, { lag: { policy: "wait", itemsMax: 10 } });
      const noted = new Noted();
      b.streams.consumeRaw(Bytes, { listener: noted, tuning: { windowBytes: 2_000 } });
      await producer.when.subscribed();
      let sent = 0;
      const sending = (async () => {
        for (; sent < 100; sent++) await producer.send(numbered(sent));
      })();
      await cluster.sleep(5_000);
      expect(noted.numbers.length).toBeLessThan(20);
      while (noted.numbers.length < 100) {
        noted.take();
        await cluster.sleep(10);
      }
      await sending;
      expect(noted.numbers).toEqual(Array.from({ length: 100 }, (_, n) => n));
    }));

  it("includes its own node's items on request", () =>
    inCluster(async (cluster) => {
      const node = await cluster.node();
      const [others, all] = [new Noted(), new Noted()];
      node.streams.consumeRaw(Bytes, { listener: others });
      const consumer = node.streams.consumeRaw(Bytes, { listener: all, own: true });
      const producer = node.streams.produce(Bytes);
      for (let n = 0; n < 5; n++) await producer.send(numbered(n));
      await cluster.until(() => all.numbers.length === 5);
      expect(others.numbers).toEqual([]);
      expect(consumer.producers).toMatchObject([{ peer: node.peer, items: 5 }]);
      await producer.close();
      expect(all.events).toEqual(["begun 0", "ended"]);
    }));

  it("evaluates its predicate again on request", () =>
    inCluster(async (cluster) => {
      const [a, b] = [await cluster.node(), await cluster.node()];
      const producer = a.streams.produce(Bytes);
      let wanted = false;
      const noted = new Noted();
      const consumer = b.streams.consumeRaw(Bytes, { listener: noted, peers: () => wanted });
      await cluster.sleep(2_000);
      expect(producer.consumers).toEqual([]);
      wanted = true;
      consumer.review();
      await cluster.until(() => noted.events.length === 1);
      wanted = false;
      consumer.review();
      await producer.when.unsubscribed();
      expect(noted.events).toEqual(["begun 0", "ended"]);
    }));
});
