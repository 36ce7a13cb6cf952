import { discovery, type PeerInfo } from "@mosaik/discovery";
import { defineFunction, functions } from "@mosaik/functions";
import { rawCodec } from "@mosaik/primitives";
import { decodeUtf8, encodeUtf8 } from "@mosaik/primitives/internal";
import { defineStream, streams } from "@mosaik/streams";
import type { ServiceContext } from "@mosaik/transport";
import { describe, expect, it } from "vitest";
import {
  type NodeInit,
  runnerFor,
  SimulatedNetwork,
  type SimulatedNode,
} from "../../../discovery/test/simulated-network.ts";
import { joinMessageTimeoutMs } from "../../src/zones/config.ts";
import { encryptedCodecId } from "../../src/zones/define-zone.ts";
import { defineZone, type Zone, type ZoneRules, zones } from "../../src/zones/index.ts";
import { ZoneProtocol } from "../../src/zones/wire.ts";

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

/** True if one member can decrypt what another one encrypts now. */
function reads(reader: Zone | undefined, writer: Zone | undefined): boolean {
  if (reader === undefined || writer === undefined) throw new Error("a member is missing");
  const bytes = writer.encrypt(encodeUtf8("a secret"), "test");
  try {
    return decodeUtf8(reader.decrypt(bytes, "test")) === "a secret";
  } catch {
    return false;
  }
}

