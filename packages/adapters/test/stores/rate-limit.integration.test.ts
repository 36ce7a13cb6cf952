import express from "express";
import { type Options, rateLimit } from "express-rate-limit";
import { createTestCluster, createTestNode, type TestNode } from "mosaik/testing";
import { expect, it, vi } from "vitest";
import { RateLimitStore } from "../../src/express-rate-limit/index.ts";
import { storedKey } from "../../src/stores/limits.ts";
import { loseQuorum, spaceOf } from "./cluster.ts";
import { listen, visit } from "./http.ts";

function storeOf(node: TestNode, windowMs = 60_000, name = "rate-limits"): RateLimitStore {
  const store = new RateLimitStore(node, { name });
  store.init({ windowMs });
  return store;
}

function serve(node: TestNode, options: Partial<Options> = {}) {
  const store = new RateLimitStore(node, { name: "rate-limits" });
  const app = express().use(rateLimit({ windowMs: 60_000, limit: 2, store, ...options }));
  return listen(app.get("/", (_request, response) => void response.send("ok")));
}

it("two servers share a limit, tell when its window ends, and free the counter then", async () => {
  await using node = await createTestNode();
  using first = await serve(node);
  using second = await serve(node);
  expect((await visit(first.url)).status).toBe(200);
  await node.advance(45_500);
  expect((await visit(second.url)).status).toBe(200);
  const refused = await visit(first.url);
  expect([refused.status, refused.headers.get("retry-after")]).toEqual([429, "15"]);
  await node.advance(20_000);
  expect(await spaceOf(node, "rate-limits")).toEqual({ entries: 0, bytes: 0 });
  expect((await visit(second.url)).status).toBe(200);
});

it("every hit of three nodes is counted exactly once, although the leader crashes among them", async () => {
  await using cluster = await createTestCluster({ latencyMs: [1, 5] });
  const nodes = [await cluster.addNode(), await cluster.addNode(), await cluster.addNode()];
  const stores = nodes.map((node) => storeOf(node));
  const leader = await cluster.leader();
  const counts: number[] = [];
  const hitOften = async (store: RateLimitStore) => {
    for (let hit = 0; hit < 10; hit++) {
      counts.push((await store.increment("ann")).totalHits);
      if (counts.length === 50) cluster.crash(leader);
    }
  };
  await Promise.all(stores.flatMap((store) => Array.from({ length: 10 }, () => hitOften(store))));
  expect(counts.sort((a, b) => a - b)).toEqual(Array.from({ length: 300 }, (_, at) => at + 1));
});

it("without a quorum requests fail, or pass with passOnStoreError, and the counts survive", async () => {
  await using cluster = await createTestCluster();
  const node = await cluster.addNode();
  const logger = { error: () => {}, warn: () => {} };
  using closed = await serve(node, { limit: 1, windowMs: 600_000 });
  using open = await serve(node, { limit: 1, windowMs: 600_000, passOnStoreError: true, logger });
  expect((await visit(closed.url)).status).toBe(200);
  const restore = await loseQuorum(cluster);
  expect(await visit(closed.url)).toMatchObject({ status: 500, text: "NO_QUORUM" });
  expect((await visit(open.url)).status).toBe(200);
  await restore();
  expect((await visit(open.url)).status).toBe(429);
});

it("with timeoutMs a request fails early without a quorum, and is not counted later", async () => {
  await using cluster = await createTestCluster();
  const node = await cluster.addNode();
  const store = new RateLimitStore(node, { name: "rate-limits", timeoutMs: 200 });
  store.init({ windowMs: 600_000 });
  await store.increment("ann");
  const restore = await loseQuorum(cluster);
  const startMs = cluster.now();
  await expect(store.increment("ann")).rejects.toMatchObject({
    code: "UNKNOWN_OUTCOME",
    retryable: false,
  });
  expect(cluster.now() - startMs).toBeLessThan(300);
  await restore();
  expect((await storeOf(node, 600_000).increment("ann")).totalHits).toBe(2);
});

it("a decrement never makes a count negative, and creates no counter", async () => {
  await using node = await createTestNode();
  const store = storeOf(node);
  await store.decrement("ann");
  expect(await store.get("ann")).toBeUndefined();
  await store.increment("ann");
  await store.decrement("ann");
  await store.decrement("ann");
  expect((await store.increment("ann")).totalHits).toBe(1);
});

it("limiters with another name or window count separately, and counters can be reset", async () => {
  await using node = await createTestNode();
  const [store, ...others] = [storeOf(node), storeOf(node, 0.5), storeOf(node, Infinity, "logins")];
  for (const each of [store, ...others]) expect((await each.increment("ann")).totalHits).toBe(1);
  await store.increment("bob");
  await store.resetKey("ann");
  expect(await store.get("ann")).toBeUndefined();
  expect((await store.get("bob"))?.totalHits).toBe(1);
  await store.resetAll();
  expect(await store.get("bob")).toBeUndefined();
});

it("long keys are counted separately in little space, and cannot be reached through their hash", async () => {
  await using node = await createTestNode();
  const store = storeOf(node);
  const long = "€".repeat(20_000);
  for (const key of [`${long}a`, `${long}\ud800`, `${long}\ud801`, storedKey(`${long}a`)]) {
    expect((await store.increment(key)).totalHits).toBe(1);
  }
  expect((await store.increment(`${long}a`)).totalHits).toBe(2);
  expect((await spaceOf(node, "rate-limits")).bytes).toBeLessThan(500);
});

it("a window that cannot be kept is refused, and so is every request after that", async () => {
  await using node = await createTestNode();
  const store = new RateLimitStore(node, { name: "rate-limits" });
  for (const windowMs of [0, -1, Number.NaN]) {
    expect(() => store.init({ windowMs })).toThrow(/windowMs must be a positive number/);
  }
  await expect(store.increment("ann")).rejects.toThrow(/positive windowMs/);
});

it("a store without a name is refused, with the step that mends it", async () => {
  await using node = await createTestNode();
  const step = /needs a name, as in new RateLimitStore\(node, \{ name:/;
  // @ts-expect-error: the options are required
  expect(() => new RateLimitStore(node)).toThrow(step);
  // @ts-expect-error: the name is required
  expect(() => new RateLimitStore(node, { timeoutMs: 200 })).toThrow(step);
});

it("limiters with different names count apart, also within one request", async () => {
  await using node = await createTestNode();
  const warn = vi.fn();
  const logger = { warn, error: warn };
  const limiter = (name: string, limit: number) =>
    rateLimit({ windowMs: 60_000, limit, logger, store: new RateLimitStore(node, { name }) });
  const app = express().use(limiter("api", 100)).use("/login", limiter("logins", 1));
  using server = await listen(app.use((_request, response) => void response.send("ok")));
  const statuses: number[] = [];
  for (const path of ["api", "api", "login", "login"])
    statuses.push((await visit(`${server.url}/${path}`)).status);
  expect(statuses).toEqual([200, 200, 200, 429]);
  expect(warn).not.toHaveBeenCalled();
});

it("a limiter keeps its counters when its limit changes", async () => {
  await using node = await createTestNode();
  await storeOf(node).increment("ann");
  const hits: number[] = [];
  for (const limit of [5, 3]) {
    const store = new RateLimitStore(node, { name: "rate-limits" });
    rateLimit({ windowMs: 60_000, limit, store });
    hits.push((await store.increment("ann")).totalHits);
  }
  expect(hits).toEqual([2, 3]);
});
