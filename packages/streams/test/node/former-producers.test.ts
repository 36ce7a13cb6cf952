/** @module-tag slow */

import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { expect, it, onTestFinished } from "vitest";
import { IncomingStream } from "../../src/consumer/incoming-stream.ts";
import { defineStream } from "../../src/index.ts";
import { inCluster } from "../cluster.ts";

const Numbers = defineStream<number>("numbers");

/** Follows every stream that gets a message. A spy would keep the streams alive. */
function trackStreams() {
  const streams: WeakRef<IncomingStream>[] = [];
  const { message } = IncomingStream.prototype;
  onTestFinished(() => void Object.assign(IncomingStream.prototype, { message }));
  IncomingStream.prototype.message = function (received) {
    if (!streams.some((stream) => stream.deref() === this)) streams.push(new WeakRef(this));
    message.call(this, received);
  };
  return streams;
}

it("a consumer keeps the unread items and the positions of former producers, but not their streams", () =>
  inCluster(async (cluster) => {
    const streams = trackStreams();
    const consumer = (await cluster.node()).streams.consume(Numbers);
    for (let item = 0; item < 10; item++) {
      const node = await cluster.node();
      await node.streams.produce(Numbers).send(item);
      if (item < 5) expect(await consumer.receive({ timeoutMs: 60_000 })).toBe(item);
      await node.close();
    }
    await cluster.sleep(60_000);
    for (let item = 5; item < 10; item++)
      expect(await consumer.receive({ timeoutMs: 60_000 })).toBe(item);
    setFlagsFromString("--expose-gc");
    runInNewContext("gc")();
    expect(streams.map((stream) => stream.deref() !== undefined)).toEqual(Array(10).fill(false));
    expect(consumer.position.size).toBe(10);
  }));
