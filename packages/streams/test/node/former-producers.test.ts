/** @module-tag slow */

import { queryObjects } from "node:v8";
import { expect, it } from "vitest";
import { IncomingStream } from "../../src/consumer/incoming-stream.ts";
import { defineStream } from "../../src/index.ts";
import { inCluster } from "../cluster.ts";

const Numbers = defineStream<number>("numbers");

it("a consumer keeps the unread items and the positions of former producers, but not their streams", () =>
  inCluster(async (cluster) => {
    const before = queryObjects(IncomingStream, { format: "count" });
    const consumer = (await cluster.node()).streams.consume(Numbers);
    for (let item = 0; item < 10; item++) {
      const node = await cluster.node();
      await node.streams.produce(Numbers).send(item);
      if (item < 5) expect(await consumer.receive()).toBe(item);
      await node.close();
    }
    await cluster.sleep(60_000);
    for (let item = 5; item < 10; item++) expect(await consumer.receive()).toBe(item);
    expect(queryObjects(IncomingStream, { format: "count" })).toBeLessThanOrEqual(before);
    expect(consumer.position.size).toBe(10);
  }));
