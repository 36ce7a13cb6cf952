import { describe, expect, it } from "vitest";
import { z } from "zod";
import {
  createGroupKey,
  defineFunction,
  defineMachine,
  defineMap,
  definePresence,
  defineQueue,
  defineStream,
  defineTopic,
  itemsOf,
  type Node,
} from "../../src/index.ts";
import { healthHandler } from "../../src/operations/index.ts";
import { Cluster } from "./cluster.ts";

const schema = z.number();
const Orders = defineStream("orders", { schema });
const News = defineTopic("news", { schema });
const Online = definePresence("online", { schema });
const Prices = defineMap("prices", { schema });
const Jobs = defineQueue("jobs", { schema });
const Double = defineFunction("double", { input: schema, output: schema });
const Ticks = defineFunction("ticks", {
  input: schema,
  output: itemsOf(schema),
  subscription: true,
});
const Counter = defineMachine("counter", {
  initial: () => ({ count: 0 }),
  apply: { add: (state, n: number) => (state.count += n) },
  query: { count: ({ count }) => count },
});
const key = createGroupKey();
const pendingWarning = expect.stringMatching(/stays pending .* drainOnClose/);
const { signal: never } = new AbortController();

interface Scene {
  readonly cluster: Cluster;
  /** A data node that stays. */
  readonly other: Node;
  /** The node that terminates. */
  readonly node: Node;
}

function test(title: string, run: (scene: Scene) => Promise<void>): void {
  it(title, () => {
    const cluster = new Cluster(1);
    const play = async () => {
      const other = await cluster.start({ data: "memory", founders: 1 });
      const node = await cluster.start();
      await node.open(Prices);
      await run({ cluster, other, node });
    };
    return cluster.world.settle(play());
  });
}

const terminate = (node: Node, timeoutMs = 25_000) =>
  node["~termination"].advance("leave", timeoutMs);
const aborted = ({ signal }: { readonly signal: AbortSignal }) =>
  new Promise((resolve) => signal.addEventListener("abort", resolve));
const join = (node: Node, founders = 1) =>
  node.groups.join(Counter, { key, founders, storage: "memory" });

/** What a program can do while its node terminates. Each function prepares something, and returns the call. */
type Calls = Record<string, (scene: Scene) => Promise<() => PromiseLike<unknown>>>;

/** These calls have no outcome yet when the node terminates, and must not get one from it. */
const waits: Calls = {
  "send() without a consumer": async ({ node }) => {
    const producer = node.streams.produce(Orders);
    return () => producer.send(1);
  },
  "sendMany() without a consumer": async ({ node }) => {
    const producer = node.streams.produce(Orders);
    return () => producer.sendMany([1, 2]);
  },
  "send() until handled, without a worker": async ({ node }) => {
    const producer = node.streams.produce(Orders, { requiredGroups: ["billing"] });
    return () => producer.send(1, { until: "handled", signal: never });
  },
  "flush() of items that are lost": async ({ node }) => {
    const producer = node.streams.produce(Orders, { requiredGroups: ["billing"] });
    await producer.send(1, { until: "queued" });
    return () => producer.flush();
  },
  "a condition of a producer": async ({ node }) => {
    const producer = node.streams.produce(Orders);
    return () => producer.when.subscribed();
  },
  "a condition of a worker": async ({ node }) => {
    const worker = node.streams.work(Orders, "billing", () => {});
    return () => worker.when.subscribed();
  },
  "receive()": async ({ node }) => {
    const consumer = node.streams.consume(Orders);
    return () => consumer.receive({ timeoutMs: Number.POSITIVE_INFINITY });
  },
  "a subscription to its own function": async ({ cluster, node }) => {
    node.functions.serve(Ticks, async function* () {
      for (; ; await cluster.world.sleep(100)) yield 1;
    });
    return async () => {
      for await (const _ of await node.functions.call(Ticks, 1));
    };
  },
  "node.lead() as the leader": async ({ node }) => {
    let count = 0;
    return () => node.lead(`importer-${count++}`, aborted);
  },
  "schedule()": async ({ node }) => {
    let count = 0;
    return () => node.schedule(`report-${count++}`, "0 0 1 1 *", () => {});
  },
  "the wait for a lock": async ({ node, other }) => {
    await other.lock("invoices");
    return () => node.lock("invoices", { waitMs: 600_000 });
  },
  "the wait for a job": async ({ node }) => {
    const jobs = await node.open(Jobs);
    const job = await jobs.add(1);
    return () => jobs.waitFor(job);
  },
  "group.lead()": async ({ node }) => {
    const group = await join(node);
    return () => group.lead(aborted);
  },
  "execute() without a leader": async ({ node }) => {
    const group = await join(node, 3);
    return () => group.execute("add", 1);
  },
  "a strong query without a leader": async ({ node }) => {
    const group = await join(node, 3);
    return () => group.query("count", undefined, { consistency: "strong" });
  },
  "a condition of a group": async ({ node }) => {
    const group = await join(node, 3);
    return () => group.when.online();
  },
  "node.closing": async ({ node }) => {
    const closing = aborted({ signal: node.closing });
    return () => closing;
  },
};

