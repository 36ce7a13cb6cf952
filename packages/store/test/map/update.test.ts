import { expect, test } from "vitest";
import { z } from "zod";
import { defineCell, defineMap } from "../../src/index.ts";
import { withClients } from "../clients.ts";
import { inCluster } from "../cluster.ts";

const Counts = defineMap("counts", { schema: z.number().default(0) });
const addOne = (count: number): number => count + 1;

test("update resolves with the new value as readers get it, and keeps the TTL unless it has one", () =>
  withClients(async (node) => {
    const names = await node.open(defineMap("names", { schema: z.string().trim() }));
    await names.set("ann", "Ann", { ttlMs: 5_000 });
    expect(await names.update("ann", async (name) => `${name} Lee `)).toBe("Ann Lee");
    expect(await names.ttl("ann")).toBeLessThan(5_000);
    await names.update("ann", String, { ttlMs: 60_000 });
    expect(await names.ttl("ann")).toBeGreaterThan(59_000);
  }));

test("a missing entry is an error, unless there is an initial value", () =>
  withClients(async (node) => {
    const counts = await node.open(Counts);
    await expect(counts.update("a", addOne)).rejects.toMatchObject({
      code: "NOT_FOUND",
      message: expect.stringContaining("initial"),
    });
    expect(await counts.update("a", addOne, { initial: 0 })).toBe(1);
    const tags = await node.open(defineCell("tags", { schema: z.array(z.string()) }));
    const initial: string[] = [];
    const append = (list: string[]): string[] => (list.push("new") > 0 ? list : []);
    expect([await tags.update(append, { initial }), initial]).toEqual([["new"], []]);
  }));

test("a callback that throws or returns nothing writes nothing, and holds up no later update", () =>
  withClients(async (node) => {
    const counts = await node.open(Counts);
    await counts.set("a", 5);
    const results = await Promise.allSettled([
      counts.update("a", () => Promise.reject(new Error("no"))),
      counts.update("a", () => undefined),
      counts.update("a", addOne),
    ]);
    expect(results).toMatchObject([
      { reason: { message: "no" } },
      { reason: expect.any(TypeError) },
      { value: 6 },
    ]);
  }));

test(
  "hundreds of concurrent updates of one key all succeed, in the order of each node's calls",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      await cluster.dataNodes(1);
      const handles = [];
      for (let left = 5; left > 0; left--)
        handles.push(await (await cluster.client()).open(Counts));
      const results = await Promise.all(
        handles.map((counts) =>
          Promise.all(
            Array.from({ length: 100 }, () => counts.update("a", addOne, { initial: 0 })),
          ),
        ),
      );
      const sorted = (counts: number[]) => counts.toSorted((a, b) => a - b);
      expect(results).toEqual(results.map(sorted));
      expect(sorted(results.flat())).toEqual(Array.from({ length: 500 }, (_, index) => index + 1));
    }),
);

test("an update that waits too long for its turn fails, and is not overtaken", () =>
  withClients(async (node, _, cluster) => {
    const counts = await node.open(Counts);
    const slow = async (count: number) => cluster.sleep(1_000).then(() => count + 1);
    const results = await Promise.allSettled([
      counts.update("a", slow, { initial: 0 }),
      counts.update("a", addOne, { timeoutMs: 100 }),
      counts.update("a", addOne),
    ]);
    expect(results).toMatchObject([{ value: 1 }, { reason: { code: "TIMEOUT" } }, { value: 2 }]);
  }));

test("in a transaction, updates of one key build on each other, and are undone with it", () =>
  withClients(async (node) => {
    const counts = await node.open(Counts);
    const addTwice = (isKept: boolean) =>
      node.transaction(async (tx) => {
        const add = () => tx.open(Counts).update("a", addOne, { initial: 0 });
        const results = await Promise.all([add(), add()]);
        if (!isKept) throw new Error("undone");
        return results;
      });
    expect(await addTwice(true)).toEqual([1, 2]);
    await expect(addTwice(false)).rejects.toThrow("undone");
    expect(await counts.get("a")).toBe(2);
  }));

test("in a transaction, an update does not erase a write that comes between its read and its write", () =>
  withClients(async (node) => {
    const counts = await node.open(Counts);
    await counts.set("a", 0);
    const both = node.transaction((tx) =>
      Promise.all([
        tx.open(Counts).update("a", addOne),
        tx.open(Counts).incrementAtCommit("a", 10),
      ]),
    );
    await expect(both).rejects.toThrow("await each call");
    expect(await counts.get("a")).toBe(0);
  }));
