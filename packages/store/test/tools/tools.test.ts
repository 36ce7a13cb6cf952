import { discovery } from "@mosaik/discovery";
import { rawCodec } from "@mosaik/primitives";
import { expect, test } from "vitest";
import { z } from "zod";
import { putEntry } from "../../src/engine/entry-operations.ts";
import { call } from "../../src/engine/operation.ts";
import {
  defineCell,
  defineList,
  defineMap,
  defineOnce,
  definePriorityQueue,
  defineSet,
} from "../../src/index.ts";
import {
  changeIfUnchanged,
  describeCollection,
  type EntryEdit,
  type EntryQuery,
  encodeKey,
  listCollections,
  listLocks,
  OpaqueValue,
  type Opened,
  openByName,
  openLogByName,
  openQueueByName,
  readEntries,
  removeEntry,
  revisionOf,
  valueText,
  writeEntries,
} from "../../src/internal.ts";
import { defineQueue } from "../../src/jobs/index.ts";
import { defineEventLog } from "../../src/replay/event-log/index.ts";
import { keyspaceClient } from "../../src/services.ts";
import { type Cluster, inCluster } from "../cluster.ts";
import { space, startDataNode } from "./other-space.ts";

const Prices = defineMap("prices", { schema: z.number(), space });
const version = expect.any(Number);

const startClient = (cluster: Cluster) =>
  cluster.start({ discovery: discovery(), ...keyspaceClient() }, { seededWith: "all" });

/** Starts a data node, a program that has the definitions, and a tool that does not. */
async function start(cluster: Cluster) {
  await startDataNode(cluster);
  const [program, { data }] = [await startClient(cluster), await startClient(cluster)];
  const page = async (name: string, query?: EntryQuery) =>
    readEntries(await openByName(data, name), query);
  return {
    program,
    data,
    page,
    entries: async (name: string, query?: EntryQuery) => (await page(name, query)).entries,
    set: async (name: string, ...edits: EntryEdit[]) =>
      writeEntries(await openByName(data, name), edits),
    remove: async (name: string, key?: string) => removeEntry(await openByName(data, name), key),
    list: async (options?: { onlyQueuesAndLogs: boolean }) => {
      const all = [];
      for await (const reports of listCollections(data, { ...options, space }))
        all.push(...reports);
      return all;
    },
  };
}

test("opening by name creates nothing, and writing keeps the limit and the retention", () =>
  inCluster(async (cluster) => {
    const { program, data, set, list } = await start(cluster);
    await expect(openByName(data, "prices")).rejects.toMatchObject({ code: "NOT_FOUND" });
    await expect(openByName(data, "mosaik/leases")).rejects.toThrow("reserved");
    expect(await list()).toEqual([]);

    await program.open(defineMap("prices", { schema: z.number(), space, limit: { entries: 1 } }));
    await program.open(
      defineEventLog("orders", { schema: z.string(), space, retain: { forMs: 60_000 } }),
    );
    await (await openLogByName(data, "orders")).append("A-7");
    const writing = set("prices", { key: "nail", value: "3" }, { key: "nut", value: "4" });
    await expect(writing).rejects.toMatchObject({ code: "QUOTA_EXCEEDED", data: { written: 1 } });
    await cluster.sleep(1_000);
    expect(await list()).toMatchObject([
      { name: "orders", size: 1, log: { retain: { forMs: 60_000 } } },
      { name: "prices", size: 1, limit: { entries: 1 } },
    ]);
    await expect(openQueueByName(data, "prices")).rejects.toThrow("is a map, not a job queue");
  }));

test("entries are listed in pages, by prefix and by key", () =>
  inCluster(async (cluster) => {
    const { program, page, entries } = await start(cluster);
    const prices = await program.open(Prices);
    await prices.setMany(["nail", "nut", "nuts", "screw"].map((name, at) => [name, at]));
    const first = await page("prices", { prefix: "n", limit: 2 });
    expect(first.entries).toMatchObject([{ key: '"nail"', value: 0 }, { key: '"nut"' }]);
    expect(await page("prices", { prefix: "n", limit: 2, start: first.next })).toEqual({
      entries: [{ key: '"nuts"', value: 2, version }],
    });
    expect((await page("prices", { limit: 4 })).next).toBeUndefined();
    expect(await entries("prices", { key: "nut" })).toMatchObject([{ value: 1 }]);
  }));

