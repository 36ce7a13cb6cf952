import type { Producer } from "@mosaik/streams";
import { describe, expect, it } from "vitest";
import type { HistoryStart } from "../../index.ts";
import { Account, Bytes, numbered } from "./account.ts";
import { type Cluster, inCluster, type Node } from "./cluster.ts";

/** Sends numbers up to a limit. */
async function send(producer: Producer<Uint8Array>, to: number): Promise<void> {
  for (let n = producer.position.sequence; n < to; n++) await producer.send(numbered(n));
}

/** A producer whose node retains the stream, after some items were sent. */
async function retaining(cluster: Cluster, sent: number, options = {}) {
  const source = await cluster.node();
  const store = await source.history.retain(Bytes, options);
  const producer = source.streams.produce(Bytes, { lag: { policy: "wait" } });
  await send(producer, sent);
  await cluster.until(() => store.status.value.items > 0);
  return { source, store, producer };
}

/** The deliveries to a late reader of a hundred items, and of ten more that are sent afterwards. */
async function story(
  cluster: Cluster,
  start: HistoryStart,
  options: object = {},
): Promise<{ readonly account: Account; readonly node: Node }> {
  const { producer, source } = await retaining(cluster, 100, options);
  await cluster.sleep(3_000);
  const node = await cluster.node();
  const replay = node.history.consume(Bytes, { start });
  const account = new Account(replay);
  await cluster.until(() => replay.when.live().met);
  await send(producer, 110);
  await cluster.until(() => account.next(source.peer) === 110);
  expect(account.faults).toEqual([]);
  return { account, node };
}

/** The deliveries to a late reader of thirty items that starts at a time. */
async function storySince(cluster: Cluster, sinceMs: number, source: Node): Promise<string[]> {
  const node = await cluster.node();
  const account = new Account(node.history.consume(Bytes, { start: { sinceMs } }));
  await cluster.until(() => account.next(source.peer) === 30);
  return account.story;
}

