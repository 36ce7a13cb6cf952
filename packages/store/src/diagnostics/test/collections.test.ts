import { discovery } from "@mosaik/discovery";
import { groups } from "@mosaik/groups";
import { rawCodec } from "@mosaik/primitives";
import { diagnostics } from "@mosaik/transport";
import { MetricsSection } from "@mosaik/transport/advanced";
import { expect, test } from "vitest";
import { z } from "zod";
import { type Cluster, inCluster } from "../../../test/cluster.ts";
import { dataNode } from "../../data-node/service.ts";
import { putEntry } from "../../engine/entry-operations.ts";
import { call } from "../../engine/operation.ts";
import {
  defineCell,
  defineList,
  defineMap,
  defineOnce,
  definePriorityQueue,
  defineSet,
} from "../../index.ts";
import { keyspaceClient } from "../../services.ts";
import { ClientSection } from "../client-section.ts";
import {
  CollectionsSection,
  DataNodeSection,
  DropCollectionAction,
  EditEntriesAction,
  EntriesSection,
  type EntryEdit,
  LocksSection,
} from "../sections.ts";

const Prices = defineMap("prices", { schema: z.number() });

const startClient = (cluster: Cluster) =>
  cluster.start(
    { discovery: discovery(), diagnostics: diagnostics(), ...keyspaceClient() },
    { seededWith: "all" },
  );

/** Starts a data node and a client, and connects the client to the data node's diagnostics. */
async function start(cluster: Cluster) {
  const server = await cluster.start({
    discovery: discovery(),
    diagnostics: diagnostics(),
    groups: groups(),
    dataNode: dataNode({ founders: "this-node" }),
  });
  const client = await startClient(cluster);
  await client.data.list();
  const tool = await server.diagnostics.inspect(server.peer);
  const edit = async (collection: string, change: "set" | "delete", ...entries: EntryEdit[]) =>
    (await tool.act(EditEntriesAction, { collection, change, entries })).changed;
  const entries = async (collection: string, query: object = {}) =>
    (await tool.read(EntriesSection, { query: { collection, ...query } })).entries;
  return { client, tool, edit, entries };
}

test("a data node reports its role, its collections and its load, also as metrics", () =>
  inCluster(async (cluster) => {
    const { client, tool } = await start(cluster);
    const prices = await client.open(Prices);
    await prices.set("nail", 3);
    await prices.replica();
    await cluster.sleep(5_000);
    const report = await tool.read(DataNodeSection);
    expect(report).toMatchObject({
      role: "leader",
      durable: false,
      collections: 1,
      entries: 1,
      clients: 1,
      watches: 1,
    });
    expect(report.problem).toBeUndefined();
    expect((await tool.read(CollectionsSection)).collections).toEqual([
      { name: "prices", kind: "map", codec: Prices.codec, size: 1, bytes: report.bytes },
    ]);
    const metrics = await tool.read(MetricsSection);
    expect(metrics["mosaik_keyspace_bytes"]?.numbers).toEqual({ "": report.bytes });
    expect(metrics["mosaik_keyspace_watches"]?.numbers).toEqual({ "": 1 });
  }));

test("a data node reports the last and the next run of a schedule as metrics", () =>
  inCluster(async (cluster) => {
    const { client, tool } = await start(cluster);
    const first = await new Promise<number>((resolve) => {
      void client.schedule("poll", { everyMs: 8_000 }, ({ at }) => resolve(at.getTime() / 1_000));
    });
    await cluster.sleep(6_000);
    expect(await tool.read(MetricsSection)).toMatchObject({
      mosaik_schedule_last_run_timestamp_seconds: { numbers: { poll: first } },
      mosaik_schedule_next_run_timestamp_seconds: { numbers: { poll: first + 8 } },
    });
  }));

test("a client says that it waits for a data node until one serves it", () =>
  inCluster(async (cluster) => {
    const client = await startClient(cluster);
    const own = await client.diagnostics.inspect(client.peer);
    expect(await own.read(ClientSection)).toEqual({
      state: "unused",
      reads: 0,
      writes: 0,
      flows: [],
    });
    await expect(client.open(Prices)).rejects.toMatchObject({ code: "UNAVAILABLE" });
    expect(await own.read(ClientSection)).toMatchObject({ state: "waiting" });
    await cluster.dataNodes(1);
    await client.open(Prices);
    await cluster.sleep(1_000);
    expect(await own.read(ClientSection)).toMatchObject({ state: "served" });
  }));

test("entries are listed in pages, by prefix and by key", () =>
  inCluster(async (cluster) => {
    const { client, tool, entries } = await start(cluster);
    const prices = await client.open(Prices);
    await prices.setMany(["nail", "nut", "nuts", "screw"].map((name, at) => [name, at]));
    const query = { collection: "prices", prefix: "n", limit: 2 };
    const first = await tool.read(EntriesSection, { query });
    expect(first.entries).toMatchObject([{ key: '"nail"', value: "0" }, { key: '"nut"' }]);
    const second = await tool.read(EntriesSection, { query: { ...query, start: first.next } });
    expect(second).toEqual({
      entries: [{ key: '"nuts"', value: "2", version: expect.any(Number) }],
    });
    expect(await entries("prices", { key: "nut" })).toMatchObject([{ value: "1" }]);
    expect(await entries("mosaik/leases")).toEqual([]);
  }));

