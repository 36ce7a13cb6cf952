import { AsyncLocalStorage } from "node:async_hooks";
import { MosaikError, seededRandom } from "@mosaik/primitives";
import { layout, outside, randomInteger } from "@mosaik/primitives/internal";
import { describe, expect, test, vi } from "vitest";
import { z } from "zod";
import { runTransaction } from "../../src/client/transaction/transaction.ts";
import { clearEntries, deleteEntry, putEntry } from "../../src/engine/entry-operations.ts";
import { defineWrite } from "../../src/engine/operation.ts";
import { checkReads } from "../../src/engine/transaction/operations.ts";
import { decodeData, encodeData } from "../../src/engine/wire.ts";
import { type CollectionDefinition, defineMap, type Transaction } from "../../src/index.ts";
import {
  call,
  countEntries,
  type Executor,
  getEntry,
  type Range,
  readPage,
} from "../../src/internal.ts";
import { type Client, type Cluster, inCluster, leaderOf } from "../cluster.ts";

/** Adds to each key and keeps its TTL. It refuses a negative result, after it has changed the keys before that one. */
const add = defineWrite<Record<string, number>, void>({
  name: "add",
  needs: "write",
  input: layout.cbor(),
  output: layout.nothing,
  run: (table, amounts) => {
    for (const [key, amount] of Object.entries(amounts)) {
      const entry = table.get(key);
      const sum = (entry === undefined ? 0 : decodeData<number>(entry.value)) + amount;
      if (sum < 0) throw new MosaikError("REJECTED", `${key} would be negative`);
      table.put(key, encodeData(sum), entry?.expiresAt);
    }
  },
});

function defineNumbers(name: string, codec = "cbor") {
  const ref = { name, kind: "map", codec, space: "default" };
  const createHandle = (executor: Executor) => ({
    get: async (key: string) => {
      const entry = await executor.run(call(ref, getEntry, key));
      return entry && decodeData<number>(entry.value);
    },
    set: (key: string, value: number | Uint8Array, ttlMs?: number) =>
      executor.run(call(ref, putEntry, { key, value: encodeData(value), ttlMs })),
    add: (amounts: Record<string, number>) => executor.run(call(ref, add, amounts)),
    delete: (key: string) => executor.run(call(ref, deleteEntry, key)),
    clear: () => executor.run(call(ref, clearEntries, null)),
    size: () => executor.run(call(ref, countEntries, null)),
    page: async (range: Range & { limit?: number } = {}) => {
      const { entries } = await executor.run(call(ref, readPage, range));
      return entries.map(([key, { value }]) => [key, decodeData<number>(value)] as const);
    },
  });
  type Handle = ReturnType<typeof createHandle>;
  const definition: CollectionDefinition<Handle, Handle> = {
    ...ref,
    createHandle,
    createTransactionHandle: createHandle,
  };
  return definition;
}

const Accounts = defineNumbers("accounts");
const Totals = defineNumbers("totals");
type Numbers = ReturnType<typeof Accounts.createHandle>;

function withNode(run: (node: Client, accounts: Numbers, cluster: Cluster) => Promise<void>) {
  return inCluster(async (cluster) => {
    await cluster.dataNodes(1);
    const node = await cluster.client();
    await run(node, await node.open(Accounts), cluster);
  });
}

async function transfer(tx: Transaction, from: string, to: string, cents: number): Promise<void> {
  const accounts = tx.open(Accounts);
  const [source = 0, target = 0] = [await accounts.get(from), await accounts.get(to)];
  await accounts.set(from, source - cents);
  await accounts.set(to, target + cents);
}

