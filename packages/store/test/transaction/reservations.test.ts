import { outside } from "@mosaik/primitives/internal";
import { describe, expect, test, vi } from "vitest";
import { z } from "zod";
import type { Transaction } from "../../src/client/transaction/transaction.ts";
import { defineMap } from "../../src/collections/map/map.ts";
import { reservationLimits, reservationMs } from "../../src/config.ts";
import { inventoryCollection } from "../../src/engine/common-operations.ts";
import { KeyspaceMachine } from "../../src/engine/machine.ts";
import { call } from "../../src/engine/operation.ts";
import {
  endReservation,
  reserveKeys,
} from "../../src/engine/transaction/reservation-operations.ts";
import { defineQueue } from "../../src/jobs/index.ts";
import { type Client, type Cluster, inCluster, leaderOf } from "../cluster.ts";

const Views = defineMap("views", { schema: z.number() });

/** Increments keys from twenty loops. The returned function stops them, and resolves with the number of increments. */
async function keepBusy(cluster: Cluster, node: Client, keyOf = (_count: number) => "home") {
  const views = await node.open(Views);
  let [count, isRunning] = [0, true];
  const loops = Array.from({ length: 20 }, async (_, at) => {
    for (; isRunning; await cluster.sleep(at % 4)) await views.increment(keyOf(count++));
  });
  await cluster.sleep(50);
  return async () => {
    isRunning = false;
    await Promise.all(loops);
    return count;
  };
}

async function attemptsOf(
  node: Client,
  callback: (tx: Transaction) => Promise<unknown>,
): Promise<number> {
  let attempts = 0;
  await node.transaction((tx) => {
    attempts++;
    return callback(tx);
  });
  return attempts;
}

async function moveViews(tx: Transaction): Promise<void> {
  const views = tx.open(Views);
  await views.increment("today", (await views.get("home")) ?? 0);
  await views.set("home", 0);
}

/** Makes a transaction lose three times, and resolves when it holds `home`. Its fourth attempt never ends. */
async function holdHome(node: Client): Promise<void> {
  const views = await node.open(Views);
  const { promise, resolve } = Promise.withResolvers<void>();
  let attempts = 0;
  const holding = node.transaction(async (tx) => {
    await tx.open(Views).increment("home");
    await (++attempts <= 3 ? outside(() => views.increment("home")) : new Promise(() => resolve()));
  });
  holding.catch(() => {});
  return promise;
}

function reserve({ data }: Client, id: number, name: string) {
  const collections = [{ name, spans: [["", null] as const] }];
  return data.client.run(
    call({ ...inventoryCollection, space: "default" }, reserveKeys, { id, collections }),
  );
}

