import type { PeerInfo } from "@mosaik/discovery";
import { jsonCodec } from "@mosaik/primitives";
import { describe, expect, it } from "vitest";
import { pendingCallsMax } from "../src/config.ts";
import { type CallContext, defineFunction, type FunctionDefinition } from "../src/index.ts";
import { type Cluster, inCluster, type Node } from "./cluster.ts";

const Where = defineFunction<string, string>("where");
const Owner = defineFunction<string, string>("owner", { shardBy: (key) => key });

/** A caller, and handlers of a function that answer with their names: h0, h1 and so on. */
async function start(
  cluster: Cluster,
  count: number,
  definition: FunctionDefinition<string, string>,
): Promise<{ readonly caller: Node; readonly handlers: readonly Node[] }> {
  const caller = await cluster.node({ tags: ["caller"] });
  const handlers = await Promise.all(
    Array.from({ length: count }, async (_, index) => {
      const node = await cluster.node({ tags: [`h${index}`] });
      node.functions.serve(definition, () => `h${index}`);
      return node;
    }),
  );
  await cluster.within(3_000, caller.functions.when.available(definition, { atLeast: count }));
  return { caller, handlers };
}

/** How many of the calls each handler answered. */
async function tally(calls: readonly Promise<string>[]): Promise<Record<string, number>> {
  const counts: Record<string, number> = {};
  for (const name of await Promise.all(calls)) counts[name] = (counts[name] ?? 0) + 1;
  return counts;
}

