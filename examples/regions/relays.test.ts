/** @module-tag slow */
import type { Node } from "mosaik";
import { expect, it, vi } from "vitest";
import { Blocks, Relayed, readBlocks, relayBlocks } from "./relays.ts";
import { simulateRegions } from "./simulated-regions.ts";

/** Reads as the recipe does, and tells which relays it is subscribed to. */
function read(node: Node) {
  const consume = vi.spyOn(node.streams, "consume");
  const seen = { numbers: [] as number[], missed: 0 };
  void (async () => {
    for await (const { number } of readBlocks(node, (count) => (seen.missed += count)))
      seen.numbers.push(number);
  })();
  const consumer: { producers: readonly { peer: string }[] } = consume.mock.results[0]?.value;
  return { seen, relays: () => consumer.producers.map(({ peer }) => peer) };
}

/** Has sent five blocks a second for ten seconds from Europe to a reader in Asia. Each region has two relays. */
async function start() {
  const regions = simulateRegions(1, 150);
  const { world } = regions;
  const source = await regions.start("europe");
  const producer = source.streams.produce(Blocks);
  const distant = [await regions.start("europe"), await regions.start("europe")] as const;
  const near = [await regions.start("asia"), await regions.start("asia")] as const;
  const relaying = [...distant, ...near].map(relayBlocks);
  const home = await regions.start("asia");
  const reader = read(home);
  await world.run(20_000);
  const sent: number[] = [];
  async function send(count: number): Promise<void> {
    for (let left = count; left > 0; left--) {
      await world.settle(producer.send({ number: sent.length, data: "" }));
      sent.push(sent.length);
      await world.run(200);
    }
  }
  await send(50);
  const [relay, spare] = reader.relays().includes(near[0].peer) ? near : [near[1], near[0]];
  return { ...regions, source, distant, near, relaying, relay, spare, home, reader, sent, send };
}

it.each(["crashes", "vanishes", "loses the source", "and its neighbour lose the source"] as const)(
  "a reader gets every block once and in order if its relay %s",
  async (fault) => {
    const { network, crash, vanish, source, near, relay, reader, sent, send } = await start();
    if (fault === "crashes") crash(relay);
    else if (fault === "vanishes") vanish(relay);
    else if (fault === "loses the source") network.stall(source.peer, relay.peer);
    else for (const { peer } of near) network.stall(source.peer, peer);
    await send(200);
    expect(reader.seen).toEqual({ numbers: sent, missed: 0 });
    network.heal();
    await send(150);
    expect(reader.seen).toEqual({ numbers: sent, missed: 0 });
    expect(near.map(({ peer }) => peer)).toEqual(expect.arrayContaining(reader.relays()));
  },
);

it("a consumer that does not count the blocks gets a gap and another relay if its relay loses the source", async () => {
  const { network, source, near, home, sent, send } = await start();
  const consumer = home.streams.consume(Relayed, { best: 1 });
  const seen = { last: 0, gaps: 0 };
  void (async () => {
    for await (const delivery of consumer.deliveries()) {
      if (delivery.kind === "gap") seen.gaps++;
      else seen.last = delivery.item.number;
    }
  })();
  await send(25);
  seen.gaps = 0;
  for (const { peer } of near) network.stall(source.peer, peer);
  await send(100);
  expect(seen.gaps).toBeGreaterThan(0);
  expect(seen.last).toBe(sent.at(-1));
});

it("no reader takes blocks from another region after one relay of each region has crashed", async () => {
  const { crash, distant, relay, spare, reader, send } = await start();
  crash(relay);
  crash(distant[0]);
  await send(100);
  expect(reader.relays()).toEqual([spare.peer]);
});

it.each([
  [20, false],
  [60, true],
])(
  "a reader counts what it misses if no relay has the source for %i s",
  async (seconds, misses) => {
    const { network, source, distant, near, reader, sent, send } = await start();
    source.streams.consume(Blocks); // so that the source goes on
    for (const { peer } of [...distant, ...near]) network.stall(source.peer, peer);
    await send(5 * seconds);
    network.heal();
    await send(200);
    const { numbers, missed } = reader.seen;
    expect([missed > 0, numbers.length + missed]).toEqual([misses, sent.length]);
  },
);

it("a relay ends without an error when its node closes", async () => {
  const { world, distant, relaying } = await start();
  await world.settle(distant[0].close());
  await expect(relaying[0]).resolves.toBeUndefined();
});
