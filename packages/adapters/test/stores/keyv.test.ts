import { type Logger, MosaikError } from "@mosaik/primitives";
import { createCache } from "cache-manager";
import Keyv6 from "keyv";
import Keyv5 from "keyv5";
import { createTestCluster, createTestNode } from "mosaik/testing";
import { describe, expect, it, vi } from "vitest";
import { KeyvStore } from "../../src/keyv/index.ts";
import { loseQuorum, spaceOf } from "./cluster.ts";

const hour = 3_600_000;

/** What both versions have in common. */
interface AnyKeyv {
  get(key: string): Promise<unknown>;
  getMany(keys: string[]): Promise<unknown[]>;
  set(key: string, value: unknown, ttl?: number): Promise<boolean>;
  setMany(entries: { key: string; value: unknown; ttl?: number }[]): Promise<boolean[]>;
  hasMany(keys: string[]): Promise<boolean[]>;
  delete(key: string): Promise<boolean>;
  deleteMany(keys: string[]): Promise<unknown>;
  clear(): Promise<void>;
  iterator?(namespace?: unknown): AsyncIterable<unknown>;
}

const versions: Record<string, (store: KeyvStore, namespace?: string) => AnyKeyv> = {
  "Keyv 5": (store, namespace = "keyv") => new Keyv5(store, { namespace, throwOnErrors: true }),
  "Keyv 5 without key prefixes": (store, namespace = "keyv") =>
    new Keyv5({ store, namespace, useKeyPrefix: false, throwOnErrors: true }),
  "Keyv 6": (store, namespace) => new Keyv6(store, namespace === undefined ? {} : { namespace }),
};

async function entriesOf(keyv: AnyKeyv): Promise<unknown[]> {
  const entries: unknown[] = [];
  for await (const entry of keyv.iterator?.() ?? []) entries.push(entry);
  return entries;
}

function recordWarnings() {
  const lines: string[] = [];
  const note = (...line: unknown[]) => void lines.push(JSON.stringify(line));
  const log: Logger = {
    error: note,
    warn: note,
    info: () => {},
    debug: () => {},
    child: () => log,
  };
  return { log, lines };
}

it("a Keyv 6 without a namespace fails on the store of a Keyv that has one, and clears nothing", async () => {
  const { log, lines } = recordWarnings();
  await using node = await createTestNode({ log });
  const store = new KeyvStore(node);
  await new Keyv6(store, { namespace: "carts" }).set("ann", "nails");
  expect(await new Keyv6(store, { namespace: "carts" }).get("ann")).toBe("nails");
  expect(lines).toEqual([]);

  const pages = new Keyv6(store);
  const remedy = "create a KeyvStore for each Keyv";
  await expect(pages.set("ann", "a page")).rejects.toThrow(remedy);
  expect(lines).toEqual([expect.stringContaining("a call of a Keyv store has failed")]);
  await expect(pages.clear()).rejects.toThrow(TypeError);
  // A further Keyv with the namespace does not make the store forget the one without.
  await expect(new Keyv6(store, { namespace: "carts" }).get("ann")).rejects.toThrow(remedy);
  await expect(pages.clear()).rejects.toThrow(remedy);
  expect(await new Keyv6(new KeyvStore(node), { namespace: "carts" }).get("ann")).toBe("nails");
});

