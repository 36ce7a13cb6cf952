import { isMosaikError } from "@mosaik/primitives";
import { type DiskCallResult, MemoryDisk } from "@mosaik/primitives/storage/memory";
import type { Producer } from "@mosaik/streams";
import { describe, expect, it } from "vitest";
import { NamingTracer } from "../../../../../discovery/test/naming-tracer.ts";
import { Account, Bytes, numbered } from "./account.ts";
import { type Cluster, inCluster } from "./cluster.ts";
import { on } from "./on-disk.ts";

/** A node that retains the stream on a disk whose syncs the test controls. It can be restarted. */
async function keeperOn(cluster: Cluster, number = 1) {
  const disk = new MemoryDisk({
    random: cluster.world.random(`disk ${number}`),
    onCall: async ({ kind }) => {
      if (kind !== "sync") return "done";
      state.syncs++;
      await cluster.sleep(2);
      while (state.sync === "hangs") await cluster.sleep(50);
      return state.sync;
    },
  });
  const state = { sync: "done" as DiskCallResult | "hangs", syncs: 0 };
  const start = async () => {
    const clock = cluster.world.clock();
    const node = await cluster.node({ secretKey: new Uint8Array(32).fill(number), clock });
    return { node, clock, history: await node.history.retain(Bytes, { storage: on(disk) }) };
  };
  const keeper = Object.assign(state, await start(), {
    async losePower(outcome: "dropped" | "torn" | "kept" = "dropped"): Promise<void> {
      cluster.kill(keeper.node);
      keeper.clock.pause();
      disk.crash(outcome);
      state.sync = "done";
      Object.assign(keeper, await start());
    },
  });
  return keeper;
}

/** Sends the items with these numbers at once. Each entry of the result becomes "confirmed" or the code of the error. */
function sendAll(producer: Producer<Uint8Array>, from: number, to: number, bytes?: number) {
  const outcomes: string[] = [];
  for (let n = from; n < to; n++) {
    const index = outcomes.push("pending") - 1;
    void producer
      .send(numbered(n, bytes))
      .then(
        () => "confirmed",
        (error) => (isMosaikError(error) ? error.code : `${error}`),
      )
      .then((outcome) => outcomes.splice(index, 1, outcome));
  }
  return outcomes;
}

const kinds = (outcomes: readonly string[]) => [...new Set(outcomes)];

