import { discovery } from "@mosaik/discovery";
import { groups, lanTimings } from "@mosaik/groups";
import { memoryStorage } from "@mosaik/groups/memory";
import { diagnostics } from "@mosaik/transport";
import { type DiagnosticsClient, MetricsSection } from "@mosaik/transport/advanced";
import { expect, test } from "vitest";
import { z } from "zod";
import { SimulatedNetwork } from "../../discovery/test/simulated-network.ts";
import {
  CollectionItemsSection,
  CollectionsSection,
  collections,
  defineCell,
  defineCollections,
  defineList,
  defineMap,
  definePriorityQueue,
  defineSet,
  EditCollectionAction,
} from "../src/index.ts";
import { testKey } from "./cluster.ts";

const writeKey = "7b12b2ba9ffcccbfc9f2bba5c13d922e";
const durability = "memory";
const Shop = defineCollections("shop", {
  durability,
  collections: {
    jobs: definePriorityQueue("jobs", { durability, schema: z.string() }),
    motd: defineCell("motd", { durability, schema: z.string() }),
    stock: defineMap("stock", {
      durability,
      schema: z.object({ left: z.number(), until: z.date().optional() }),
    }),
    steps: defineList("steps", { durability, schema: z.string() }),
    tags: defineSet("tags", { durability, schema: z.bigint() }),
  },
});

async function start(network: SimulatedNetwork) {
  return network.start({
    discovery: discovery(),
    groups: groups(),
    collections: collections(),
    diagnostics: diagnostics({ writeKey }),
  });
}

const opening = () => ({ key: testKey(), storage: memoryStorage(), timings: lanTimings });

function inNetwork(
  run: (network: SimulatedNetwork, open: () => ReturnType<typeof start>) => Promise<void>,
) {
  const network = new SimulatedNetwork({ latencyMs: [1, 3] });
  return network.run(() => run(network, () => start(network)));
}

/** The ids of the collections of a node, by their names. */
async function idsOf(inspection: DiagnosticsClient): Promise<(name: string) => string> {
  const told = await inspection.read(CollectionsSection);
  const ids = new Map(Object.entries(told).map(([id, { name }]) => [name, id]));
  return (name) => ids.get(name) ?? "";
}

test("metrics show the size and version of open collections", () =>
  inNetwork(async (network, open) => {
    const [node, other] = [await open(), await open()];
    const { stock, steps } = (
      await node.collections.writer(Shop, { ...opening(), preference: "normal" })
    ).collections;
    await network.within(20_000, stock.when.online());
    const reader = (await other.collections.reader(Shop, opening())).collections.steps;
    await stock.setMany([1, 2, 3].map((left) => [`nail ${left}`, { left }]));
    await stock.remove("nail 2");
    await steps.push("a");
    await network.within(20_000, reader.when.reaches(steps.version));
    for (const { peer } of [node, other]) {
      const inspection = await node.diagnostics.inspect(peer);
      const { mosaik_collection_items: items, mosaik_collection_version: version } =
        await inspection.read(MetricsSection);
      const group = Object.values(await inspection.read(CollectionsSection))[0]?.group.slice(0, 8);
      expect(items?.numbers).toMatchObject({ [`stock ${group}`]: 2, [`steps ${group}`]: 1 });
      expect(version?.numbers).toMatchObject({ [`stock ${group}`]: stock.version });
    }
  }));

