import { discovery, type PeerInfo } from "@mosaik/discovery";
import { defineFunction, functions } from "@mosaik/functions";
import { defineStream, streams } from "@mosaik/streams";
import { StreamsSection } from "@mosaik/streams/internal";
import { diagnostics } from "@mosaik/transport";
import * as v from "valibot";
import { describe, expect, it } from "vitest";
import {
  type NodeInit,
  runnerFor,
  SimulatedNetwork,
  type SimulatedNode,
} from "../../../discovery/test/simulated-network.ts";
import { defineZone, type Zone, type ZoneRules, zones } from "../../src/zones/index.ts";

const services = {
  discovery: discovery(),
  streams: streams(),
  functions: functions(),
  zones: zones(),
};
type Node = SimulatedNode<typeof services>;

/** A simulated network of nodes with zones. */
class Cluster extends SimulatedNetwork {
  node(init: NodeInit = {}): Promise<Node> {
    return this.start(services, { tags: ["trading"], seededWith: "all", ...init });
  }

  /** Starts nodes, and lets them join the zone. */
  async members(
    count: number,
    zone = Trading,
  ): Promise<{ readonly node: Node; readonly zone: Zone }[]> {
    const members = [];
    for (let started = 0; started < count; started++) {
      const node = await this.node();
      members.push({ node, zone: await this.within(5_000, node.zones.join(zone)) });
    }
    return members;
  }
}

const inCluster = runnerFor(Cluster);

const has =
  (tag: string) =>
  ({ tags }: PeerInfo) =>
    tags.has(tag);
const Trading = defineZone("trading", { join: has("trading") });
const Orders = defineStream<string>("orders");
const Quote = defineFunction<string, string>("quote");

describe("members of a zone", () => {
  it("exchange items and calls, and other nodes are refused", () =>
    inCluster(async (cluster) => {
      const [shop, bank] = await cluster.members(2);
      const other = await cluster.node({ tags: [] });
      const forged = await other.zones.join(defineZone("trading", { join: () => true }));
      const producer = shop?.zone.produce(Orders, { recent: {}, initialState: () => ["a state"] });
      await producer?.send("a book");
      for (const [start, item] of [
        ["first", "a book"],
        ["initial-state", "a state"],
      ] as const) {
        expect(
          await bank?.zone.consume(Orders, { start, merge: true }).receive({ timeoutMs: 60_000 }),
        ).toBe(item);
        const spy = forged.consume(Orders, { start, merge: true });
        await cluster.until(() => spy.refusals.size > 0);
        expect([...spy.refusals.values(), spy.totals.items]).toEqual(["not-allowed", 0]);
      }

      bank?.zone.serve(Quote, (item) => `${item}: 3`);
      expect(await shop?.zone.call(Quote, "nail")).toBe("nail: 3");
      await expect(forged.call(Quote, "nail")).rejects.toThrow("(not-allowed: 1)");
    }));

  it("may do only what its rules allow them", () =>
    inCluster(async (cluster) => {
      const rules: ZoneRules = {
        join: has("trading"),
        produce: has("exchange"),
        consume: has("bank"),
        serve: has("exchange"),
        call: has("bank"),
      };
      const Market = defineZone("market", rules);
      const start = async (tag: string) => {
        const node = await cluster.node({ tags: ["trading", tag] });
        return { node, zone: await node.zones.join(Market) };
      };
      const exchange = await start("exchange");
      const [bank, shop] = [await start("bank"), await start("shop")];
      const producer = exchange.zone.produce(Orders);
      const fake = shop.zone.produce(Orders);
      const consumer = bank.zone.consume(Orders);
      const refused = shop.zone.consume(Orders);
      await cluster.within(
        5_000,
        Promise.all([producer.when.subscribed(), consumer.when.subscribed()]),
      );
      expect(producer.consumers.map(({ peer }) => peer)).toEqual([bank.node.peer]);
      expect(consumer.producers.map(({ peer }) => peer)).toEqual([exchange.node.peer]);
      expect([refused.producers, fake.consumers]).toEqual([[], []]);
      exchange.zone.serve(Quote, () => "3");
      expect(await bank.zone.call(Quote, "nail")).toBe("3");
      await expect(shop.zone.call(Quote, "nail")).rejects.toThrow("(not-allowed: 1)");
    }));

  it("throw and recognize declared errors with the original definition", () =>
    inCluster(async (cluster) => {
      const Pay = defineFunction("pay", { errors: { DECLINED: v.object({}) } });
      const [shop, bank] = await cluster.members(2);
      bank?.zone.serve(Pay, () => {
        throw Pay.error("DECLINED", {});
      });
      const error = await shop?.zone.call(Pay, undefined).catch((thrown: unknown) => thrown);
      expect(Pay.isError(error, "DECLINED")).toBe(true);
    }));

  it("do not show its items in diagnostics", () =>
    inCluster(async (cluster) => {
      const node = await cluster.start(
        { ...services, diagnostics: diagnostics() },
        { tags: ["trading"] },
      );
      (await node.zones.join(Trading)).produce(Orders);
      const inspection = await node.diagnostics.inspect(node.peer);
      const { produced } = await inspection.read(StreamsSection);
      expect(Object.values(produced)).toMatchObject([{ name: "trading::orders", sensitive: true }]);
    }));
});

