import type { PeerRule } from "@mosaik/discovery";
import { rawCodec } from "@mosaik/primitives";
import { describe, expect, it } from "vitest";
import { warnings } from "../../../discovery/test/cluster.ts";
import { NamingTracer } from "../../../discovery/test/naming-tracer.ts";
import { defineStream } from "../../src/index.ts";
import { defineZone } from "../../src/zones/define-zone.ts";
import { holds, insiders, Scene } from "./scene.ts";
import { alwaysOnline, collect } from "./stream-tools.ts";

/** The tickets of a node that has every grant, but that no rule names. */
const outsider = [{ class: "join", grants: ["*"] }] as const;

function inScene(test: (scene: Scene) => Promise<void>): Promise<void> {
  const scene = new Scene();
  return scene.play(() => test(scene));
}

describe("a keeper outside a zone", () => {
  const Trading = defineZone("trading", { join: insiders, retain: holds("keeper") });
  const Cards = defineStream<{ pin: number }>("cards");
  /** The stream as the keeper defines it for itself: encrypted bytes, without rules. */
  const AsBytes = defineStream<unknown>("cards", {
    codec: { ...rawCodec, id: Trading.encrypted(Cards).codec.id },
  });

  async function rig(scene: Scene) {
    const [inside, outside] = [new NamingTracer(), new NamingTracer()];
    const shop = await scene.start({ telemetry: () => ({ tracer: inside }) });
    const keeper = await scene.visit([...outsider, { class: "keeper" }], {
      telemetry: () => ({ tracer: outside }),
    });
    const zone = await shop.zones.join(Trading);
    const producer = zone.produce(Cards, alwaysOnline);
    return { shop, keeper, zone, producer, inside, outside };
  }

  it("gets no filter and no lag policy, whose results would tell it what the items contain", () =>
    inScene(async (scene) => {
      const { keeper } = await rig(scene);
      const choices = [{}, { filter: { pin: { $gte: 4_700 } } }, { lag: { latestBy: "pin" } }];
      const consumers = choices.map((options) => keeper.streams.consume(AsBytes, options));
      await scene.world.sleep(1_000);
      expect(
        consumers.map(({ producers, refusals }) => [producers.length, ...refusals.values()]),
      ).toEqual([[1], [0, "not-allowed"], [0, "not-allowed"]]);
    }));

  it("gets no trace contexts, which are not encrypted", () =>
    inScene(async (scene) => {
      const { keeper, zone, producer, inside, outside } = await rig(scene);
      const kept = collect(keeper.streams.consume(AsBytes).deliveries());
      const read = collect(zone.consume(Cards).deliveries());
      await producer.when.subscribed({ atLeast: 2 });
      await inside.within("request", () => producer.send({ pin: 4_711 }));
      await scene.world.sleep(100);
      expect(read).toMatchObject([{ kind: "item" }]);
      expect(kept).toMatchObject([{ kind: "item" }]);
      expect(inside.ended).toContain("request > send cards > receive cards");
      expect(outside.ended).toEqual([]);
    }));

  it("gets no place in a consumer group, at a producer or at another keeper", () =>
    inScene(async (scene) => {
      const { shop, keeper, zone, producer } = await rig(scene);
      await (await scene.start({}, [...outsider, { class: "keeper" }])).history.retain(
        Trading.encrypted(Cards),
      );
      const group = "shipping";
      const takers = [keeper.streams, keeper.history].map((service) =>
        service.work(AsBytes, () => {}, { group }),
      );
      const workers = [shop.streams, shop.history].map((service) =>
        service.work(zone.stream(Cards), () => {}, { group }),
      );
      await scene.world.sleep(1_000);
      for (let pin = 0; pin < 100; pin++) await producer.send({ pin });
      await scene.world.sleep(3_000);
      expect(workers.map(({ stats }) => stats.done)).toEqual([100, 100]);
      expect(takers.map(({ refusals }) => [...refusals.values()])).toEqual([
        ["not-allowed"],
        ["not-allowed"],
      ]);
    }));

  it("gets nothing of a stream whose own rule for consumers refuses it", () =>
    inScene(async (scene) => {
      const { shop, keeper, zone, producer } = await rig(scene);
      await producer.close();
      zone.produce(defineStream("cards", { allow: { consume: insiders } }));
      const consumer = keeper.streams.consume(AsBytes);
      await scene.world.sleep(1_000);
      expect(consumer.refusals.get(shop.peer)).toBe("not-allowed");
    }));
});

