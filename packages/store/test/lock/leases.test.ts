import { discovery } from "@mosaik/discovery";
import { downloadSnapshot, groups, uploadSnapshot } from "@mosaik/groups";
import { memoryStorage } from "@mosaik/groups/memory";
import { MemoryDisk } from "@mosaik/primitives/storage/memory";
import { diagnostics } from "@mosaik/transport";
import { describe, expect, onTestFinished, test } from "vitest";
import { z } from "zod";
import { budgets, leaseBatchMax, longLocksMax } from "../../src/config.ts";
import {
  holderOf,
  holdersCollection,
  leasesCollection,
  noticesCollection,
  renewLeases,
} from "../../src/engine/lock/lease-operations.ts";
import { dataNode, keyspaceClient } from "../../src/index.ts";
import { call, countEntries } from "../../src/internal.ts";
import { defineQueue } from "../../src/jobs/define-queue.ts";
import { findDuplicates } from "../../src/server/tools/duplicates.ts";
import { countLeases, endLeases } from "../../src/server/tools/locks.ts";
import { type Client, type Cluster, inCluster } from "../cluster.ts";

/** Starts a data node, an operator's connection to it, and a client. */
async function start(cluster: Cluster) {
  const server = await cluster.start({
    discovery: discovery(),
    groups: groups(),
    diagnostics: diagnostics(),
    dataNode: dataNode({
      founders: "this-node",
      storage: memoryStorage({ disk: new MemoryDisk() }),
    }),
    ...keyspaceClient(),
  });
  const node = await cluster.client();
  await node.data.list();
  const operator = await server.diagnostics.inspect(server.peer);
  const cutOff = () => cluster.memory.partition([node.peer], [server.peer]);
  /** Takes a backup, and returns the function that restores it. */
  const backUp = async () => {
    const { id } = server.dataNode.group;
    const backup: Uint8Array[] = [];
    for await (const part of downloadSnapshot(operator, id)) backup.push(part);
    return () => uploadSnapshot(operator, id, backup);
  };
  return { server, node, cutOff, backUp };
}

function takeMany(node: Client, count: number, leaseMs: (at: number) => number) {
  return Promise.all(
    Array.from({ length: count }, (_, at) => node.lock(`user:${at}`, { leaseMs: leaseMs(at) })),
  );
}

