import { AsyncLocalStorage } from "node:async_hooks";
import { expect, test, vi } from "vitest";
import { z } from "zod";
import { updateBatchLimits } from "../../src/collections/collection/config.ts";
import { defineMap, type SharedMap } from "../../src/index.ts";
import { withClients } from "../clients.ts";
import { type Client, type Cluster, inCluster, leaderOf } from "../cluster.ts";
import { lowerLimits } from "../lower-limits.ts";

const Texts = defineMap("texts", { schema: z.string(), limit: { bytes: 1_000 } });
const append = (letter: string) => (text: string) => text + letter;
const never = () => new Promise<never>(() => {});

interface Setting {
  readonly texts: SharedMap<string, string>;
  readonly other: Client;
  readonly cluster: Cluster;
}

/** Runs a test while an update of the empty text "a" is under way, so that its first updates wait and share a batch. */
function behindAnUpdate(run: (setting: Setting) => Promise<void>): Promise<void> {
  return withClients(async (node, other, cluster) => {
    const texts = await node.open(Texts);
    await other.open(Texts);
    await Promise.all([texts.update("a", String, { initial: "" }), run({ texts, other, cluster })]);
  });
}

test("a burst of 2,000 updates of one key takes a few round trips", () =>
  inCluster(
    async (cluster) => {
      await cluster.dataNodes(1);
      const schema = z.object({ votes: z.number() });
      const polls = await (await cluster.client()).open(defineMap("polls", { schema }));
      await polls.set("lunch", { votes: 0 });
      const startMs = cluster.world.elapsedMs;
      const vote = () => polls.update("lunch", ({ votes }) => ({ votes: votes + 1 }));
      const results = await Promise.all(Array.from({ length: 2_000 }, vote));
      expect(results).toEqual(results.map((_, at) => ({ votes: at + 1 })));
      expect(cluster.world.elapsedMs - startMs).toBeLessThan(200);
    },
    { latencyMs: [2, 4] },
  ));

test.each([{ calls: 2 }, { bytes: 2 }])(
  "watchers see the last value of each batch of %o",
  (limit) => {
    lowerLimits(updateBatchLimits, limit);
    return withClients(async (node) => {
      const texts = await node.open(Texts);
      await texts.set("a", "");
      using watch = texts.watch();
      await texts.get("a");
      await Promise.all([..."12345"].map((letter) => texts.update("a", append(letter))));
      const seen: string[] = [];
      for await (const event of watch) {
        for (const change of event.kind === "changed" ? event.changes : [])
          if (change.kind === "set") seen.push(change.value);
        if (seen.at(-1) === "12345") break;
      }
      expect(seen).toEqual(
        "calls" in limit ? ["1", "123", "12345"] : ["1", "12", "123", "1234", "12345"],
      );
    });
  },
);

test("callbacks, results and errors of a batch share no object", () =>
  withClients(async (node) => {
    const lists = await node.open(defineMap("lists", { schema: z.array(z.number()) }));
    const push = (item: number, fails = false) =>
      lists.update(
        "a",
        (list) => {
          list.push(item);
          if (fails) throw new Error("no");
          return list;
        },
        { initial: [] },
      );
    const calls = [push(1), push(2), push(3, true), push(Number.NaN), push(5)];
    expect(await Promise.allSettled(calls)).toMatchObject([
      { value: [1] },
      { value: [1, 2] },
      { reason: { message: "no" } },
      { reason: { code: "INVALID_VALUE" } },
      { value: [1, 2, 5] },
    ]);
  }));

test("an error that rests on an outdated value does not reach the caller", () =>
  behindAnUpdate(async ({ texts, other }) => {
    const interfere = vi
      .fn()
      .mockImplementationOnce(async () => (await other.open(Texts)).set("a", "x"));
    const first = texts.update("a", async (text) => {
      await interfere();
      return `${text}1`;
    });
    const second = texts.update("a", (text) =>
      text === "1" ? Promise.reject(new Error("no")) : `${text}2`,
    );
    expect(await Promise.all([first, second])).toEqual(["x1", "x12"]);
  }));

test("a value that is too large, or for which there is no room, fails alone", () =>
  behindAnUpdate(async ({ texts }) => {
    const letters = ["1", "x".repeat(600_000), "2", "x".repeat(2_000), "3"];
    const calls = letters.map((letter) => texts.update("a", append(letter)));
    expect(await Promise.allSettled(calls)).toMatchObject([
      { value: "1" },
      { reason: { code: "TOO_LARGE" } },
      { value: "12" },
      { reason: { code: "QUOTA_EXCEEDED" } },
      { value: "123" },
    ]);
  }));

test("a callback may wait for an earlier update of its batch, and still runs only once", () =>
  behindAnUpdate(async ({ texts }) => {
    const first = texts.update("a", append("1"));
    const change = vi.fn(async (text: string) => text + (await first));
    expect(await texts.update("a", change)).toBe("11");
    expect(change).toHaveBeenCalledOnce();
  }));

