import { AsyncLocalStorage } from "node:async_hooks";
import { outside } from "@mosaik/primitives/internal";
import { expect, test } from "vitest";
import { z } from "zod";
import { runTransaction } from "../../src/client/transaction/transaction.ts";
import { defineMap, type Transaction } from "../../src/index.ts";
import { all, withClients } from "../clients.ts";
import { type Client, inCluster, leaderOf } from "../cluster.ts";

const Counters = defineMap("counters", { schema: z.number() });
const Notes = defineMap("notes", { schema: z.string() });
const Small = defineMap("small", { schema: z.string(), limit: { bytes: 1_000 } });

type Step = (tx: Transaction, number: number) => unknown;
const nothing: Step = () => {};

/** A callback that takes the next number. From its second attempt on, which is in the line, it also runs a step. */
function numbered(step: Step = nothing) {
  let attempts = 0;
  return async (tx: Transaction): Promise<number> => {
    const isRepeated = ++attempts > 1;
    const number = await tx.open(Counters).increment("next");
    if (isRepeated) await step(tx, number);
    return number;
  };
}

/** Lines up a transaction for each step, behind one that takes the number 1. Resolves with their numbers or errors. */
async function lineUp(node: Client, steps: readonly Step[]): Promise<unknown[]> {
  const calls = [nothing, ...steps].map((step) => node.transaction(numbered(step)));
  return (await outcomesOf(calls)).slice(1);
}

function outcomesOf(calls: readonly Promise<unknown>[]): Promise<unknown[]> {
  return Promise.all(calls.map((one) => one.catch((error) => error.code ?? error.message)));
}

function refuse(_tx: Transaction, number: number): never {
  throw new Error(`not ${number}`);
}

test(
  "a burst on one key takes a few round trips, and each commit has its own watch event",
  { tags: "slow" },
  () =>
    withClients(async (node, _other, cluster) => {
      const counters = await node.open(Counters);
      using watch = counters.watch();
      await counters.get("next");
      const numbers = Array.from({ length: 200 }, (_, at) => at + 1);
      const calls = numbers.map(() => node.transaction(numbered()));
      expect(await cluster.within(200, Promise.all(calls))).toEqual(numbers);
      const versions = new Set<number>();
      for await (const event of watch) {
        if (event.kind !== "changed") continue;
        expect(event.changes).toMatchObject([{ value: versions.add(event.version).size }]);
        if (versions.size === numbers.length) break;
      }
    }),
);

test("updates and transactions of one key stand in the same line", () =>
  withClients(async (node) => {
    const counters = await node.open(Counters);
    const seen: number[] = [];
    const lined = lineUp(node, [nothing, nothing]);
    const multiply = (number: number): number => {
      seen.push(number);
      return 10 * number;
    };
    expect(await counters.update("next", multiply, { initial: 0 })).toBe(30);
    expect([await lined, seen]).toEqual([
      [2, 3],
      [0, 3],
    ]);
  }));

test.each<[string, Step]>([
  ["not 3", refuse],
  ["QUOTA_EXCEEDED", (tx) => tx.open(Small).set("a", "x".repeat(2_000))],
  [
    "TOO_LARGE",
    (tx) => Promise.all([..."ab"].map((key) => tx.open(Notes).set(key, "x".repeat(300_000)))),
  ],
])("one that fails with %s fails alone", (error, step) =>
  withClients(async (node) => {
    expect(await lineUp(node, [nothing, step, nothing])).toEqual([2, error, 3]);
  }),
);

test("one that is fenced, aborted or out of time fails alone", () =>
  withClients(async (node) => {
    const lock = await node.lock("door");
    await lock.release();
    const stop = new AbortController();
    const calls = [
      node.transaction(numbered()),
      node.transaction(numbered(), { signal: stop.signal }),
      node.transaction(numbered(() => stop.abort(new Error("stopped")))),
      runTransaction(node.data.client, numbered(), {}, (number) =>
        number > 1 ? [lock.lease.check] : [],
      ),
      node.transaction(
        numbered(() => new Promise(() => {})),
        { timeoutMs: 500 },
      ),
      node.transaction(numbered()),
    ];
    expect(await outcomesOf(calls)).toEqual([1, "stopped", 2, "LEASE_LOST", "CONFLICT", 3]);
  }));

test(
  "many refused commits share their round trips, and the few others take ten attempts at most",
  { tags: "slow" },
  () =>
    withClients(async (node, _other, cluster) => {
      const attempts = Array<number>(120).fill(1);
      const isValid = (at: number) => at % 20 === 0;
      const steps = attempts.map(
        (_, at): Step =>
          (tx) => {
            attempts[at] = (attempts[at] ?? 0) + 1;
            return isValid(at) || tx.open(Small).set("a", "x".repeat(2_000));
          },
      );
      expect(await cluster.within(600, lineUp(node, steps))).toEqual(
        steps.map((_, at) => (isValid(at) ? 2 + at / 20 : "QUOTA_EXCEEDED")),
      );
      expect(Math.max(...attempts)).toBeLessThanOrEqual(10);
    }),
);

