import { describe, expect, it } from "vitest";
import { type CallContext, defineFunction, itemsOf } from "../src/index.ts";
import { type Cluster, inCluster, type Node } from "./cluster.ts";

const Work = defineFunction<string, string>("work");
const Look = defineFunction<string, string>("look", { idempotent: true });
const Lines = defineFunction("lines", { output: itemsOf<string>() });

const never = (): Promise<never> => new Promise(() => {});
const outcomeOf = (call: Promise<unknown>): Promise<unknown> =>
  call.catch((error: unknown) => error);

async function collect<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const all: Item[] = [];
  for await (const item of items) all.push(item);
  return all;
}

/** A caller with an open link to a server. Their wall clocks are ten seconds apart. */
async function start(cluster: Cluster): Promise<{ readonly caller: Node; readonly server: Node }> {
  const [caller, server] = [await cluster.node(), await cluster.node({ skewMs: 10_000 })];
  const Ping = defineFunction("ping");
  server.functions.serve(Ping, () => {});
  await caller.functions.call(Ping);
  await cluster.sleep(100);
  return { caller, server };
}

async function known(cluster: Cluster, caller: Node, atLeast = 1): Promise<void> {
  await cluster.within(3_000, caller.functions.when.available(Work, { atLeast }));
}

describe("a call that waits while its handler's process is blocked", () => {
  it("does not start after its deadline", () =>
    inCluster(async (cluster) => {
      const { caller, server } = await start(cluster);
      const started: string[] = [];
      server.functions.serve(Work, (name) => `${started.push(name)}`);
      await known(cluster, caller);
      const blocked = cluster.block(server, 2_500);
      const late = outcomeOf(caller.functions.call(Work, "late", { timeoutMs: 500 }));
      const patient = caller.functions.call(Work, "patient", { timeoutMs: 3_000 });
      await Promise.all([blocked, late, patient]);
      expect(started).toEqual(["patient"]);
    }));

  it("tells its handler the time that is really left", () =>
    inCluster(async (cluster) => {
      const { caller, server } = await start(cluster);
      server.functions.serve(Work, (_, { remainingMs }) => `${remainingMs}`);
      await known(cluster, caller);
      void cluster.block(server, 2_500);
      const remainingMs = Number(await caller.functions.call(Work, "", { timeoutMs: 3_000 }));
      expect(remainingMs).toBeLessThanOrEqual(500);
      expect(remainingMs).toBeGreaterThan(490); // less the latency of up to 5 ms
    }));
});

describe("a call past its deadline", () => {
  it("does not start when `allow` has decided too late, even if no cancellation arrives", () =>
    inCluster(async (cluster) => {
      const { caller, server } = await start(cluster);
      let runs = 0;
      const allow = () => cluster.sleep(1_000).then(() => true);
      server.functions.serve(Work, () => `${++runs}`, { allow });
      await known(cluster, caller);
      const call = outcomeOf(caller.functions.call(Work, "", { timeoutMs: 500 }));
      await cluster.sleep(50);
      await cluster.block(caller, 2_000);
      await call;
      expect(runs).toBe(0);
    }));

  it("starts no nested call", () =>
    inCluster(async (cluster) => {
      const { caller, server } = await start(cluster);
      const started = Promise.withResolvers<CallContext>();
      server.functions.serve(Work, (_, context) => {
        started.resolve(context);
        return never();
      });
      server.functions.serve(Look, () => "ran");
      const call = outcomeOf(caller.functions.call(Work, "", { timeoutMs: 500 }));
      const context = await started.promise;
      await cluster.block(server, 1_000);
      await expect(context.call(Look, "")).rejects.toMatchObject({ code: "UNAVAILABLE" });
      await call;
    }));
});

it("a call gets its full time although its caller was blocked while the link opened", () =>
  inCluster(
    async (cluster) => {
      const [caller, server] = [await cluster.node(), await cluster.node()];
      server.functions.serve(Work, (_, { remainingMs }) => `${remainingMs}`);
      await known(cluster, caller);
      await cluster.sleep(1_000);
      const call = caller.functions.call(Work, "", { timeoutMs: 10_000 });
      await cluster.sleep(15); // the handler's first reading of its clock is on its way
      await cluster.block(caller, 3_000);
      expect(Number(await call)).toBeGreaterThan(6_900);
    },
    { latencyMs: [10, 10] },
  ));

it("a call runs although the handler's clock has jumped ahead of what the caller knows", () =>
  inCluster(async (cluster) => {
    const { caller, server } = await start(cluster);
    server.functions.serve(Work, () => "done");
    await known(cluster, caller);
    // This is how it looks to a caller whose machine was suspended for two seconds.
    const monotonic = server.clock.monotonic.bind(server.clock);
    server.clock.monotonic = () => monotonic() + 2_000;
    expect(await caller.functions.call(Work, "", { timeoutMs: 1_000 })).toBe("done");
  }));

