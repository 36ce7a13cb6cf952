import { expect, it } from "vitest";
import { SimulatedNetwork } from "../../discovery/test/simulated-network.ts";
import { discovery, functions, history, streams } from "../src/advanced.ts";
import { defineStream, type PeerInfo } from "../src/index.ts";
import { defineZone, zones } from "../src/zones/index.ts";

const has =
  (tag: string) =>
  ({ tags }: PeerInfo) =>
    tags.has(tag);
const Trading = defineZone("trading", { join: has("trading"), retain: has("archive") });
const Orders = defineStream<string>("orders");

it("members read the history of a zone from a node that cannot read it", async () => {
  const cluster = new SimulatedNetwork();
  const start = (tag: string) =>
    cluster.start(
      {
        discovery: discovery(),
        streams: streams(),
        functions: functions(),
        history: history(),
        zones: zones(),
      },
      { tags: [tag] },
    );
  await cluster.run(async () => {
    const [archive, shop, bank] = [
      await start("archive"),
      await start("trading"),
      await start("trading"),
    ];
    await archive.history.retain(Trading.encrypted(Orders));
    const atShop = await shop.zones.join(Trading);
    const producer = atShop.produce(Orders);
    for (const item of ["a book", "a lamp"]) await producer.send(item);
    await producer.flush();
    await cluster.sleep(1_000);

    const atBank = await bank.zones.join(Trading);
    const read = async (node: typeof bank, stream: typeof Orders): Promise<unknown[]> => {
      const received: unknown[] = [];
      const history = node.history.consume(stream, { start: "first" });
      const reading = (async () => {
        for await (const item of history) received.push(item);
      })();
      await cluster.sleep(3_000);
      await history.close();
      await reading;
      return received;
    };
    expect(await read(bank, atBank.stream(Orders))).toEqual(["a book", "a lamp"]);
    expect(await read(archive, Orders)).toEqual([]);
  });
});