describe("members of a zone", () => {
  it("exchange items and calls, and other nodes are refused", () =>
    inCluster(async (cluster) => {
      const [shop, bank] = await cluster.members(2);
      const other = await cluster.node({ tags: [] });
      const producer = shop?.zone.produce(Orders);
      const consumer = bank?.zone.consume(Orders);
      const outsider = other.streams.consume(Orders);
      // The spy names the zone's codec, so only the zone's rules keep it out.
      const id = encryptedCodecId(Orders.codec, Trading.id);
      const spy = other.streams.consume(defineStream("orders", { codec: { ...rawCodec, id } }));
      await producer?.send("a book");
      expect(await consumer?.receive()).toBe("a book");
      await cluster.until(() => outsider.refusals.size > 0 && spy.refusals.size > 0);
      expect([...outsider.refusals.values(), ...spy.refusals.values()]).toEqual([
        "incompatible",
        "not-allowed",
      ]);

      bank?.zone.serve(Quote, (item) => `${item}: 3`);
      expect(await shop?.zone.call(Quote, "nail")).toBe("nail: 3");
      await expect(other.functions.call(Quote, "nail")).rejects.toThrow("(not-allowed: 1)");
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

  it("have new keys within three seconds after one has left, and one that stays loses nothing", () =>
    inCluster(async (cluster) => {
      const [first, second, third] = await cluster.members(3);
      expect(reads(third?.zone, second?.zone)).toBe(true);
      const producer = second?.zone.produce(Orders);
      const consumer = first?.zone.consume(Orders);
      await producer?.when.subscribed();
      const received: string[] = [];
      const reading = (async () => {
        for await (const item of consumer ?? []) received.push(item);
      })();
      third?.zone.close();
      const sent = Array.from({ length: 60 }, (_, index) => `order ${index}`);
      for (const item of sent) {
        await producer?.send(item);
        await cluster.sleep(50);
      }
      expect(reads(third?.zone, second?.zone)).toBe(false);
      expect(reads(first?.zone, second?.zone)).toBe(true);
      await producer?.close();
      await consumer?.close();
      await reading;
      expect(received).toEqual(sent);
    }));

  it("are those that the rule allows now: a node that loses its tag gets no more keys", () =>
    inCluster(async (cluster) => {
      const [first, second, third] = await cluster.members(3);
      third?.node.discovery.removeTags("trading");
      await cluster.sleep(3_000);
      expect([reads(third?.zone, first?.zone), reads(second?.zone, first?.zone)]).toEqual([
        false,
        true,
      ]);
      third?.node.discovery.addTags("trading");
      await cluster.until(() => reads(third?.zone, first?.zone));
    }));

  it("go on when the coordinator dies, and newcomers read what was encrypted before", () =>
    inCluster(async (cluster) => {
      const [first, second, third] = await cluster.members(3);
      const old = first?.zone.encrypt(encodeUtf8("old"), "test") ?? new Uint8Array();
      if (first) cluster.kill(first.node);
      for (let seconds = 0; seconds < 15; seconds++) {
        await cluster.sleep(1_000);
        expect([reads(third?.zone, second?.zone), reads(second?.zone, third?.zone)]).toEqual([
          true,
          true,
        ]);
      }
      expect(reads(first?.zone, second?.zone)).toBe(false);
      const [newcomer] = await cluster.members(1);
      expect(decodeUtf8(newcomer?.zone.decrypt(old, "test") ?? new Uint8Array())).toBe("old");
    }));

  it("understand each other again after the network was partitioned", () =>
    inCluster(async (cluster) => {
      const members = await cluster.members(4);
      const [first, second, third, fourth] = members.map(({ zone }) => zone);
      const halves = [members.slice(0, 2), members.slice(2)];
      const cut = cluster.memory.partition(
        ...halves.map((half) => half.map(({ node }) => node.peer)),
      );
      await cluster.sleep(60_000);
      expect([reads(first, second), reads(third, fourth), reads(first, third)]).toEqual([
        true,
        true,
        false,
      ]);
      const apart = third?.encrypt(encodeUtf8("apart"), "test") ?? new Uint8Array();
      cut[Symbol.dispose]();
      await cluster.until(() => reads(first, fourth) && reads(fourth, first), 60_000);
      expect(decodeUtf8(first?.decrypt(apart, "test") ?? new Uint8Array())).toBe("apart");
    }));
});

it("members that join at the same time agree on a key, also with an asynchronous rule", () =>
  inCluster(async (cluster) => {
    const Slow = defineZone("slow", {
      join: async ({ tags }) => {
        await cluster.sleep(200);
        return tags.has("trading");
      },
    });
    const nodes = [await cluster.node(), await cluster.node(), await cluster.node()];
    const joining = Promise.all(nodes.map((node) => node.zones.join(Slow)));
    const [first, second, third] = await cluster.within(1_500, joining);
    const pairs = [reads(first, second), reads(second, third), reads(third, first)];
    expect(pairs).toEqual([true, true, true]);
  }));

describe("a node that the zone does not admit", () => {
  it("waits, and joins when it is allowed", () =>
    inCluster(async (cluster) => {
      const [member] = await cluster.members(1);
      const node = await cluster.node({ tags: [] });
      let zone: Zone | undefined;
      const joining = node.zones.join(Trading).then((joined) => {
        zone = joined;
      });
      await cluster.sleep(5_000);
      expect(zone).toBeUndefined();
      node.discovery.addTags("trading");
      await cluster.within(3_000, joining);
      expect(reads(zone, member?.zone)).toBe(true);
    }));

  it("can stop waiting, and join again", () =>
    inCluster(async (cluster) => {
      await cluster.members(1);
      const node = await cluster.node({ tags: [] });
      const abort = new AbortController();
      const joining = node.zones.join(Trading, { signal: abort.signal });
      await expect(node.zones.join(Trading)).rejects.toThrow("in the zone");
      abort.abort(new Error("enough"));
      await expect(joining).rejects.toThrow("enough");
      node.discovery.addTags("trading");
      await cluster.within(5_000, node.zones.join(Trading));
    }));
});

it("a new member reads recent items and an initial state, which are encrypted like live items", () =>
  inCluster(async (cluster) => {
    const [shop, leaver] = await cluster.members(2);
    const producer = shop?.zone.produce(Orders, { recent: {}, initialState: () => ["a secret"] });
    await producer?.send("a very secret book");
    await leaver?.node.close();
    await cluster.sleep(10_000); // the zone has a new key by now
    const [bank] = await cluster.members(1);
    const codec = { ...rawCodec, id: encryptedCodecId(Orders.codec, Trading.id) };
    for (const [start, item] of [
      ["first", "a very secret book"],
      ["initial-state", "a secret"],
    ] as const) {
      expect(await bank?.zone.consume(Orders, { start }).receive()).toBe(item);
      const raw = bank?.node.streams.consume(defineStream("orders", { codec }), { start });
      const bytes = await raw?.receive();
      expect(bytes?.byteLength).toBe(Orders.codec.encode(item).byteLength + 48);
      expect(new TextDecoder().decode(bytes)).not.toContain("secret");
    }
  }));

it("a join rejects if the node closes while it waits, or has closed before", () =>
  inCluster(async (cluster) => {
    const outsider = await cluster.node({ tags: [] });
    const waiting = outsider.zones.join(Trading).catch((error: unknown) => error);
    await outsider.close();
    expect(await cluster.within(1_000, waiting)).toMatchObject({ code: "CLOSED" });
    await expect(outsider.zones.join(Trading)).rejects.toMatchObject({ code: "CLOSED" });
  }));

it("a link on which a peer asks for no zone is closed", () =>
  inCluster(async (cluster) => {
    const member = await cluster.node();
    const raw = {
      dependencies: [],
      create: (context: ServiceContext) => ({ context, close: async () => {} }),
    };
    const silent = await cluster.start({ ...services, raw }, { seededWith: "all" });
    await cluster.until(() => silent.connections.value.has(member.peer));
    const link = await silent.raw.context.open(ZoneProtocol, member.peer);
    const closed = new Promise((resolve) => link.listen({ message: () => {}, closed: resolve }));
    const reason = await cluster.within(joinMessageTimeoutMs + 1_000, closed);
    expect(reason).toMatchObject({ name: "timeout" });
  }));
