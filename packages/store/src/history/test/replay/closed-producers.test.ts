import { defineStream } from "@mosaik/streams";
import { describe, expect, it } from "vitest";
import { inCluster } from "./cluster.ts";

const Sales = defineStream<number>("sales");

describe("a replay gets the items of a producer that it never subscribed to", () => {
  it.each([
    ["any producer", {}],
    ["chosen producers", { peers: () => true }],
  ])("if that has just closed and the history does not have them yet: %s", (_, options) =>
    inCluster(async (cluster) => {
      const [shop, late] = [await cluster.node(), await cluster.node()];
      await shop.history.retain(Sales);
      const producer = shop.streams.produce(Sales);
      await producer.send(7);
      await producer.close();
      await cluster.sleep(200);
      const reader = late.history.consume(Sales, options);
      expect(await cluster.world.within(5_000, reader.receive())).toBe(7);
    }),
  );

  it("if that came and went while the reader was following another one", () =>
    inCluster(async (cluster) => {
      const [keeper, brief, late] = [
        await cluster.node(),
        await cluster.node(),
        await cluster.node(),
      ];
      await keeper.history.retain(Sales);
      const reader = late.history.consume(Sales);
      await keeper.streams.produce(Sales).send(1);
      expect(await reader.receive()).toBe(1);
      await cluster.sleep(30_000);
      const producer = brief.streams.produce(Sales, { allow: ({ peer }) => peer === keeper.peer });
      await producer.send(2);
      await producer.close();
      expect(await cluster.world.within(10_000, reader.receive())).toBe(2);
    }));
});