describe("calls", () => {
  it("spread over all handlers", () =>
    inCluster(async (cluster) => {
      const { caller } = await start(cluster, 4, Where);
      await caller.functions.callAll(Where, "");
      const calls = Array.from({ length: 400 }, () => caller.functions.call(Where, ""));
      const counts = await tally(calls);
      expect(Object.keys(counts)).toHaveLength(4);
      for (const count of Object.values(counts)) expect(count).toBeGreaterThan(60);
    }));

  it("go to the nearest handlers if these are preferred, and to others when they fail", async () => {
    const distance = new Map<string, number>();
    const latencyMs = (from: string, to: string) =>
      (distance.get(from) ?? 1) + (distance.get(to) ?? 1);
    await inCluster(
      async (cluster) => {
        const { caller, handlers } = await start(cluster, 5, Where);
        for (const [index, { peer }] of handlers.entries())
          if (index > 1) distance.set(peer, 20 * index);
        const call = () =>
          Promise.all(
            Array.from({ length: 40 }, () =>
              caller.functions.call(Where, "", { prefer: "nearest" }),
            ),
          );
        await cluster.sleep(60_000);
        await call(); // connects to them
        expect(new Set(await call())).toEqual(new Set(["h0", "h1"]));
        for (const near of handlers.slice(0, 2)) cluster.kill(near);
        await cluster.sleep(10_000);
        await call();
        expect(new Set(await call())).toEqual(new Set(["h2"]));
        const last = ({ tags }: PeerInfo) => (tags.has("h4") ? 0 : 1);
        await caller.functions.call(Where, "", { prefer: last });
        expect(await caller.functions.call(Where, "", { prefer: last })).toBe("h4");
      },
      { latencyMs },
    );
  });

  it("all go to the handler with the lowest fixed score, however close the next score is", () =>
    inCluster(async (cluster) => {
      const { caller } = await start(cluster, 3, Where);
      await caller.functions.callAll(Where, "");
      const prefer = ({ tags }: PeerInfo) => (tags.has("h1") ? 10 : 11);
      const calls = Array.from({ length: 40 }, () => caller.functions.call(Where, "", { prefer }));
      expect(await tally(calls)).toEqual({ h1: 40 });
    }));

  it("go only to handlers that `peers` matches and that accept the caller", () =>
    inCluster(async (cluster) => {
      const { caller, handlers } = await start(cluster, 3, Where);
      const options = { peers: ({ tags }: { tags: ReadonlySet<string> }) => tags.has("h1") };
      const calls = Array.from({ length: 20 }, () => caller.functions.call(Where, "", options));
      expect(await tally(calls)).toEqual({ h1: 20 });

      const Guarded = defineFunction<string, string>("guarded");
      const allow = ({ tags }: { tags: ReadonlySet<string> }) => tags.has("admin");
      const served = handlers.map((node) => node.functions.serve(Guarded, () => "in", { allow }));
      await caller.functions.when.available(Guarded, { atLeast: 3 });
      const refused = caller.functions.call(Guarded, "");
      await expect(refused).rejects.toThrow("(not-allowed: 3)");
      caller.discovery.addTags("admin");
      await cluster.sleep(1_000);
      expect(await caller.functions.call(Guarded, "")).toBe("in");
      expect(served.every(({ running }) => running === 0)).toBe(true);
    }));

  it("run only after asynchronous rules of both ends have answered true", () =>
    inCluster(async (cluster) => {
      const { caller, handlers } = await start(cluster, 3, Where);
      const after = async (answer: boolean): Promise<boolean> => {
        await cluster.sleep(500);
        return answer;
      };
      const peers = ({ tags }: PeerInfo) => after(tags.has("h1"));
      expect(await caller.functions.call(Where, "", { peers })).toBe("h1");
      const all = await caller.functions.callAll(Where, "", { peers: (peer) => peers(peer) });
      expect(all.map((result) => result.ok && result.value)).toEqual(["h1"]);

      let runs = 0;
      const Guarded = defineFunction<string, string>("guarded");
      const allow = ({ tags }: PeerInfo) => after(tags.has("admin"));
      const run = (input: string): string => `${input} ${++runs}`;
      for (const node of handlers) node.functions.serve(Guarded, run, { allow });
      await caller.functions.when.available(Guarded, { atLeast: 3 });
      await expect(caller.functions.call(Guarded, "")).rejects.toThrow("(not-allowed: 3)");
      expect(runs).toBe(0);
      caller.discovery.addTags("admin");
      await cluster.sleep(1_000);
      expect(await caller.functions.call(Guarded, "run")).toBe("run 1");
    }));

  it("are reviewed until their function is closed, not after it", () =>
    inCluster(async (cluster) => {
      const { caller, handlers } = await start(cluster, 1, Where);
      const Long = defineFunction<string, string>("long");
      let asked = 0;
      const allow = () => ++asked > 0;
      const served = handlers[0]?.functions.serve(Long, () => new Promise(() => {}), {
        allow,
      });
      const call = caller.functions.call(Long, "", { timeoutMs: 60_000 });
      call.catch(() => {}); // its handler ignores that it is aborted
      await cluster.until(() => served?.running === 1);
      const before = asked;
      await cluster.within(10_000, served?.close() ?? Promise.reject());
      expect(asked).toBeGreaterThan(before);
      const last = asked;
      await cluster.sleep(5_000);
      expect(asked).toBe(last);
    }));

  it("end within a second after the ticket of their caller expired", () =>
    inCluster(async (cluster) => {
      const { caller, handlers } = await start(cluster, 1, Where);
      const Long = defineFunction<string, string>("long");
      const until = caller.clock.now() + 5_000;
      let aborted = false;
      const run = (_: string, { signal }: CallContext) => {
        signal.addEventListener("abort", () => {
          aborted = true;
        });
        return new Promise<string>(() => {});
      };
      handlers[0]?.functions.serve(Long, run, { allow: () => ({ until: new Date(until) }) });
      const call = caller.functions.call(Long, "", { timeoutMs: 60_000 });
      await expect(cluster.within(6_000, call)).rejects.toMatchObject({ code: "HANDLER_FAILED" });
      expect([aborted, caller.clock.now() >= until]).toEqual([true, true]);
    }));

  it("end within a second after the ticket of their handler expired", () =>
    inCluster(async (cluster) => {
      const { caller, handlers } = await start(cluster, 1, Where);
      const Long = defineFunction<string, string>("long");
      handlers[0]?.functions.serve(Long, () => new Promise<string>(() => {}));
      const until = caller.clock.now() + 5_000;
      const options = { timeoutMs: 60_000, peers: () => ({ until: new Date(until) }) };
      const call = caller.functions.call(Long, "", options);
      await expect(cluster.within(6_000, call)).rejects.toMatchObject({
        code: "UNKNOWN_OUTCOME",
        data: { reason: "not-wanted" },
      });
      expect(caller.clock.now()).toBeGreaterThanOrEqual(until);
    }));

  it("with the same key go to the same handler, and only keys of one that leaves move", () =>
    inCluster(async (cluster) => {
      const { caller, handlers } = await start(cluster, 4, Owner);
      const keys = Array.from({ length: 200 }, (_, index) => `customer ${index}`);
      const owners = () => Promise.all(keys.map((key) => caller.functions.call(Owner, key)));
      const before = await owners();
      expect(await owners()).toEqual(before);
      expect(new Set(before).size).toBe(4);
      await handlers[2]?.close();
      const after = await owners();
      const moved = keys.filter((_, index) => after[index] !== before[index]);
      expect(moved).toEqual(keys.filter((_, index) => before[index] === "h2"));
    }));

  it("with the same key can run on two handlers at once while a handler joins, as documented", () =>
    inCluster(async (cluster) => {
      const [caller, first, second] = [
        await cluster.node(),
        await cluster.node(),
        await cluster.node(),
      ];
      const running = new Map<string, Set<Node>>();
      const finished = Promise.withResolvers<string>();
      const serve = (node: Node) =>
        node.functions.serve(Owner, (key) => {
          running.set(key, (running.get(key) ?? new Set<Node>()).add(node));
          return finished.promise;
        });
      const keys = Array.from({ length: 40 }, (_, index) => `account ${index}`);
      const callEach = () => keys.map((key) => caller.functions.call(Owner, key));
      const atFirst = serve(first);
      const early = callEach();
      await cluster.until(() => atFirst.running === 40);
      const atSecond = serve(second);
      await caller.functions.when.available(Owner, { atLeast: 2 });
      const late = callEach();
      await cluster.until(() => atFirst.running + atSecond.running === 80);
      const doubled = keys.filter((key) => running.get(key)?.size === 2);
      expect(doubled.length).toBeGreaterThan(0);
      expect(doubled).toHaveLength(atSecond.running); // every key that moved, and no other
      finished.resolve("done");
      await Promise.all([...early, ...late]);
    }));

  it("to all handlers return one result each, errors included", () =>
    inCluster(async (cluster) => {
      const { caller, handlers } = await start(cluster, 2, Where);
      const broken = await cluster.node();
      broken.functions.serve(Where, () => {
        throw new Error("broken");
      });
      await caller.functions.when.available(Where, { atLeast: 3 });
      const results = await caller.functions.callAll(Where, "");
      const answers = results.map((it) => [it.peer, it.ok ? it.value : it.error]);
      expect(Object.fromEntries(answers)).toEqual({
        [handlers[0]?.peer ?? ""]: "h0",
        [handlers[1]?.peer ?? ""]: "h1",
        [broken.peer]: expect.objectContaining({ code: "HANDLER_FAILED" }),
      });
    }));

  it("to all handlers report each one that this node had no room for", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const { caller } = await start(cluster, 2, Where);
      const Absent = defineFunction("absent");
      const options = { timeoutMs: Number.POSITIVE_INFINITY };
      const pending = Array.from({ length: pendingCallsMax - 1 }, () =>
        caller.functions.call(Absent, undefined, options).catch((error: unknown) => error),
      );
      const results = await caller.functions.callAll(Where, "");
      expect(results.filter((it) => it.ok)).toHaveLength(1);
      const [full] = results.filter((it) => !it.ok);
      expect(full).toMatchObject({ error: { code: "OVERLOADED" } });
      await caller.close();
      await Promise.all(pending);
    }),
  );

  it("of two versions are answered side by side, and another codec is refused", () =>
    inCluster(async (cluster) => {
      const Next = defineFunction<string, string>("where", { version: 2 });
      const { caller, handlers } = await start(cluster, 1, Where);
      handlers[0]?.functions.serve(Next, () => "next");
      await caller.functions.when.available(Next);
      expect(await caller.functions.call(Where, "")).toBe("h0");
      expect(await caller.functions.call(Next, "")).toBe("next");
      const Json = defineFunction<string, string>("where", { codec: jsonCodec });
      await expect(caller.functions.call(Json, "")).rejects.toThrow("(incompatible: 1)");
    }));
});