describe("a transaction that keeps losing", () => {
  test.each(["another client", "its own client"])(
    "commits in its fourth attempt beside a counter of %s",
    { tags: "slow" },
    (whose) =>
      inCluster(async (cluster) => {
        await cluster.dataNodes();
        const node = await cluster.client();
        const stop = await keepBusy(
          cluster,
          whose === "its own client" ? node : await cluster.client(),
        );
        for (let round = 0; round < 3; round++)
          expect(
            await cluster.within(reservationMs, attemptsOf(node, moveViews)),
          ).toBeLessThanOrEqual(4);
        const count = await stop();
        const [home = 0, today = 0] = await (await node.open(Views)).getMany(["home", "today"]);
        expect(home + today).toBe(count);
      }),
  );

  test("commits within ten attempts among 200 others from five clients", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      await cluster.dataNodes(1);
      const nodes: Client[] = [];
      while (nodes.length < 5) nodes.push(await cluster.client());
      const attempts = nodes.flatMap((node) =>
        Array.from({ length: 40 }, () =>
          attemptsOf(node, (tx) => tx.open(Views).increment("home")),
        ),
      );
      expect(Math.max(...(await cluster.within(5_000, Promise.all(attempts))))).toBeLessThanOrEqual(
        10,
      );
      expect(await (await nodes[0]?.open(Views))?.get("home")).toBe(200);
    }),
  );

  test.each<[string, (tx: Transaction) => Promise<unknown>]>([
    ["a range", (tx) => tx.open(Views).keys({ prefix: "page " }).next()],
    ["the last key", (tx) => tx.open(Views).keys({ reverse: true, limit: 1 }).next()],
    ["the size", (tx) => tx.open(Views).size()],
  ])(
    "commits within ten attempts if it reads %s while keys are added",
    { tags: "slow" },
    (_what, read) =>
      inCluster(async (cluster) => {
        await cluster.dataNodes(1);
        const node = await cluster.client();
        const stop = await keepBusy(
          cluster,
          await cluster.client(),
          (count) => `page ${1e6 + count}`,
        );
        const attempts = await attemptsOf(node, (tx) =>
          read(tx).then(() => tx.open(Views).set("done", 1)),
        );
        expect(attempts).toBeLessThanOrEqual(10);
        await stop();
      }),
  );

  test(
    "delays only the writes of its keys if it crashes, and only for the stated time",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        await cluster.dataNodes();
        const [holder, writer] = [await cluster.client(), await cluster.client()];
        const views = await writer.open(Views);
        const reader = await (await cluster.client()).open(Views);
        await holdHome(holder);
        cluster.kill(holder);
        await cluster.within(50, views.increment("other"));
        const order: string[] = [];
        const writes = ["home", "other"].map((key) =>
          views.increment(key).then(() => order.push(key)),
        );
        expect(await cluster.within(50, reader.get("home"))).toBe(3);
        await cluster.within(100, writer.lock("door"));
        expect(order).toEqual([]);
        await cluster.within(reservationMs, Promise.all(writes));
        expect([order, await views.get("home")]).toEqual([["home", "other"], 4]);
      }),
  );

  test(
    "holds up no write for good, and applies it once, if the leader crashes meanwhile",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const servers = await cluster.dataNodes();
        const views = await (await cluster.client()).open(Views);
        await holdHome(await cluster.client());
        const counting = views.increment("home");
        await cluster.sleep(50);
        cluster.kill(leaderOf(servers));
        expect(await counting).toBe(4);
      }),
  );

  test("frees its keys at once if its callback throws", () =>
    inCluster(async (cluster) => {
      await cluster.dataNodes(1);
      const node = await cluster.client();
      const views = await node.open(Views);
      let attempts = 0;
      const failing = node.transaction(async (tx) => {
        await tx.open(Views).increment("home");
        if (++attempts > 3) throw new Error("sold out");
        await outside(() => views.increment("home"));
      });
      await expect(failing).rejects.toThrow("sold out");
      await cluster.within(50, views.increment("home"));
    }));

  test("reserves nothing if its attempts take longer than a reservation", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      await cluster.dataNodes(1);
      const node = await cluster.client();
      const views = await node.open(Views);
      const slow = async (tx: Transaction) => {
        await moveViews(tx);
        await outside(() => cluster.within(50, views.increment("home")));
        await cluster.sleep(reservationMs);
      };
      await expect(node.transaction(slow)).rejects.toMatchObject({ code: "CONFLICT" });
    }),
  );
});

test("a client has only a few reservations, and cannot reserve a queue or the locks", () =>
  inCluster(async (cluster) => {
    await cluster.dataNodes(1);
    const [hostile, node] = [await cluster.client(), await cluster.client()];
    const mails = await node.open(defineQueue("mails", { schema: z.string() }));
    const names = ["mails", "mosaik/locks", "mosaik/leases", "views"];
    expect(names).toHaveLength(reservationLimits.perClient);
    await Promise.all(names.map((name, id) => reserve(hostile, id, name)));
    await expect(reserve(hostile, 9, "more")).rejects.toMatchObject({ code: "OVERLOADED" });
    await cluster.within(100, Promise.all([mails.add("hello"), node.lock("door")]));
  }));

test("a write goes on if its data node sees a reservation begin and end in one turn", () =>
  inCluster(async (cluster) => {
    await cluster.dataNodes(1);
    const [holder, writer] = [await cluster.client(), await cluster.client()];
    const views = await writer.open(Views);
    await Promise.all([views.set("home", 0), holder.data.list(), cluster.sleep(1_000)]);
    // A data node follows its machine once per turn, in which it may apply several batches.
    const settled = vi.spyOn(KeyspaceMachine.prototype, "settled").mockReturnValue();
    await reserve(holder, 1, "views");
    const counting = views.increment("home");
    await cluster.sleep(20);
    settled.mockRestore();
    await holder.data.client.run(
      call({ ...inventoryCollection, space: "default" }, endReservation, 1),
    );
    expect(await cluster.within(reservationMs, counting)).toBe(1);
  }));