test("a custom codec and malformed bytes are opaque, and hide no other entry", () =>
  inCluster(async (cluster) => {
    const { program, data, entries, set } = await start(cluster);
    const codec = { ...rawCodec, id: "own" };
    const blob = await program.open(
      defineCell("blob", { schema: z.instanceof(Uint8Array), space, codec }),
    );
    await blob.set(Uint8Array.of(7));
    expect(await entries("blob")).toStrictEqual([
      { value: new OpaqueValue(Uint8Array.of(7)), version },
    ]);
    await expect(set("blob", { value: '"a"' })).rejects.toThrow('its codec, "own"');

    await (await program.open(Prices)).set("nut", 4);
    const value = Uint8Array.of(9);
    for (const key of [encodeKey("nail"), "\xff"])
      await program.data.client.run(call(Prices, putEntry, { key, value }));
    const opened = await openByName(data, "prices");
    const read = [];
    if (opened.kind === "map") for await (const entry of opened.handle) read.push(entry);
    const opaque = new OpaqueValue(value);
    expect(read).toStrictEqual([
      ["nail", opaque],
      ["nut", 4],
      ["\xff", opaque],
    ]);
    expect(valueText(opaque)).toEqual({ shown: "opaque" });
  }));

test("a long text is cut between two characters", () => {
  expect(valueText("😀😀", 6)).toEqual({ value: '"😀😀"' });
  expect(valueText("😀😀", 4)).toEqual({ value: '"😀\ufffd', shown: "cut" });
});

test("programs read what a tool has written to a map, a set and a once", () =>
  inCluster(async (cluster) => {
    const { program, set, remove, entries } = await start(cluster);
    const prices = await program.open(Prices);
    await set("prices", { key: "nail", value: "3", ttlMs: 5_000 }, { key: "nut", value: "4" });
    expect(await prices.increment("nail")).toBe(4);
    expect([await remove("prices", "nut"), await remove("prices", "none")]).toEqual([true, false]);
    expect(await entries("prices")).toMatchObject([
      { key: '"nail"', expiresAt: expect.any(Number) },
    ]);
    await cluster.sleep(6_000);
    expect(await entries("prices")).toEqual([]);

    const ids = await program.open(defineSet("ids", { schema: z.bigint(), space }));
    await set("ids", { key: "7n", ttlMs: 5_000 }, { key: "8n" });
    await set("ids", { key: "7n" });
    expect(await ids.has(7n)).toBe(true);
    expect(await entries("ids")).toEqual([
      { key: "7n", version },
      { key: "8n", version },
    ]);

    const owner = await program.open(defineOnce("owner", { schema: z.string(), space }));
    expect(await set("owner", { value: '"ann"' })).toBe(1);
    expect(await set("owner", { value: '"bob"' })).toBe(0);
    expect(await owner.get()).toBe("ann");
    expect(await remove("owner")).toBe(true);
  }));

test("a list is shown and edited by index", () =>
  inCluster(async (cluster) => {
    const { program, page, set, remove, entries } = await start(cluster);
    const steps = await program.open(defineList("steps", { schema: z.number(), space }));
    await set("steps", { value: "10" }, { value: "11" }, { value: "12" }, { value: "13" });
    await set("steps", { key: "3", value: "23" });
    expect([await remove("steps", "0"), await remove("steps", "9")]).toEqual([true, false]);
    expect(await steps.at(2)).toBe(23);
    expect(await entries("steps", { key: "1" })).toMatchObject([{ key: "1", value: 12 }]);
    const { next } = await page("steps", { limit: 2 });
    expect(await entries("steps", { start: next })).toMatchObject([{ key: "2", value: 23 }]);
  }));