describe.each(Object.entries(versions))("%s", (_version, keyvOf) => {
  it("refuses a second Keyv with another namespace, and leaves the first its entries", async () => {
    await using node = await createTestNode();
    for (const namespace of ["a", undefined]) {
      const store = new KeyvStore(node);
      const first = keyvOf(store, namespace);
      await first.set("nail", 3);
      expect(() => keyvOf(store, "b")).toThrow('"b": create a KeyvStore for each Keyv');
      expect(await first.get("nail")).toBe(3);
      expect(await keyvOf(store, namespace).get("nail")).toBe(3);
    }
  });

  it("lets the only Keyv of a store rename its namespace", async () => {
    await using node = await createTestNode();
    await Object.assign(keyvOf(new KeyvStore(node), "a"), { namespace: "b" }).set("nail", 3);
    expect(await keyvOf(new KeyvStore(node), "b").get("nail")).toBe(3);
  });

  it("stores, reads and deletes values, singly and together", async () => {
    await using node = await createTestNode();
    const [keyv, other] = [keyvOf(new KeyvStore(node)), keyvOf(new KeyvStore(node))];
    const values = [0, "12", null, false, { list: ["\ud800"] }, Buffer.from("bytes")];
    const entries = values.map((value, at) => ({ key: `k${at}`, value }));
    const keys = entries.map(({ key }) => key);
    expect(await keyv.setMany(entries)).toEqual(values.map(() => true));
    expect(await other.getMany([...keys, "none"])).toEqual([...values, undefined]);
    expect([await other.delete("k0"), await other.delete("k0")]).toEqual([true, false]);
    await other.deleteMany(["k1", "k2"]);
    expect(await keyv.hasMany(keys)).toEqual([false, false, false, true, true, true]);
  });

  it("clears and iterates over its own namespace only, beyond one page", {
    tags: "slow",
  }, async () => {
    await using node = await createTestNode();
    const [keyv, other] = [keyvOf(new KeyvStore(node), "a"), keyvOf(new KeyvStore(node), "ab")];
    await keyv.setMany(Array.from({ length: 1_100 }, (_, at) => ({ key: `k${at}`, value: at })));
    await other.set("k1", "other");
    expect(await entriesOf(keyv)).toHaveLength(1_100);
    await keyv.clear();
    expect(await entriesOf(keyv)).toEqual([]);
    expect(await entriesOf(other)).toEqual([["k1", "other"]]);
  });

  it("frees the space of expired entries that nobody reads", async () => {
    await using node = await createTestNode();
    const keyv = keyvOf(new KeyvStore(node));
    await keyv.set("one", "x".repeat(10_000), hour + 0.5);
    await keyv.setMany([{ key: "two", value: 2, ttl: 2 * hour }]);
    await node.advance(hour + 10_000);
    expect((await spaceOf(node, "keyv")).entries).toBe(1);
    await node.advance(hour);
    expect(await spaceOf(node, "keyv")).toEqual({ entries: 0, bytes: 0 });
  });

  it("keeps entries without a TTL or with one of more than 30 years", async () => {
    await using node = await createTestNode();
    const keyv = keyvOf(new KeyvStore(node));
    const ttls = [undefined, 0, 2e12, 1e14, Number.POSITIVE_INFINITY];
    for (const ttl of ttls) await keyv.set(`${ttl}`, true, ttl);
    await node.advance(48 * hour);
    expect(await keyv.getMany(ttls.map(String))).toEqual(ttls.map(() => true));
  });

  it("takes long keys and namespaces, and refuses a value of more than 500 KiB", async () => {
    await using node = await createTestNode();
    const keyv = keyvOf(new KeyvStore(node), "€".repeat(250));
    const key = "€".repeat(5_000);
    await keyv.set(key, "long");
    expect(await entriesOf(keyv)).toEqual([[key, "long"]]);
    expect([await keyv.get(key), await keyv.get(`${key}.`)]).toEqual(["long", undefined]);
    await keyv.set("€".repeat(250), "x".repeat(500_000));
    await expect(keyv.set(key, "x".repeat(600_000))).rejects.toMatchObject({ code: "TOO_LARGE" });
    expect(await keyv.get(key)).toBeUndefined();
  });

  it("leaves no earlier value on any node when a write is refused", { tags: "slow" }, async () => {
    await using cluster = await createTestCluster();
    const options = { name: "cache", limit: { bytes: 10_000 } };
    const keyv = keyvOf(new KeyvStore(await cluster.addNode(), options));
    const other = keyvOf(new KeyvStore(await cluster.addNode(), options));
    const keys = ["fits", "too large", "over the limit"];
    await keyv.setMany(keys.map((key) => ({ key, value: "old" })));
    const values = ["new", "x".repeat(600_000), "x".repeat(20_000)];
    await keyv.setMany(keys.map((key, at) => ({ key, value: values[at] }))).catch(String);
    expect(await other.getMany(keys)).toEqual(["new", undefined, undefined]);
  });
});

it("a negative TTL deletes an entry, and a TTL or a value of the wrong type is refused", async () => {
  await using node = await createTestNode();
  const store = new KeyvStore(node);
  await store.set("key", "text");
  await expect(store.set("key", "text", Number.NaN)).rejects.toThrow(/ttl.*NaN/);
  expect(await store.has("key")).toBe(false);
  await expect(store.set("key", { value: 1 })).rejects.toThrow(/serialization/);
  await store.set("key", "text");
  await store.set("key", "text", -1);
  expect(await store.has("key")).toBe(false);
});

it("a cache with a limit evicts its oldest entries", async () => {
  await using node = await createTestNode();
  const keyv = new Keyv6(
    new KeyvStore(node, { name: "cache", limit: { entries: 2, whenFull: "evict" } }),
  );
  for (const key of ["a", "b", "c"]) await keyv.set(key, key);
  expect(await keyv.getMany(["a", "b", "c"])).toEqual([undefined, "b", "c"]);
});

it("cache-manager computes a value once for two caches", async () => {
  await using node = await createTestNode();
  const cacheOf = () => createCache({ stores: [new Keyv5({ store: new KeyvStore(node) })] });
  expect(await cacheOf().wrap("price", () => 1, hour)).toBe(1);
  expect(await cacheOf().wrap("price", () => 2, hour)).toBe(1);
  await node.advance(hour + 1_000);
  expect(await cacheOf().wrap("price", () => 3, hour)).toBe(3);
});