/** These calls work before the node terminates. Afterwards they may stay pending, but must not fail. */
const actions: Calls = {
  "a new producer": async ({ node }) => {
    let count = 0;
    return () => node.streams.produce(defineStream<number>(`new-${count++}`)).send(1);
  },
  "a new worker": async ({ node }) => {
    return async () => node.streams.work(Orders, "billing", () => {});
  },
  "publish()": async ({ node, other }) => {
    await other.topics.subscribe(News, "a");
    return () => node.topics.publish(News, "a", 1);
  },
  "subscribe()": async ({ node }) => {
    return () => node.topics.subscribe(News, "a");
  },
  "track()": async ({ node }) => {
    return async () => node.presence.track(Online, "a", "ann", 1);
  },
  "serve() and call()": async ({ node }) => {
    return async () => {
      await using _ = node.functions.serve(Double, (n) => 2 * n);
      await node.functions.call(Double, 1);
    };
  },
  "a write": async ({ node }) => {
    return async () => (await node.open(Prices)).set("a", 1);
  },
  "lock()": async ({ node }) => {
    return async () => (await node.lock("invoices")).release();
  },
  "join()": async ({ node }) => {
    return () => join(node);
  },
  "configure() of a group": async ({ node }) => {
    const group = await join(node);
    await group.when.online();
    return () => group.configure({ minVoters: 1 });
  },
  "beforeClose()": async ({ node }) => {
    return async () => node.beforeClose(() => {});
  },
};

describe("the program of a terminating node sees no sign", () => {
  for (const [name, prepare] of Object.entries({ ...waits, ...actions })) {
    test(`in ${name}`, async (scene) => {
      const { cluster, node } = scene;
      const call = await prepare(scene);
      const outcomes: unknown[] = [];
      const begin = () =>
        call().then(
          () => name in waits && outcomes.push("resolved"),
          (error) => outcomes.push(error),
        );
      begin();
      await cluster.world.sleep(500);
      for (const stage of ["work", "hand-over", "storage", "leave"] as const) {
        await node["~termination"].advance(stage, 2_000);
        begin();
        await cluster.world.sleep(100);
      }
      expect(outcomes).toEqual([]);
    });
  }
});

test("a terminating node finishes its handlers, and sends all that it has accepted", async (scene) => {
  const { cluster, node, other } = scene;
  const [billed, read]: [number[], number[]] = [[], []];
  other.streams.work(Orders, "billing", async (order) => {
    await cluster.world.sleep(20);
    billed.push(order);
  });
  await other.topics.subscribe(News, "a", { onMessage: ({ value }) => void read.push(value) });
  const prices = await node.open(Prices);
  const producer = node.streams.produce(Orders, { requiredGroups: ["billing"] });
  await producer.when.subscribed();
  const [sent, published]: [number[], number[]] = [[], []];
  const repeat = async (done: number[], send: (n: number) => Promise<void>) => {
    for (let n = 0; ; n++, await cluster.world.sleep(5)) await send(n).then(() => done.push(n));
  };
  void repeat(sent, (n) => producer.send(n, { until: "queued" }));
  void repeat(published, (n) => node.topics.publish(News, "a", n));
  node.functions.serve(Double, async (n) => {
    await cluster.world.sleep(1_000);
    await prices.set("last", n);
    return 2 * n;
  });
  const answer = other.functions.call(Double, 21);
  await node.presence.track(Online, "a", "ann", 1);
  await cluster.world.sleep(500);
  expect(await other.presence.list(Online, "a")).toHaveLength(1);

  await terminate(node);
  expect(producer.trySend(-1)).toBe("full");
  cluster.network.kill(node.peer);
  expect(await answer).toBe(42);
  expect(sent.length).toBeGreaterThan(150);
  expect([billed, read]).toEqual([sent, published]);
  await cluster.world.sleep(100);
  expect(other.discovery.catalog.value.peers.has(node.peer)).toBe(false);
  expect(await other.presence.list(Online, "a")).toHaveLength(0);
  expect(cluster.lines.map(({ message }) => message)).toEqual([pendingWarning]);
});