test("a priority queue is shown by key with its priorities, and an edit keeps its order", () =>
  inCluster(async (cluster) => {
    const { program, set, remove, entries, list } = await start(cluster);
    const scores = await program.open(definePriorityQueue("scores", { schema: z.number(), space }));
    const score = (key: string, priority: number) => ({ key, priority, value: "0" });
    await set("scores", score("ann", 3), score("bob", 2), score("eve", 1));
    await remove("scores", "eve");
    expect(await entries("scores")).toMatchObject([
      { key: '"ann"', priority: 3, value: 0 },
      { key: '"bob"', priority: 2, value: 0 },
    ]);
    expect(await list()).toMatchObject([{ size: 2 }]);
    expect(await scores.popMin()).toMatchObject({ key: "bob" });
  }));

test("an edit with one entry that does not suit the kind changes nothing", () =>
  inCluster(async (cluster) => {
    const { program, set } = await start(cluster);
    const prices = await program.open(Prices);
    const nail = { key: "nail", value: "3" };
    await expect(set("prices", nail, { key: "nut", value: "four" })).rejects.toThrow("is not JSON");
    await expect(set("prices", { ...nail, priority: 1 })).rejects.toThrow("have no priority");
    expect(await prices.size()).toBe(0);
  }));

test("queues, logs and groups are listed with their status, and the dead letters of a group are jobs", () =>
  inCluster(async (cluster) => {
    const { program, data, list } = await start(cluster);
    await program.open(Prices);
    await (await program.open(defineQueue("mails", { schema: z.string(), space }))).add("welcome");
    const orders = await program.open(defineEventLog("orders", { schema: z.string(), space }));
    orders.work("billing", () => Promise.reject(new Error("no card")), { retry: { attempts: 1 } });
    await cluster.sleep(1_000);
    await orders.append("A-7");
    await cluster.sleep(1_000);
    expect(await list({ onlyQueuesAndLogs: true })).toMatchObject([
      { name: "mails", kind: "queue", size: 1, queue: { counts: { waiting: 1 } } },
      { name: "orders", kind: "event-log", log: { nextOffset: 1, groups: 1 } },
      { name: "orders#billing", kind: "consumer-group", group: { deadLetters: 1, workers: 1 } },
    ]);
    expect(await describeCollection(data, "mails")).toMatchObject({ size: 1 });
    expect(await describeCollection(data, "mail")).toBeUndefined();
    const jobs = await openQueueByName(data, "orders#billing");
    expect(await jobs.get("0")).toMatchObject({ state: "failed", value: "A-7" });
  }));

test("a lock is listed with its holder, its token and its waiters", () =>
  inCluster(async (cluster) => {
    const { program, data } = await start(cluster);
    const waiter = await startClient(cluster);
    const lock = await program.lock("façade", { space });
    waiter.lock("façade", { space }).catch(() => {}); // it waits until the test ends
    await cluster.sleep(2_000);
    const holder = {
      peer: program.peer,
      token: lock.token,
      leaseMs: 10_000,
      sinceMs: expect.any(Number),
    };
    expect(await listLocks(data, { space })).toEqual({
      locks: [{ name: "façade", kind: "lock", holder, waiting: 1, waiters: [waiter.peer] }],
      total: 1,
    });

    // The successor's time counts from the handover, and not from when it began to wait.
    const sinceMs = async () =>
      (await listLocks(data, { space })).locks[0]?.holder?.sinceMs ?? Number.NaN;
    const firstMs = await sinceMs();
    await lock.release();
    expect(await sinceMs()).toBeGreaterThanOrEqual(firstMs + 2_000);
  }));

test("all locks are listed and found by name, beyond the 256 of one answer", { tags: "slow" }, () =>
  inCluster(async (cluster) => {
    const { program, data } = await start(cluster);
    await Promise.all(Array.from({ length: 300 }, (_, at) => program.lock(`a:${at}`, { space })));
    await program.lock("deploy", { space });
    const waiter = await startClient(cluster);
    for (let at = 0; at < 12; at++) waiter.lock("deploy", { space }).catch(() => {}); // they wait until the test ends
    await cluster.sleep(2_000);
    const { locks, total } = await listLocks(data, { space });
    expect([total, new Set(locks.map(({ name }) => name)).size]).toEqual([301, 301]);
    expect(locks.at(-1)).toMatchObject({ holder: { peer: program.peer }, waiting: 12 });
    expect(await listLocks(data, { name: "deploy", space })).toEqual({
      locks: [locks.at(-1)],
      total: 1,
    });
  }),
);

