import { memoryStorage } from "@mosaik/groups/memory";
import { expect, it } from "vitest";
import { z } from "zod";
import { type CollectionChange, defineCollections, defineList, defineMap } from "../src/index.ts";
import { inCluster } from "./cluster.ts";

const durability = "memory";
const Counts = defineMap("counts", {
  durability,
  schema: z.number(),
  updates: { add: (count = 0, by: number) => count + by },
});

it("a write returns the previous value, and all members read the new one", () =>
  inCluster(async (cluster) => {
    const writer = await cluster.writer(Counts);
    const reader = await cluster.reader(Counts);
    await cluster.online(writer, reader);
    const first = await writer.set("a", 1);
    expect(first).toMatchObject({ applied: true, previous: undefined });
    const second = await writer.set("a", 2);
    expect(second).toMatchObject({ applied: true, previous: 1 });
    expect(second.version).toBeGreaterThan(first.version);
    expect(writer.get("a")).toBe(2);
    await cluster.reach(second.version, reader);
    expect([...reader]).toEqual([["a", 2]]);
    expect(reader.hash).toBe(writer.hash);
    expect("set" in reader).toBe(false);
    expect(reader.status.value).toMatchObject({ role: "reader", size: 1, version: second.version });
  }));

it("simultaneous updates by several writers are all applied", () =>
  inCluster(async (cluster) => {
    const writers = [await cluster.writer(Counts), await cluster.writer(Counts)];
    await cluster.online(...writers);
    const outcomes = await Promise.all(
      Array.from({ length: 20 }, (_, at) => writers[at % 2]?.update("n", "add", at)),
    );
    const version = Math.max(...outcomes.map((outcome) => outcome?.version ?? 0));
    await cluster.reach(version, ...writers);
    expect(writers.map((writer) => writer.get("n"))).toEqual([190, 190]);
  }));

const Shop = defineCollections("shop", {
  durability,
  collections: { counts: Counts, orders: defineList("orders", { durability, schema: z.string() }) },
});

it("a batch over two collections is atomic", () =>
  inCluster(async (cluster) => {
    const shop = await cluster.writer(Shop);
    const { counts, orders } = shop.collections;
    await cluster.online(counts);
    const [put, pushed] = await shop.batch((to) => [
      to.counts.set("nails", 10),
      to.orders.push("nails"),
    ]);
    expect(put.version).toBe(pushed.version);
    const refused = shop.batch((to) => [to.counts.set("nails", 0), to.orders.set(7, "screws")]);
    await expect(refused).rejects.toMatchObject({
      code: "REJECTED",
      data: { reason: "the index must be from 0 to 0, got 7", value: [0, "screws"] },
    });
    expect([counts.get("nails"), [...orders]]).toEqual([10, ["nails"]]);
  }));

it("a watch reports each change after a version once and in order", () =>
  inCluster(async (cluster) => {
    const writer = await cluster.writer(Counts);
    await cluster.online(writer);
    const told: CollectionChange<unknown, unknown>[] = [];
    const ending = new AbortController();
    const following = (async () => {
      for await (const change of writer.watch({ signal: ending.signal })) told.push(change);
    })();
    const { version } = await writer.set("a", 1);
    await writer.setMany([
      ["b", 2],
      ["c", 3],
    ]);
    await writer.remove("nothing");
    await writer.clear();
    const again: CollectionChange<unknown, unknown>[] = [];
    for await (const change of writer.watch({ after: version })) {
      again.push(change);
      if (again.length === 2) break;
    }
    ending.abort();
    await following;
    expect(told.map((change) => change.kind === "changed" && change.changes)).toEqual([
      [{ kind: "set", key: "a", value: 1, previous: undefined }],
      [
        { kind: "set", key: "b", value: 2, previous: undefined },
        { kind: "set", key: "c", value: 3, previous: undefined },
      ],
      [{ kind: "cleared" }],
    ]);
    expect(again).toEqual(told.slice(1));
  }));

it("errors contain an invalid value, and the storage must match the durability", () =>
  inCluster(async (cluster) => {
    const writer = await cluster.writer(Counts);
    await cluster.online(writer);
    await expect(writer.set("a", "one" as never)).rejects.toMatchObject({
      code: "INVALID_VALUE",
      data: { value: "one" },
    });
    const node = await cluster.node();
    const Durable = defineMap("counts", {
      durability: "fsync",
      schema: z.number(),
    });
    await expect(cluster.writer(Durable, { storage: memoryStorage() }, node)).rejects.toThrow(
      TypeError,
    );
  }));

it("a strong read contains all acknowledged writes", () =>
  inCluster(async (cluster) => {
    const writer = await cluster.writer(Counts);
    const reader = await cluster.reader(Counts);
    await cluster.online(writer, reader);
    for (let n = 1; n <= 5; n++) {
      await writer.set("n", n);
      const { view, staleMs } = await reader.read({ consistency: "strong" });
      expect([view.get("n"), staleMs]).toEqual([n, 0]);
    }
  }));

it("later changes do not affect a view", () =>
  inCluster(async (cluster) => {
    const writer = await cluster.writer(Counts);
    await cluster.online(writer);
    await writer.setMany([
      ["a", 1],
      ["b", 2],
    ]);
    const view = writer.view();
    const entries = writer.entries();
    await writer.clear();
    expect([[...view], [...entries], [...writer]]).toEqual([
      [
        ["a", 1],
        ["b", 2],
      ],
      [
        ["a", 1],
        ["b", 2],
      ],
      [],
    ]);
  }));

it("a bulk change with an item that is too large writes nothing", () =>
  inCluster(async (cluster) => {
    const Texts = defineMap("texts", { durability, key: z.number(), schema: z.string() });
    const writer = await cluster.writer(Texts);
    await cluster.online(writer);
    const entries = Array.from({ length: 1_000 }, (_, at): [number, string] => [
      at,
      at === 900 ? "z".repeat(600_000) : "x",
    ]);
    await expect(writer.setMany(entries)).rejects.toMatchObject({
      code: "TOO_LARGE",
      data: { value: [entries[900]] },
    });
    expect(writer.size).toBe(0);
    expect((await writer.setMany(entries.slice(0, 900))).count).toBe(900);
  }));

it("changes the settings of its group for all members", () =>
  inCluster(async (cluster) => {
    const [one, two] = [await cluster.writer(Counts), await cluster.writer(Counts)];
    await cluster.online(one, two);
    await one.configure({ votersMax: 5 });
    await expect(two.configure({ votersMax: 1 })).rejects.toThrow(
      "minVoters and votersMax must be from 1 to 7, minVoters the lower one: they are 2 and 1",
    );
    await one.close();
    await expect(one.configure({ votersMax: 3 })).rejects.toMatchObject({ code: "CLOSED" });
  }));
