import { discovery } from "@mosaik/discovery";
import { CatalogEntrySection, CatalogSection } from "@mosaik/discovery/internal";
import { superjsonCodec } from "@mosaik/primitives";
import { World } from "@mosaik/testing";
import { composeNode, diagnostics } from "@mosaik/transport";
import { MetricsSection } from "@mosaik/transport/internal";
import { createMemoryNetwork } from "@mosaik/transport/memory";
import * as v from "valibot";
import { expect, test } from "vitest";
import * as z from "zod";
import {
  PublishAction,
  StreamSampleSection,
  StreamsSection,
  streamsMetrics,
} from "../src/diagnostics.ts";
import { defineStream, streams } from "../src/index.ts";

const Text = defineStream<string>("text");
const Secret = defineStream("secret", { schema: v.object({ pin: v.number() }), sensitive: true });

class Pair {
  readonly world = new World({ seed: 1 });
  readonly #memory = createMemoryNetwork({
    clock: this.world.clock(),
    random: this.world.random("network"),
    latencyMs: [1, 5],
  });

  start(number: number) {
    return composeNode({
      network: "test",
      grants: { "*": ["*"] }, // every node may operate the others
      seeds: number === 1 ? [] : ["/memory/1"],
      transport: this.#memory.transport({ address: `/memory/${number}` }),
      services: {
        discovery: discovery(),
        streams: streams(),
        diagnostics: diagnostics(),
      },
      tuning: {
        system: { clock: this.world.clock(), random: this.world.random(`node ${number}`) },
      },
    });
  }

  /** Two nodes, the first of which inspects the other. */
  run(script: (nodes: Awaited<ReturnType<Pair["nodes"]>>) => Promise<void>): Promise<void> {
    const all = async (): Promise<void> => {
      const nodes = await this.nodes();
      await script(nodes);
      await nodes.two.close();
      await nodes.one.close();
    };
    return this.world.settle(all(), { withinMs: 60_000 });
  }

  async nodes() {
    const [one, two] = [await this.start(1), await this.start(2)];
    await one.discovery.when.discovered({ atLeast: 1 });
    const inspection = await one.diagnostics.inspect(two.peer);
    return { one, two, inspection };
  }
}

test("diagnostics sample items from the first read until a while after the last", async () => {
  const pair = new Pair();
  await pair.run(async ({ one, two, inspection }) => {
    const producer = two.streams.produce(Text);
    const consumer = one.streams.consume(Text);
    await producer.when.subscribed();
    const look = () => inspection.read(StreamSampleSection, { query: { stream: Text.id } });
    await producer.send("before the first read");
    await pair.world.sleep(100);
    expect(await look()).toEqual({ sensitive: false, seen: 0, items: {} });
    await producer.send("sampled");
    await pair.world.sleep(100);
    expect(await look()).toMatchObject({
      seen: 1,
      items: { 1: { sequence: 1, text: '"sampled"', bytes: expect.any(Number) } },
    });
    const own = await one.diagnostics.inspect(one.peer);
    const arriving = () => own.read(StreamSampleSection, { query: { stream: Text.id } });
    await arriving();
    for (let count = 0; count < 300; count++) {
      await producer.send("x".repeat(5_000));
      await pair.world.sleep(1);
    }
    await pair.world.sleep(100);
    const { seen, items } = await look();
    expect(seen).toBe(301);
    expect(Object.keys(items).length).toBeLessThanOrEqual(32);
    expect(Object.values(items).at(-1)?.text).toHaveLength(2_048);
    expect(Object.values((await arriving()).items).at(-1)).toMatchObject({ producer: two.peer });
    await pair.world.sleep(11_000);
    await producer.send("after the last read");
    await pair.world.sleep(100);
    expect(await look()).toEqual({ sensitive: false, seen: 0, items: {} });
    await consumer.close();
  });
});