describe("the leases of a node", () => {
  test("cost as many writes as one lease, and leave nothing behind when the node dies", () =>
    inCluster(async (cluster) => {
      const { server, node } = await start(cluster);
      const count = (collection = leasesCollection) =>
        server.data.client.read(call({ ...collection, space: "default" }, countEntries, null));
      const locks = await takeMany(node, 2 * leaseBatchMax + 1, (at) => 4_000 + (at % 3));
      const before = (await count()).point.version;
      await cluster.sleep(10_000);
      // A renewal takes one version for its frame and one for its write.
      expect((await count()).point.version - before).toBeLessThanOrEqual(2 * 21);
      expect(locks.filter(({ signal }) => signal.aborted)).toEqual([]);
      cluster.kill(node);
      await cluster.sleep(4_200);
      for (const collection of [leasesCollection, holdersCollection, noticesCollection])
        expect((await count(collection)).output).toBe(0);
    }));

  test(
    "keep their own durations, and are released again if a release has failed",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const { server, node, cutOff } = await start(cluster);
        const short = await node.lock("short", { leaseMs: 1_000 });
        const long = await node.lock("long", { leaseMs: 40_000 });
        const released = await node.lock("released", { leaseMs: 40_000 });
        const cut = cutOff();
        await cluster.within(1_100, server.lock("short"));
        expect(short.signal.aborted).toBe(true);
        await released.release();
        cut[Symbol.dispose]();
        await server.lock("released");
        await cluster.sleep(40_000);
        expect(long.signal.aborted).toBe(false);
      }),
  );

  test(
    "all end when the node restarts, even if they are too many to end in one write",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        await cluster.dataNode({ founders: "this-node" });
        const secretKey = new Uint8Array(32).fill(7);
        const before = await cluster.client({ secretKey });
        await takeMany(before, 2 * leaseBatchMax, () => 600_000);
        cluster.kill(before);
        await takeMany(await cluster.client({ secretKey }), 2 * leaseBatchMax, () => 4_000);
      }),
  );

  test(
    "do not stop the node from taking a lock again after its release has failed",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const { node, cutOff } = await start(cluster);
        const lock = await node.lock("invoice", { leaseMs: 600_000 });
        const cut = cutOff();
        await cluster.sleep(20_000);
        await lock.release();
        cut[Symbol.dispose]();
        await node.lock("invoice", { waitMs: 0 });
      }),
  );

  test("run out in time while schedules fill every entry of the log", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const { entry } = budgets;
      onTestFinished(() => void Object.assign(budgets, { entry }));
      await cluster.dataNodes();
      const [holder, waiter] = [await cluster.client(), await cluster.client()];
      const queue = await waiter.open(defineQueue("polls", { schema: z.number() }));
      for (let at = 0; at < 40; at++) await queue.schedule(`poll ${at}`, { everyMs: 1_000 }, at);
      await holder.lock("invoice");
      budgets.entry = 1;
      cluster.memory.change({ latencyMs: [25, 25] });
      cluster.kill(holder);
      await waiter.lock("invoice", { waitMs: 11_000 });
    }),
  );

  test("say whether they were lost to a pause or to silent data nodes", () =>
    inCluster(async (cluster) => {
      const { node, cutOff } = await start(cluster);
      const first = await node.lock("first");
      node.clock.pause();
      await cluster.sleep(10_000);
      node.clock.resume();
      await cluster.until(() => first.signal.aborted);
      expect(first.signal.reason.message).toContain("this process was paused or blocked");
      const second = await node.lock("second");
      cutOff();
      await cluster.until(() => second.signal.aborted, 10_000);
      expect(second.signal.reason).toMatchObject({ cause: { code: "UNAVAILABLE" } });
    }));

  test("are exclusive only for locks", () =>
    inCluster(async (cluster) => {
      const { node } = await start(cluster);
      const collection = { name: "emails", kind: "queue", codec: "", space: "default" };
      const terms = { collection, key: "", leaseMs: 600_000, isExclusive: true };
      await expect(
        node.data.client
          .inSpace()
          .leases.grant(terms, () => call({ ...collection, space: "default" }, countEntries, null)),
      ).rejects.toThrow("only the lease of a lock");
    }));

  test("are refused above ten minutes", () =>
    inCluster(async (cluster) => {
      const { node } = await start(cluster);
      await expect(node.lock("invoice", { leaseMs: 600_001 })).rejects.toThrow("at most 600000");
      await node.lock("invoice", { leaseMs: 600_000, waitMs: 0 });
    }));
});