describe("a function whose definition says who may serve and call", () => {
  it("runs only the calls of those that may, on those that may", () =>
    inCluster(async (cluster) => {
      const tagged = (tag: string) => (peer: PeerInfo) => peer.tags.has(tag);
      const allow = { serve: tagged("h1"), call: tagged("caller") };
      const Guarded = defineFunction<string, string>("guarded", { allow });
      const { caller } = await start(cluster, 3, Guarded);
      const calls = Array.from({ length: 20 }, () => caller.functions.call(Guarded, ""));
      expect(await tally(calls)).toEqual({ h1: 20 });
      const peers = tagged("h2");
      const none = caller.functions.call(Guarded, "", { peers, timeoutMs: 2_000 });
      await expect(cluster.within(5_000, none)).rejects.toThrow("not-wanted: 3");
      const stranger = await cluster.node({ tags: ["stranger"] });
      await cluster.within(3_000, stranger.functions.when.available(Guarded, { atLeast: 3 }));
      const refused = stranger.functions.call(Guarded, "", { timeoutMs: 2_000 });
      await expect(cluster.within(5_000, refused)).rejects.toThrow("not-allowed: 1");
    }));
});

it("a link stays open while it has calls, however short they are", () =>
  inCluster(
    async (cluster) => {
      const { caller } = await start(cluster, 1, Where);
      await caller.functions.call(Where, "");
      for (let count = 0; count < 30; count++) {
        await cluster.sleep(7_000);
        const startedMs = caller.clock.monotonic();
        await caller.functions.call(Where, "");
        expect(caller.clock.monotonic() - startedMs).toBeCloseTo(10); // one round trip
      }
    },
    { latencyMs: [5, 5] },
  ));

