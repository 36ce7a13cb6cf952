import { discovery } from "@mosaik/discovery";
import { downloadSnapshot, groups, uploadSnapshot } from "@mosaik/groups";
import { memoryStorage } from "@mosaik/groups/memory";
import { MemoryDisk } from "@mosaik/primitives/storage/memory";
import { diagnostics } from "@mosaik/transport";
import { describe, expect, test } from "vitest";
import { queueForLock, waitForLock } from "../../src/client/lock/acquire.ts";
import { leasesCollection } from "../../src/engine/lock/lease-operations.ts";
import { claimLock, locksCollection } from "../../src/engine/lock/operations.ts";
import { dataNode, keyspaceClient, type Lock } from "../../src/index.ts";
import { call, countEntries } from "../../src/internal.ts";
import { type Client, inCluster, leaderOf } from "../cluster.ts";

const alone = { founders: "this-node" } as const;

/** The number of leases and of entries of locks in the key space. */
async function leftovers({ data: { client } }: Pick<Client, "data">): Promise<number> {
  const leases = await client.run(
    call({ ...leasesCollection, space: "default" }, countEntries, null),
  );
  return (
    leases + (await client.run(call({ ...locksCollection, space: "default" }, countEntries, null)))
  );
}

describe("node.lock", () => {
  test(
    "serves waiters in the order in which they asked, with rising tokens",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        await cluster.dataNode(alone);
        const nodes = [await cluster.client(), await cluster.client()] as const;
        const first = await nodes[0].lock("invoice");
        const order: number[] = [];
        const tokens = [first.token];
        let holder: Lock = first;
        const waits: Promise<void>[] = [];
        for (let place = 0; place < 40; place++) {
          const take = async () => {
            await using lock = await nodes[place % 2 === 0 ? 0 : 1].lock("invoice");
            expect(holder.signal.aborted).toBe(true);
            holder = lock;
            order.push(place);
            tokens.push(lock.token);
            await cluster.sleep(5);
          };
          waits.push(take());
          await cluster.sleep(place < 2 ? 500 : 10);
        }
        await first.release();
        await cluster.within(1_000, Promise.all(waits));
        expect(order).toEqual([...waits.keys()]);
        expect(tokens).toEqual([...new Set(tokens)].sort((a, b) => a - b));
        expect(await leftovers(nodes[0])).toBe(0);
      }),
  );

  test("costs one round trip when it is free", { tags: "slow" }, () =>
    inCluster(
      async (cluster) => {
        await cluster.dataNode(alone);
        const node = await cluster.client();
        await node.data.list();
        await cluster.within(21, node.lock("invoice"));
      },
      { latencyMs: [10, 10] },
    ),
  );

  test(
    "leaves nothing behind when a wait times out or is aborted, and is not re-entrant",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        await cluster.dataNode(alone);
        const node = await cluster.client();
        const held = await node.lock("invoice", { waitMs: 0 });
        const timeout = { code: "TIMEOUT", message: expect.stringContaining('lock "invoice"') };
        await expect(cluster.within(10, node.lock("invoice", { waitMs: 0 }))).rejects.toMatchObject(
          timeout,
        );
        await expect(
          cluster.within(510, node.lock("invoice", { waitMs: 500 })),
        ).rejects.toMatchObject(timeout);
        // The first two aborts come while the request is on its way, and the last comes while it waits in the queue.
        for (const [name, afterMs] of [
          ["free", 1],
          ["invoice", 1],
          ["invoice", 100],
        ] as const) {
          const abort = new AbortController();
          const waiting = node.lock(name, { signal: abort.signal });
          await cluster.sleep(afterMs);
          abort.abort(new Error("enough"));
          await expect(waiting).rejects.toThrow("enough");
        }
        await held.release();
        await cluster.sleep(20);
        expect(await leftovers(node)).toBe(0);
      }),
  );

  test("is released when its node closes, whose waits end too", () =>
    inCluster(async (cluster) => {
      const server = await cluster.dataNode(alone);
      const node = await cluster.client();
      const held = await node.lock("invoice");
      const ended = expect(node.lock("invoice")).rejects.toMatchObject({ code: "CLOSED" });
      await cluster.sleep(10);
      const next = server.lock("invoice");
      await node.close();
      await ended;
      await cluster.within(10, next);
      expect(held.signal.aborted).toBe(true);
    }));

  test("keeps its holder and its queue through a change of leader", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const servers = await cluster.dataNodes();
      const [holder, waiter] = [await cluster.client(), await cluster.client()];
      const held = await holder.lock("invoice");
      const next = waiter.lock("invoice");
      await cluster.sleep(3_000);
      void holder.lock("invoice").catch(() => {});
      await cluster.sleep(100);
      cluster.kill(leaderOf(servers));
      await cluster.sleep(12_000);
      expect(held.signal.aborted).toBe(false);
      await held.release();
      expect((await cluster.within(20, next)).token).toBeGreaterThan(held.token);
    }),
  );

  test("queues again after a waiter has lost its lease", () =>
    inCluster(async (cluster) => {
      const server = await cluster.dataNode(alone);
      const node = await cluster.client();
      const held = await server.lock("invoice");
      const next = node.lock("invoice", { waitMs: 60_000 });
      await cluster.sleep(1_000);
      const cut = cluster.memory.partition([node.peer], [server.peer]);
      await cluster.sleep(20_000);
      await held.release();
      expect(await leftovers(server)).toBe(0);
      cut[Symbol.dispose]();
      expect((await next).signal.aborted).toBe(false);
    }));

  test("takes no late grant, and waits no longer, once the lease of a claim is lost", () =>
    inCluster(async (cluster) => {
      const server = await cluster.dataNode(alone);
      const node = await cluster.client();
      const { client } = node.data;
      const { signal } = new AbortController();
      const request = {
        collection: { ...locksCollection, space: "default" },
        key: "invoice",
        leaseMs: 1_000,
      };
      const claim = () => queueForLock(client, request, { mayWait: true, signal });
      const [granted, waiting] = [await claim(), await claim()];
      cluster.memory.partition([node.peer], [server.peer]);
      expect(await cluster.within(1_000, waitForLock(client, waiting, signal))).toBeUndefined();
      expect(await waitForLock(client, granted, signal)).toBeUndefined();
    }));

  test("fences a holder whose process was paused", () =>
    inCluster(async (cluster) => {
      const server = await cluster.dataNode(alone);
      const node = await cluster.client();
      const lock = await node.lock("invoice");
      node.clock.pause();
      const next = await cluster.within(10_100, server.lock("invoice"));
      node.clock.resume();
      expect(next.token).toBeGreaterThan(lock.token);
      await expect(node.data.client.run(lock.lease.check)).rejects.toMatchObject({
        code: "LEASE_LOST",
      });
    }));

  test("is free at once for the next run of a node that was killed", () =>
    inCluster(async (cluster) => {
      await cluster.dataNode(alone);
      const secretKey = new Uint8Array(32).fill(7);
      const before = await cluster.client({ secretKey });
      await before.lock("invoice", { leaseMs: 600_000 });
      cluster.kill(before);
      await (await cluster.client({ secretKey })).lock("invoice", { waitMs: 0 });
    }));

  test("keeps a lock whose grant took most of its lease", () =>
    inCluster(async (cluster) => {
      const server = await cluster.dataNode(alone);
      const node = await cluster.client();
      await node.data.list();
      const stall = cluster.memory.stall(node.peer, server.peer);
      const taking = node.lock("invoice", { leaseMs: 800 });
      await cluster.sleep(700);
      stall[Symbol.dispose]();
      const lock = await taking;
      await cluster.sleep(2_000);
      expect(lock.signal.aborted).toBe(false);
    }));

  test("is not granted after a restore until a holder that was cut off has stopped, and its token is higher", () =>
    inCluster(async (cluster) => {
      const server = await cluster.start({
        discovery: discovery(),
        groups: groups(),
        diagnostics: diagnostics(),
        dataNode: dataNode({ ...alone, storage: memoryStorage({ disk: new MemoryDisk() }) }),
        ...keyspaceClient(),
      });
      await using inspection = await server.diagnostics.inspect(server.peer);
      const { id } = server.dataNode.group;
      // The backup has a holder and a waiter of its own, and knows nothing of the later holder.
      const early = await server.lock("invoice");
      const waiting = server.lock("invoice");
      await cluster.sleep(10);
      const backup: Uint8Array[] = [];
      for await (const part of downloadSnapshot(inspection, id)) backup.push(part);
      await early.release();
      await (await waiting).release();
      const node = await cluster.client();
      const before = await node.lock("invoice", { leaseMs: 20_000 });
      cluster.memory.partition([node.peer], [server.peer]);

      await uploadSnapshot(inspection, id, backup);
      await cluster.sleep(1_000);
      await expect(server.lock("invoice", { waitMs: 0 })).rejects.toMatchObject({
        code: "TIMEOUT",
      });
      const after = await cluster.within(20_000, server.lock("invoice"));
      expect(before.signal.aborted).toBe(true);
      expect(after.token).toBeGreaterThan(before.token);
      await after.release();
      expect(await leftovers(server)).toBe(0);
    }));

  test("says that there is no data node, and refuses bad arguments", () =>
    inCluster(async (cluster) => {
      const node = await cluster.client();
      await expect(node.lock("invoice")).rejects.toMatchObject({ code: "UNAVAILABLE" });
      await expect(node.lock("")).rejects.toThrow("1 to 512 bytes");
      await expect(node.lock("\ud800")).rejects.toThrow("well-formed");
      await expect(node.lock("invoice", { leaseMs: 10 })).rejects.toThrow("leaseMs");
      await expect(node.lock("invoice", { waitMs: -1 })).rejects.toThrow("waitMs");
    }));

  test("cannot be claimed with a lease whose end would not free it", () =>
    inCluster(async (cluster) => {
      const node = await cluster.dataNode(alone);
      const { lease } = await node.lock("invoice");
      for (const id of [lease.id, "unknown"]) {
        const claim = call({ ...locksCollection, space: "default" }, claimLock, {
          name: "invoice",
          lease: id,
          mayWait: true,
          standing: "in-order",
        });
        await expect(node.data.client.run(claim)).rejects.toMatchObject({ code: "NOT_ALLOWED" });
      }
    }));
});