describe("a transaction", () => {
  test.each([1, 4])(
    "commits all of 60 concurrent transfers from %i clients",
    { tags: "slow" },
    (count) =>
      inCluster(async (cluster) => {
        await cluster.dataNodes();
        const nodes: Client[] = [];
        while (nodes.length < count) nodes.push(await cluster.client());
        const [accounts] = await Promise.all(nodes.map((node) => node.open(Accounts)));
        for (const key of ["0", "1", "2"]) await accounts?.set(key, 1_000);
        const transfers = nodes.flatMap((node, first) =>
          Array.from({ length: 60 / count }, (_, round) => {
            const at = first + round * count;
            return node.transaction((tx) =>
              transfer(tx, `${at % 3}`, `${(at + 1) % 3}`, 1 + (at % 3)),
            );
          }),
        );
        await cluster.within(3_000, Promise.all(transfers));
        expect(await accounts?.page()).toEqual([
          ["0", 1_040],
          ["1", 980],
          ["2", 980],
        ]);
      }),
  );

  test("spreads its attempts further apart if they are slow", { tags: "slow" }, () =>
    withNode(async (node, _accounts, cluster) => {
      const callback = vi.fn(async (tx: Transaction) => {
        await transfer(tx, "ann", "bob", 1);
        await cluster.sleep(150);
      });
      await Promise.all(Array.from({ length: 60 }, () => node.transaction(callback)));
      // With pauses of at most 250 ms, each transfer would need about twenty attempts.
      expect(callback.mock.calls.length).toBeLessThan(60 * 12);
    }),
  );

  test("applies each transfer once while the leader is killed", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const servers = await cluster.dataNodes();
      const node = await cluster.client();
      const accounts = await node.open(Accounts);
      const transfers = Array.from({ length: 20 }, () =>
        node.transaction((tx) => transfer(tx, "ann", "bob", 1)),
      );
      await Promise.any(transfers);
      cluster.kill(leaderOf(servers));
      await Promise.all(transfers);
      expect(await accounts.page()).toEqual([
        ["ann", -20],
        ["bob", 20],
      ]);
    }),
  );

  test("pays nobody if the balance that it compared changes before the commit", () =>
    withNode(async (node, accounts) => {
      await Promise.all([accounts.set("ann", 100), accounts.set("bob", 100)]);
      const isPaid = await node.transaction(async (tx) => {
        if ((await tx.open(Accounts).get("ann")) !== 100) return false;
        await outside(() => accounts.set("ann", 90)); // another request
        await transfer(tx, "ann", "bob", 50);
        return true;
      });
      expect(isPaid).toBe(false);
      expect(await accounts.page()).toEqual([
        ["ann", 90],
        ["bob", 100],
      ]);
    }));

  test.each([
    new Error("insufficient funds"),
    new MosaikError("CONFLICT", "of another transaction"),
  ])("writes nothing and passes on the error of its callback: $message", (error) =>
    withNode(async (node, accounts) => {
      const callback = vi.fn(async (tx: Transaction) => {
        await transfer(tx, "ann", "bob", 5);
        throw error;
      });
      await expect(node.transaction(callback)).rejects.toBe(error);
      expect(callback).toHaveBeenCalledOnce();
      expect(await accounts.size()).toBe(0);
    }),
  );

  test("reads all collections at one version, and needs no commit if it writes nothing", () =>
    withNode(async (node, accounts) => {
      const write = (value: number) =>
        node.transaction((tx) =>
          Promise.all([
            tx.open(Accounts).set(`${value}`, value),
            tx.open(Totals).set("last", value),
          ]),
        );
      await write(1);
      const seen = node.transaction(async (tx) => {
        await tx.open(Accounts).get("absent");
        await outside(() => write(2));
        await outside(() => accounts.delete("1"));
        const inside = tx.open(Accounts);
        return Promise.all([inside.page(), tx.open(Totals).get("last"), inside.size()]);
      });
      expect(await seen).toEqual([[["1", 1]], 1, 1]);
    }));

  test("starts again if its version is gone, even if the callback swallows that error", () =>
    withNode(async (node, accounts) => {
      await accounts.set("ann", 1);
      let attempts = 0;
      const seen = await node.transaction(async (tx) => {
        await tx.open(Totals).get("last");
        if (++attempts === 1) await outside(() => accounts.clear());
        return tx
          .open(Accounts)
          .size()
          .catch(() => "swallowed");
      });
      expect([seen, attempts]).toEqual([0, 2]);
    }));

  type Step = (accounts: Numbers, cluster: Cluster) => Promise<unknown>;
  const expire: Step = (_accounts, cluster) => cluster.sleep(1_000);
  const replaceC: Step = (a) => Promise.all([a.delete("c"), a.set("cc", 1)]);
  // The collection holds b, c and d, and d expires after a second.
  test.each<[string, number, Step, Step]>([
    ["a key that it read is written", 2, (a) => a.get("b"), (a) => a.set("b", 1)],
    ["a key that it read is deleted", 2, (a) => a.get("b"), (a) => a.delete("b")],
    ["a key that it read expires", 2, (a) => a.get("d"), expire],
    ["a key that it found absent is written", 2, (a) => a.get("a"), (a) => a.set("a", 1)],
    ["a key that it could not delete is written", 2, (a) => a.delete("a"), (a) => a.set("a", 1)],
    [
      "the cause of a refusal changes",
      2,
      (a) => a.add({ b: -5 }).catch(() => {}),
      (a) => a.set("b", 9),
    ],
    ["its range gains an entry", 2, (a) => a.page(), (a) => a.set("z", 1)],
    ["its empty range gains an entry", 2, (a) => a.page({ start: "x" }), (a) => a.set("z", 1)],
    ["its range loses an entry", 2, (a) => a.page(), (a) => a.delete("c")],
    ["its range gains one entry and loses another", 2, (a) => a.page(), replaceC],
    ["an entry of its range expires", 2, (a) => a.page(), expire],
    [
      "the last entry gets a successor",
      2,
      (a) => a.page({ reverse: true, limit: 1 }),
      (a) => a.set("z", 1),
    ],
    ["the collection is cleared", 2, (a) => a.get("b"), (a) => a.clear()],
    ["the size that it read changes", 2, (a) => a.size(), (a) => a.set("z", 1)],
    ["the size that it read falls by expiry", 2, (a) => a.size(), expire],
    ["another key is written", 1, (a) => a.get("b"), (a) => a.set("c", 1)],
    [
      "a key that it only wrote is written",
      1,
      (a) => a.set("b", 5).then(() => a.get("b")),
      (a) => a.set("b", 1),
    ],
    ["a range changes beyond the part that it took", 1, (a) => a.page({ limit: 1 }), replaceC],
    ["a value changes and the size does not", 1, (a) => a.size(), (a) => a.set("b", 1)],
  ])("if %s, it makes %i attempts", { tags: "slow" }, (_what, expected, read, interfere) =>
    withNode(async (node, accounts, cluster) => {
      await Promise.all([accounts.set("b", 1), accounts.set("c", 1), accounts.set("d", 1, 1_000)]);
      let attempts = 0;
      await node.transaction(async (tx) => {
        await read(tx.open(Accounts), cluster);
        if (++attempts === 1) await outside(() => interfere(accounts, cluster));
        await tx.open(Totals).set("attempts", attempts);
      });
      expect(await (await node.open(Totals)).get("attempts")).toBe(expected);
    }),
  );

  test("allows no write skew", () =>
    withNode(async (node, onCall) => {
      await Promise.all([onCall.set("ann", 1), onCall.set("bob", 1)]);
      const leave = (doctor: string) =>
        node.transaction(
          async (tx) => (await tx.open(Accounts).size()) > 1 && tx.open(Accounts).delete(doctor),
        );
      expect((await Promise.all([leave("ann"), leave("bob")])).sort()).toEqual([false, true]);
    }));

  test("cannot commit what it read before the present epoch", () =>
    withNode(async ({ data: { client } }) => {
      const reads = {
        version: client.inSpace().epoch.value - 1,
        present: [],
        absent: ["ann"],
        ranges: [],
      };
      await expect(
        client.write([call(Accounts, checkReads, reads), call(Accounts, deleteEntry, "ann")]),
      ).rejects.toMatchObject({
        code: "CONFLICT",
      });
    }));

  test("cannot make the data nodes check ranges of any length", () =>
    withNode(async ({ data: { client } }) => {
      const ranges = [["", null, 20_001] as const];
      const reads = { version: client.inSpace().epoch.value, present: [], absent: [], ranges };
      await expect(
        client.write([call(Accounts, checkReads, reads), call(Accounts, deleteEntry, "ann")]),
      ).rejects.toMatchObject({
        code: "TOO_LARGE",
        data: { collection: "accounts" },
      });
    }));

  test("counts a new TTL from the commit, and leaves a kept TTL as it is", () =>
    withNode(async (node, accounts, cluster) => {
      await accounts.set("kept", 1, 5_000);
      await node.transaction(async (tx) => {
        await tx.open(Accounts).set("new", 1, 4_000);
        await tx.open(Accounts).add({ kept: 1, new: 1 });
        await cluster.sleep(3_000);
      });
      await cluster.sleep(1_900);
      expect(await accounts.page()).toEqual([
        ["kept", 2],
        ["new", 2],
      ]);
      await cluster.sleep(2_000);
      expect(await accounts.page()).toEqual([["new", 2]]);
      await cluster.sleep(200);
      expect(await accounts.size()).toBe(0);
    }));

  test(
    "answers random calls as a sorted map does, whether or not they wait for each other",
    { tags: "slow" },
    () =>
      withNode(async (node, accounts) => {
        const random = seededRandom(7);
        const below = (limit: number) => randomInteger(random, 0, limit - 1);
        const someKey = () => `k${below(300)}`;
        let model = new Map<string, number>();
        const sorted = () => [...model].sort(([a], [b]) => (a < b ? -1 : 1));
        const step = (inside: Numbers): [actual: Promise<unknown>, expected: unknown] => {
          const [key, other, choice] = [someKey(), someKey(), below(200)];
          if (choice === 0) {
            model = new Map();
            return [inside.clear(), undefined];
          }
          if (choice < 70) return [inside.set(key, choice), void model.set(key, choice)];
          if (choice < 100) return [inside.delete(key), model.delete(key)];
          if (choice < 120) return [inside.get(key), model.get(key)];
          if (choice < 135) return [inside.size(), model.size];
          if (choice < 150)
            return [
              inside.add({ [key]: 1, [`${other}!`]: -1 }).catch(({ code }) => code),
              "REJECTED",
            ];
          const [reverse, limit, end] = [
            below(2) === 0,
            1 + below(80),
            below(2) === 0 ? other : undefined,
          ];
          const all = sorted().filter(([one]) => one >= key && (end === undefined || one < end));
          return [
            inside.page({ start: key, end, reverse, limit }),
            (reverse ? all.reverse() : all).slice(0, limit),
          ];
        };
        for (let round = 0; round < 60; round++) {
          await node.transaction(async (tx) => {
            const steps: ReturnType<typeof step>[] = [];
            while (steps.length < 30) {
              steps.push(step(tx.open(Accounts)));
              if (below(4) === 0) await steps.at(-1)?.[0];
            }
            expect(await Promise.all(steps.map(([actual]) => actual))).toEqual(
              steps.map(([, expected]) => expected),
            );
          });
          expect(await accounts.page()).toEqual(sorted());
        }
      }),
  );

  test(
    "reads thousands of keys with a few requests, and writes blindly with none",
    { tags: "slow" },
    () =>
      withNode(async (node) => {
        const keys = Array.from({ length: 3_000 }, (_, at) => `k${at}`);
        const reads = vi.spyOn(node.data.client, "read");
        await node.transaction((tx) =>
          Promise.all(keys.map((key) => tx.open(Accounts).set(key, 1))),
        );
        expect(reads).toHaveBeenCalledTimes(0);
        await node.transaction((tx) => Promise.all(keys.map((key) => tx.open(Accounts).get(key))));
        expect(reads).toHaveBeenCalledTimes(3);
        await node.transaction((tx) =>
          tx.open(Accounts).add(Object.fromEntries(keys.map((key) => [key, 1]))),
        );
        expect(reads).toHaveBeenCalledTimes(6);
        expect(await node.transaction((tx) => tx.open(Accounts).page())).toHaveLength(1_000);
        expect(reads).toHaveBeenCalledTimes(10);
      }),
  );

  test("commits the calls that were not awaited, and refuses calls after its end", () =>
    withNode(async (node, accounts) => {
      const inside = await node.transaction((tx) => {
        const handle = tx.open(Accounts);
        void handle.add({ ann: 1 }).then(() => handle.add({ bob: 1 }));
        void handle.set("ann", 7);
        return handle;
      });
      await expect(inside.set("ann", 0)).rejects.toMatchObject({ code: "CLOSED" });
      expect(await accounts.page()).toEqual([
        ["ann", 7],
        ["bob", 1],
      ]);
    }));

  test("writes nothing if a call fails after the callback has returned", () =>
    withNode(async (node, accounts) => {
      const forgetful = node.transaction((tx) => {
        void tx.open(Accounts).set("bob", 5);
        tx.open(Accounts)
          .add({ ann: -5 })
          .catch(() => {});
      });
      await expect(forgetful).rejects.toThrow('collection "accounts": ann would be negative');
      expect(await accounts.size()).toBe(0);
    }));

  test("gives up at its deadline, and says where it conflicted", () =>
    withNode(async (node, accounts, cluster) => {
      const mistaken = node.transaction(
        async (tx) => {
          await tx.open(Accounts).add({ ann: 1, bob: 1 });
          await outside(() => accounts.set("ann", 0));
        },
        { timeoutMs: 1_000 },
      );
      await expect(cluster.within(1_020, mistaken)).rejects.toMatchObject({
        code: "CONFLICT",
        message: expect.stringContaining("writes only through tx.open()"),
        data: { collection: "accounts" },
      });
      const stuck = node.transaction(() => new Promise(() => {}), { timeoutMs: 1_000 });
      await expect(stuck).rejects.toMatchObject({ code: "TIMEOUT" });
      expect(await accounts.get("bob")).toBeUndefined();
    }));

  test("says that nothing was written only if it is aborted before the commit", () =>
    withNode(async (node, accounts, cluster) => {
      const reason = new Error("the user has left");
      const [early, late] = [new AbortController(), new AbortController()];
      const abortEarly = (tx: Transaction) =>
        tx
          .open(Accounts)
          .set("early", 1)
          .then(() => early.abort(reason));
      await expect(node.transaction(abortEarly, { signal: early.signal })).rejects.toBe(reason);
      void cluster.sleep(1).then(() => late.abort(reason));
      await expect(
        node.transaction((tx) => tx.open(Accounts).set("late", 1), { signal: late.signal }),
      ).rejects.toMatchObject({ code: "UNKNOWN_OUTCOME", cause: reason });
      await node.transaction((tx) => tx.open(Accounts).set("slow", 1), { timeoutMs: 1 });
      expect(await accounts.page()).toEqual([
        ["late", 1],
        ["slow", 1],
      ]);
    }));

  test("still reads the large values that were overwritten after its first read", () =>
    inCluster(async (cluster) => {
      await cluster.dataNodes(1);
      const node = await cluster.client();
      const Files = defineMap("files", { schema: z.string() });
      const files = await node.open(Files);
      const write = (letter: string) => files.set("large", letter.repeat(200_000));
      await write("a");
      const callback = vi.fn(async (tx: Transaction) => {
        await tx.open(Files).get("other");
        for (const letter of "bc") await outside(() => write(letter));
        return (await tx.open(Files).get("large"))?.[0];
      });
      expect(await node.transaction(callback)).toBe("a");
      expect(callback).toHaveBeenCalledOnce();
    }));

  test("does not run its callback again after an unknown outcome", () =>
    inCluster(async (cluster) => {
      const servers = await cluster.dataNodes(1);
      const node = await cluster.client();
      const callback = vi.fn(async (tx: Transaction) => {
        await transfer(tx, "ann", "bob", 1);
        void cluster.sleep(1).then(() => cluster.kill(leaderOf(servers)));
      });
      await expect(node.transaction(callback)).rejects.toMatchObject({ code: "UNKNOWN_OUTCOME" });
      expect(callback).toHaveBeenCalledOnce();
    }));

  test.each(["writes", "only reads"])("that %s fails once its lock is lost", (what) =>
    withNode(async (node, accounts) => {
      const terms = { leaseMs: 4_000, collection: Totals, key: "", isExclusive: false };
      const { lease } = await node.data.client
        .inSpace()
        .leases.grant(terms, () => call(Totals, countEntries, null));
      // A holder whose process was paused still believes in its lease, so only the data nodes can refuse it.
      const lock = { lease: { ...lease, isHeld: true } };
      await node.transaction((tx) => tx.open(Accounts).set("ann", 1), { lock });
      const callback = vi.fn(async (tx: Transaction) => {
        await (what === "writes" ? tx.open(Accounts).set("ann", 2) : tx.open(Accounts).get("ann"));
        await lease.release();
      });
      const lost = { code: "LEASE_LOST" };
      await expect(node.transaction(callback, { lock })).rejects.toMatchObject(lost);
      await expect(node.transaction(callback, { lock: { lease } })).rejects.toMatchObject(lost);
      expect(callback).toHaveBeenCalledOnce();
      expect(await accounts.get("ann")).toBe(1);
    }),
  );

  test("carries out fences and deferred calls with its commit, and only with it", () =>
    withNode(async (node, accounts) => {
      const put = (key: string) => call(Accounts, putEntry, { key, value: encodeData(1) });
      const withoutHandleTypes: Omit<typeof Accounts, symbol> = Accounts;
      const Deferring: CollectionDefinition<unknown, (key: string) => void> = {
        ...withoutHandleTypes,
        createTransactionHandle: (executor) => (key) => executor.defer(put(key)),
      };
      let attempts = 0;
      await node.transaction(async (tx) => {
        tx.open(Deferring)(`attempt ${++attempts}`);
        if ((await tx.open(Accounts).size()) === 0) await outside(() => accounts.set("other", 1));
      });
      await runTransaction(node.data.client, () => {}, {}, [put("fence")]);
      expect((await accounts.page()).map(([key]) => key)).toEqual(["attempt 2", "fence", "other"]);
    }));

  test("holds a value of 500 KiB, and names the collections if it is too large", () =>
    withNode(async (node, accounts) => {
      const large = new Uint8Array(500 * 1_024);
      const replace = async (tx: Transaction) => {
        await tx.open(Accounts).get("ann");
        await tx.open(Accounts).set("ann", large);
      };
      await node.transaction(replace);
      await node.transaction(replace);
      await expect(
        node.transaction((tx) =>
          Promise.all([tx.open(Accounts).set("bob", large), tx.open(Totals).set("bob", large)]),
        ),
      ).rejects.toMatchObject({ code: "TOO_LARGE", data: { collections: ["accounts", "totals"] } });
      expect(await accounts.size()).toBe(1);
    }));

  test("refuses bad input with its collection and field, and fails no other call", () =>
    withNode(async (node) => {
      const Other = defineNumbers("accounts", "json");
      const errors = await node.transaction(async (tx) => {
        const totals = tx.open(Totals);
        const calls = [
          tx.open(Other).get("a"),
          totals.get("a"),
          totals.set("k".repeat(2_000), 1),
          totals.set("a", 1, -1),
        ];
        return (await Promise.allSettled(calls)).map(
          (one) => one.status === "rejected" && one.reason,
        );
      });
      expect(errors).toMatchObject([
        { code: "INCOMPATIBLE", data: { collection: "accounts" } },
        false,
        { code: "TOO_LARGE", data: { collection: "totals", field: "key" } },
        { code: "INVALID_VALUE", data: { collection: "totals", field: "ttlMs" } },
      ]);
      const incompatible = { code: "INCOMPATIBLE", data: { collection: "accounts" } };
      await expect(node.transaction((tx) => tx.open(Other).set("a", 1))).rejects.toMatchObject(
        incompatible,
      );
      await expect(
        node.transaction((tx) => [tx.open(Accounts), tx.open(Other)]),
      ).rejects.toMatchObject(incompatible);
      await expect(node.transaction(() => {}, { timeout: 5 } as never)).rejects.toThrow(
        'did you mean "timeoutMs"',
      );
      await expect(node.transaction(() => {}, { lock: "invoice" } as never)).rejects.toThrow(
        "await node.lock()",
      );
    }));

  test("runs every attempt in the asynchronous context of its caller", () =>
    withNode(async (node, accounts) => {
      const request = new AsyncLocalStorage<string>();
      const seen: unknown[] = [];
      await request.run("request 7", () =>
        node.transaction(async (tx) => {
          await tx.open(Accounts).add({ ann: 1 });
          if (seen.push(request.getStore()) === 1) await outside(() => accounts.set("ann", 5));
        }),
      );
      expect(seen).toEqual(["request 7", "request 7"]);
    }));
});