test("a line takes turns again when the refusals are over", { tags: "slow" }, () =>
  withClients(async (node, _other, cluster) => {
    const overfill: Step = (tx) => tx.open(Small).set("a", "x".repeat(2_000));
    const steps = [...Array(60).fill(overfill), ...Array(80).fill(nothing)];
    expect((await cluster.within(600, lineUp(node, steps))).at(-1)).toBe(81);
  }),
);

test(
  "those that no longer write the key do not wait for each other's reads",
  { tags: "slow" },
  () =>
    withClients(async (node, _other, cluster) => {
      const calls = Array.from({ length: 120 }, (_, at) =>
        node.transaction(async (tx) => {
          await tx.open(Counters).setIfAbsent("first", at);
          await all(tx.open(Notes).keys({ prefix: `${at}/` }));
          await tx.open(Notes).set(`${at}/a`, "");
        }),
      );
      await cluster.within(250, Promise.all(calls));
      expect(await (await node.open(Notes)).size()).toBe(120);
    }),
);

test("neither an error nor a result rests on a write that was refused", () =>
  withClients(async (node) => {
    let attempts = 0;
    const lined = lineUp(node, [(tx) => tx.open(Small).set("a", "x".repeat(2_000)), refuse]);
    const reading = node.transaction((tx) =>
      ++attempts === 1 ? numbered()(tx) : tx.open(Counters).get("next"),
    );
    expect([await lined, await reading]).toEqual([["QUOTA_EXCEEDED", "not 2"], 1]);
  }));

test(
  "a commit that is too large only because of a refused write runs again",
  { tags: "slow" },
  () =>
    withClients(async (node) => {
      const overfill: Step = (tx) => tx.open(Small).set("a", "x".repeat(2_000));
      const seen: number[] = [];
      const tooLargeAsThird: Step = async (tx, number) => {
        seen.push(number);
        if (number !== 3) return;
        for (const key of "ab") await tx.open(Notes).set(key, "x".repeat(300_000));
      };
      expect(await lineUp(node, [overfill, tooLargeAsThird])).toEqual(["QUOTA_EXCEEDED", 2]);
      expect(seen).toEqual([3, 2]);
    }),
);

test("a callback in a round sees an earlier write of its node that was not awaited", () =>
  withClients(async (node, other, cluster) => {
    const notes = await other.open(Notes);
    // This stands for a write of many requests, which is still under way when the round takes its snapshot.
    const writing = node.data.client.runSteps("write", Notes, undefined, async () => {
      await cluster.sleep(100);
      await notes.set("a", "");
    });
    const seen: boolean[] = [];
    await lineUp(node, [async (tx) => seen.push(await tx.open(Notes).has("a"))]);
    expect(seen).toEqual([true]);
    await writing;
  }));

test("a transaction that joins a line during a fetch sees the writes that ended before it began", () =>
  inCluster(
    async (cluster) => {
      // The data node writes without the delay of the network, so many writes fit into one fetch.
      const counters = await leaderOf(await cluster.dataNodes(1)).open(Counters);
      const node = await cluster.client();
      // With two collections, the fetch of a round goes on for a round trip after it has taken its snapshot.
      const readBoth = async (tx: Transaction): Promise<void> => {
        await tx.open(Counters).increment("next");
        await tx.open(Notes).has("a");
      };
      const calls = [node.transaction(readBoth), node.transaction(readBoth)];
      await Promise.race(calls);

      const missedWrites: Promise<number>[] = [];
      for (let written = 1; written <= 20; written++) {
        await counters.set("written", written);
        let attempts = 0;
        const latecomer = node.transaction(async (tx) => {
          // The first attempt leads into the line. The second only reads, so no commit checks what it has seen.
          if (++attempts === 1)
            return tx
              .open(Counters)
              .increment("next")
              .then(() => 0);
          return written - ((await tx.open(Counters).get("written")) ?? 0);
        });
        missedWrites.push(latecomer);
        await cluster.sleep(10);
      }
      expect((await Promise.all(missedWrites)).filter((count) => count > 0)).toEqual([]);
      await Promise.all(calls);
    },
    { latencyMs: [50, 50] },
  ));

