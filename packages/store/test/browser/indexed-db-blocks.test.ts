import { discovery } from "@mosaik/discovery";
import { peerId } from "@mosaik/primitives";
import { systemClock, systemRandom } from "@mosaik/primitives/system";
import { indexedDbBlocks } from "@mosaik/store/history/browser";
import { defineStream, streams } from "@mosaik/streams";
import { waitFor } from "@mosaik/testing";
import { composeNode } from "@mosaik/transport";
import { createMemoryNetwork } from "@mosaik/transport/memory";
import { deleteDB, openDB } from "idb";
import { beforeEach, describe, expect, it } from "vitest";
import { z } from "zod";
import { history, type StoredRecord } from "../../src/history/index.ts";

const Count = defineStream("count", { schema: z.number() });
const database = `mosaik/history/${Count.id}`;
const storage = indexedDbBlocks();

beforeEach(() => deleteDB(database));

const run = { producer: peerId(new Uint8Array(32).fill(1)), incarnation: "00".repeat(8) };

function record(number: number): StoredRecord {
  const header = {
    ...run,
    sequence: number * 2,
    items: 2,
    bytes: 10,
    fromMs: 1,
    toMs: 2,
    version: 1,
  };
  return { header, frames: new Uint8Array(10).fill(number) };
}

function start() {
  const memory = createMemoryNetwork({ clock: systemClock, random: systemRandom });
  return composeNode({
    network: "test",
    transport: memory.transport({ address: "/memory/1" }),
    services: { discovery: discovery(), streams: streams(), history: history() },
  });
}

describe("the history of a stream in IndexedDB", () => {
  it("has its records in the order of writing after it is opened again, without dropped ones", async () => {
    const log = await storage.open(Count.id);
    const places = await log.append([0, 1, 2, 3].map(record));
    await log.drop([places[0], places[3]], [{ ...run, end: 2, toMs: 2 }]);
    await log.append([record(4)]);
    await log.close();
    const again = await storage.open(Count.id);
    const { records, ...rest } = again.takeFound();
    expect(rest).toEqual({ dropped: [{ ...run, end: 2, toMs: 2 }], damaged: 0, tornBytes: 0 });
    expect(await again.read(records.map(({ place }) => place))).toEqual([1, 2, 4].map(record));
    expect(await again.read([places[3]])).toBeUndefined();
    await again.close();
  });

  it("detects changed frames, changed headers and invalid headers", async () => {
    const log = await storage.open(Count.id);
    const keys = (await log.append([0, 1, 2, 3].map(record))).map(Number);
    await log.close();
    const raw = await openDB(database);
    const value: Uint8Array = await raw.get("frames", keys[1] ?? 0);
    value[35] = 99;
    await raw.put("frames", value, keys[1]);
    await raw.put("headers", { ...record(2).header, sequence: 100 }, keys[2]);
    await raw.put("headers", { ...record(3).header, items: "many" }, keys[3]);
    raw.close();
    const again = await storage.open(Count.id);
    const { records, damaged } = again.takeFound();
    expect(damaged).toBe(1);
    const read = await Promise.all(records.map(({ place }) => again.read([place])));
    expect(read).toEqual([[record(0)], undefined, undefined]);
    await again.close();
  });

  it("detects changed positions of consumer groups", async () => {
    const log = await storage.open(Count.id);
    expect(await log.readGroups()).toBeUndefined();
    await log.writeGroups(Uint8Array.of(1, 2, 3));
    expect(await log.readGroups()).toEqual(Uint8Array.of(1, 2, 3));
    await log.close();
    const raw = await openDB(database);
    const value: Uint8Array = await raw.get("groups", "positions");
    await raw.put("groups", value.with(33, 99), "positions");
    raw.close();
    const again = await storage.open(Count.id);
    expect(await again.readGroups()).toBe("damaged");
    await again.close();
  });

  it("lets a consumer group continue where it was after a reload of the page", async () => {
    const done: number[] = [];
    for (const first of [0, 10]) {
      const node = await start();
      await node.history.retain(Count, { storage });
      const producer = node.streams.produce(Count, { confirm: true });
      await Promise.all(Array.from({ length: 10 }, (_, n) => producer.send(first + n)));
      node.history.work(Count, (n) => done.push(n), { group: "counting" });
      await waitFor(() => done.includes(first + 9), { clock: systemClock, withinMs: 20_000 });
      await node.close();
    }
    expect(done).toEqual(Array.from({ length: 20 }, (_, n) => n));
  });

  it("can be open only once at a time", async () => {
    const log = await storage.open(Count.id);
    await expect(storage.open(Count.id)).rejects.toMatchObject({ code: "STORAGE_LOCKED" });
    await log.close();
    await (await storage.open(Count.id)).close();
  });

  it("is restored after a reload of the page", async () => {
    const first = await start();
    const store = await first.history.retain(Count, { storage });
    const producer = first.streams.produce(Count);
    await producer.when.subscribed();
    for (let n = 0; n < 1_000; n++) await producer.send(n);
    await store.when.reaches(new Map([[first.peer, producer.position]]));
    await first.close();
    const second = await start();
    const again = await second.history.retain(Count, { storage });
    expect(again.status.value).toMatchObject({ items: 1_000, durability: "fsync" });
    const seen: number[] = [];
    const reader = second.history.consume(Count);
    void (async () => {
      for await (const n of reader) seen.push(n);
    })();
    await waitFor(() => seen.length === 1_000, { clock: systemClock, withinMs: 20_000 });
    expect(seen).toEqual(Array.from({ length: 1_000 }, (_, n) => n));
    await second.close();
  });
});
