import { createHash } from "node:crypto";
import { MemoryDisk } from "@mosaik/primitives/storage/memory";
import { defineStream, type Producer } from "@mosaik/streams";
import { describe, expect, it } from "vitest";
import { z } from "zod";
import { type BlockStorage, defineView, type View, type ViewChange } from "../../history/index.ts";
import { openSegmentLog } from "../../history/retention/segment-log.ts";
import { type Cluster, inCluster } from "../../history/test/replay/cluster.ts";

const Sale = defineStream("sale", { schema: z.object({ city: z.string(), amount: z.number() }) });
type Sale = { readonly city: string; readonly amount: number };

const Turnover = defineView("turnover", {
  from: Sale,
  key: ({ city }) => city,
  initial: () => ({ total: 0, sales: 0 }),
  reduce: ({ total, sales }, { amount }) => ({ total: total + amount, sales: sales + 1 }),
});

const cities = ["Aachen", "Bonn", "Celle"];

async function sell(producer: Producer<Sale>, count: number): Promise<void> {
  const { sequence } = producer.position;
  for (let n = sequence; n < sequence + count; n++) {
    await producer.send({ city: cities[n % 3] ?? "", amount: n });
  }
}

/** Two producers. The node of the first one retains the stream. */
async function producersOf(cluster: Cluster) {
  const [a, b] = [await cluster.node(), await cluster.node()];
  await a.history.retain(Sale);
  const producers = [a, b].map((node) => node.streams.produce(Sale));
  await cluster.until(() => producers.every(({ online }) => online));
  const version = () =>
    new Map([a, b].map((node, index) => [node.peer, producers[index]?.position ?? never]));
  return { a, b, producers, version };
}

const sha256 = (bytes: Uint8Array): Uint8Array => createHash("sha256").update(bytes).digest();

const never = { incarnation: "", sequence: 0 };

function plain<Value>(view: View<Value>): Record<string, Value> {
  return Object.fromEntries(view.entries());
}

describe("a view", () => {
  it("is equal on all nodes at the same version, whenever they started to fold", () =>
    inCluster(async (cluster) => {
      const { a, b, producers, version } = await producersOf(cluster);
      const early = b.views.fold(Turnover);
      for (const producer of producers) await sell(producer, 50);
      await cluster.sleep(1_000);
      const late = (await cluster.node()).views.fold(Turnover);
      for (const producer of producers) await sell(producer, 50);
      const own = a.views.fold(Turnover);
      await Promise.all([early, late, own].map((view) => view.when.reaches(version())));
      const total = (99 * 100) / 2;
      const sum = Object.values(plain(early)).reduce((all, each) => all + each.total, 0);
      expect(sum).toBe(total * 2);
      expect(new Set([early, late, own].map((view) => view.hash())).size).toBe(1);
      expect(plain(late)).toEqual(plain(early));
      expect(early.missed).toBe(0);
    }));

  it("is folded again if its definition changed", () =>
    inCluster(async (cluster) => {
      const { a, producers, version } = await producersOf(cluster);
      const [producer] = producers;
      if (producer === undefined) return;
      await sell(producer, 30);
      const old = a.views.fold(Turnover);
      await old.when.reaches(version());
      const Counted = defineView("turnover", {
        version: 2,
        from: Sale,
        key: ({ city }) => city,
        initial: () => 0,
        reduce: (count) => count + 1,
      });
      const node = await cluster.node();
      const counted = node.views.fold(Counted);
      await counted.when.reaches(version());
      expect(plain(counted)).toEqual({ Aachen: 10, Bonn: 10, Celle: 10 });
    }));

  it("tells a watcher which entries have changed", () =>
    inCluster(async (cluster) => {
      const { b, producers, version } = await producersOf(cluster);
      const [producer] = producers;
      if (producer === undefined) return;
      const view = b.views.fold(Turnover);
      await sell(producer, 90);
      await view.when.reaches(version());
      const watched: ViewChange<unknown>[] = [];
      void (async () => {
        for await (const change of view.watch()) watched.push(change);
      })();
      await sell(producer, 1);
      await cluster.until(() => watched.length > 0);
      const changed = new Map([["Aachen", view.get("Aachen")]]);
      expect(watched).toEqual([{ version: view.version, changed, isResync: false }]);
    }));

  it("without keys has a single value", () =>
    inCluster(async (cluster) => {
      const { a, producers, version } = await producersOf(cluster);
      const Total = defineView("total", {
        from: Sale,
        initial: () => 0,
        reduce: (total, { amount }) => (amount === 3 ? undefined : total + amount),
      });
      const [producer] = producers;
      if (producer === undefined) return;
      const view = a.views.fold(Total);
      await sell(producer, 3);
      await view.when.reaches(version());
      expect(view.get()).toBe(3);
      await sell(producer, 1);
      await view.when.reaches(version());
      expect(view.get()).toBeUndefined();
      expect(view.size).toBe(0);
    }));

  it("counts items that are no longer retained", () =>
    inCluster(async (cluster) => {
      const source = await cluster.node();
      await source.history.retain(Sale, { items: 100 });
      const producer = source.streams.produce(Sale, { onlineWhen: { atLeast: 0 } });
      await cluster.until(() => producer.consumers.length === 1);
      await sell(producer, 1_000);
      const view = (await cluster.node()).views.fold(Turnover);
      await view.when.reaches(new Map([[source.peer, producer.position]]));
      expect(view.missed).toBeGreaterThanOrEqual(900);
      const folded = Object.values(plain(view)).reduce((all, { sales }) => all + sales, 0);
      expect(folded + view.missed).toBe(1_000);
    }));

  it("ignores an item for which reduce() throws", () =>
    inCluster(async (cluster) => {
      const { a, producers, version } = await producersOf(cluster);
      const Picky = defineView("picky", {
        from: Sale,
        initial: () => 0,
        reduce: (count, { amount }) => {
          if (amount === 1) throw new Error("not this one");
          return count + 1;
        },
      });
      const view = a.views.fold(Picky);
      const [producer] = producers;
      if (producer === undefined) return;
      await sell(producer, 3);
      await view.when.reaches(version());
      expect(view.get()).toBe(2);
    }));

  it("is folded only once on a node", () =>
    inCluster(async (cluster) => {
      const node = await cluster.node();
      const view = node.views.fold(Turnover);
      expect(() => node.views.fold(Turnover)).toThrow(
        expect.objectContaining({ code: "ALREADY_EXISTS" }),
      );
      await view.close();
      await view.close();
      node.views.fold(Turnover);
    }));
});

