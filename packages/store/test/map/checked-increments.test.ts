import { expect, test, vi } from "vitest";
import { z } from "zod";
import { defineCell, defineMap } from "../../src/index.ts";
import { withClients } from "../clients.ts";

// The data nodes cannot enforce a refinement, so these increments read, validate and swap.
const schema = z.number().refine((count) => count >= 0);
const Stock = defineMap("stock", { schema });

const reasonOf = (error: { data: { reason: string } }): string => error.data.reason;

test("increments keep their place among the calls that are not awaited", () =>
  withClients(async (node) => {
    const stock = await node.open(Stock);
    const results = await Promise.all([
      stock.set("tea", 2),
      stock.increment("tea", -1),
      stock.increment("tea", -2).catch(reasonOf),
      stock.increment("tea", -1),
      stock.set("tea", 10),
      stock.increment("tea", -3),
      stock.get("tea"),
    ]);
    expect(results).toEqual([undefined, 1, "out-of-range", 0, undefined, 7, 7]);
  }));

test("consecutive increments share a swap, through any handle, and an aborted one is left out", () =>
  withClients(async (node) => {
    const [first, second] = [await node.open(Stock), await node.open(Stock)];
    const writes = vi.spyOn(node.data.client, "write");
    const stop = new AbortController();
    const aborted = first.increment("tea", 1_000, { signal: stop.signal });
    const counts = Array.from({ length: 300 }, (_, at) =>
      (at % 2 ? first : second).increment("tea"),
    );
    stop.abort();
    await expect(aborted).rejects.toHaveProperty("name", "AbortError");
    expect(await Promise.all(counts)).toEqual(counts.map((_, at) => at + 1));
    expect(writes).toHaveBeenCalledTimes(2);
  }));

test("only the increment that creates an entry gives it a TTL", () =>
  withClients(async (node) => {
    const hits = await node.open(defineCell("hits", { schema }));
    const results = await Promise.all([
      hits.increment(-1, { ttlMs: 1_000 }).catch(reasonOf),
      hits.increment(1, { ttlMs: 60_000 }),
      hits.increment(1, { ttlMs: 2_000 }),
    ]);
    expect(results).toEqual(["missing", 1, 2]);
    await hits.increment();
    expect(await hits.ttl()).toBeGreaterThan(50_000);
    expect(await hits.ttl()).toBeLessThanOrEqual(60_000);
  }));

test("an increment repairs a value that the schema refuses", () =>
  withClients(async (node, old) => {
    await (await old.open(defineMap("stock", { schema: z.number() }))).set("tea", -2);
    expect(await (await node.open(Stock)).increment("tea", 10)).toBe(8);
  }));

test("a refused increment that a transaction catches leaves the value alone", () =>
  withClients(async (node) => {
    const stock = await node.open(Stock);
    await stock.set("tea", 1);
    const reason = await node.transaction((tx) =>
      tx.open(Stock).increment("tea", -2).catch(reasonOf),
    );
    expect([reason, await stock.get("tea")]).toEqual(["out-of-range", 1]);
  }));

test("an increment gets through beside a node that never stops writing its key", () =>
  withClients(async (node, other, cluster) => {
    const busy = await other.open(defineMap("stock", { schema: z.number() }));
    const stock = await node.open(Stock);
    const added: Promise<number>[] = [];
    let isDone = false;
    const adding = stock.increment("tea", 0.5).finally(() => {
      isDone = true;
    });
    while (!isDone && added.length < 1_000) {
      added.push(busy.increment("tea"));
      await cluster.sleep(0.5);
    }
    await Promise.all([adding, ...added]);
    expect(await stock.get("tea")).toBe(added.length + 0.5);
    expect(added.length).toBeLessThan(1_000);
  }));

test("a closing node finishes an increment that its last handler has not awaited", () =>
  withClients(async (node, other) => {
    const stock = await node.open(Stock);
    node.data.client.context.lifecycle.addWork(async () => {
      stock.increment("tea").catch(() => {}); // the value below tells
    });
    await node.close();
    expect(await (await other.open(Stock)).get("tea")).toBe(1);
  }));

test("a closing node finishes an increment that was not awaited", () =>
  withClients(async (node, other) => {
    const counting = (await node.open(Stock)).increment("tea");
    await Promise.all([node.close(), counting]);
    expect(await (await other.open(Stock)).get("tea")).toBe(1);
  }));
