import { expect, it } from "vitest";
import { z } from "zod";
import { type CallOptions, defineFunction, type FunctionHandler, itemsOf } from "../src/index.ts";
import { type Cluster, inCluster } from "./cluster.ts";

const Checkout = defineFunction("checkout", {
  input: z.string(),
  output: z.void(),
  errors: { SoldOut: z.object({ cart: z.string() }) },
  shardBy: (cart) => cart,
});

const never = (): Promise<never> => new Promise(() => {});
const refuse = (): Promise<never> =>
  Promise.reject(Object.assign(new Error("secret"), { code: "ECONNREFUSED" }));
const untilAborted: FunctionHandler<string, void> = (_, { signal }) =>
  new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));

/** Serves a handler, to which the cart "good" is not passed. */
async function start(cluster: Cluster, handler: FunctionHandler<string, void>) {
  const [caller, server] = [await cluster.node(), await cluster.node()];
  const served = server.functions.serve(Checkout, (cart, context) =>
    cart === "good" ? undefined : handler(cart, context),
  );
  await caller.functions.call(Checkout, "good");
  const call = (cart: string, options?: CallOptions) =>
    caller.functions.call(Checkout, cart, { timeoutMs: 500, ...options });
  /** Makes a call in each of 35 seconds. */
  const repeat = async (once: (cart: string) => Promise<unknown>): Promise<void> => {
    for (let second = 0; second < 35; second++)
      await Promise.allSettled([once(`cart ${second}`), cluster.sleep(1_000)]);
  };
  return { caller, server, served, call, repeat, problems: () => server.status.value.problems };
}

it.each([
  ["throws", refuse, "Error (ECONNREFUSED)"],
  ["never returns", never, "MosaikError (TIMEOUT)"],
  ["gives up at the deadline", untilAborted, "MosaikError (TIMEOUT)"],
])("a node reports a handler that always %s, until a call succeeds", (_, handler, error) =>
  inCluster(async (cluster) => {
    const { call, repeat, problems } = await start(cluster, handler);
    await repeat(call);
    const message = `the handler of the function checkout keeps failing, most recently with ${error}`;
    expect(problems()).toMatchObject([{ name: "handler.failing", message }]);
    await call("good");
    expect(problems()).toEqual([]);
  }),
);

it("a handler that blocks its process beyond each deadline is reported until it is closed", () =>
  inCluster(async (cluster) => {
    const block = (): Promise<void> => cluster.block(server, 700);
    const { server, served, call, repeat, problems } = await start(cluster, block);
    await repeat(call);
    expect(problems()).toMatchObject([{ name: "handler.failing" }]);
    await served.close();
    expect(problems()).toEqual([]);
  }));

it("a generator that always throws is reported until a reader has left with its items", () =>
  inCluster(async (cluster) => {
    const { caller, server, repeat, problems } = await start(cluster, never);
    const News = defineFunction("news", { input: z.string(), output: itemsOf<string>() });
    server.functions.serve(News, async function* (topic) {
      yield topic === "good" ? topic : await refuse();
      await never();
    });
    const readFirst = async (topic: string): Promise<void> => {
      for await (const _ of await caller.functions.call(News, topic)) break;
    };
    await repeat(readFirst);
    expect(problems()).toHaveLength(1);
    await readFirst("good");
    await cluster.until(() => problems().length === 0, 100);
  }));

it("one key that always fails is not reported", () =>
  inCluster(async (cluster) => {
    const { call, repeat, problems } = await start(cluster, refuse);
    await repeat(() => call("bad"));
    expect(problems()).toEqual([]);
  }));

it("declared errors are not reported", () =>
  inCluster(async (cluster) => {
    const decline = (cart: string) => Promise.reject(Checkout.error("SoldOut", { cart }));
    const { call, repeat, problems } = await start(cluster, decline);
    await repeat(call);
    expect(problems()).toEqual([]);
  }));

it("cancelled calls are not reported, even if their handler throws after the deadline", () =>
  inCluster(async (cluster) => {
    const { call, repeat, problems } = await start(cluster, () => cluster.sleep(700).then(refuse));
    await repeat((cart) => {
      const stop = new AbortController();
      cluster.world.clock().after(100, () => stop.abort());
      return call(cart, { signal: stop.signal });
    });
    expect(problems()).toEqual([]);
  }));

it("streaming calls go around a generator that always throws", () =>
  inCluster(async (cluster) => {
    const News = defineFunction("news", { input: z.void(), output: itemsOf<string>() });
    for (const fetchNews of [refuse, async () => "news"]) {
      (await cluster.node()).functions.serve(News, async function* () {
        yield await fetchNews();
      });
    }
    const { functions } = await cluster.node();
    await functions.when.available(News, { atLeast: 2 });
    let failures = 0;
    const read = async () => {
      for await (const _ of await functions.call(News, undefined));
    };
    for (let round = 0; round < 20; round++)
      await Promise.all([read(), read()].map((reading) => reading.catch(() => failures++)));
    expect(failures).toBe(6); // five open the circuit, and one more is on its way by then
  }));