describe("a late reader", () => {
  it("starts with the first item and continues live", () =>
    inCluster(async (cluster) => {
      const { account } = await story(cluster, "first");
      expect(account.story).toEqual(["items 0 to 109"]);
    }));

  it("starts with the next item that is sent", () =>
    inCluster(async (cluster) => {
      const { account } = await story(cluster, "latest");
      expect(account.story).toEqual(["items 100 to 109"]);
    }));

  it("starts at an offset", () =>
    inCluster(async (cluster) => {
      const { account } = await story(cluster, { offset: 42 });
      expect(account.story).toEqual(["items 42 to 109"]);
    }));

  it("starts with the last items", () =>
    inCluster(async (cluster) => {
      const { account } = await story(cluster, { last: 7 });
      expect(account.story).toEqual(["items 93 to 109"]);
    }));

  it("gets a gap for exactly the items that are no longer retained", () =>
    inCluster(async (cluster) => {
      // Whole blocks are dropped: the first has the item that was sent at once, the others have five each.
      const { account } = await story(cluster, "first", { items: 40 });
      expect(account.story).toEqual(["gap 0 to 61 (not-retained)", "items 61 to 109"]);
    }));

  it("starts at a time, exact to a second", () =>
    inCluster(async (cluster) => {
      const { producer, source } = await retaining(cluster, 10);
      await cluster.sleep(5_000);
      const sinceMs = cluster.world.clock().now();
      await send(producer, 20);
      await cluster.sleep(1_500);
      await send(producer, 30);
      expect(await storySince(cluster, sinceMs, source)).toEqual(["items 10 to 29"]);
    }));

  it("gets a gap for dropped items since a time, without older ones", () =>
    inCluster(async (cluster) => {
      const { producer, source } = await retaining(cluster, 10, { items: 8 });
      await cluster.sleep(5_000);
      const sinceMs = cluster.world.clock().now();
      await send(producer, 30);
      await cluster.sleep(1_500);
      expect(await storySince(cluster, sinceMs, source)).toEqual([
        "gap 10 to 22 (not-retained)",
        "items 22 to 29",
      ]);
    }));

  it("gets a gap for all items whose age is unknown", () =>
    inCluster(async (cluster) => {
      const source = await cluster.node();
      const producer = source.streams.produce(Bytes, { onlineWhen: { atLeast: 0 } });
      const sinceMs = cluster.world.clock().now();
      await send(producer, 10);
      const store = await source.history.retain(Bytes);
      await cluster.sleep(1_500);
      await send(producer, 30);
      await cluster.until(() => store.status.value.items === 20);
      expect(await storySince(cluster, sinceMs, source)).toEqual([
        "gap 0 to 10 (not-retained)",
        "items 10 to 29",
      ]);
    }));

  it("gets a gap for those of the last items that are not retained", () =>
    inCluster(async (cluster) => {
      const { account } = await story(cluster, { last: 70 }, { items: 40 });
      expect(account.story).toEqual(["gap 30 to 61 (not-retained)", "items 61 to 109"]);
    }));

  it("continues from a position", () =>
    inCluster(async (cluster) => {
      const { producer, source } = await retaining(cluster, 50);
      const node = await cluster.node();
      const first = node.history.consume(Bytes, { own: false });
      for (let n = 0; n < 20; n++) await first.receive();
      const { position } = first;
      expect(position.get(source.peer)?.sequence).toBe(20);
      await first.close();
      await send(producer, 60);
      const account = new Account(node.history.consume(Bytes, { start: { position } }));
      await cluster.until(() => account.next(source.peer) === 60);
      expect(account.story).toEqual(["items 20 to 59"]);
    }));

  it.each([0, 1])(
    "gets everything once if a node crashes during the transfer (%d of two)",
    (dying) =>
      inCluster(async (cluster) => {
        const source = await cluster.node();
        const producer = source.streams.produce(Bytes, { lag: { policy: "wait" } });
        const nodes = [await cluster.node(), await cluster.node()] as const;
        const stores = await Promise.all(nodes.map(({ history }) => history.retain(Bytes)));
        await cluster.until(() => producer.consumers.length === 2);
        for (let n = 0; n < 8_000; n++) await producer.send(numbered(n, 1_000));
        await cluster.until(() => stores.every(({ status }) => status.value.items === 8_000));
        const late = await cluster.node();
        const account = new Account(late.history.consume(Bytes));
        account.pause(); // with a window that is full
        await cluster.until(() => account.items > 0);
        await cluster.sleep(1_000);
        expect(account.items).toBeLessThan(8_000);
        const victim = nodes[dying];
        if (victim !== undefined) cluster.kill(victim);
        account.resume();
        await cluster.until(() => account.next(source.peer) === 8_000, 30_000);
        expect(account.faults).toEqual([]);
        expect(account.story).toEqual(["items 0 to 7999"]);
      }),
  );

  it("gets all items of a producer that crashed from another node", () =>
    inCluster(async (cluster) => {
      const [storeNode, source] = [await cluster.node(), await cluster.node()];
      const store = await storeNode.history.retain(Bytes);
      const producer = source.streams.produce(Bytes);
      await send(producer, 30);
      await cluster.until(() => store.status.value.items === 30);
      cluster.kill(source);
      const node = await cluster.node();
      const account = new Account(node.history.consume(Bytes));
      await cluster.until(() => account.next(source.peer) === 30);
      expect(account.story).toEqual(["items 0 to 29"]);
    }));

  it("gets the runs of a restarted producer in order, with gaps of unknown size between them", () =>
    inCluster(async (cluster) => {
      const [storeNode, source] = [await cluster.node(), await cluster.node()];
      const store = await storeNode.history.retain(Bytes);
      for (const run of [1, 2, 3]) {
        const producer = source.streams.produce(Bytes);
        await send(producer, run * 10);
        await producer.close();
        await cluster.sleep(100);
      }
      await cluster.until(() => store.status.value.items === 60);
      const node = await cluster.node();
      const account = new Account(node.history.consume(Bytes));
      await cluster.until(() => account.items === 60);
      expect(account.faults).toEqual([]);
      expect(account.story).toEqual([
        "items 0 to 9",
        "gap 10 to ? (restart)",
        "items 0 to 19",
        "gap 20 to ? (restart)",
        "items 0 to 29",
      ]);
    }));

  it("gets a gap for earlier runs that it learns of late", () =>
    inCluster(async (cluster) => {
      const [source, storeNode] = [await cluster.node(), await cluster.node()];
      const store = await storeNode.history.retain(Bytes);
      for (const run of [1, 2]) {
        const producer = source.streams.produce(Bytes);
        await send(producer, run * 10);
        await store.when.reaches(new Map([[source.peer, producer.position]]));
        await producer.close();
        await cluster.sleep(100);
      }
      const producer = source.streams.produce(Bytes);
      await send(producer, 30);
      const node = await cluster.node();
      const stall = cluster.memory.stall(node.peer, storeNode.peer);
      const account = new Account(node.history.consume(Bytes));
      await cluster.until(() => account.next(source.peer) === 30);
      stall[Symbol.dispose]();
      await cluster.until(() => account.missed === 60);
      expect(account.story).toEqual([
        "gap 0 to 30 (unreachable)",
        "gap 0 to 10 (late)",
        "gap 0 to 20 (late)",
      ]);
      expect(account.faults).toEqual([]);
    }));

  it("waits for a history that is away for the items that a closing producer could not send", () =>
    inCluster(async (cluster) => {
      const [source, storeNode, node] = [
        await cluster.node(),
        await cluster.node(),
        await cluster.node(),
      ];
      const store = await storeNode.history.retain(Bytes);
      const producer = source.streams.produce(Bytes);
      const replay = node.history.consume(Bytes);
      await cluster.until(() => replay.when.live().met && producer.consumers.length === 2);
      for (let n = 0; n < 700; n++) await producer.send(numbered(n, 10_000)); // more than its window
      await store.when.reaches(new Map([[source.peer, producer.position]]));
      const partition = cluster.memory.partition([storeNode.peer], [node.peer, source.peer]);
      await cluster.sleep(120_000);
      await producer.close();
      await cluster.sleep(3_000);
      partition[Symbol.dispose]();
      await cluster.sleep(120_000);
      const account = new Account(replay);
      await cluster.until(() => account.next(source.peer) === 700);
      expect([account.missed, account.faults]).toEqual([0, []]);
    }));

  it("gets a gap for all earlier items if no node retains the stream", () =>
    inCluster(async (cluster) => {
      const source = await cluster.node();
      const producer = source.streams.produce(Bytes, { onlineWhen: { atLeast: 0 } });
      await send(producer, 25);
      const node = await cluster.node();
      const replay = node.history.consume(Bytes);
      const account = new Account(replay);
      await cluster.until(() => replay.when.live().met);
      await send(producer, 30);
      await cluster.until(() => account.next(source.peer) === 30);
      expect(account.story).toEqual(["gap 0 to 25 (not-retained)", "items 25 to 29"]);
    }));

  it("reads the items and the history of its own node by default", () =>
    inCluster(async (cluster) => {
      const { source, producer } = await retaining(cluster, 20);
      const account = new Account(source.history.consume(Bytes));
      await cluster.until(() => account.next(source.peer) === 20);
      await send(producer, 25);
      await cluster.until(() => account.next(source.peer) === 25);
      expect(account.story).toEqual(["items 0 to 24"]);
    }));

  it("gets the initial state first, then the items after it", () =>
    inCluster(async (cluster) => {
      const source = await cluster.node();
      const producer = source.streams.produce(Bytes, { onlineWhen: { atLeast: 0 } });
      const initialState = source.history.provideInitialState(producer, () => [
        numbered(7_000),
        numbered(producer.position.sequence),
      ]);
      await send(producer, 25);
      const node = await cluster.node();
      const replay = node.history.consume(Bytes, { start: "initial-state" });
      const account = new Account(replay);
      await cluster.until(() => replay.when.live().met);
      await send(producer, 30);
      await cluster.until(() => account.next(source.peer) === 30);
      expect(account.story).toEqual([
        "initial state 7000 first",
        "initial state 25",
        "items 25 to 29",
      ]);
      initialState[Symbol.dispose]();
      await cluster.sleep(1_000);
      const later = new Account(node.history.consume(Bytes, { start: "initial-state" }));
      await cluster.sleep(1_000);
      await send(producer, 31);
      await cluster.until(() => later.next(source.peer) === 31);
      expect(later.story).toEqual(["items 30 to 30"]);
    }));
});