it("a keeper copies nothing from a node that may not produce, and both warn", () =>
  inScene(async (scene) => {
    const Invoices = defineStream<string>("invoices", { allow: { produce: insiders } });
    const [atKeeper, atForger] = [warnings(), warnings()];
    const shop = await scene.start();
    await shop.history.retain(Invoices);
    await shop.streams.produce(Invoices).send("genuine");
    const forger = await scene.start({ log: atForger.log }, outsider);
    await forger.history.retain({ ...Invoices, allow: {} }, { peers: "own" });
    await forger.streams.produce(defineStream<string>("invoices")).send("made up");
    const keeper = await scene.start({ log: atKeeper.log });
    const { status } = await keeper.history.retain(Invoices);
    const replayed = collect(keeper.history.consume(Invoices));
    await scene.world.sleep(10_000);
    expect(replayed).toEqual(["genuine"]);
    expect(status.value.items).toBe(1);
    expect(atKeeper.lines).toContainEqual(
      expect.objectContaining({
        message: expect.stringContaining('the grant "retain:stream:invoices"'),
        facts: { peer: forger.peer },
      }),
    );

    await forger.history.retain(defineStream("other", { allow: { produce: insiders } }));
    await scene.world.sleep(100);
    expect(atForger.lines.at(-1)?.message).toContain(
      "this node lacks the right to retain the stream",
    );
  }));

it("a keeper that gets its ticket after it has subscribed confirms items from then on", () =>
  inScene(async (scene) => {
    const Orders = defineStream<number>("orders");
    const producer = (await scene.start()).streams.produce(Orders, { confirm: true });
    const keeper = await scene.visit([{ class: "join" }]);
    keeper.streams.consumeRaw(Orders, {
      keeps: true,
      listener: {
        onSubscribed: () => {},
        onBatch: (source, _, items, from) => source.confirm?.({ from, to: from + items }),
        onGap: () => {},
        onUnsubscribed: () => {},
      },
    });
    await producer.when.subscribed();
    const grants = ["retain:stream:orders"] as const;
    keeper.discovery.addTicket(scene.ticket(keeper.peer, { class: "join", grants }));
    await scene.world.within(2_000, producer.send(1));
  }));

it("a producer waits for the consumer groups that an `allow.work` rule has chosen", () =>
  inScene(async (scene) => {
    const Orders = defineStream<number>("orders", { allow: { work: insiders } });
    const [shop, other] = [await scene.start(), await scene.start()];
    const producer = shop.streams.produce(Orders, { lag: { itemsMax: 10 } });
    collect(other.streams.consume(Orders));
    const worker = other.streams.work(Orders, () => scene.world.sleep(20), { group: "shipping" });
    await producer.when.subscribed({ atLeast: 2 });
    for (let number = 0; number < 100; number++) await producer.send(number);
    await producer.flush();
    expect(worker.stats).toMatchObject({ done: 100, gaps: 0 });
  }));

it("a member leaves a revoked coordinator of a zone even while the rule is undecided about another peer", () =>
  inScene(async (scene) => {
    await scene.start(); // it is told of the revocation
    const coordinator = await scene.visit([{ class: "insider" }, { class: "join" }]);
    await scene.world.sleep(1_000); // the member that has run for longest is the coordinator
    const [member, undecided] = [await scene.start(), await scene.visit(outsider)];
    const join: PeerRule = (peer, now) =>
      peer.peer === undecided.peer ? new Promise(() => {}) : insiders(peer, now);
    const Lax = defineZone("trading", { join: ({ peer }) => peer !== undecided.peer });
    const revoked = await coordinator.zones.join(Lax);
    const zone = await member.zones.join(defineZone("trading", { join }));
    using _ = undecided.discovery.offer("zone.member", Lax.id);
    await scene.world.sleep(500);
    const bytes = Uint8Array.of(1);
    const decrypt = () => zone.decrypt(revoked.encrypt(bytes, "test"), "test");
    expect(decrypt()).toEqual(bytes);
    scene.revoke({ ticket: coordinator.raw.tickets[0] ?? "" });
    // The coordinator makes a new key when the member leaves, and uses it after waiting five seconds for the member.
    await scene.world.sleep(7_000);
    expect(decrypt).toThrow("does not have the key");
  }));