describe("a send with confirmation", () => {
  it("resolves only when the item is synced, and many share one sync", () =>
    inCluster(async (cluster) => {
      const source = await cluster.node();
      const keeper = await keeperOn(cluster);
      const producer = source.streams.produce(Bytes, { confirm: true });
      await producer.send(numbered(0));
      Object.assign(keeper, { sync: "hangs", syncs: 0 });
      const outcomes = sendAll(producer, 1, 257);
      await cluster.sleep(2_000);
      expect(kinds(outcomes)).toEqual(["pending"]);
      expect(keeper.history.status.value).toMatchObject({ items: 257, durableItems: 1 });
      keeper.sync = "done";
      await producer.flush();
      await cluster.sleep(1);
      expect([kinds(outcomes), keeper.syncs]).toEqual([["confirmed"], 1]);
      await keeper.losePower();
      expect(keeper.history.status.value.items).toBe(257);
    }));

  it("does not wait for the keeper's usual delay before a sync", () =>
    inCluster(async (cluster) => {
      const keeper = await keeperOn(cluster);
      const producer = keeper.node.streams.produce(Bytes, { confirm: true });
      await producer.send(numbered(0));
      await cluster.world.within(30, producer.send(numbered(1)));
    }));

  it("waits for the stated number of keepers", () =>
    inCluster(async (cluster) => {
      const source = await cluster.node();
      const [one, other] = [await keeperOn(cluster, 1), await keeperOn(cluster, 2)];
      const third = Object.assign(await keeperOn(cluster, 3), { sync: "hangs" });
      const producer = source.streams.produce(Bytes, { confirm: { keepers: 2 } });
      other.sync = "hangs";
      const outcomes = sendAll(producer, 0, 10);
      await cluster.sleep(8_000);
      expect([kinds(outcomes), one.history.status.value.durableItems]).toEqual([["pending"], 10]);
      other.sync = "done";
      await cluster.until(() => !outcomes.includes("pending"));
      expect([kinds(outcomes), other.history.status.value.durableItems]).toEqual([
        ["confirmed"],
        10,
      ]);
      third.sync = "done";
    }));

  it.each(["dropped", "torn", "kept"] as const)(
    "is stored once by a keeper that loses power before it confirms (%s)",
    (crash) =>
      inCluster(async (cluster) => {
        const source = await cluster.node({ tracer: new NamingTracer() });
        const keeper = await keeperOn(cluster);
        const producer = source.streams.produce(Bytes, { confirm: true });
        await producer.send(numbered(0));
        keeper.sync = "hangs";
        const outcomes = sendAll(producer, 1, 500);
        await cluster.sleep(500);
        await keeper.losePower(crash);
        await cluster.until(() => !outcomes.includes("pending"), 25_000);
        expect(kinds(outcomes)).toEqual(["confirmed"]);
        await keeper.losePower();
        expect(keeper.history.status.value.items).toBe(500);
        const account = new Account(keeper.node.history.consume(Bytes));
        await cluster.until(() => account.next(source.peer) === 500);
        expect([account.story, account.faults]).toEqual([["items 0 to 499"], []]);
      }),
  );

  it("is stored once by a keeper whose connection breaks", () =>
    inCluster(async (cluster) => {
      const source = await cluster.node();
      const keeper = await keeperOn(cluster);
      const producer = source.streams.produce(Bytes, { confirm: true });
      await producer.send(numbered(0));
      keeper.sync = "hangs";
      const arrived = sendAll(producer, 1, 100);
      await cluster.sleep(100);
      const cut = cluster.memory.partition([source.peer], [keeper.node.peer]);
      const lost = sendAll(producer, 100, 200);
      keeper.sync = "done";
      await cluster.until(() => producer.consumers.length === 0, 20_000);
      cut[Symbol.dispose]();
      await producer.flush();
      await cluster.sleep(1);
      expect(kinds([...arrived, ...lost])).toEqual(["confirmed"]);
      expect(keeper.history.status.value).toMatchObject({ items: 200, durableItems: 200 });
    }));

  it("is refused and not sent without a keeper: histories in memory and untrusted ones do not count", () =>
    inCluster(async (cluster) => {
      const source = await cluster.node();
      const inMemory = await source.history.retain(Bytes);
      const { node } = await keeperOn(cluster);
      const confirm = { peers: ({ peer }: { peer: string }) => peer !== node.peer };
      const producer = source.streams.produce(Bytes, { confirm });
      const item = numbered(0);
      await expect(cluster.world.within(11_500, producer.send(item))).rejects.toMatchObject({
        code: "UNAVAILABLE",
        data: { item, keepers: 0, needed: 1 },
      });
      expect([producer.position.sequence, inMemory.status.value.items]).toEqual([0, 0]);
    }));

  it("has an unknown outcome at once if the keeper's disk fails, and later ones are not sent", () =>
    inCluster(async (cluster) => {
      const source = await cluster.node();
      const keeper = await keeperOn(cluster);
      const producer = source.streams.produce(Bytes, { confirm: true });
      await producer.send(numbered(0));
      keeper.sync = "failed";
      await expect(cluster.world.within(100, producer.send(numbered(1)))).rejects.toMatchObject({
        code: "UNKNOWN_OUTCOME",
        message: expect.stringContaining(`the storage of the keeper ${keeper.node.peer} failed`),
      });
      await expect(producer.send(numbered(2))).rejects.toMatchObject({ code: "UNAVAILABLE" });
    }));

  it("has an unknown outcome after 30 seconds without an answer, and the next one is confirmed", () =>
    inCluster(async (cluster) => {
      const keeper = await keeperOn(cluster);
      const producer = keeper.node.streams.produce(Bytes, { confirm: true });
      await producer.send(numbered(0));
      keeper.sync = "hangs";
      const first = sendAll(producer, 1, 2);
      await cluster.sleep(29_000);
      const second = sendAll(producer, 2, 3);
      expect(first).toEqual(["pending"]);
      await cluster.sleep(2_000);
      keeper.sync = "done";
      await cluster.sleep(100);
      expect([first, second]).toEqual([["UNKNOWN_OUTCOME"], ["confirmed"]]);
    }));

  it("rejects with the reason of its signal only if the item was not sent", () =>
    inCluster(async (cluster) => {
      const source = await cluster.node();
      const producer = source.streams.produce(Bytes, { confirm: true });
      const [early, late] = [new AbortController(), new AbortController()];
      const unsent = producer.send(numbered(0), { signal: early.signal });
      const sent = producer.send(numbered(0), { signal: late.signal });
      early.abort("too early");
      await expect(unsent).rejects.toBe("too early");
      const keeper = await keeperOn(cluster);
      keeper.sync = "hangs";
      await cluster.until(() => producer.position.sequence === 1);
      late.abort("too late");
      await expect(sent).rejects.toMatchObject({ code: "UNKNOWN_OUTCOME", cause: "too late" });
      keeper.sync = "done";
    }));

  it("is bounded in bytes, and says at the close which items were sent", () =>
    inCluster(async (cluster) => {
      const source = await cluster.node();
      const keeper = await keeperOn(cluster);
      const producer = source.streams.produce(Bytes, { confirm: true });
      await producer.send(numbered(0));
      keeper.sync = "hangs";
      const first = sendAll(producer, 1, 11, 2 ** 20);
      await cluster.sleep(3_000);
      const outcomes = sendAll(producer, 11, 75, 2 ** 20);
      await producer.close();
      await cluster.sleep(1);
      expect(first).toEqual([...Array(8).fill("UNKNOWN_OUTCOME"), "CLOSED", "CLOSED"]);
      expect(outcomes).toEqual([...Array(62).fill("CLOSED"), "OVERLOADED", "OVERLOADED"]);
      keeper.sync = "done";
    }));

  it.each(["producer", "node"])("is confirmed if the %s is closed just after it", (closed) =>
    inCluster(async (cluster) => {
      const { node } = await keeperOn(cluster);
      const producer = node.streams.produce(Bytes, { confirm: true });
      await producer.send(numbered(0));
      const outcomes = sendAll(producer, 1, 50);
      await (closed === "node" ? node : producer).close();
      await cluster.sleep(1);
      expect(kinds(outcomes)).toEqual(["confirmed"]);
    }),
  );

  it("is refused if the item is larger than the keeper's history, which keeps its other items", () =>
    inCluster(async (cluster) => {
      const node = await cluster.node();
      const storage = on(new MemoryDisk());
      const history = await node.history.retain(Bytes, { storage, bytes: 100_000 });
      const producer = node.streams.produce(Bytes, { confirm: true });
      const refusal = { code: "TOO_LARGE" };
      // The first of them waits for the keeper, and the second does not.
      await expect(producer.send(new Uint8Array(99_997))).rejects.toMatchObject(refusal);
      await producer.send(numbered(0));
      await expect(producer.send(new Uint8Array(99_997))).rejects.toMatchObject(refusal);
      await producer.send(numbered(1));
      await cluster.sleep(1);
      expect([producer.position.sequence, history.status.value.durableItems]).toEqual([2, 2]);
      await producer.send(new Uint8Array(99_996));
      await cluster.sleep(1);
      expect(history.status.value).toMatchObject({ durableItems: 1, bytes: 100_000 });
    }));

  it("is confirmed only by a keeper that has room for it, and the other keeps its items", () =>
    inCluster(async (cluster) => {
      const node = await cluster.node();
      const storage = on(new MemoryDisk());
      const small = await node.history.retain(Bytes, { storage, bytes: 100_000 });
      const large = await keeperOn(cluster);
      const producer = node.streams.produce(Bytes, { confirm: true });
      await producer.when.subscribed({ atLeast: 2 });
      await producer.send(numbered(0));
      large.sync = "hangs";
      const outcomes = sendAll(producer, 1, 2, 200_000);
      await cluster.sleep(5_000);
      expect([outcomes, small.status.value.durableItems]).toEqual([["pending"], 1]);
      large.sync = "done";
      await producer.send(numbered(2));
      await cluster.sleep(1_000);
      expect([outcomes, small.status.value.durableItems]).toEqual([["confirmed"], 2]);
    }));

  it.each([
    [10_000, "items 0 to 10", 0],
    [40_000, "items 10 to 10", 10],
  ])("is waited for by a replay while the only keeper is away for %i ms", (awayMs, last, gaps) =>
    inCluster(async (cluster) => {
      const source = await cluster.node();
      const storage = on(new MemoryDisk());
      const keeper = await cluster.node();
      const history = await keeper.history.retain(Bytes, { storage });
      const producer = source.streams.produce(Bytes, { confirm: true });
      for (let n = 0; n < 10; n++) await producer.send(numbered(n));
      await history.close();
      const reader = (await cluster.node()).history.consume(Bytes);
      const account = new Account(reader);
      await cluster.sleep(awayMs);
      await keeper.history.retain(Bytes, { storage });
      await producer.send(numbered(10));
      await cluster.until(() => account.next(source.peer) === 11);
      expect([account.story.at(-1), reader.stats.gaps, account.faults]).toEqual([last, gaps, []]);
    }),
  );

  it("refuses trySend and invalid options", () =>
    inCluster(async (cluster) => {
      const { streams } = await cluster.node();
      expect(() => streams.produce(Bytes, { confirm: { keepers: 0 } })).toThrow(RangeError);
      expect(() => streams.produce(Bytes, { confirm: 2 as never })).toThrow(TypeError);
      expect(() => streams.produce(Bytes, { confirm: true }).trySend(numbered(0))).toThrow(
        TypeError,
      );
    }));
});
