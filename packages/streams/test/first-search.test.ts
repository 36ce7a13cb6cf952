import { describe, expect, it } from "vitest";
import { defineStream } from "../src/index.ts";
import { inCluster } from "./cluster.ts";

const Numbers = defineStream<number>("numbers");
const byMdns = { seededWith: "none", discoversAfterMs: 100 } as const;

describe("a producer on a node without seeds", () => {
  it.each(["consumes its own stream", "keeps recent items and closes"])(
    "reaches a consumer that mDNS is about to find, if it %s",
    (shape) =>
      inCluster(async (cluster) => {
        const consumer = (await cluster.node()).streams.consume(Numbers);
        const sender = await cluster.nodeWith(byMdns);
        const isOwn = shape === "consumes its own stream";
        if (isOwn) sender.streams.consume(Numbers);
        const producer = sender.streams.produce(Numbers, isOwn ? {} : { recent: { items: 10 } });
        await producer.send(1);
        await producer.close();
        expect(await cluster.within(3_000, consumer.receive({ timeoutMs: 60_000 }))).toBe(1);
      }),
  );

  it("waits no longer than the search if nobody is found", () =>
    inCluster(async (cluster) => {
      const lone = await cluster.nodeWith({ ...byMdns, discoversAfterMs: 60_000 });
      const consumer = lone.streams.consume(Numbers);
      await cluster.within(400, lone.streams.produce(Numbers).send(1));
      expect(await consumer.receive({ timeoutMs: 60_000 })).toBe(1);
    }));
});
