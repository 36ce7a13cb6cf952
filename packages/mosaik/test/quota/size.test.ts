import { discovery } from "@mosaik/discovery";
import { memoryStorage } from "@mosaik/groups/memory";
import { defineList, defineMap, defineSet, keyspaceClient } from "@mosaik/store";
import { defineQueue } from "@mosaik/store/jobs";
import { diagnostics } from "@mosaik/transport";
import { MetricsSection } from "@mosaik/transport/internal";
import { describe, expect, test } from "vitest";
import { z } from "zod";
import { inCluster } from "../../../store/test/cluster.ts";
import { recordingLogger } from "../../../store/test/jobs/setup.ts";
import { diskQuotaBytes, memoryQuotaBytes } from "../../src/default-quota.ts";

const KiB = 1_024;
const MiB = 1_024 * KiB;
const GiB = 1_024 * MiB;
const Texts = defineMap("texts", { schema: z.string() });
const numbers = (length: number) => Array.from({ length }, (_, at) => at);

describe("the quota", () => {
  test("warns once near it and once at it, in the log and the status, until there is room again", () =>
    inCluster(async (cluster) => {
      const { log, lines } = recordingLogger();
      const node = await cluster.dataNode({ founders: "this-node", quotaBytes: 100_000 }, { log });
      const texts = await node.open(Texts);
      const problemsAt = async (bytes: number) => {
        await texts.set("text", "x".repeat(bytes));
        await cluster.sleep(10);
        return node.status.value.problems.map(({ name }) => name);
      };
      expect(await problemsAt(79_000)).toEqual([]);
      for (const bytes of [81_000, 78_000, 81_000])
        expect(await problemsAt(bytes)).toEqual(["data.nearly-full"]);
      expect(await problemsAt(99_500)).toEqual(["data.full"]);
      await expect(texts.set("more", "x".repeat(1_000))).rejects.toMatchObject({
        code: "QUOTA_EXCEEDED",
        detail: "key-space",
        retryable: false,
        message: expect.stringMatching(
          /^collection "texts": the key space is full.*quota of 100 kB.*quotaBytes/,
        ),
      });
      expect(await problemsAt(1_000)).toEqual([]);
      expect(lines.map(([message]) => message.split(",")[0])).toEqual([
        "the key space is nearly full",
        "the key space is full",
      ]);
    }));

  test("cannot be outgrown by trading the room of a TTL for a larger value", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const node = await cluster.dataNode({ founders: "this-node", quotaBytes: 64 * KiB });
      const texts = await node.open(Texts);
      const key = "k".repeat(900);
      const grow = async () => {
        for (const at of numbers(200)) {
          await texts.set(key, "x".repeat(900 * at));
          await texts.expire(key, 60_000);
        }
      };
      await expect(grow()).rejects.toMatchObject({ code: "QUOTA_EXCEEDED", detail: "key-space" });
      await texts.set(key, (await texts.get(key)) ?? "");
      expect(await texts.expire(key, 60_000)).toBe(true);
    }),
  );

  test.each([
    ["on disk", () => ({})],
    ["in memory", () => ({ storage: memoryStorage() })],
  ])(
    "is not lowered by a small spare %s, which loses its copy when that outgrows it",
    { tags: "slow" },
    (_, place) =>
      inCluster(async (cluster) => {
        const node = await cluster.dataNode({ ...place(), founders: "this-node", quotaBytes: MiB });
        const texts = await node.open(Texts);
        const spare = await cluster.dataNode({
          ...place(),
          founders: "another-node",
          quotaBytes: 64 * KiB,
        });
        await cluster.until(() => spare.dataNode.settled, 10_000);
        await cluster.sleep(500);
        await texts.set("text", "x".repeat(100_000));
        await cluster.until(() => node.dataNode.group.status.value.members.length === 1, 5_000);
        await cluster.sleep(20_000);
        expect(node.dataNode.group.status.value.members).toHaveLength(1);
        const problems = [node, spare].flatMap(({ status }) => status.value.problems);
        expect(problems).toContainEqual(
          expect.objectContaining({
            name: "data.placement",
            message: expect.stringContaining("has room for 66 kB"),
          }),
        );
      }),
  );

  test(
    "lets jobs drain their queue after it was lowered far below the data",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const node = await cluster.dataNode({ founders: 1 });
        const client = await cluster.client();
        const queue = await client.open(defineQueue("mails", { schema: z.string() }));
        for (const _ of numbers(10)) await queue.add("x".repeat(100_000));
        cluster.kill(node);
        const again = await cluster.restart(node, {}, { quotaBytes: 64 * KiB });
        await cluster.until(
          () => again.status.value.problems.some(({ name }) => name === "data.full"),
          10_000,
        );
        let done = 0;
        queue.work(() => void done++);
        await cluster.until(() => done === 10, 10_000);
      }),
  );

  test("has defaults that follow the heap, the machine and the disk", () => {
    const inMemory = (heapBytes: number, machineBytes = 64 * GiB) =>
      memoryQuotaBytes({ heapBytes, machineBytes }) / MiB;
    // These are the limits that V8 reports for --max-old-space-size=4096, 256 and 64.
    expect([4_288, 448, 256].map((limit) => inMemory(limit * MiB))).toEqual([1_008, 48, 4]);
    expect(inMemory(4_288 * MiB, GiB)).toBe(128);
    expect([500 * GiB, 20 * GiB, undefined].map((bytes) => diskQuotaBytes(bytes) / GiB)).toEqual([
      8, 5, 8,
    ]);
  });
});

