/** @module-tag slow */
import type { Node } from "mosaik";
import { expect, it } from "vitest";
import { Blocks, Relayed, readBlocks, relayBlocks } from "./relays.ts";
import { simulateRegions } from "./simulated-regions.ts";

const allNumbers = Array.from({ length: 400 }, (_, number) => number);

/** Reads from a single relay, for comparison. */
function readOneRelay(node: Node, start: "latest" | "first") {
  const seen = { numbers: new Set<number>(), gaps: 0, relay: "" };
  const consumer = node.streams.consume(Relayed, { best: 1, prefer: "nearest", start });
  void (async () => {
    for await (const delivery of consumer.deliveries()) {
      seen.relay = delivery.producer;
      if (delivery.kind === "gap") seen.gaps++;
      if (delivery.kind === "item") seen.numbers.add(delivery.item.number);
    }
  })();
  return seen;
}

/** Sends five blocks a second from Europe to a reader in Asia, whose relay fails after ten seconds. */
async function run(
  fault: "crashes" | "vanishes" | "loses the source" | "both lose the source",
  start: "latest" | "first" = "latest",
) {
  const regions = simulateRegions(1, 150);
  const { world, network } = regions;
  const source = await regions.start("europe");
  const producer = source.streams.produce(Blocks);
  const distant = [await regions.start("europe"), await regions.start("europe")];
  const near = [await regions.start("asia"), await regions.start("asia")];
  for (const relay of [...distant, ...near]) void relayBlocks(relay);
  const reader = await regions.start("asia");
  const one = readOneRelay(reader, start);
  const two = { numbers: [] as number[], missed: 0 };
  void (async () => {
    for await (const { number } of readBlocks(reader, (count) => (two.missed += count)))
      two.numbers.push(number);
  })();
  await world.run(20_000);

  async function send(from: number, to: number): Promise<void> {
    for (const number of allNumbers.slice(from, to)) {
      await world.settle(producer.send({ number, data: "" }));
      await world.run(200);
    }
  }
  await send(0, 50);
  const relay = near.find(({ peer }) => peer === one.relay);
  if (relay === undefined) throw new Error("the reader has chosen a distant relay");
  if (fault === "crashes") regions.crash(relay);
  else if (fault === "vanishes") regions.vanish(relay);
  else if (fault === "loses the source") network.stall(source.peer, relay.peer);
  else for (const { peer } of near) network.stall(source.peer, peer);
  await send(50, 250);
  network.heal();
  await send(250, 400);
  return { one: { missed: allNumbers.length - one.numbers.size, gaps: one.gaps }, two };
}

it.each(["crashes", "vanishes", "loses the source"] as const)(
  "a reader of two relays gets every block once and in order if a relay %s",
  async (fault) => {
    expect((await run(fault)).two).toEqual({ numbers: allNumbers, missed: 0 });
  },
);

it("a reader of two relays counts what it has missed if both lose the source", async () => {
  const { two } = await run("both lose the source");
  expect(two.missed).toBeGreaterThan(0);
  expect(two.missed).toBe(allNumbers.length - two.numbers.length);
});

it("a reader of one relay misses blocks, with a gap, if the relay vanishes", async () => {
  const { one } = await run("vanishes");
  expect(one.missed).toBeGreaterThan(0);
  expect(one.gaps).toBeGreaterThan(0);
});

it.each(["crashes", "vanishes"] as const)(
  "a reader of one relay that asks for recent blocks misses none if the relay %s",
  async (fault) => {
    expect((await run(fault, "first")).one.missed).toBe(0);
  },
);

it.each(["latest", "first"] as const)(
  "a relay that loses the source hides its gap from a reader that starts at the %s block",
  async (start) => {
    const { one } = await run("loses the source", start);
    expect(one.missed).toBeGreaterThanOrEqual(200);
    expect(one.gaps).toBe(0);
  },
);