test("diagnostics show a packed item as the codec encodes it", async () => {
  const Packed = defineStream("packed", { schema: z.string() });
  const pair = new Pair();
  await pair.run(async ({ one, two, inspection }) => {
    const producer = two.streams.produce(Packed);
    one.streams.consume(Packed);
    await producer.when.subscribed();
    const ends = [inspection, await one.diagnostics.inspect(one.peer)];
    const query = { stream: Packed.id };
    for (const end of ends) await end.read(StreamSampleSection, { query });
    await producer.send("a");
    await pair.world.sleep(100);
    for (const end of ends) {
      const { items } = await end.read(StreamSampleSection, { query });
      expect(items[1]?.text).toBe('"a"');
      expect([...(items[1]?.head ?? [])]).toEqual([...superjsonCodec.encode("a")]);
    }
  });
});

test("diagnostics count the items of a sensitive stream but do not show them", async () => {
  const pair = new Pair();
  await pair.run(async ({ one, two, inspection }) => {
    const producer = two.streams.produce(Secret);
    one.streams.consume(Secret);
    await producer.when.subscribed();
    const look = () => inspection.read(StreamSampleSection, { query: { stream: Secret.id } });
    await look();
    await producer.send({ pin: 1234 });
    await pair.world.sleep(100);
    const sample = await look();
    expect(sample).toMatchObject({ sensitive: true, seen: 1, items: { 1: { sequence: 0 } } });
    expect(Object.keys(sample.items[1] ?? {}).sort()).toEqual(["at", "bytes", "sequence"]);
  });
});

test("a diagnostics client with write access can publish items that match the schema", async () => {
  const pair = new Pair();
  await pair.run(async ({ one, two, inspection }) => {
    const publish = (
      item: { json: string } | { encoded: Uint8Array },
      stream: string = Secret.id,
    ) => inspection.act(PublishAction, { stream, item });
    const failed = { code: "INVALID_VALUE" };
    await expect(publish({ json: "{}" })).rejects.toMatchObject(failed);
    const producer = two.streams.produce(Secret);
    expect(await publish({ json: '{"pin":1}' })).toEqual({ outcome: "offline" });
    const consumer = one.streams.consume(Secret);
    await producer.when.subscribed();
    expect(await publish({ json: '{"pin":2}' })).toEqual({ outcome: "sent" });
    const encoded = Secret.codec.encode({ pin: 3 });
    expect(await publish({ encoded })).toEqual({ outcome: "sent" });
    for (const item of [{ json: '{"pin":"x"}' }, { json: "{" }, { encoded: new Uint8Array(4) }]) {
      await expect(publish(item)).rejects.toMatchObject(failed);
    }
    expect(await consumer.receive({ timeoutMs: 60_000 })).toEqual({ pin: 2 });
    expect(await consumer.receive({ timeoutMs: 60_000 })).toEqual({ pin: 3 });
  });
});

test("diagnostics count what a consumer group lost while all of its members were away", async () => {
  const pair = new Pair();
  await pair.run(async ({ one, two, inspection }) => {
    const producer = two.streams.produce(Text, {
      lag: { maxItems: 10 },
      onlineWhen: { atLeast: 0 },
    });
    const member = one.streams.work(Text, "workers", () => {});
    await producer.when.subscribed();
    await member.close();
    await producer.when.unsubscribed();
    const lost = async () => (await inspection.read(StreamsSection)).produced[Text.id]?.lost;
    for (let sent = 0; sent < 30; sent++) await producer.send("hello");
    await pair.world.sleep(0); // the items are distributed in the next turn
    expect(await lost()).toEqual({ total: 20, lastHour: 20 });
  });
});

