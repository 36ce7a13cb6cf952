import { freePort } from "@mosaik/testing/internal/processes";
import type { Consumer, Delivery, PeerId } from "mosaik";
import { expect, test } from "vitest";
import { at, patience, startCluster } from "./cluster.ts";
import { CountDropped, Lines, ListPeers, Numbers, SendTen, WakeUp } from "./roles.ts";

/** No connection ends just because the machine is busy. */
const tolerant = { tuning: { connections: { maxSilenceMs: 600_000 } } };

const upTo = (end: number) => Array.from({ length: end }, (_, number) => number);

/** Reads in the background. The result returns the items of one producer so far. */
function collect(consumer: Consumer<number>) {
  const all: Delivery<number>[] = [];
  void (async () => {
    for await (const delivery of consumer.deliveries()) all.push(delivery);
  })();
  return ({ peer }: { readonly peer: PeerId }) => itemsOf(all, peer);
}

/** The items of a producer, with `undefined` for each item that a gap stands for. */
function itemsOf(deliveries: readonly Delivery<number>[], peer: PeerId): (number | undefined)[] {
  return deliveries
    .filter(({ producer }) => producer === peer)
    .flatMap((one) => (one.kind === "item" ? one.item : Array(one.count).fill(undefined)));
}

test("a consumer that does not read delays nobody, learns exactly what it has missed, and leaves", async (context) => {
  const { node, start } = await startCluster(context, {}, tolerant);
  const receivedFrom = collect(node.streams.consume(Numbers));
  const [slow, ...producers] = await Promise.all([
    start("sleepingConsumer"),
    start("droppingProducer"),
    start("droppingProducer"),
  ]);
  const droppedBy = async (producer: typeof slow) =>
    (await node.functions.call(CountDropped, undefined, at(producer)))[slow.peer] ?? 0;

  for (const producer of producers) {
    for (let sent = 10; (await droppedBy(producer)) < 100; sent += 10) {
      await node.functions.call(SendTen, undefined, at(producer));
      await expect
        .poll(() => receivedFrom(producer), { ...patience, interval: 1 })
        .toEqual(upTo(sent));
    }
  }

  // A topic keeps no message for a subscription that the publisher does not know yet.
  const wake = () => node.topics.publish(WakeUp, "all", null).then(() => slow.notes);
  await expect.poll(wake, patience).not.toEqual([]);
  for (const producer of producers) {
    const sent = receivedFrom(producer).length;
    const items = () => itemsOf(slow.notes as Delivery<number>[], producer.peer); // the role tells its deliveries
    await expect.poll(() => items().at(-1), patience).toBe(sent - 1);
    expect(items().map((item, place) => item ?? place)).toEqual(upTo(sent));
    expect(items().filter((item) => item === undefined)).toHaveLength(await droppedBy(producer));
  }

  const events = node.discovery.events();
  const departure = (async () => {
    for await (const event of events) if (event.kind === "departed") return event;
    return undefined;
  })();
  expect(await slow.end("SIGTERM")).toEqual([0, null]);
  expect(await departure).toMatchObject({ entry: { peer: slow.peer }, reason: "left" });
});

test("a late consumer gets the items of every producer, through the death of the seed and a pause", async (context) => {
  const address = `127.0.0.1:${await freePort()}`;
  const seeds = [address];
  const { node, start } = await startCluster(context, { seeds }, tolerant);
  const startSeed = () => start("idle", { listen: seeds, seeds: [] });
  const [seed, paused, other] = await Promise.all([
    startSeed(),
    start("counter", { seeds }),
    start("counter", { seeds }),
  ]);
  const early = node.streams.consume(Numbers);
  const earlyFrom = collect(early);
  for (const producer of [paused, other])
    await expect.poll(() => earlyFrom(producer), patience).not.toEqual([]);

  const late = await startCluster(context, { seeds }, tolerant);
  const consumer = late.node.streams.consume(Numbers);
  const receivedFrom = collect(consumer);
  const flowsFrom = async (producer: typeof other, items = 10) => {
    const count = () => receivedFrom(producer).length;
    await expect.poll(count, patience).toBeGreaterThan(count() + items);
  };
  await Promise.all([flowsFrom(paused), flowsFrom(other)]);
  const subscribedAt = performance.now();

  await seed.end("SIGKILL");
  for (const { discovery } of [node, late.node])
    await expect.poll(() => discovery.catalog.value.peers.has(seed.peer), patience).toBe(false);
  await Promise.all([flowsFrom(paused), flowsFrom(other)]);

  // The new seed has another identity, and knows no address. So the others have to find it.
  const newSeed = await startSeed();
  const everybody = [node, late.node, paused, other].map(({ peer }) => peer).sort();
  const known = async () => (await node.functions.call(ListPeers, undefined, at(newSeed))).sort();
  await expect.poll(known, patience).toEqual(everybody);

  paused.pause();
  await flowsFrom(other, 200); // at least two seconds
  paused.resume();
  await flowsFrom(paused);

  const elapsedMs = performance.now() - subscribedAt;
  const unbroken = consumer.producers.filter(({ uptimeMs }) => uptimeMs >= elapsedMs);
  expect(unbroken).toHaveLength(2);
  for (const items of [paused, other].map(receivedFrom))
    expect(items).toEqual(upTo(items.length).map((place) => place + Number(items[0])));
});

test("a bad line in a batch becomes a dead letter, and all other lines are stored once", async (context) => {
  const { node, start } = await startCluster(context, {}, tolerant);
  const producer = node.streams.produce(Lines, { requiredGroups: ["importers"] });
  const importers = await Promise.all([start("importer"), start("importer")]);
  await producer.when.subscribed({ atLeast: 2 });
  const good = upTo(500).map(String);
  await producer.sendMany(good.toSpliced(100, 0, "bad"), {
    until: "handled",
    signal: context.signal,
  });

  const notes = () =>
    importers.flatMap(({ notes }) => notes as { stored?: string[]; deadLetter?: string }[]); // as the role tells them
  const stored = () => notes().flatMap((note) => note.stored ?? []);
  await expect.poll(() => stored().sort(), patience).toEqual(good.toSorted());
  await expect
    .poll(() => notes().flatMap((note) => note.deadLetter ?? []), patience)
    .toEqual(["bad"]);
  expect(notes().length, "the number of batches").toBeLessThan(good.length / 2);
});