describe("the limit of a collection", () => {
  test("is checked where it is defined", () => {
    const schema = z.string();
    const define = (limit: unknown) => () => defineMap("cache", { schema, limit: limit as object });
    expect(define(100)).toThrow("an object such as { entries: 1_000 }");
    expect(define({ entries: 0 })).toThrow(RangeError);
    expect(define({ entrys: 1 })).toThrow('"entries"');
    expect(define({ entries: 1, whenFull: "lru" })).toThrow('"refuse" or "evict"');
    expect(define({ whenFull: "evict" })).toThrow("needs entries or bytes");
    const limit = { entries: 1, whenFull: "evict" };
    expect(() => defineList("list", { schema, limit })).toThrow('no option "whenFull"');
  });

  test("returns with the next write after a drop, and goes when it is configured away", () =>
    inCluster(async (cluster) => {
      const node = await cluster.dataNode({ founders: "this-node" });
      const schema = z.number();
      const list = await node.open(defineList("list", { schema, limit: { entries: 1 } }));
      await node.data.drop("list");
      await list.push(1);
      await expect(list.push(2)).rejects.toMatchObject({ detail: "collection-limit" });
      await list.configure({ limit: { entries: Number.POSITIVE_INFINITY } });
      await list.push(2);
      expect((await node.data.list())[0]).not.toHaveProperty("limit");
    }));

  test(
    "makes a large set a cache of its newest members, while it is being changed",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const node = await cluster.dataNode({ founders: "this-node" });
        const schema = z.number();
        const set = await node.open(defineSet("seen", { schema }));
        await set.addMany(numbers(6_000).reverse());
        await Promise.all([
          set.configure({ limit: { entries: 1_000, whenFull: "evict" } }),
          set.deleteMany([0, 5_999]),
          set.add(-1),
        ]);
        await cluster.sleep(1_000);
        const members: number[] = [];
        for await (const member of set.values()) members.push(member);
        expect(members).toEqual([-1, ...numbers(1_000).slice(1)]);
      }),
  );
});

describe("much data", () => {
  test("that expires at once is removed promptly although nobody writes", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const node = await cluster.dataNode({ founders: "this-node" });
      const texts = await node.open(Texts);
      await texts.setMany(
        numbers(10_000).map((number) => [`key ${number}`, ""]),
        { ttlMs: 1_000 },
      );
      await cluster.sleep(1_100);
      expect(await node.data.list()).toMatchObject([{ entries: 0, bytes: 0 }]);
    }),
  );

  test("in a queue does not reach a node that adds one job", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const Mails = defineQueue("mails", { schema: z.string() });
      const node = await cluster.dataNode({ founders: "this-node" });
      await (await node.open(Mails)).addMany(
        numbers(500).map(() => ({ value: "x".repeat(1_000) })),
      );
      const services = { discovery: discovery(), diagnostics: diagnostics(), ...keyspaceClient() };
      const adder = await cluster.start(services);
      await (await adder.open(Mails)).add("one more");
      await cluster.sleep(2_000);
      const metrics = await (await adder.diagnostics.inspect(adder.peer)).read(MetricsSection);
      const received = Object.values(metrics["mosaik_received_bytes_total"]?.numbers ?? {});
      const bytes = received.reduce((sum, count) => sum + count, 0);
      expect(bytes).toBeGreaterThan(0);
      expect(bytes).toBeLessThan(20_000);
    }),
  );

  test("in 100 maps shares one entry of the log for the writes of one turn", () =>
    inCluster(async (cluster) => {
      const node = await cluster.dataNode({ founders: "this-node" });
      const client = await cluster.client();
      const open = (number: number) =>
        client.open(defineMap(`tenant ${number}`, { schema: z.number() }));
      const maps = await Promise.all(numbers(100).map(open));
      const lastPosition = () => node.dataNode.group.status.value.lastPosition;
      const before = lastPosition();
      await Promise.all(maps.map((map) => map.set("key", 1)));
      await cluster.sleep(100);
      expect(lastPosition() - before).toBe(1);
    }));
});