describe("the names in a zone", () => {
  it("differ from those in other zones and outside", () =>
    inCluster(async (cluster) => {
      const [server, client] = [await cluster.node(), await cluster.node()];
      const all = [Trading, defineZone("other", Trading.rules)];
      server.functions.serve(Quote, () => "outside");
      server.streams.produce(Orders, { initialState: () => ["outside"] });
      for (const definition of all) {
        const zone = await server.zones.join(definition);
        zone.serve(Quote, () => definition.name);
        zone.produce(Orders, { initialState: () => [definition.name] });
      }
      const start = "initial-state";
      expect(
        await client.streams.consume(Orders, { start, merge: true }).receive({ timeoutMs: 60_000 }),
      ).toBe("outside");
      expect(await client.functions.call(Quote, "")).toBe("outside");
      for (const definition of all) {
        const zone = await client.zones.join(definition);
        expect(
          await zone.consume(Orders, { start, merge: true }).receive({ timeoutMs: 60_000 }),
        ).toBe(definition.name);
        expect(await zone.call(Quote, "")).toBe(definition.name);
      }
    }));

  it("cannot be made in any other way", () =>
    inCluster(async (cluster) => {
      const zone = await (await cluster.node()).zones.join(Trading);
      expect(() => defineStream(zone.stream(Orders).name)).toThrow('must not contain "::"');
      expect(() => defineFunction(zone.function(Quote).name)).toThrow('must not contain "::"');
      expect(() => defineZone("trading:", Trading.rules)).toThrow('must not contain ":"');
      expect(() => zone.produce(zone.stream(Orders))).toThrow("in a zone already");
    }));
});

it("a join waits for an asynchronous rule, and for no other member", () =>
  inCluster(async (cluster) => {
    const Slow = defineZone("slow", { join: () => cluster.sleep(200).then(() => true) });
    const node = await cluster.node();
    expect((await cluster.within(250, node.zones.join(Slow))).definition).toBe(Slow);
  }));

describe("a node that the zone does not admit", () => {
  it("waits, and joins when it is allowed", () =>
    inCluster(async (cluster) => {
      const node = await cluster.node({ tags: [] });
      let zone: Zone | undefined;
      const joining = node.zones.join(Trading).then((joined) => {
        zone = joined;
      });
      await cluster.sleep(5_000);
      expect(zone).toBeUndefined();
      node.discovery.addTags("trading");
      await cluster.within(3_000, joining);
      expect(zone?.definition).toBe(Trading);
    }));

  it("can stop waiting, and join again", () =>
    inCluster(async (cluster) => {
      const node = await cluster.node({ tags: [] });
      const abort = new AbortController();
      const joining = node.zones.join(Trading, { signal: abort.signal });
      abort.abort(new Error("enough"));
      await expect(joining).rejects.toThrow("enough");
      node.discovery.addTags("trading");
      await cluster.within(5_000, node.zones.join(Trading));
    }));
});

it("a join rejects if the node closes while it waits, or has closed before", () =>
  inCluster(async (cluster) => {
    const outsider = await cluster.node({ tags: [] });
    const waiting = outsider.zones.join(Trading).catch((error: unknown) => error);
    await outsider.close();
    expect(await cluster.within(1_000, waiting)).toMatchObject({ code: "CLOSED" });
    await expect(outsider.zones.join(Trading)).rejects.toMatchObject({ code: "CLOSED" });
  }));