test("a collection with a malformed entry is reported as such, beside the others", () =>
  inCluster(async (cluster) => {
    const { program, list } = await start(cluster);
    const Best = definePriorityQueue("best", { schema: z.string(), space });
    await program.open(Prices);
    await program.data.client.run(call(Best, putEntry, { key: "x", value: new Uint8Array(1) }));
    expect(await list()).toMatchObject([
      { name: "best", size: 1, problem: expect.stringContaining("malformed item") },
      { name: "prices", size: 0 },
    ]);
  }));

/** Reads an entry, and returns a function that makes a change if the entry is still the same. */
async function see(opened: Opened, key: string | undefined) {
  const revision = revisionOf((await readEntries(opened, { key })).entries[0]);
  return (change: (inside: Opened) => Promise<unknown>) =>
    changeIfUnchanged(opened, { key, revision }, change);
}

test(
  "an entry of any kind is saved or deleted only if it is as it was seen",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const { program, data, entries } = await start(cluster);
      const numbers = { schema: z.number(), space };
      await program.open(defineMap("map", numbers));
      await program.open(defineSet("set", numbers));
      await program.open(defineCell("cell", numbers));
      await program.open(defineOnce("once", numbers));
      await program.open(definePriorityQueue("ranked", numbers));
      await (await program.open(defineList("list", numbers))).push(0);
      const edits: Record<string, EntryEdit> = {
        map: { key: "a", value: "1" },
        set: { key: "1" },
        cell: { value: "1" },
        once: { value: "1" },
        ranked: { key: "a", value: "1", priority: 2 },
        list: { key: "0", value: "1" },
      };
      for (const [name, edit] of Object.entries(edits)) {
        const opened = await openByName(data, name);
        const save = (inside: Opened) => writeEntries(inside, [{ ...edit, ttlMs: 60_000 }]);
        const remove = (inside: Opened) => removeEntry(inside, edit.key);
        const before = await see(opened, edit.key);
        expect(await before(save)).toBe(1);
        await expect(before(save)).rejects.toMatchObject({ code: "REJECTED" });
        await expect(before(remove)).rejects.toMatchObject({ code: "REJECTED" });
        expect(await entries(name)).toMatchObject([{ expiresAt: expect.any(Number) }]);
        const after = await see(opened, edit.key);
        expect(await after(remove)).toBe(true);
        await expect(after(save)).rejects.toThrow("was removed in the meantime");
        expect(await entries(name)).toEqual([]);
      }
    }),
);

test("a write between the check and the save is not overwritten", () =>
  inCluster(async (cluster) => {
    const { program, data } = await start(cluster);
    const prices = await program.open(Prices);
    await prices.set("nail", 100);
    const ifUnchanged = await see(await openByName(data, "prices"), "nail");
    const saving = ifUnchanged(async (inside) => {
      await prices.set("nail", 0);
      await writeEntries(inside, [{ key: "nail", value: "101" }]);
    });
    await expect(saving).rejects.toThrow("was changed in the meantime");
    expect(await prices.get("nail")).toBe(0);
  }));

test("a value that has moved to the index of another is not deleted in its place", () =>
  inCluster(async (cluster) => {
    const { program, data } = await start(cluster);
    const list = await program.open(defineList("list", { schema: z.number(), space }));
    await list.pushMany([1, 2, 3]);
    const ifUnchanged = await see(await openByName(data, "list"), "1");
    const remove = (inside: Opened) => removeEntry(inside, "1");
    await ifUnchanged(remove);
    await expect(ifUnchanged(remove)).rejects.toThrow("was changed in the meantime");
  }));