describe("a blocked process does not lose a call", () => {
  it.each([12_000, 110_000])("if its handler blocks for %i ms of 120,000", (ms) =>
    inCluster(async (cluster) => {
      const { caller, server } = await start(cluster);
      server.functions.serve(Work, async (name) => {
        if (name === "long") await cluster.block(server, ms);
        return name;
      });
      expect(await caller.functions.call(Work, "long", { timeoutMs: 120_000 })).toBe("long");
      expect(await caller.functions.call(Work, "next")).toBe("next");
    }),
  );

  it.each([
    ["before the call has left", 0, 12_000],
    ["while the call runs", 100, 12_000],
    ["for longer than a link without calls waits", 100, 110_000],
  ])("if its caller blocks %s", (_, afterMs, ms) =>
    inCluster(async (cluster) => {
      const { caller, server } = await start(cluster);
      server.functions.serve(Work, (name) => cluster.sleep(1_000).then(() => name));
      await known(cluster, caller);
      const call = caller.functions.call(Work, "first", { timeoutMs: 120_000 });
      if (afterMs > 0) await cluster.sleep(afterMs);
      await cluster.block(caller, ms);
      expect(await call).toBe("first");
      expect(await caller.functions.call(Work, "next")).toBe("next");
    }),
  );

  it("if the call is idempotent and blocks every handler that it is sent to", () =>
    inCluster(async (cluster) => {
      const [caller, ...servers] = [
        await cluster.node(),
        await cluster.node(),
        await cluster.node(),
      ];
      const blocks: Promise<void>[] = [];
      for (const server of servers) {
        server.functions.serve(Look, async () => {
          const attempt = blocks.push(cluster.block(server, 9_000));
          await blocks.at(-1);
          return `attempt ${attempt}`;
        });
      }
      await caller.functions.when.available(Look, { atLeast: 2 });
      expect(await caller.functions.call(Look, "")).toBe("attempt 1");
      expect(blocks).toHaveLength(2);
      await Promise.all(blocks);
    }));

  it("if it blocks between two items of a stream", () =>
    inCluster(async (cluster) => {
      const { caller, server } = await start(cluster);
      server.functions.serve(Lines, async function* () {
        yield "before";
        await cluster.block(server, 30_000);
        yield "after";
      });
      expect(await collect(await caller.functions.call(Lines))).toEqual(["before", "after"]);
    }));
});

describe("while a call waits for a silent handler", () => {
  /** Starts a call that is never answered, and returns once it runs. */
  async function startCall(cluster: Cluster) {
    const { caller, server } = await start(cluster);
    const served = server.functions.serve(Work, (name) => (name === "stuck" ? never() : name));
    const call = outcomeOf(caller.functions.call(Work, "stuck", { timeoutMs: 120_000 }));
    await cluster.until(() => served.running === 1);
    return { caller, server, call };
  }

  it("the rest of the node loses the peer within the usual seconds, and the call ends at its deadline", () =>
    inCluster(async (cluster) => {
      const { caller, server, call } = await startCall(cluster);
      const blocked = cluster.block(server, 130_000);
      await Promise.all([
        cluster.until(() => !caller.discovery.catalog.value.peers.has(server.peer), 5_000),
        cluster.until(() => !caller.connections.value.has(server.peer), 8_000),
      ]);
      expect(await call).toMatchObject({ code: "UNKNOWN_OUTCOME", data: { reason: "timeout" } });
      await blocked;
    }));

  it("the death of its process is noticed at once", () =>
    inCluster(async (cluster) => {
      const { server, call } = await startCall(cluster);
      cluster.pause(server);
      await cluster.sleep(20_000);
      cluster.kill(server);
      expect(await cluster.within(10, call)).toMatchObject({ data: { reason: "lost" } });
    }));

  it("new calls use a new link once the handler is back, and the node still closes at once", () =>
    inCluster(async (cluster) => {
      const { caller, server, call } = await startCall(cluster);
      await cluster.block(server, 20_000);
      expect(await caller.functions.call(Work, "next")).toBe("next");
      await cluster.within(1_000, caller.close());
      expect(await call).toMatchObject({ data: { reason: "closed" } });
    }));

  it("an idempotent call is answered by another handler within seconds", () =>
    inCluster(async (cluster) => {
      const [caller, ...servers] = [
        await cluster.node(),
        await cluster.node(),
        await cluster.node(),
      ];
      let blocked: Promise<void> | undefined;
      for (const server of servers) {
        server.functions.serve(Look, () => {
          if (blocked !== undefined) return "seen";
          blocked = cluster.block(server, 60_000);
          return never();
        });
      }
      await caller.functions.when.available(Look, { atLeast: 2 });
      expect(await cluster.within(8_000, caller.functions.call(Look, ""))).toBe("seen");
      await blocked;
    }));

  it("a call whose handler is cut off ends at its deadline", () =>
    inCluster(async (cluster) => {
      const { server, call } = await startCall(cluster);
      using _ = cluster.memory.partition([server.peer]);
      expect(await Promise.race([call, cluster.sleep(119_000)])).toBeUndefined();
      expect(await cluster.within(1_000, call)).toMatchObject({
        code: "UNKNOWN_OUTCOME",
        data: { reason: "timeout" },
      });
    }));

  it("an idempotent call whose handler is cut off is answered by another handler within seconds", () =>
    inCluster(async (cluster) => {
      const [caller, ...servers] = [
        await cluster.node(),
        await cluster.node(),
        await cluster.node(),
      ];
      let runs = 0;
      for (const server of servers) {
        server.functions.serve(Look, () => {
          if (++runs === 1) cluster.memory.partition([server.peer]);
          return `run ${runs}`;
        });
      }
      await caller.functions.when.available(Look, { atLeast: 2 });
      expect(await cluster.within(8_000, caller.functions.call(Look, ""))).toBe("run 2");
    }));

  it("a call without a deadline is given up after a minute, at both ends", () =>
    inCluster(async (cluster) => {
      const { caller, server } = await start(cluster);
      const served = server.functions.serve(Lines, async function* () {
        yield await never();
      });
      const lines = outcomeOf(collect(await caller.functions.call(Lines)));
      using _ = cluster.memory.partition([server.peer]);
      expect(await cluster.within(62_000, lines)).toMatchObject({ data: { reason: "lost" } });
      await cluster.until(() => served.running === 0, 3_000);
    }));
});