describe("a history that starts beside one that does not answer yet", () => {
  /** Starts it while `bytes` go to both, and lets the other one answer after three seconds. */
  const copied = async (cluster: Cluster, bytes: number): Promise<number> => {
    const [source, first] = [await cluster.node(), await cluster.node()];
    const known = await first.history.retain(Bytes);
    const producer = source.streams.produce(Bytes);
    await send(producer, 100);
    await known.when.reaches(new Map([[source.peer, producer.position]]));
    const second = await cluster.node();
    const stall = cluster.memory.stall(second.peer, first.peer);
    const copy = await second.history.retain(Bytes);
    await cluster.until(() => producer.consumers.length === 2);
    for (let sent = 0; sent < bytes; sent += 2 ** 20) await producer.send(new Uint8Array(2 ** 20));
    await cluster.sleep(3_000);
    stall[Symbol.dispose]();
    await copy.when.reaches(new Map([[source.peer, producer.position]]));
    return copy.status.value.items;
  };

  it("copies everything once it answers", () =>
    inCluster(async (cluster) => {
      expect(await copied(cluster, 2 * 2 ** 20)).toBe(102);
    }));

  it("goes on without it before the producer has to wait", () =>
    inCluster(async (cluster) => {
      expect(await copied(cluster, 10 * 2 ** 20)).toBe(10);
    }));
});