it("a call whose `peers` throws at the deadline fails with that error", () =>
  inCluster(async (cluster) => {
    const { caller } = await start(cluster, 1, Where);
    const brokenAtMs = caller.clock.monotonic() + 90;
    const peers = (): boolean => {
      if (caller.clock.monotonic() > brokenAtMs) throw new Error("broken");
      return false;
    };
    const call = caller.functions.call(Where, "", { peers, timeoutMs: 100 });
    await expect(cluster.within(200, call)).rejects.toThrow("broken");
  }));

it("a call to all handlers keeps to its deadline and its signal while `peers` decides", () =>
  inCluster(async (cluster) => {
    const { caller } = await start(cluster, 1, Where);
    const peers = () => cluster.sleep(5_000).then(() => true);
    const late = caller.functions.callAll(Where, "", { peers, timeoutMs: 100 });
    await expect(cluster.within(200, late)).rejects.toMatchObject({ code: "UNAVAILABLE" });
    const stop = new AbortController();
    const aborted = caller.functions.callAll(Where, "", { peers, signal: stop.signal });
    stop.abort(new Error("enough"));
    await expect(cluster.within(100, aborted)).rejects.toThrow("enough");
  }));

it("a call that one handler refuses waits for a node that has to be asked whether it serves the function", () =>
  inCluster(async (cluster) => {
    const [caller, busy] = [await cluster.node(), await cluster.node()];
    const Newer = defineFunction<string, string>("where", { codec: jsonCodec });
    caller.functions.serve(Where, () => "older");
    for (let at = 0; at < 70; at++) busy.functions.serve(defineFunction(`other-${at}`), () => {});
    busy.functions.serve(Newer, () => "newer");
    await cluster.sleep(1_000);
    expect(await caller.functions.call(Newer, "")).toBe("newer");
  }));
