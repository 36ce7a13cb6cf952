import { discovery } from "@mosaik/discovery";
import { downloadSnapshot, groups, uploadSnapshot } from "@mosaik/groups";
import { diagnostics } from "@mosaik/transport";
import { describe, expect, test, vi } from "vitest";
import { z } from "zod";
import { defineMap, type SharedMap } from "../../src/index.ts";
import { dataNode } from "../../src/server/data-node/service.ts";
import { keyspaceClient } from "../../src/services.ts";
import { all, withClients } from "../clients.ts";
import { inCluster, leaderOf } from "../cluster.ts";

const Prices = defineMap("prices", { schema: z.number() });

/** Keeps a copy of a map from its events, as the README shows, and records their kinds. */
function follow(prices: SharedMap<string, number>, options?: Parameters<typeof prices.watch>[0]) {
  const copy = new Map<string, number>();
  const kinds: string[] = [];
  const run = async () => {
    for await (const event of prices.watch(options)) {
      kinds.push(event.kind);
      if (event.kind === "resync") copy.clear();
      for (const [key, value] of event.kind === "resync" ? event.view : []) copy.set(key, value);
      for (const change of event.kind === "changed" ? event.changes : []) {
        if (change.kind === "set") copy.set(change.key, change.value);
        else if (change.kind === "cleared") copy.clear();
        else if (change.kind !== "unreadable") copy.delete(change.key);
      }
    }
  };
  return { copy, kinds, ended: run() };
}

describe("a watcher", () => {
  test("gets the changes of its prefix from the call on, one event for each write", () =>
    withClients(async (node) => {
      const prices = await node.open(Prices);
      await prices.set("nail", 1);
      using events = prices.watch({ prefix: "n" });
      await prices.setMany([
        ["nail", 2],
        ["pin", 3],
        ["nut", 4],
      ]);
      await prices.set("pin", 5);
      await prices.delete("nail");
      await prices.expire("nut", 100);
      const next = async () => (await events.next()).value.changes;
      const set = (key: string, value: number) => ({ kind: "set", key, value });
      expect(await next()).toEqual([set("nail", 2), set("nut", 4)]);
      expect(await next()).toEqual([{ kind: "deleted", key: "nail" }]);
      expect(await next()).toEqual([set("nut", 4)]);
      expect(await next()).toEqual([{ kind: "expired", key: "nut" }]);
      await node.data.drop("prices");
      expect(await next()).toEqual([{ kind: "cleared" }]);
    }));

  test("of one key gets no other key, neither live, nor when it resumes, nor in a resync", () =>
    withClients(async (node, _, cluster) => {
      const prices = await node.open(Prices);
      using replica = await prices.replica();
      const { version } = replica;
      const live = follow(prices, { key: "nail" });
      await prices.setMany(Object.entries({ nai: 1, nail: 2, nails: 3, "nail\0": 4 }));
      await prices.set("nails", 5);
      const watchers = [
        live,
        ...[version, 0].map((after) => follow(prices, { key: "nail", after })),
      ];
      await cluster.sleep(1_000);
      expect(watchers.map(({ kinds, copy }) => `${kinds}: ${[...copy]}`)).toEqual([
        "changed: nail,2",
        "changed: nail,2",
        "resync: nail,2",
      ]);
      await prices.clear();
      await cluster.until(() => watchers.every(({ copy }) => copy.size === 0));
      expect(() => prices.watch({ key: "nail", prefix: "n" })).toThrow("both key and prefix");
      expect(() => prices.watch({ key: undefined as never })).toThrow("got undefined");
    }));

  test("resumes after a version, and begins with a resync if it cannot", () =>
    withClients(async (node, _, cluster) => {
      const prices = await node.open(Prices);
      await prices.set("nail", 1);
      using replica = await prices.replica();
      const { version } = replica;
      await prices.set("pin", 2);
      const starts = [version, replica.version, 0, 1, 2 * version];
      const watchers = starts.map((after) => follow(prices, { after }));
      await cluster.sleep(1_000);
      expect(watchers.map(({ kinds, copy }) => `${kinds}: ${[...copy.keys()]}`)).toEqual([
        "changed: pin",
        ": ",
        ...Array(3).fill("resync: nail,pin"),
      ]);
    }));

  test("ends when it is aborted, left or its node closes, even while it waits", () =>
    withClients(async (node) => {
      const prices = await node.open(Prices);
      const abort = new AbortController();
      const events = prices.watch();
      const replica = await prices.replica();
      const waiting = [events.next(), prices.watch({ signal: abort.signal }).next()];
      const untilClosed = [all(prices.watch()), all(replica.changes())];
      abort.abort();
      await events.return();
      expect((await Promise.all(waiting)).map(({ done }) => done)).toEqual([true, true]);
      expect(await all(prices.watch({ signal: abort.signal }))).toEqual([]);
      await node.close();
      expect(await Promise.all(untilClosed)).toEqual([[], []]);
      expect(() => replica.get("nail")).toThrow("the node is closed");
    }));

  test("that is too slow gets a resync, and holds up no other", { tags: "slow" }, () =>
    withClients(async (node) => {
      const texts = await node.open(defineMap("texts", { schema: z.string() }));
      using slow = texts.watch();
      using quick = texts.watch();
      for (let round = 0; round < 18; round++) {
        await texts.set("text", `${round}`.padEnd(500_000));
        expect((await quick.next()).value.kind).toBe("changed");
      }
      const { view } = (await slow.next()).value;
      await texts.set("text", "last");
      expect(view.get("text").trim()).toBe("17");
      expect((await slow.next()).value.changes).toMatchObject([{ value: "last" }]);
    }),
  );

  test("is told of an entry that its release cannot read, and goes on", () =>
    withClients(async (a, b) => {
      const later = await a.open(defineMap("prices", { schema: z.number().or(z.string()) }));
      const prices = await b.open(Prices);
      using replica = await prices.replica();
      using events = prices.watch();
      await later.setMany([
        ["gold", "ask"],
        ["nail", 3],
      ]);
      const error = { code: "UNREADABLE_VALUE", data: { collection: "prices", key: "gold" } };
      expect((await events.next()).value.changes).toMatchObject([
        { kind: "unreadable", error },
        { kind: "set", key: "nail", value: 3 },
      ]);
      expect([replica.get("nail"), [...replica.keys()]]).toEqual([3, ["gold", "nail"]]);
      expect(() => replica.get("gold")).toThrow('cannot read the value for "gold" in "prices"');
      await expect(prices.get("gold")).rejects.toMatchObject(error);
    }));
});