describe("a view in which items are missing", () => {
  it("is folded again when a node appears that retains them", () =>
    inCluster(async (cluster) => {
      const disk = new MemoryDisk();
      const storage: BlockStorage = {
        durable: true,
        open: async (stream) => openSegmentLog(disk.open(stream), stream, sha256),
      };
      const source = await cluster.node();
      const storeNode = await cluster.node();
      const store = await storeNode.history.retain(Sale, { storage });
      const producer = source.streams.produce(Sale, { onlineWhen: { atLeast: 0 } });
      await cluster.until(() => producer.consumers.length === 1);
      await sell(producer, 50);
      await store.when.reaches(new Map([[source.peer, producer.position]]));
      await store.close();
      await cluster.sleep(500);
      const late = (await cluster.node()).views.fold(Turnover);
      await cluster.until(() => late.partial, 35_000); // it waits 30 seconds for the keeper
      expect([late.missed, late.when.complete().met]).toEqual([50, false]);
      await storeNode.history.retain(Sale, { storage });
      await cluster.until(() => late.when.complete().met, 60_000);
      await sell(producer, 10);
      await late.when.reaches(new Map([[source.peer, producer.position]]));
      const sum = Object.values(plain(late)).reduce((all, { total }) => all + total, 0);
      expect([sum, late.missed]).toEqual([(59 * 60) / 2, 0]);
    }));

  it("is folded again when earlier items become known only after later ones", () =>
    inCluster(async (cluster) => {
      const [source, storeNode] = [await cluster.node(), await cluster.node()];
      const store = await storeNode.history.retain(Sale);
      for (const _run of [1, 2]) {
        const producer = source.streams.produce(Sale);
        await cluster.until(() => producer.online);
        await sell(producer, 10);
        await store.when.reaches(new Map([[source.peer, producer.position]]));
        await producer.close();
        await cluster.sleep(100);
      }
      const producer = source.streams.produce(Sale);
      await cluster.until(() => producer.online);
      await sell(producer, 10);
      const node = await cluster.node();
      const stall = cluster.memory.stall(node.peer, storeNode.peer);
      const late = node.views.fold(Turnover);
      await late.when.reaches(new Map([[source.peer, producer.position]]));
      stall[Symbol.dispose]();
      const sales = () => Object.values(plain(late)).reduce((all, { sales }) => all + sales, 0);
      await cluster.until(() => sales() === 30, 60_000);
      expect(late.missed).toBe(0);
    }));
});