test("diagnostics show the catalog, subscriptions, refusals with reasons, and events", async () => {
  const world = new World({ seed: 1 });
  const memory = createMemoryNetwork({
    clock: world.clock(),
    random: world.random("network"),
    latencyMs: [1, 5],
  });
  const start = (number: number, tag: string) =>
    composeNode({
      network: "test",
      tags: [tag],
      seeds: number === 1 ? [] : ["/memory/1"],
      transport: memory.transport({ address: `/memory/${number}` }),
      services: { discovery: discovery(), streams: streams(), diagnostics: diagnostics() },
      tuning: { system: { clock: world.clock(), random: world.random(`node ${number}`) } },
    });
  const script = async (): Promise<void> => {
    const hub = await start(1, "hub");
    const station = await start(2, "station");
    const stranger = await start(3, "stranger");
    const producer = station.streams.produce(Text, {
      allow: (peer) => peer.tags.has("hub"),
      lag: { policy: "drop-oldest", maxItems: 8 },
    });
    const consumer = hub.streams.consume(Text, { tuning: { windowBytes: 4_096 } });
    const refused = stranger.streams.consume(Text);
    await world.within(5_000, producer.when.subscribed());
    while (refused.refusals.size === 0) await world.sleep(100);
    for (let item = 0; item < 200; item++) await producer.send("x".repeat(100));
    await world.sleep(1_000);

    const inspection = await hub.diagnostics.inspect(station.peer);
    const { produced } = await inspection.read(StreamsSection);
    expect(produced[Text.id]).toMatchObject({
      name: "text",
      online: true,
      sequence: 200,
      lag: { policy: "drop-oldest", maxItems: 8 },
      consumers: { 1: { peer: hub.peer, waitingItems: 8 } },
      refused: { [stranger.peer]: { reason: "not-allowed" } },
    });
    const { items, dropped, waitingItems } = produced[Text.id]?.consumers[1] ?? {};
    expect((items ?? 0) + (dropped ?? 0) + (waitingItems ?? 0)).toBe(200);
    const {
      mosaik_stream_items_produced_total: counted,
      mosaik_stream_consumers: counting,
      mosaik_stream_refusals_total: refusals,
      mosaik_discovery_peers: peers,
    } = await inspection.read(MetricsSection);
    expect(counted?.numbers).toEqual({ text: 200 });
    expect(counting?.numbers).toEqual({ text: 1 });
    expect(refusals?.numbers["not-allowed"]).toBeGreaterThan(0);
    expect(peers?.numbers).toEqual({ "": 2 });
    const events: string[] = [];
    for await (const event of inspection.events()) {
      if (event.kind !== "event") continue;
      const { reason = "" } = event.facts;
      events.push(`${event.name} ${reason}`);
      if (events.some((name) => name.startsWith("stream.refused"))) break;
    }
    expect(events).toContain("stream.subscribed ");
    expect(events.at(-1)).toBe("stream.refused not-allowed");

    const away = await hub.diagnostics.inspect(stranger.peer);
    const { consumed } = await away.read(StreamsSection);
    expect(consumed).toEqual({
      1: expect.objectContaining({ items: 0, refusals: { [station.peer]: "not-allowed" } }),
    });
    const catalog = await away.read(CatalogSection);
    expect(Object.keys(catalog.peers).sort()).toEqual([hub.peer, station.peer].sort());
    expect(catalog.me.offers["stream.consumer"]).toEqual([Text.id]);
    expect(catalog.peers[station.peer]).toMatchObject({ tags: ["station"] });
    const page = await away.read(CatalogSection, { query: { from: "", limit: 1 } });
    expect(Object.keys(page.peers)).toHaveLength(1);
    const rest = await away.read(CatalogSection, { query: { from: page.next ?? "", limit: 1 } });
    expect(rest).toMatchObject({ size: 2, peers: { [page.next ?? ""]: {} } });
    expect(rest.next).toBeUndefined();
    const held = (peer: string) => away.read(CatalogEntrySection, { query: { peer } });
    const { signed, signature } = await held(station.peer);
    expect(signature).toBe("valid");
    expect(signed).toEqual(station.discovery.signedEntry);
    expect(await held("unknown")).toEqual({ signature: "absent" });
    await consumer.close();
    for (const node of [stranger, station, hub]) await node.close();
  };
  await world.settle(script(), { withinMs: 60_000 });
});