for (const when of ["before", "after"]) {
  test(`a send() from ${when} the termination that stays pending logs one warning`, async (scene) => {
    const producer = scene.node.streams.produce(Orders);
    if (when === "after") await terminate(scene.node);
    expect(scene.cluster.lines).toEqual([]);
    for (const n of [1, 2]) void producer.send(n);
    await terminate(scene.node);
    expect(scene.cluster.lines.map(({ message }) => message)).toEqual([pendingWarning]);
  });
}

test("a terminating node keeps its lock for longer than a lease, and passes its election on", async (scene) => {
  const { cluster, node, other } = scene;
  const lock = await node.lock("invoices", { leaseMs: 2_000 });
  const leaders: string[] = [];
  for (const [name, each] of Object.entries({ node, other })) {
    void each.lead("importer", (leadership) => leaders.push(name) && aborted(leadership));
    await cluster.world.sleep(100);
  }
  let isTaken = false;
  void other.lock("invoices", { waitMs: 600_000 }).then(() => (isTaken = true));
  await node.streams.produce(Orders, { requiredGroups: ["absent"] }).send(1, { until: "queued" });

  await terminate(node);
  expect(cluster.world.elapsedMs).toBeGreaterThan(15_000);
  expect([isTaken, lock.signal.aborted, leaders]).toEqual([false, false, ["node", "other"]]);
  cluster.network.kill(node.peer);
  await cluster.until(() => isTaken);
});

test("a terminating node is not ready, and runs its hooks once although its program closes it", async (scene) => {
  const { cluster, node } = scene;
  let runs = 0;
  node.beforeClose(() => cluster.world.sleep(100 * ++runs));
  const ready = () => healthHandler(node).fetch(new Request("http://localhost/readyz"));
  const receiving = node.streams.consume(Orders).receive({ timeoutMs: 60_000 });
  expect((await ready())?.status).toBe(200);
  const terminating = terminate(node);
  expect((await ready())?.status).toBe(503);
  await Promise.all([node.close(), terminating]);
  expect([runs, await receiving, cluster.lines]).toEqual([1, undefined, []]);
});

test("a data node serves its own program until the items of that program are sent", async (scene) => {
  const { cluster, node: worker, other: node } = scene;
  worker.streams.work(Orders, "billing", () => cluster.world.sleep(1_000));
  const producer = node.streams.produce(Orders, { requiredGroups: ["billing"] });
  await producer.sendMany([1, 2, 3], { until: "queued" });
  const prices = await node.open(Prices);
  const terminating = terminate(node);
  await cluster.world.sleep(2_000);
  await prices.set("a", 1);
  expect(await prices.get("a")).toBe(1);
  await terminating;
});

test("a producer keeps nothing for the consumers of a terminated node, whose loops see no end", async (scene) => {
  const { cluster, node, other } = scene;
  const producer = other.streams.produce(Orders, { onlineWhen: { atLeast: 0 } });
  const consumer = node.streams.consume(Orders);
  await consumer.when.subscribed();
  // This consumer learns that it is accepted only when its node is already terminating.
  node.streams.consume<unknown>(Orders, { lag: { latestBy: "customer" } });
  await producer.when.subscribed({ atLeast: 2 });
  await terminate(node);
  await producer.send(1);
  expect(await consumer.receive({ timeoutMs: 60_000 })).toBe(1);
  cluster.network.kill(node.peer);
  await cluster.until(() => producer.consumers.length === 0);
  await producer.send(2);
  await producer.close();
  expect(cluster.lines).toEqual([]);
});