describe("a lease that an operator ends", () => {
  const invoice = { kind: "lock", name: "invoice" } as const;

  test("frees its lock once the holder has been told, and the holder keeps its other locks and can take more", () =>
    inCluster(async (cluster) => {
      const { server, node } = await start(cluster);
      const [lock, other] = [await node.lock("invoice"), await node.lock("other")];
      const reason = server.lock("invoice").then(() => lock.signal.reason.message);
      expect(await endLeases(server.data, invoice)).toBe(1);
      await node.lock("more");
      expect(await cluster.within(600, reason)).toContain("an operator");
      await cluster.sleep(11_000);
      expect(other.signal.aborted).toBe(false);
    }));

  test("cannot be renewed, and runs out if its holder does not give it back", () =>
    inCluster(async (cluster) => {
      const { server, node } = await start(cluster);
      const { lease } = await node.lock("invoice");
      const renewal = call({ ...leasesCollection, space: "default" }, renewLeases, {
        holder: holderOf(lease.id),
      });
      await endLeases(server.data, invoice);
      expect(await node.data.client.run(renewal)).toMatchObject({ isRenewed: false });
      cluster.kill(node);
      await cluster.within(10_100, server.lock("invoice"));
    }));

  test("is given back by a renewal only if the answer to an earlier renewal has reported it as lost", () =>
    inCluster(async (cluster) => {
      const { server, node } = await start(cluster);
      const locks = await takeMany(node, 3, () => 600_000);
      const [first, second = "", third] = locks.map(({ lease }) => lease.id);
      const end = (at: number) => endLeases(server.data, { kind: "lock", name: `user:${at}` });
      const holder = holderOf(second);
      const { client } = node.data;
      await Promise.all([end(1), end(2)]);
      const { version } = await client.write([
        call({ ...leasesCollection, space: "default" }, renewLeases, { holder }),
      ]);
      await end(0);
      const heard = { version, lastId: second };
      const { lost } = await client.run(
        call({ ...leasesCollection, space: "default" }, renewLeases, { holder, heard }),
      );
      expect(lost.map(([id]) => id)).toEqual([first, third]);
    }));

  test.each([false, true])(
    "waits for a holder that is cut off, unless it is forced (%s)",
    (force) =>
      inCluster(async (cluster) => {
        const { server, node, cutOff } = await start(cluster);
        const lock = await node.lock("invoice");
        cutOff();
        await endLeases(server.data, { ...invoice, peer: node.peer.slice(0, 8), force });
        await server.lock("invoice");
        expect(lock.signal.aborted).toBe(!force);
      }),
  );

  test(
    "is found and ended even if more leases match than fit into one answer",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const { server, node } = await start(cluster);
        await server.lock("invoice");
        const queue = await node.open(defineQueue("emails", { schema: z.string() }));
        for (let at = 0; at < 260; at++) {
          node.lock("invoice").catch(() => {});
          queue.work(() => {});
        }
        await cluster.sleep(1_000);
        const waiters = { ...invoice, peer: node.peer };
        expect(await countLeases(server.data, { kind: "worker", name: "emails" })).toBe(260);
        expect(await countLeases(server.data, waiters)).toBe(260);
        expect(await endLeases(server.data, waiters)).toBe(260);
      }),
  );

  test("takes a worker's jobs away if it is that worker's lease", () =>
    inCluster(async (cluster) => {
      const { server, node } = await start(cluster);
      const queue = await node.open(defineQueue("emails", { schema: z.string() }));
      const signals: AbortSignal[] = [];
      queue.work(async (_, { signal }) => {
        if (signals.push(signal) === 1) await cluster.until(() => signal.aborted, 5_000);
      });
      await queue.add("ann");
      await cluster.until(() => signals.length === 1, 1_000);
      await endLeases(server.data, { kind: "worker", name: "emails" });
      await cluster.until(() => signals.length === 2, 5_000);
      expect(signals[0]?.reason.message).toContain("an operator");
    }));
});

test("the search for names in several spaces lists more locks than one read returns", () =>
  inCluster(async (cluster) => {
    const { node } = await start(cluster);
    await takeMany(node, 257, () => 10_000);
    const { failures } = await findDuplicates(node.data.client);
    expect([...failures]).toEqual([]);
  }));

describe("after a restore", () => {
  test("a long lease delays only its own lock, whether or not it is in the backup", () =>
    inCluster(async (cluster) => {
      const { server, node, cutOff, backUp } = await start(cluster);
      const saved = await node.lock("saved", { leaseMs: 20_000 });
      const restore = await backUp();
      const later = await node.lock("later", { leaseMs: 20_000 });
      cutOff();
      await restore();
      await cluster.within(11_000, server.lock("other"));
      const hasStopped = Object.entries({ saved, later }).map(([name, { signal }]) =>
        server.lock(name).then(() => signal.aborted),
      );
      expect(await Promise.all(hasStopped)).toEqual([true, true]);
    }));

  test("a lock waits for its long lease in the backup, because it may have had later holders", () =>
    inCluster(async (cluster) => {
      const { server, node, backUp } = await start(cluster);
      const lock = await node.lock("invoice", { leaseMs: 26_000 });
      const restore = await backUp();
      // The data node now knows as little about later holders as one that has lost its state.
      await lock.release();
      await restore();
      await node.data.list();
      await node.lock("other"); // ends the leases that this node has in the backup
      await expect(server.lock("invoice", { waitMs: 10_000 })).rejects.toThrow(
        "did not become free",
      );
      await server.lock("invoice", { waitMs: 10_000 });
    }));

  test(
    "a lock waits for its holder even if there were too many long leases to remember its name",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const { server, node, cutOff, backUp } = await start(cluster);
        const restore = await backUp();
        const locks = await takeMany(node, longLocksMax + 1, () => 20_000);
        cutOff();
        await restore();
        await server.lock(`user:${longLocksMax}`);
        expect(locks.at(-1)?.signal.aborted).toBe(true);
      }),
  );
});