describe("a replica", () => {
  test(
    "shows only states that the map had, although it is loaded during writes",
    { tags: "slow" },
    () =>
      withClients(async (a, b, cluster) => {
        const [writer, reader] = [await a.open(Prices), await b.open(Prices)];
        const keys = Array.from({ length: 3_000 }, (_, number) => `${number}`.padStart(4, "0"));
        await writer.setMany(keys.map((key) => [key, 0]));
        let isWriting = true;
        const writes: Promise<void>[] = [];
        const writing = (async () => {
          // Each write changes a new pair of keys, on the first page and on the last.
          for (let round = 0; isWriting; round++) {
            writes.push(
              writer.setMany([
                [keys[round] ?? "", 1],
                [keys.at(-round - 1) ?? "", -1],
              ]),
            );
            await cluster.sleep(1);
          }
        })();
        await cluster.sleep(20);
        using replica = await reader.replica();
        const sum = () => [...replica.values()].reduce((total, value) => total + value, 0);
        const changes = replica.changes();
        for (let round = 0; round < 3; round++, await changes.next()) expect(sum()).toBe(0);
        isWriting = false;
        await Promise.all([writing, ...writes]);
        expect(await all(reader)).toEqual([...replica]);
      }),
  );

  test("is ready without a timer while other collections are written", () =>
    withClients(async (a, b, cluster) => {
      const [prices, other] = [
        await a.open(Prices),
        await b.open(defineMap("other", { schema: z.number() })),
      ];
      using _first = await prices.replica();
      await other.set("nail", 1);
      using second = await cluster.within(30, prices.replica());
      expect(second.size).toBe(0);
    }));

  test("cannot be changed through the values that it returns", () =>
    withClients(async (node) => {
      const schema = z.object({ tags: z.array(z.string()), at: z.date().optional() });
      const posts = await node.open(defineMap("posts", { schema }));
      await posts.setMany([
        ["plain", { tags: [] }],
        ["dated", { tags: [], at: new Date(5) }],
      ]);
      using replica = await posts.replica();
      expect(() => replica.get("plain")?.tags.push("x")).toThrow(TypeError);
      replica.get("dated")?.at?.setTime(9);
      expect(replica.get("dated")?.at).toEqual(new Date(5));
    }));

  test(
    "keeps answering without a quorum, hides what expires, and says how stale it is",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const nodes = await cluster.dataNodes();
        const prices = await (await cluster.client()).open(Prices);
        await prices.set("nail", 1);
        await prices.set("offer", 2, { ttlMs: 8_000 });
        using replica = await prices.replica();
        await cluster.sleep(2_000);
        expect(replica.staleMs).toBeLessThan(500);
        const away = nodes.filter((node) => node !== leaderOf(nodes));
        for (const node of away) cluster.kill(node);
        await cluster.sleep(5_000);
        const late = follow(prices, { after: 0, prefix: "n" });
        await expect(prices.replica()).rejects.toMatchObject({ code: "NO_QUORUM" });
        expect([replica.size, [...replica]]).toEqual([1, [["nail", 1]]]);
        expect(replica.staleMs).toBeGreaterThan(10_000);
        await cluster.sleep(2_000);
        for (const node of away) await cluster.restart(node);
        await cluster.until(() => replica.staleMs < 500 && late.copy.size === 1, 20_000);
      }),
  );

  test("and a watcher fail rather than show a key space that was lost", () =>
    inCluster(async (cluster) => {
      const first = await cluster.dataNode({ founders: 1 });
      const prices = await (await cluster.client()).open(Prices);
      using replica = await prices.replica();
      const loops = [all(prices.watch()), all(replica.changes())].map((loop) =>
        expect(loop).rejects.toMatchObject({ code: "DATA_LOST" }),
      );
      cluster.kill(first);
      await cluster.dataNode({ founders: 1 });
      await Promise.all(loops);
      expect(() => replica.size).toThrow("its data is lost");
    }));
});