test("diagnostics list, browse and edit the collections of another node", () =>
  inNetwork(async (network, open) => {
    const [node, other] = [await open(), await open()];
    const shop = await node.collections.writer(Shop, { ...opening(), preference: "normal" });
    const { stock, steps } = shop.collections;
    await network.within(20_000, stock.when.online());
    await stock.setMany(
      Array.from({ length: 300 }, (_, n) => [`nail ${String(n).padStart(3, "0")}`, { left: n }]),
    );
    await stock.set("bolt", { left: 1, until: new Date(5) });
    await steps.pushMany(["a", "b"]);
    const reader = await other.collections.reader(Shop, opening());
    await network.within(20_000, reader.collections.steps.when.reaches(steps.version));

    const grant = { grant: "write", key: writeKey } as const;
    const inspection = await other.diagnostics.inspect(node.peer, grant);
    const ids = await idsOf(inspection);
    const all = await inspection.read(CollectionsSection);
    expect(Object.values(all).map(({ name, kind }) => [name, kind])).toEqual([
      ["jobs", "priority-queue"],
      ["motd", "cell"],
      ["steps", "list"],
      ["stock", "map"],
      ["tags", "set"],
    ]);
    expect(all[ids("stock")]).toMatchObject({
      role: "leader",
      online: true,
      durability,
      members: 1, // readers are not members
      size: 301,
      version: stock.version,
      hash: stock.hash,
      lag: 0,
    });

    const collection = ids("stock");
    const page = (query: object) =>
      inspection.read(CollectionItemsSection, { query: { collection, ...query } });
    const first = await page({ prefix: "nail", limit: 200 });
    const by = node.peer.slice(0, 16);
    expect(first.items[0]).toEqual({ key: '"nail 000"', value: '{"left":0}', by });
    expect(first.next).toBe('"nail 199"');
    const second = await page({ prefix: "nail", limit: 200, after: first.next });
    expect([second.items.length, second.next, second.size]).toEqual([100, undefined, 301]);
    expect((await page({ key: "bolt" })).items).toEqual([
      {
        by,
        key: '"bolt"',
        value:
          '{"json":{"left":1,"until":"1970-01-01T00:00:00.005Z"},"meta":{"values":{"until":["Date"]},"v":1}}',
      },
    ]);
    expect((await page({ key: "screw" })).items).toEqual([]);
    await expect(page({ limit: 257 })).rejects.toMatchObject({ code: "INVALID_VALUE" });

    const edit = (name: string, input: object) =>
      inspection.act(EditCollectionAction, { collection: ids(name), kind: "put", ...input });
    expect(await edit("stock", { key: "bolt", value: '{"left":9}' })).toMatchObject({
      applied: true,
      previous: expect.stringContaining('"left":1'),
    });
    expect(await edit("stock", { kind: "remove", key: "nail 000" })).toMatchObject({
      previous: '{"left":0}',
    });
    await edit("steps", { key: "0", value: '"A"' });
    await edit("steps", { value: '"c"' });
    await edit("tags", { key: "7n" });
    await edit("motd", { value: '"hello"' });
    await edit("jobs", { key: "j", value: '"do it"', priority: 3 });
    expect(stock.get("bolt")).toEqual({ left: 9 });
    expect(stock.has("nail 000")).toBe(false);
    const gone = await page({ collection: ids("stock"), key: '"nail 000"' });
    expect(gone).toMatchObject({ items: [], removedBy: expect.stringMatching(/^[0-9a-f]{16}$/) });
    expect([...steps]).toEqual(["A", "b", "c"]);
    expect([...shop.collections.tags]).toEqual([7n]);
    expect(shop.collections.motd.value).toBe("hello");
    const shown = async (name: string) =>
      (await page({ collection: ids(name) })).items.map(({ by: _, ...item }) =>
        Object.values(item),
      );
    expect(await shown("jobs")).toEqual([['"j"', '"do it"', 3]]);
    expect(await shown("steps")).toEqual([
      ["0", '"A"'],
      ["1", '"b"'],
      ["2", '"c"'],
    ]);
    expect(await shown("tags")).toEqual([["7n"]]);
    expect(await shown("motd")).toEqual([['"hello"']]);

    for (const [name, wrong] of [
      ["stock", { key: "bolt", value: '{"left":"many"}' }],
      ["stock", { key: "bolt", value: "{" }],
      ["stock", { key: "bolt" }],
      ["steps", { key: "9", value: '"z"' }],
      ["tags", { key: "7n", value: "1" }],
      ["jobs", { key: "k", value: '"no priority"' }],
      ["none", { key: "k" }],
    ] as const) {
      await expect(edit(name, wrong)).rejects.toMatchObject({ code: "HANDLER_FAILED" });
    }
    const own = await other.diagnostics.inspect(other.peer, grant);
    expect((await own.read(CollectionsSection))[collection]).toMatchObject({
      role: "reader",
      size: 300,
    });
    await expect(
      own.act(EditCollectionAction, { collection, kind: "remove", key: "bolt" }),
    ).rejects.toMatchObject({ code: "HANDLER_FAILED" });
    await expect(
      (await other.diagnostics.inspect(node.peer)).act(EditCollectionAction, {
        collection,
        kind: "remove",
      }),
    ).rejects.toMatchObject({ code: "NOT_ALLOWED", detail: "diagnostics-key" });
  }));

test("subscribers of items are notified when they change", () =>
  inNetwork(async (network, open) => {
    const node = await open();
    const { collections: parts } = await node.collections.writer(Shop, {
      ...opening(),
      preference: "normal",
    });
    await network.within(20_000, parts.stock.when.online());
    const inspection = await node.diagnostics.inspect(node.peer);
    const collection = (await idsOf(inspection))("stock");
    const counts: number[] = [];
    for await (const { size } of inspection.follow(CollectionItemsSection, {
      query: { collection },
    })) {
      counts.push(size);
      if (size === 2) break;
      await parts.stock.set(`key ${size}`, { left: 1 });
    }
    expect(counts).toEqual([0, 1, 2]);
  }));
