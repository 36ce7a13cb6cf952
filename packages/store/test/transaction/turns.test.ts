import { outside } from "@mosaik/primitives/internal";
import { expect, test } from "vitest";
import { z } from "zod";
import {
  defineList,
  defineMap,
  type Transaction,
  type TransactionOptions,
} from "../../src/index.ts";
import { withClients } from "../clients.ts";
import type { Client, Cluster } from "../cluster.ts";

const Counters = defineMap("counters", { schema: z.number() });
const Items = defineList("items", { schema: z.number() });

type Step = (tx: Transaction) => Promise<unknown>;
const take: Step = (tx) => tx.open(Counters).increment("next");

/** Repeats a transaction for each duration of a callback, and returns how often each has committed within `forMs`. */
async function compete(
  node: Client,
  cluster: Cluster,
  callbacksMs: readonly number[],
  { forMs = 15_000, pauseMs = 0, step = take } = {},
): Promise<number[]> {
  const { clock } = node.data.client.context;
  const endMs = clock.monotonic() + forMs;
  const loops = callbacksMs.map(async (callbackMs) => {
    let commits = 0;
    while (clock.monotonic() < endMs) {
      await node.transaction(async (tx) => {
        await step(tx);
        if (callbackMs > 0) await cluster.sleep(callbackMs);
      });
      if (clock.monotonic() <= endMs) commits++;
      if (callbackMs === 0) await cluster.sleep(pauseMs);
    }
    return commits;
  });
  return Promise.all(loops);
}

/** Begins a transaction of 600 ms, and defeats it three times. Resolves when its turn has begun, in which it runs `inTurn`. */
async function beginTurn(
  node: Client,
  cluster: Cluster,
  inTurn: () => Promise<unknown>,
  options?: TransactionOptions,
): Promise<{ outcome: Promise<unknown> }> {
  const counters = await node.open(Counters);
  const begun = Promise.withResolvers<void>();
  let attempts = 0;
  const committing = node.transaction(async (tx) => {
    await take(tx);
    if (++attempts === 4) {
      begun.resolve();
      await inTurn();
    } else {
      if (attempts < 4) await outside(() => counters.increment("next"));
      await cluster.sleep(600);
    }
    return attempts;
  }, options);
  const outcome = committing.catch((error) => error.message);
  await begun.promise;
  return { outcome };
}

test.each([600, 495])("twins whose callbacks take %i ms both commit", (callbackMs) =>
  withClients(async (node, _other, cluster) => {
    const commits = await compete(node, cluster, [callbackMs, callbackMs]);
    expect(Math.min(...commits)).toBeGreaterThanOrEqual(4);
  }),
);

test("twins that conflict on a range both commit", () =>
  withClients(async (node, _other, cluster) => {
    const step: Step = async (tx) => {
      for await (const _ of tx.open(Items).values());
      await tx.open(Items).push(1);
    };
    const commits = await compete(node, cluster, [600, 600], { step });
    expect(Math.min(...commits)).toBeGreaterThanOrEqual(4);
  }));

test.each([[[600]], [[600, 600, 600, 600]], [[2_000]]])(
  "beside slow transactions of %j ms, fast ones keep half their rate",
  { tags: "slow" },
  (slow) =>
    withClients(async (node, _other, cluster) => {
      const [alone = 0] = await compete(node, cluster, [0], { forMs: 2_000, pauseMs: 100 });
      const [fast = 0, ...others] = await compete(node, cluster, [0, ...slow], {
        forMs: 20_000,
        pauseMs: 100,
      });
      expect(Math.min(...others)).toBeGreaterThan(0);
      expect(fast).toBeGreaterThan((10 * alone) / 2);
    }),
);

test("a turn holds up only the writers of its key, and repeats no callback that has not read it", () =>
  withClients(async (node, _other, cluster) => {
    const { outcome } = await beginTurn(node, cluster, () => cluster.sleep(600));
    let runs = 0;
    const blind = node.transaction((tx) => {
      runs++;
      return tx.open(Counters).incrementAtCommit("next");
    });
    const unrelated = node.transaction(async (tx) =>
      tx.open(Counters).set("other", (await tx.open(Counters).get("next")) ?? 0),
    );
    await cluster.within(50, unrelated);
    await blind;
    expect([await outcome, runs, await (await node.open(Counters)).get("next")]).toEqual([4, 1, 5]);
  }));

test.each(["aborts", "throws"])("a transaction that %s ends its turn at once", (how) =>
  withClients(async (node, _other, cluster) => {
    const stop = new AbortController();
    const callback = Promise.withResolvers<void>();
    const { outcome } = await beginTurn(node, cluster, () => callback.promise, {
      signal: stop.signal,
    });
    const fast = node.transaction(take);
    expect(await Promise.race([fast, cluster.sleep(300)])).toBeUndefined();
    if (how === "aborts") stop.abort(new Error(how));
    else callback.reject(new Error(how));
    expect([await cluster.within(20, fast), await outcome]).toEqual([4, how]);
  }),
);

test("a hung callback holds up others for a bounded time, and for at most half of their timeouts", () =>
  withClients(async (node, _other, cluster) => {
    await beginTurn(node, cluster, () => new Promise(() => {}));
    const patient = cluster.within(1_800, node.transaction(take));
    expect(await node.transaction(take, { timeoutMs: 200 })).toBe(4);
    expect(await patient).toBe(5);
  }));

test("a callback may wait for a lock whose holder runs a transaction on its key", () =>
  withClients(async (node, _other, cluster) => {
    const lock = await node.lock("door");
    const { outcome } = await beginTurn(node, cluster, async () =>
      (await node.lock("door")).release(),
    );
    expect(await cluster.within(1_800, node.transaction(take))).toBe(4);
    await lock.release();
    expect(await outcome).toBe(5);
  }));

test("a turn holds up nobody before its first read", () =>
  withClients(async (node, _other, cluster) => {
    const counters = await node.open(Counters);
    let attempts = 0;
    await node.transaction(async (tx) => {
      await cluster.within(
        50,
        outside(() => node.transaction(take)),
      );
      await take(tx);
      if (++attempts < 4) await outside(() => counters.increment("next"));
      await cluster.sleep(600);
    });
    expect(attempts).toBe(4);
  }));

test("slow transactions that only read the key on which they have lost take their turns together", () =>
  withClients(async (node, other, cluster) => {
    const rates = await other.open(Counters);
    const readers = Array.from({ length: 20 }, (_, at) =>
      node.transaction(
        async (tx) => {
          const rate = (await tx.open(Counters).get("rate")) ?? 0;
          await cluster.sleep(600);
          await tx.open(Counters).set(`price ${at}`, rate);
        },
        { timeoutMs: 10_000 },
      ),
    );
    const outcomes = Promise.allSettled(readers);
    for (let changes = 0; changes < 15; changes++) {
      await cluster.sleep(200);
      await rates.increment("rate");
    }
    expect((await outcomes).filter(({ status }) => status === "rejected").length).toBe(0);
  }));

test("slow transactions do not take turns one by one to find that the stock is sold out", () =>
  withClients(async (node, _other, cluster) => {
    const buy = async (tx: Transaction): Promise<boolean> => {
      const sold = (await tx.open(Counters).get("sold")) ?? 0;
      await cluster.sleep(600);
      if (sold < 6) await tx.open(Counters).set("sold", sold + 1);
      return sold < 6;
    };
    const buyers = Array.from({ length: 20 }, () => node.transaction(buy, { timeoutMs: 10_000 }));
    expect((await Promise.all(buyers)).filter(Boolean)).toHaveLength(6);
  }));
