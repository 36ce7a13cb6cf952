import { discovery } from "@mosaik/discovery";
import { defineStream, streams } from "@mosaik/streams";
import { diagnostics } from "@mosaik/transport";
import { expect, test } from "vitest";
import { z } from "zod";
import { SimulatedNetwork } from "../../../../discovery/test/simulated-network.ts";
import { defineView, history, RetainedStreamsSection, ViewsSection, views } from "../index.ts";

async function inNetwork(
  run: (network: SimulatedNetwork, open: () => ReturnType<typeof start>) => Promise<void>,
) {
  const network = new SimulatedNetwork({ latencyMs: [1, 3] });
  return network.run(() => run(network, () => start(network)));
}

function start(network: SimulatedNetwork) {
  return network.start({
    discovery: discovery(),
    streams: streams(),
    history: history(),
    views: views(),
    diagnostics: diagnostics(),
  });
}

test("diagnostics report retained streams and views", () =>
  inNetwork(async (network, open) => {
    const [node, other] = [await open(), await open()];
    const Sale = defineStream("sale", { schema: z.number() });
    const Sum = defineView("sum", {
      from: Sale,
      initial: () => 0,
      reduce: (sum, sale) => sum + sale,
    });
    await node.history.retain(Sale, { items: 800 });
    const producer = node.streams.produce(Sale);
    await network.until(() => producer.online);
    for (let n = 0; n < 1_000; n++) await producer.send(n);
    const fold = other.views.fold(Sum);
    const version = new Map([[node.peer, producer.position]]);
    await network.within(20_000, fold.when.reaches(version));

    const inspection = await other.diagnostics.inspect(node.peer);
    const { incarnation } = producer.position;
    const [store] = Object.values(await inspection.read(RetainedStreamsSection));
    // Whole blocks are dropped: the first has the item that was sent at once, the others have a hundred each.
    expect(store).toMatchObject({
      stream: "sale",
      state: "retaining",
      durability: "memory",
      producers: 1,
      runs: { [node.peer]: { incarnation, first: 201, end: 1_000 } },
      items: 799,
    });
    const [folded] = Object.entries(
      await (await other.diagnostics.inspect(other.peer)).read(ViewsSection),
    );
    expect(folded).toEqual([
      Sum.id,
      {
        name: "sum",
        stream: "sale",
        ready: true,
        entries: 1,
        missed: 201,
        lag: 0,
        producers: 1,
        version: { [node.peer]: { incarnation, sequence: 1_000 } },
      },
    ]);
  }));