it("without a quorum each library fails or misses as the guide says, and the store logs it", {
  tags: "slow",
}, async () => {
  const { log, lines } = recordWarnings();
  await using cluster = await createTestCluster({ log });
  const node = await cluster.addNode();
  const quiet5 = new Keyv5({ store: new KeyvStore(node) });
  const loud5 = new Keyv5({ store: new KeyvStore(node), throwOnErrors: true });
  const loud6 = new Keyv6({ store: new KeyvStore(node) });
  const quiet6 = new Keyv6({ store: new KeyvStore(node) });
  quiet6.on("error", () => {});
  await quiet5.set("key", "old");
  await quiet5.set("untouched", "kept");
  const restore = await loseQuorum(cluster);

  const outcomes = [quiet5, quiet6, loud5, loud6].map((keyv: AnyKeyv) =>
    Promise.all(
      [keyv.get("key"), keyv.set("new", 1)].map((call) => call.catch(({ code }) => code)),
    ),
  );
  expect(await Promise.all(outcomes)).toEqual([
    [undefined, false],
    [undefined, false],
    ["NO_QUORUM", "NO_QUORUM"],
    ["NO_QUORUM", "NO_QUORUM"],
  ]);
  expect(lines.filter((line) => line.includes("Keyv store has failed"))).toHaveLength(4);
  expect(await createCache({ stores: [quiet5] }).wrap("key", () => "computed")).toBe("computed");
  const [quiet, loud] = [createCache({ stores: [quiet5] }), createCache({ stores: [loud5] })];
  const calls = [quiet5.has("key"), quiet.del("key"), loud.get("key"), loud.del("key")];
  expect(await Promise.all(calls.map((call) => call.catch(({ code }) => code)))).toEqual([
    "NO_QUORUM",
    true,
    undefined,
    "NO_QUORUM",
  ]);
  const hasty = new KeyvStore(node, { timeoutMs: 200 });
  await expect(hasty.get("key")).rejects.toMatchObject({ code: "TIMEOUT", retryable: true });

  await restore();
  expect(await loud5.getMany(["key", "untouched"])).toEqual([undefined, "kept"]);
});

it("the values that writes failed to replace in an outage are hidden at once, and deleted after it", {
  tags: "slow",
}, async () => {
  await using cluster = await createTestCluster();
  const node = await cluster.addNode();
  const [store, sibling] = [new KeyvStore(node, { timeoutMs: 200 }), new KeyvStore(node)];
  const other = new KeyvStore(await cluster.addNode());
  const keys = ["set", "deleted", "rewritten"];
  for (const key of keys) await store.set(key, "old");
  const restore = await loseQuorum(cluster);
  const startMs = node.now();
  await Promise.allSettled([
    store.set("set", "new"),
    store.delete("deleted"),
    store.set("rewritten", "new"),
  ]);
  expect(node.now() - startMs).toBeLessThan(300);
  const reads = Promise.all([
    sibling.get("set"),
    sibling.has("deleted"),
    sibling.iterator().next(),
  ]);
  const rewrite = sibling.set("rewritten", "newer");
  await restore();
  const [value, isThere, first] = await reads;
  expect([value, isThere, first.done]).toEqual([undefined, false, true]);
  await rewrite;
  await cluster.advance(2_000);
  expect(await other.getMany(keys)).toEqual([undefined, undefined, "newer"]);
});

it("the deletion after a failed write spares the value of a later call that was waiting already", {
  tags: "slow",
}, async () => {
  await using cluster = await createTestCluster();
  const node = await cluster.addNode();
  const [hasty, patient] = [new KeyvStore(node, { timeoutMs: 200 }), new KeyvStore(node)];
  await Promise.all([hasty.set("key", "old"), patient.get("key")]);
  const restore = await loseQuorum(cluster);
  const [failing, later] = [hasty.set("key", "new"), patient.set("key", "newer")];
  await expect(failing).rejects.toMatchObject({ code: "UNKNOWN_OUTCOME" });
  await restore();
  await later;
  await cluster.advance(2_000);
  expect(await patient.get("key")).toBe("newer");
});

it("a node that may only read goes on reading a key that it has tried to write", {
  tags: "slow",
}, async () => {
  await using cluster = await createTestCluster();
  const node = await cluster.addNode();
  const [reader, writer] = [new KeyvStore(node), new KeyvStore(await cluster.addNode())];
  await writer.set("key", "text");
  await reader.get("key");
  const refusal = new MosaikError("NOT_ALLOWED", "this node may only read", { detail: "grant" });
  using write = vi.spyOn(node.data.client, "write").mockRejectedValue(refusal);
  await expect(reader.set("key", "other")).rejects.toBe(refusal);
  await cluster.advance(10_000);
  expect(await reader.get("key")).toBe("text");
  expect(write).toHaveBeenCalledTimes(2);
});

it("the limit of one store cannot evict the entries of a store with another limit", async () => {
  await using node = await createTestNode();
  const limit = { entries: 5, whenFull: "evict" } as const;
  expect(() => new KeyvStore(node, { limit })).toThrow("with a limit needs a name");
  new KeyvStore(node, { name: "cache", limit });
  new KeyvStore(node, { name: "cache", limit: { whenFull: "evict", entries: 5 } });
  expect(() => new KeyvStore(node, { name: "cache" })).toThrow(
    'has no limit, but another store uses the map "cache" with the limit {"entries":5,"whenFull":"evict"}',
  );
});
