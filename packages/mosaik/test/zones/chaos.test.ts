import { discovery } from "@mosaik/discovery";
import { functions } from "@mosaik/functions";
import { defineStream, streams } from "@mosaik/streams";
import { expect, inject, it } from "vitest";
import { SimulatedNetwork } from "../../../discovery/test/simulated-network.ts";
import { defineZone, zones } from "../../src/zones/index.ts";
import { collect } from "../rights/stream-tools.ts";

const services = {
  discovery: discovery(),
  streams: streams(),
  functions: functions(),
  zones: zones(),
};
const Trading = defineZone("trading", { join: ({ tags }) => tags.has("trading") });
const Forged = defineZone("trading", { join: () => true });
const Orders = defineStream<number>("orders");

it.each([1, 2].slice(0, inject("seedsMax")))(
  "through partitions, a member gets every item and others get none (seed %i)",
  (seed) => {
    const network = new SimulatedNetwork({ seed });
    const random = network.world.random("faults");
    const start = async (definition = Trading, tags = ["trading"]) => {
      const node = await network.start(services, { tags });
      return { node, zone: await node.zones.join(definition) };
    };
    return network.run(async () => {
      const outsider = await start(Forged, []);
      const [bystander, source, reader] = [await start(), await start(), await start()];
      const producer = source.zone.produce(Orders, {
        recent: { items: 10_000 },
        initialState: () => [-1],
      });
      const received = collect(reader.zone.consume(Orders));
      const leaked = (["latest", "first", "initial-state"] as const).map((start) =>
        collect(outsider.zone.consume(Orders, { start, merge: true })),
      );
      // This node is a member, but reads the stream of the same name outside the zone.
      const namesake = bystander.node.streams.consume(Orders);
      await producer.when.subscribed();

      const sent: number[] = [];
      const sendFor = async (seconds: number) => {
        for (let second = 0; second < seconds; second++) {
          await producer.send(sent.length);
          sent.push(sent.length);
          await network.sleep(1_000);
        }
      };
      for (const { node } of [reader, bystander, source, outsider, reader]) {
        network.memory.partition([node.peer]);
        await sendFor(1 + 25 * random.next());
        network.memory.heal();
        await sendFor(1 + 15 * random.next());
      }
      await network.until(() => received.at(-1) === sent.at(-1), 60_000);
      expect(received).toEqual(sent);
      expect(leaked).toEqual([[], [], []]);
      expect([namesake.totals.items, namesake.refusals.size]).toEqual([0, 0]);
    });
  },
);
