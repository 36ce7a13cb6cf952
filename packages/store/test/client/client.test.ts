import { describe, expect, test } from "vitest";
import { insertListItems, removeListItem } from "../../src/collections/list/operations.ts";
import { putEntry } from "../../src/engine/entry-operations.ts";
import { locksCollection } from "../../src/engine/lock/operations.ts";
import { type Change, call, countEntries, getEntry } from "../../src/internal.ts";
import { type Client, inCluster, leaderOf } from "../cluster.ts";

const prices = { name: "prices", kind: "map", codec: "raw", space: "default" };
const put = (key: string, byte: number, ttlMs?: number) =>
  call(prices, putEntry, { key, value: Uint8Array.of(byte), ttlMs });
const read = async ({ data }: Client, key: string) =>
  (await data.client.run(call(prices, getEntry, key)))?.value[0];

describe("a client of the key space", () => {
  test("reads on one node what another node has just written", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      await cluster.dataNodes();
      const [writer, reader] = [await cluster.client(), await cluster.client()];
      for (let round = 0; round < 20; round++) {
        await writer.data.client.run(put("nail", round));
        expect(await read(reader, "nail")).toBe(round);
      }
      expect(await reader.data.list()).toEqual([
        { ...prices, space: undefined, entries: 1, bytes: 5 },
      ]);
    }),
  );

  test(
    "splits a pool of writers into two frames, and answers them in order",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        await cluster.dataNodes();
        const { client } = (await cluster.client()).data;
        const versions: number[] = [];
        const writeTwice = async (): Promise<void> => {
          for (const byte of [1, 2])
            versions.push((await client.write([put("nail", byte)])).version);
        };
        await Promise.all(Array.from({ length: 128 }, writeTwice));
        // Each frame takes a version of its own, so the versions of writes jump where a frame begins.
        const starts = versions.flatMap((one, at) => (versions[at - 1] === one - 1 ? [] : [at]));
        expect(starts).toEqual([0, 128, 192]);
      }),
  );

  test("applies each write once and in order while the leader is killed", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const nodes = await cluster.dataNodes();
      const { client } = (await cluster.client()).data;
      const seen: Change[] = [];
      client.subscribe(
        prices,
        {},
        {
          changes: (changes) => seen.push(...changes),
          resync: () => expect.unreachable(),
          failed: () => {},
        },
      );
      const writes: Promise<void>[] = [];
      for (let round = 0; round < 100; round++) {
        writes.push(client.run(put("nail", round)));
        if (round === 50) cluster.kill(leaderOf(nodes));
        await cluster.sleep(2);
      }
      await Promise.all(writes);
      await cluster.until(() => seen.length >= 100);
      expect(seen.map((change) => change.kind === "put" && change.entry.value[0])).toEqual([
        ...writes.keys(),
      ]);
    }),
  );

  test(
    "applies the deferred writes of a frame with large outcomes once, and before later frames",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        await cluster.dataNodes();
        const { client } = (await cluster.client()).data;
        const line = { name: "line", kind: "list", codec: "raw", space: "default" };
        const values = Array.from({ length: 600 }, (_, at) => new Uint8Array(20_000 + at));
        await Promise.all(
          values.map((value) =>
            client.run(
              call(line, insertListItems, { index: null, values: [value], lifetime: "forever" }),
            ),
          ),
        );
        const removed = await Promise.all(
          values.map(() => client.run(call(line, removeListItem, 0))),
        );
        expect(removed.map((value) => value?.length)).toEqual(values.map(({ length }) => length));
      }),
  );

  test("refuses a write that only reads, and applies the next one", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      await cluster.dataNodes();
      const { client } = (await cluster.client()).data;
      const read = call(prices, getEntry, "nail");
      const writes = [client.write([read, read]), client.write([read, put("nail", 1)])];
      expect(await Promise.allSettled(writes)).toMatchObject([
        { reason: { code: "INVALID_VALUE" } },
        { status: "fulfilled" },
      ]);
    }),
  );

  test("refuses an input that does not fit its layout, and names the field", () =>
    inCluster(async (cluster) => {
      const { client } = (await cluster.client()).data;
      await expect(client.run(put("not a byte: €", 1))).rejects.toMatchObject({
        code: "INVALID_VALUE",
        data: { collection: "prices", field: "key" },
      });
    }));

  test("does not read or count an entry whose TTL is over", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      await cluster.dataNodes();
      const node = await cluster.client();
      await node.data.client.run(put("trial", 1, 1_000));
      await cluster.sleep(900);
      expect(await read(node, "trial")).toBe(1);
      await cluster.sleep(110);
      expect(await read(node, "trial")).toBeUndefined();
      expect(await node.data.client.run(call(prices, countEntries, null))).toBe(0);
    }),
  );

  test(
    "keeps a lease through a change of leader, and loses it when it is cut off",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const nodes = await cluster.dataNodes();
        const holder = await cluster.client();
        const terms = {
          leaseMs: 4_000,
          collection: { ...locksCollection, space: "default" },
          key: "nail",
          isExclusive: true,
        };
        const { lease } = await holder.data.client
          .inSpace()
          .leases.grant(terms, () => put("nail", 1));
        const leader = leaderOf(nodes);
        cluster.kill(leader);
        await cluster.sleep(10_000);
        expect(lease.isHeld).toBe(true);
        for (const node of nodes) if (node !== leader) cluster.kill(node);
        await cluster.sleep(3_800);
        expect(lease.signal.reason).toMatchObject({ code: "LEASE_LOST" });
      }),
  );

  test("keeps a lease while it writes large values over a slow uplink", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      await cluster.dataNodes(1);
      const { client } = (await cluster.client()).data;
      const terms = {
        leaseMs: 4_000,
        collection: { ...locksCollection, space: "default" },
        key: "nail",
        isExclusive: true,
      };
      const { lease } = await client.inSpace().leases.grant(terms, () => put("nail", 1));
      cluster.memory.change({ bytesPerSecond: 1_000_000 });
      const write = call(prices, putEntry, { key: "large", value: new Uint8Array(400_000) });
      await Promise.all(Array.from({ length: 20 }, () => client.run(write)));
      expect(lease.isHeld).toBe(true);
    }),
  );

  test("does not advise starting a new data node when those that it has used are gone", () =>
    inCluster(async (cluster) => {
      const server = await cluster.dataNode({ founders: 1 });
      const node = await cluster.client();
      await read(node, "nail");
      await server.close();
      await expect(read(node, "nail")).rejects.toMatchObject({
        code: "UNAVAILABLE",
        message: expect.stringContaining("all data nodes have stopped"),
      });
    }));

  test(
    "waits longer than ten seconds for a burst of large requests that keeps moving",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        await cluster.dataNodes(1);
        const { client } = (await cluster.client()).data;
        cluster.memory.change({ bytesPerSecond: 250_000 });
        const write = call(prices, putEntry, { key: "large", value: new Uint8Array(100_000) });
        for (const request of [write, call(prices, getEntry, "large")]) {
          const startedMs = cluster.world.elapsedMs;
          await Promise.all(Array.from({ length: 40 }, () => client.run<unknown>(request)));
          expect(cluster.world.elapsedMs - startedMs).toBeGreaterThan(15_000);
        }
      }),
  );

  test("does not count a pause of its own process against the data nodes", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      await cluster.dataNodes(1);
      const node = await cluster.client();
      await node.data.client.run(put("nail", 1));
      const pending = Promise.all([read(node, "nail"), node.data.client.run(put("screw", 2))]);
      node.clock.pause();
      await cluster.sleep(11_000);
      node.clock.resume();
      expect(await pending).toEqual([1, undefined]);
    }),
  );

  test("says that there is no data node, and how to get one", () =>
    inCluster(async (cluster) => {
      await expect(read(await cluster.client(), "nail")).rejects.toMatchObject({
        code: "UNAVAILABLE",
        message: expect.stringMatching(/it has no seeds.*pass its `seeds`.*pass `dir`/),
      });
    }));

  test(
    "says how many data nodes are missing, and that a write was not applied",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const nodes = await cluster.dataNodes();
        const node = await cluster.client();
        for (const server of nodes.slice(1)) cluster.kill(server);
        await cluster.sleep(15_000);
        await expect(node.data.client.run(put("nail", 1))).rejects.toMatchObject({
          code: "NO_QUORUM",
          message: expect.stringMatching(/only 1 of [23] voting data nodes can be reached/),
        });
      }),
  );

  test("reports a new key space instead of reading empty data", () =>
    inCluster(async (cluster) => {
      const first = await cluster.dataNode({ founders: 1 });
      const node = await cluster.client();
      await node.data.client.run(put("nail", 1));
      cluster.kill(first);
      await cluster.dataNode({ founders: 1 });
      await cluster.sleep(15_000);
      await expect(read(node, "nail")).rejects.toMatchObject({ code: "DATA_LOST" });
      node.data.acceptDataLoss();
      expect(await read(node, "nail")).toBeUndefined();
    }));
});