test.each<[string, Step, (tx: Transaction) => Promise<unknown>, unknown]>([
  ["a deletion", (tx) => tx.open(Counters).delete("a"), (tx) => tx.open(Counters).has("a"), false],
  ["a clear", (tx) => tx.open(Counters).clear(), (tx) => tx.open(Counters).has("a"), false],
  ["the size", (tx) => tx.open(Counters).set("b", 1), (tx) => tx.open(Counters).size(), 3],
  ["a range", (tx) => tx.open(Notes).set("b", ""), (tx) => all(tx.open(Notes).keys()), ["b"]],
  [
    "a late increment",
    (tx) => tx.open(Counters).incrementAtCommit("a"),
    (tx) => tx.open(Counters).get("a"),
    2,
  ],
  [
    "an entry with a TTL",
    (tx) => tx.open(Counters).set("a", 5, { ttlMs: 9_000 }),
    (tx) => tx.open(Counters).get("a"),
    5,
  ],
])("a callback never sees the number before its own without %s", (_what, write, read, expected) =>
  withClients(async (node) => {
    await (await node.open(Counters)).set("a", 1);
    const seen: unknown[] = [];
    await lineUp(node, [write, async (tx) => seen.push(await read(tx))]);
    expect(seen).toEqual([expected]);
  }),
);

test("a callback may wait for those before and behind it, and for nested calls on its key", () =>
  withClients(async (node, _other, cluster) => {
    const counters = await node.open(Counters);
    let nested: Promise<unknown> | undefined;
    const wait = async (): Promise<void> => {
      nested ??= Promise.all([
        outside(() => node.transaction(numbered())),
        outside(() => counters.update("next", (number) => number + 1)),
      ]);
      await Promise.all([calls[1], calls[3], nested]);
    };
    const calls: Promise<number>[] = [nothing, nothing, wait, nothing].map((step) =>
      node.transaction(numbered(step)),
    );
    expect((await cluster.within(1_000, Promise.all(calls)))[2]).toBe(6);
  }));

test("an unknown outcome reaches all that were sent, and runs none of them again", () =>
  inCluster(async (cluster) => {
    const servers = await cluster.dataNodes(1);
    const seen: number[] = [];
    const note: Step = (_tx, number) => {
      if (seen.push(number) === 3)
        void cluster.sleep(1).then(() => cluster.kill(leaderOf(servers)));
    };
    const outcomes = await lineUp(await cluster.client(), [note, note, note]);
    expect([outcomes, seen]).toEqual([Array(3).fill("UNKNOWN_OUTCOME"), [2, 3, 4]]);
  }));

test("one that writes nothing never has an unknown outcome", () =>
  withClients(async (node, _other, cluster) => {
    const stop = new AbortController();
    const abortValidation: Step = (tx, number) => {
      void cluster.sleep(1).then(() => stop.abort(new Error("stopped")));
      refuse(tx, number);
    };
    const calls = [
      node.transaction(numbered()),
      node.transaction(numbered()),
      node.transaction(numbered(abortValidation), { signal: stop.signal }),
    ];
    expect(await outcomesOf(calls)).toEqual([1, 2, "stopped"]);
  }));

test("on a slow link, callbacks whose reads depend on their numbers stay in the line", () =>
  inCluster(
    async (cluster) => {
      await cluster.dataNodes(1);
      const seen: number[] = [];
      const check: Step = (tx, number) => {
        seen.push(number);
        return tx.open(Notes).has(`${number}`);
      };
      const numbers = await lineUp(await cluster.client(), Array(20).fill(check));
      expect(seen).toEqual(numbers);
    },
    { latencyMs: [50, 60] },
  ));

test("a callback that keeps reading holds up neither those before it nor, for long, those behind it", () =>
  withClients(async (node, _other, cluster) => {
    let isDone = false;
    const read: Step = async (tx) => {
      for (let key = 0; !isDone; key++) await tx.open(Notes).has(`${key}`);
    };
    const take = (step?: Step) => node.transaction(numbered(step));
    const [, before, reading, behind] = [take(), take(), take(read), take()];
    expect(await cluster.within(200, before)).toBe(2);
    expect(await cluster.within(600, behind)).toBe(3);
    isDone = true;
    expect(await reading).toBe(4);
  }));

test("closing the node ends all that stand in a line", () =>
  withClients(async (node) => {
    const outcomes = await lineUp(node, [
      () => void node.close(),
      (tx) => tx.open(Counters).size(),
      nothing,
    ]);
    expect(outcomes.slice(1)).toEqual(["CLOSED", "CLOSED"]);
  }));

test("each callback runs in the asynchronous context of its own call", () =>
  withClients(async (node) => {
    const tenant = new AsyncLocalStorage<string>();
    const seen: unknown[] = [];
    const take = () => node.transaction(numbered(() => seen.push(tenant.getStore())));
    await Promise.all([..."abcd"].map((name) => tenant.run(name, take)));
    tenant.disable();
    expect(seen).toEqual([..."bcd"]);
  }));