test("a callback that never settles, or awaits an update of its own key, times out alone", () =>
  behindAnUpdate(async ({ texts }) => {
    const results = await Promise.allSettled([
      texts.update("a", append("1"), { timeoutMs: 100 }),
      texts.update("a", never, { timeoutMs: 1_000 }),
      texts.update("a", () => texts.update("a", append("3")), { timeoutMs: 2_000 }),
      texts.update("a", append("2")),
    ]);
    const timeout = { reason: { code: "TIMEOUT", retryable: true } };
    expect(results).toMatchObject([{ value: "1" }, timeout, timeout, { value: "12" }]);
    expect(await texts.update("a", String)).toBe("123");
  }));

test("an abort ends only its own update, whose outcome is unknown once it is a part of the commit", () =>
  behindAnUpdate(async ({ texts, cluster }) => {
    const [early, late] = [new AbortController(), new AbortController()];
    const abortLate = (text: string): string => {
      void cluster.sleep(1).then(() => late.abort("late"));
      return `${text}3`;
    };
    const calls = [
      texts.update("a", append("1"), { signal: early.signal }),
      texts.update("a", append("2"), { signal: late.signal }),
      texts.update("a", abortLate),
    ];
    early.abort("early");
    expect(await Promise.allSettled(calls)).toMatchObject([
      { reason: "early" },
      { reason: { code: "UNKNOWN_OUTCOME", cause: "late" } },
      { value: "23" },
    ]);
  }));

test("an unknown outcome reaches all updates of the commit, and runs none of them again", () =>
  inCluster(async (cluster) => {
    const servers = await cluster.dataNodes(1);
    const texts = await (await cluster.client()).open(Texts);
    const first = texts.update("a", String, { initial: "" });
    const crash = (text: string): string => {
      void cluster.sleep(1).then(() => cluster.kill(leaderOf(servers)));
      return text;
    };
    const changes = [append("1"), () => Promise.reject(new Error("no")), crash].map((one) =>
      vi.fn<(text: string) => string | Promise<string>>(one),
    );
    const results = await Promise.allSettled(changes.map((change) => texts.update("a", change)));
    expect(results).toMatchObject(changes.map(() => ({ reason: { code: "UNKNOWN_OUTCOME" } })));
    for (const change of changes) expect(change).toHaveBeenCalledOnce();
    await first;
  }));

test("the last TTL of a batch counts, unless its update has failed", () =>
  behindAnUpdate(async ({ texts }) => {
    await Promise.allSettled([
      texts.update("a", String, { ttlMs: 90_000 }),
      texts.update("a", String, { ttlMs: 5_000 }),
      texts.update("a", () => Promise.reject(new Error("no")), { ttlMs: 60_000 }),
      texts.update("a", String),
    ]);
    expect(await texts.ttl("a")).toBeCloseTo(5_000, -3);
  }));

test("a waiting update sees the plain writes that its node has made before it", () =>
  behindAnUpdate(async ({ texts }) => {
    void texts.set("a", "x");
    expect(await texts.update("a", append("1"))).toBe("x1");
  }));

test("a batch keeps unknown fields, and each update has the schema of its own definition", () =>
  withClients(async (node) => {
    const Old = z.object({ count: z.number() });
    const old = await node.open(defineMap("rows", { schema: Old }));
    const current = await node.open(
      defineMap("rows", { schema: Old.extend({ note: z.string() }) }),
    );
    await current.set("a", { count: 0, note: "x" });
    const count = () => old.update("a", (row) => ({ count: row.count + 1 }));
    const note = () => current.update("a", (row) => ({ ...row, note: row.note + row.count }));
    await Promise.all([count(), count(), count(), note(), count(), count()]);
    expect(await current.get("a")).toEqual({ count: 5, note: "x3" });
  }));

test("each callback runs in the asynchronous context of its own call", () =>
  behindAnUpdate(async ({ texts }) => {
    const tenant = new AsyncLocalStorage<string>();
    const update = () => texts.update("a", (text) => text + tenant.getStore());
    const results = await Promise.all([..."123"].map((name) => tenant.run(name, update)));
    tenant.disable();
    expect(results).toEqual(["1", "12", "123"]);
  }));

test("a batch that has timed out runs no callback when its read is answered", () =>
  inCluster(async (cluster) => {
    const server = await cluster.dataNode({ founders: 1 });
    const texts = await (await cluster.client()).open(Texts);
    await texts.set("a", "old");
    const first = texts.update("a", String);
    const hasty = texts.update("a", append("1"), { timeoutMs: 100 });
    const change = vi.fn(append("2"));
    const patient = texts.update("a", change);
    await first;
    cluster.pause(server); // before the read of the second batch arrives
    void texts.set("a", "new");
    await expect(hasty).rejects.toMatchObject({ code: "TIMEOUT" });
    await cluster.sleep(50);
    cluster.resume(server);
    expect(await patient).toBe("new2");
    expect(change.mock.calls).toEqual([["new"]]);
  }));