test("hundreds of replicas and watchers share one subscription, one load and one decoding", () =>
  withClients(async (a, b, cluster) => {
    const validate = vi.fn((value: unknown) => ({ value: value as number }));
    const schema = { "~standard": { version: 1, vendor: "test", validate } } as const;
    const prices = await b.open(defineMap<string, number>("prices", { schema }));
    const subscribe = vi.spyOn(b.data.client, "subscribe");
    const read = vi.spyOn(b.data.client, "read");
    const replicas = await Promise.all(Array.from({ length: 300 }, () => prices.replica()));
    const watchers = replicas.map(({ version }) => follow(prices, { after: version }));
    await (await a.open(Prices)).set("nail", 3);
    await cluster.until(() => watchers.every(({ copy }) => copy.get("nail") === 3));
    expect(new Set(replicas.map((replica) => replica.get("nail")))).toEqual(new Set([3]));
    const pages = read.mock.calls.filter(([{ operation }]) => operation.name === "page");
    expect([subscribe.mock.calls, pages, validate.mock.calls].map(({ length }) => length)).toEqual([
      1, 1, 1,
    ]);
    for (const replica of replicas.slice(1)) replica.close();
    expect(replicas[0]?.size).toBe(1);
    expect(() => replicas[1]?.size).toThrow('the replica of "prices" is closed');
  }));

test("watchers and replicas miss nothing when the leader is killed", { tags: "slow" }, () =>
  inCluster(async (cluster) => {
    const nodes = await cluster.dataNodes();
    const writer = await (await cluster.client()).open(Prices);
    const reader = await (await cluster.client()).open(Prices);
    using replica = await reader.replica();
    const { copy, kinds } = follow(reader);
    const writes: Promise<number>[] = [];
    for (let round = 0; round < 60; round++) {
      writes.push(writer.increment("visits"));
      if (round === 30) cluster.kill(leaderOf(nodes));
      await cluster.sleep(2);
    }
    await Promise.all(writes);
    await cluster.until(() => copy.get("visits") === 60);
    expect([kinds, replica.get("visits")]).toEqual([Array(60).fill("changed"), 60]);
  }),
);

test("running and resuming watchers and replicas follow a restore", () =>
  inCluster(async (cluster) => {
    const server = await cluster.start({
      discovery: discovery(),
      groups: groups(),
      diagnostics: diagnostics(),
      dataNode: dataNode({ founders: 1 }),
      ...keyspaceClient(),
    });
    const prices = await (await cluster.client()).open(Prices);
    using replica = await prices.replica();
    const running = follow(prices);
    await prices.set("nail", 9);
    await using inspection = await server.diagnostics.inspect(server.peer);
    const backup = await all(downloadSnapshot(inspection, server.dataNode.group.id));
    await prices.setMany([
      ["nail", 199],
      ["pin", 1],
    ]);
    const { version } = replica;
    const changes = replica.changes();

    await uploadSnapshot(inspection, server.dataNode.group.id, backup);
    await changes.next();
    expect([...replica]).toEqual([["nail", 9]]);
    await prices.set("screw", 1);
    const resumed = follow(prices, { after: version });
    await cluster.sleep(1_000);
    const expected = [
      ["nail", 9],
      ["screw", 1],
    ];
    expect([[...replica], [...running.copy], [...resumed.copy]]).toEqual(Array(3).fill(expected));
    expect(resumed.kinds).toEqual(["resync"]);
  }));
