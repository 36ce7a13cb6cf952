import { Readable, Writable } from "node:stream";
import { pipeline } from "node:stream/promises";
import type { ReadableStream } from "node:stream/web";
import { expect, it } from "vitest";
import { defineStream } from "../../src/index.ts";
import { inCluster } from "../cluster.ts";

const Orders = defineStream<{ id: number }>("orders");

it("streams of Node read and write items through them", () =>
  inCluster(async (cluster) => {
    const [n0, n1] = await Promise.all([cluster.node(), cluster.node()]);
    const producer = n0.streams.produce(Orders);
    const consumer = n1.streams.consume(Orders);
    await cluster.within(3_000, producer.when.subscribed());
    const target = Writable.fromWeb(producer.writable(), { objectMode: true });
    await pipeline(Readable.from([{ id: 1 }, { id: 2 }]), target);
    const readable = consumer.readable() as ReadableStream; // Node's types differ from the DOM's
    const received: unknown[] = [];
    for await (const order of Readable.fromWeb(readable, { objectMode: true })) {
      received.push(order);
      if (received.length === 2) break;
    }
    expect(received).toEqual([{ id: 1 }, { id: 2 }]);
  }));