test("a long value is shortened unless it is asked for as a whole, and a custom codec is opaque", () =>
  inCluster(async (cluster) => {
    const { client, entries, edit } = await start(cluster);
    const long = "😀".repeat(100_000);
    await (await client.open(defineCell("note", { schema: z.string() }))).set(long);
    expect(await entries("note")).toMatchObject([{ shown: "cut" }]);
    expect(await entries("note", { whole: true })).toEqual([
      { value: `"${long}"`, version: expect.any(Number) },
    ]);

    const Blob = defineCell("blob", {
      schema: z.instanceof(Uint8Array),
      codec: { ...rawCodec, id: "own" },
    });
    await (await client.open(Blob)).set(new Uint8Array(1));
    expect(await entries("blob")).toEqual([{ shown: "opaque", version: expect.any(Number) }]);
    await expect(edit("blob", "set", { value: "1" })).rejects.toThrow('uses the codec "own"');
  }));

test("programs read what a tool has written to a map, a set and a once", () =>
  inCluster(async (cluster) => {
    const { client, edit, entries } = await start(cluster);
    const prices = await client.open(Prices);
    await edit(
      "prices",
      "set",
      { key: "nail", value: "3", ttlMs: 5_000 },
      { key: "nut", value: "4" },
    );
    expect(await prices.increment("nail")).toBe(4);
    expect(await edit("prices", "delete", { key: "nut" }, { key: "none" })).toBe(1);
    expect(await entries("prices")).toMatchObject([
      { key: '"nail"', expiresAt: expect.any(Number) },
    ]);
    await cluster.sleep(6_000);
    expect(await entries("prices")).toEqual([]);

    const ids = await client.open(defineSet("ids", { schema: z.bigint() }));
    await edit("ids", "set", { key: "7n" });
    expect(await ids.has(7n)).toBe(true);
    expect(await entries("ids")).toEqual([{ key: "7n", version: expect.any(Number) }]);

    const owner = await client.open(defineOnce("owner", { schema: z.string() }));
    expect(await edit("owner", "set", { value: '"ann"' })).toBe(1);
    expect(await edit("owner", "set", { value: '"bob"' })).toBe(0);
    expect(await owner.get()).toBe("ann");
  }));

test("a list is shown and edited by index", () =>
  inCluster(async (cluster) => {
    const { client, tool, edit, entries } = await start(cluster);
    const steps = await client.open(defineList("steps", { schema: z.number() }));
    await edit("steps", "set", { value: "10" }, { value: "11" }, { value: "12" }, { value: "13" });
    await edit("steps", "set", { key: "3", value: "23" });
    expect(await edit("steps", "delete", { key: "0" }, { key: "9" })).toBe(1);
    expect(await steps.at(2)).toBe(23);
    expect(await entries("steps", { key: "1" })).toMatchObject([{ key: "1", value: "12" }]);
    const { next } = await tool.read(EntriesSection, { query: { collection: "steps", limit: 2 } });
    expect(await entries("steps", { start: next })).toMatchObject([{ key: "2", value: "23" }]);
  }));

test("a priority queue is shown by key with its priorities, and an edit keeps its order", () =>
  inCluster(async (cluster) => {
    const { client, tool, edit, entries } = await start(cluster);
    const scores = await client.open(definePriorityQueue("scores", { schema: z.number() }));
    const score = (key: string, priority: number) => ({ key, priority, value: "0" });
    await edit("scores", "set", score("ann", 3), score("bob", 2), score("eve", 1));
    await edit("scores", "delete", { key: "eve" });
    expect(await entries("scores")).toMatchObject([score('"ann"', 3), score('"bob"', 2)]);
    expect((await tool.read(CollectionsSection)).collections).toMatchObject([{ size: 2 }]);
    expect(await scores.popMin()).toMatchObject({ key: "bob" });
  }));

test("an edit with one bad entry changes nothing, and mosaik's own collections cannot be touched", () =>
  inCluster(async (cluster) => {
    const { client, tool, edit } = await start(cluster);
    const prices = await client.open(Prices);
    const nail = { key: "nail", value: "3" };
    await expect(edit("prices", "set", nail, { key: "nut", value: "four" })).rejects.toThrow(
      "is not JSON",
    );
    await expect(edit("prices", "set", { ...nail, priority: 1 })).rejects.toThrow(
      "have no priority",
    );
    expect(await prices.size()).toBe(0);

    await client.lock("report");
    const dropping = tool.act(DropCollectionAction, { collection: "mosaik/leases" });
    await expect(dropping).rejects.toThrow("there is no collection");
    await tool.act(DropCollectionAction, { collection: "prices" });
    expect(await client.data.list()).toEqual([]);
  }));

test("a lock is listed with its holder, its token and its waiters", () =>
  inCluster(async (cluster) => {
    const { client, tool } = await start(cluster);
    const waiter = await startClient(cluster);
    const { token } = await client.lock("façade");
    waiter.lock("façade").catch(() => {}); // it waits until the test ends
    await cluster.sleep(2_000);
    const holder = { peer: client.peer, token, leaseMs: 4_000 };
    expect(await tool.read(LocksSection)).toEqual({
      locks: [{ name: "façade", kind: "lock", holder, waiting: 1, waiters: [waiter.peer] }],
      total: 1,
    });
  }));

test("a collection with a malformed entry is reported as such, beside the others", () =>
  inCluster(async (cluster) => {
    const { client, tool } = await start(cluster);
    const Best = definePriorityQueue("best", { schema: z.string() });
    await client.open(Prices);
    await client.data.client.run(call(Best, putEntry, { key: "x", value: new Uint8Array(1) }));
    expect((await tool.read(CollectionsSection)).collections).toMatchObject([
      { name: "best", size: 1, problem: expect.stringContaining("malformed item") },
      { name: "prices", size: 0 },
    ]);
  }));