test("the section stays readable whatever names and filters consumers choose", () =>
  new Pair().run(async ({ one: hub, two: station, inspection }) => {
    const Payments = defineStream<{ amount: bigint }>("payments");
    const producer = station.streams.produce(Payments);
    const names = ["constructor", "__proto__", "prototype"];
    for (const group of names) hub.streams.work(Payments, group, () => {});
    hub.streams.consume(Payments, { filter: { amount: 5n } });
    await producer.when.subscribed({ atLeast: 4 });
    const { produced } = await inspection.read(StreamsSection);
    expect(produced[Payments.id]?.groups?.map(({ name }) => name).sort()).toEqual(names.sort());
    const { consumed } = await (await station.diagnostics.inspect(hub.peer)).read(StreamsSection);
    expect(Object.values(consumed).at(-1)?.filter).toBe('{"amount":"5n"}');
  }));

test("the gauge of producers adds up the subscriptions of all consumers of a stream", () => {
  const pair = new Pair();
  return pair.run(async ({ one: hub, two: station, inspection }) => {
    const gauge = async () => {
      const { mosaik_stream_producers: producers } = await inspection.read(MetricsSection);
      return producers?.numbers;
    };
    hub.streams.produce(Text);
    const [first, second] = [station.streams.consume(Text), station.streams.consume(Text)];
    await first.when.subscribed();
    await second.when.subscribed();
    expect(await gauge()).toEqual({ text: 2 });
    await first.close();
    expect(await gauge()).toEqual({ text: 1 });
    await second.close();
    expect(await gauge()).toEqual({});
  });
});

test("the age of the oldest unread item includes its time at the producer and in the consumer's buffer", async () => {
  const pair = new Pair();
  await pair.run(async ({ one, two, inspection }) => {
    const own = await one.diagnostics.inspect(one.peer);
    const producer = one.streams.produce(Text);
    // The window has room for two items.
    const consumer = two.streams.consume(Text, { tuning: { windowBytes: 1_024 } });
    await producer.when.subscribed();
    const seconds = (ms: number | undefined) => ms && Math.round(ms / 1_000);
    const ages = async () => {
      const [consumed] = Object.values((await inspection.read(StreamsSection)).consumed);
      const { produced } = await own.read(StreamsSection);
      const [subscription] = Object.values(produced[Text.id]?.consumers ?? {});
      return [consumed?.unreadAgesMs?.[one.peer], subscription?.unsentAgeMs].map(seconds);
    };
    const gauges = async () => [
      (await inspection.read(MetricsSection))[streamsMetrics.unreadAge.name]?.numbers["text"],
      (await own.read(MetricsSection))[streamsMetrics.waitingAge.name]?.numbers["text"],
    ];
    const read = async (items: number) => {
      for (let left = items; left > 0; left--) await consumer.receive({ timeoutMs: 60_000 });
      await pair.world.sleep(50);
    };

    for (let item = 0; item < 4; item++) {
      await producer.send("x".repeat(400));
      await pair.world.sleep(5_000);
    }
    expect(await ages()).toEqual([20, 10]);
    expect(await gauges()).toEqual([expect.closeTo(20, 0), expect.closeTo(10, 0)]);
    await read(2);
    // The third item has only just arrived, and nothing waits at the producer any more.
    expect(await ages()).toEqual([10, 0]);
    await read(1);
    expect(await ages()).toEqual([5, 0]);
    await read(1);
    expect(await ages()).toEqual([undefined, 0]);
    await pair.world.sleep(5_000);
    expect(await gauges()).toEqual([0, 0]);

    await producer.send("fresh");
    await pair.world.sleep(1_000);
    expect(await ages()).toEqual([1, 0]);
  });
});

test("a consumer group has the age of its oldest unfinished item", async () => {
  const pair = new Pair();
  await pair.run(async ({ one, two, inspection }) => {
    const producer = two.streams.produce(Text);
    one.streams.work(Text, "slow", () => pair.world.sleep(4_000));
    await producer.when.subscribed();
    const ageMs = async () =>
      (await inspection.read(StreamsSection)).produced[Text.id]?.groups?.[0]?.unfinishedAgeMs;
    await producer.send("item");
    await pair.world.sleep(3_000);
    expect(await ageMs()).toBeCloseTo(3_000, -2);
    await pair.world.sleep(2_000);
    expect(await ageMs()).toBe(0);
  });
});
