import { expect, inject, it } from "vitest";
import { defineFunction, itemsOf } from "../src/index.ts";
import { type Cluster, inCluster } from "./cluster.ts";

const Price = defineFunction("price");
const News = defineFunction("news", { output: itemsOf<string>() });

const seeds = Array.from({ length: 20 }, (_, index) => index + 1).slice(0, inject("seedsMax"));
const timeout = new DOMException("timed out", "TimeoutError");
const never = (): Promise<never> => new Promise(() => {});

/** Does in virtual time what `AbortSignal.timeout(1_000)` does, with any reason. */
function abortInASecond(cluster: Cluster, reason: unknown): AbortSignal {
  const limit = new AbortController();
  cluster.world.clock().after(1_000, () => limit.abort(reason));
  return limit.signal;
}

it.each(seeds)(
  "calls whose signals time out go around a handler that hangs (seed %i)",
  { tags: "slow" },
  (seed) =>
    inCluster(
      async (cluster) => {
        for (const handler of [never, () => {}, () => {}])
          (await cluster.node()).functions.serve(Price, handler);
        const { functions } = await cluster.node();
        await functions.when.available(Price, { atLeast: 3 });
        let failures = 0;
        for (let second = 0; second < 200; second++) {
          const signal = abortInASecond(cluster, timeout);
          const call = functions.call(Price, undefined, { signal }).catch(() => failures++);
          await Promise.all([call, cluster.sleep(1_000)]);
        }
        expect(failures).toBeGreaterThanOrEqual(5);
        expect(failures).toBeLessThanOrEqual(15); // five open the circuit, and ten trials fit into the rest
      },
      { seed, latencyMs: [1, 1] },
    ),
);

/** Starts two handlers. The preferred handler hangs, and gets every call until its circuit opens. */
async function start(cluster: Cluster) {
  const [hanging, healthy] = [await cluster.node(), await cluster.node()];
  hanging.functions.serve(Price, never);
  hanging.functions.serve(News, async function* () {
    yield await never();
  });
  healthy.functions.serve(Price, () => {});
  healthy.functions.serve(News, async function* () {});
  const { functions } = await cluster.node();
  await functions.when.available(Price, { atLeast: 2 });
  await functions.when.available(News, { atLeast: 2 });
  // Both links have to be open, or the first link that opens would get the calls.
  await functions.callAll(Price, undefined, { timeoutMs: 500 });
  const prefer = ({ peer }: { peer: string }): number => (peer === hanging.peer ? 0 : 1);
  const options = (reason: unknown) => ({ prefer, signal: abortInASecond(cluster, reason) });
  return { functions, prefer, options };
}

it("timeouts of signals and of timeoutMs add up, and a call rejects with its signal's reason", () =>
  inCluster(async (cluster) => {
    const { functions, options } = await start(cluster);
    const call = () => functions.call(Price, undefined, options(timeout));
    for (let left = 4; left > 0; left--) await expect(call()).rejects.toBe(timeout);
    await expect(call()).resolves.toBeUndefined();
  }));

it.each([new DOMException("cancelled", "AbortError"), "TimeoutError", null])(
  "an abort with the reason %s opens no circuit",
  (reason) =>
    inCluster(async (cluster) => {
      const { functions, options } = await start(cluster);
      for (let left = 10; left > 0; left--)
        await expect(functions.call(Price, undefined, options(reason))).rejects.toBe(reason);
    }),
);

it("timeouts that end quiet subscriptions open no circuit", () =>
  inCluster(async (cluster) => {
    const { functions, options } = await start(cluster);
    const read = async (): Promise<void> => {
      for await (const _ of await functions.call(News, undefined, options(timeout)));
    };
    for (let left = 10; left > 0; left--) await expect(read()).rejects.toBe(timeout);
  }));

it("timeouts of calls that were never sent open no circuit", () =>
  inCluster(async (cluster) => {
    const { functions, prefer, options } = await start(cluster);
    const callTen = (signal: AbortSignal) =>
      Array.from({ length: 10 }, () => functions.call(Price, undefined, { prefer, signal }));
    const [stop, limit] = [new AbortController(), new AbortController()];
    // The first calls make the link busy, so that the others wait for the end of the turn.
    const calls = [...callTen(stop.signal), ...callTen(limit.signal)];
    limit.abort(timeout);
    stop.abort();
    await Promise.allSettled(calls);
    await expect(functions.call(Price, undefined, options(timeout))).rejects.toBe(timeout);
  }));
