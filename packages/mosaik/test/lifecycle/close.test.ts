import { expect, inject, test } from "vitest";
import { z } from "zod";
import {
  defineFunction,
  defineMap,
  defineQueue,
  defineStream,
  itemsOf,
  type Node,
} from "../../src/index.ts";
import { Cluster, leads } from "./cluster.ts";

const Results = defineMap("results", { schema: z.string() });
const Jobs = defineQueue("jobs", { schema: z.string() });
const Items = defineStream<string>("items");
const Work = defineFunction<string, void>("work", {});
const kinds = ["call", "item", "job", "run"] as const;
type Kind = (typeof kinds)[number];

/** Starts a handler of each kind on a node. */
async function handleAll(
  node: Node,
  handle: (kind: Kind, id: string, signal: AbortSignal) => Promise<void>,
): Promise<void> {
  node.functions.serve(Work, (id, { signal }) => handle("call", id, signal));
  (await node.open(Jobs)).work((id, { signal }) => handle("job", id, signal), { concurrency: 4 });
  node.streams.work(Items, "workers", (id, { signal }) => handle("item", id, signal), {
    concurrency: 4,
  });
  void node.schedule("tick", "* * * * * *", ({ scheduledAt, signal }) =>
    handle("run", scheduledAt.toISOString(), signal),
  );
}

/** Resolves when a signal aborts. */
function aborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => signal.addEventListener("abort", () => resolve()));
}

test.each([1, 2, 3, 4, 5, 6].slice(0, inject("seedsMax")))(
  "a leading data node under load stops taking work, finishes it, hands over and leaves, in silence (seed %i)",
  { tags: "slow" },
  async (seed) => {
    const cluster = new Cluster(seed);
    const { world } = cluster;
    const random = world.random("load");
    const story = async (): Promise<void> => {
      const dataNodes = await cluster.startDataNodes();
      const closing = dataNodes.find(leads) as Node;
      const others = dataNodes.filter((node) => node !== closing);
      const client = await cluster.start();
      const runs: { node: Node; kind: Kind; id: string; startMs: number; outcome?: unknown }[] = [];
      const install = async (node: Node): Promise<void> => {
        const results = await node.open(Results);
        const Own = defineFunction<string, string>(`only on ${node.peer}`, {});
        node.functions.serve(Own, (id) => id);
        await handleAll(node, async (kind, id, signal) => {
          const run: (typeof runs)[number] = { node, kind, id, startMs: world.elapsedMs };
          runs.push(run);
          try {
            await world.sleep(600 + 300 * random.next());
            await results.set(`${kind} ${id}`, await node.functions.call(Own, id));
            signal.throwIfAborted();
            run.outcome = node === closing && !leads(node) ? "after the handover" : "done";
          } catch (error) {
            run.outcome = error;
          }
        });
      };
      await install(closing);
      await cluster.until(() => runs.length > 0); // so it is the node that runs the schedule
      for (const node of others) await install(node);

      const jobs = await client.open(Jobs);
      const items = client.streams.produce(Items);
      const requests: Promise<unknown>[] = [];
      let sent = 0;
      let isLoaded = true;
      const load = (async () => {
        for (; isLoaded; await world.sleep(60 + 80 * random.next())) {
          const id = String(sent++);
          requests.push(client.functions.call(Work, id), jobs.add(id), items.send(id));
        }
      })();
      const hasJustBegun = (kind: Kind): boolean =>
        runs.some(
          (run) => run.node === closing && run.kind === kind && world.elapsedMs - run.startMs < 400,
        );
      await world.sleep(1_000 * random.next());
      await cluster.until(() => kinds.every(hasJustBegun));

      const closeMs = world.elapsedMs;
      expect(await cluster.timeToClose(closing)).toBeLessThan(1_500);
      // An election would take at least a second.
      await world.within(
        100,
        cluster.until(() => others.some(leads)),
      );
      await world.sleep(1_500);
      isLoaded = false;
      await load;
      await Promise.all(requests);
      const of = (kind: Kind) => runs.filter((run) => run.kind === kind);
      await cluster.until(() => of("job").length >= sent && of("item").length >= sent);
      expect(client.discovery.info(closing.peer)).toBeUndefined();
      for (const node of [client, ...others]) await node.close();

      expect(runs.filter((run) => run.node === closing && run.startMs > closeMs)).toEqual([]);
      expect(new Set(runs.map((run) => run.outcome))).toEqual(new Set(["done"]));
      for (const kind of kinds) {
        const ids = of(kind).map((run) => run.id);
        expect(new Set(ids).size, `each ${kind} runs once`).toBe(ids.length);
      }
      expect(of("call")).toHaveLength(sent);
      expect(of("run").at(-1)?.node).not.toBe(closing);
      expect(cluster.lines).toEqual([]);
    };
    await world.settle(story());
  },
);

test.each([
  { timeoutMs: 60_000, isCutOff: false },
  { timeoutMs: 2_000, isCutOff: false },
  { timeoutMs: 2_000, isCutOff: true },
  { timeoutMs: 0, isCutOff: true },
])(
  "one deadline holds although every step hangs: %o",
  { tags: "slow" },
  async ({ timeoutMs, isCutOff }) => {
    const cluster = new Cluster(1);
    const { world } = cluster;
    const story = async (): Promise<void> => {
      const node = (await cluster.startDataNodes()).find(leads) as Node;
      const client = await cluster.start();
      const started = new Set<string>();
      const abortedAt = new Map<string, number>();
      const hang = async (kind: string, signal: AbortSignal): Promise<void> => {
        started.add(kind);
        await aborted(signal);
        abortedAt.set(kind, world.elapsedMs - closeMs);
        await new Promise(() => {});
      };
      await handleAll(node, (kind, _id, signal) => hang(kind, signal));
      node.beforeClose((signal) => hang("hook", signal));
      client.functions.call(Work, "1", { timeoutMs: 120_000 }).catch(() => {});
      const jobs = await client.open(Jobs);
      const job = await jobs.add("1");
      await client.streams.produce(Items).send("1");
      await cluster.until(() => started.size === kinds.length);
      if (isCutOff) cluster.network.partition([node.peer]);

      const closeMs = world.elapsedMs;
      expect(await cluster.timeToClose(node, timeoutMs)).toBeLessThanOrEqual(timeoutMs);
      expect(abortedAt.get("hook")).toBeCloseTo(timeoutMs / 2, -1);
      for (const kind of kinds) expect(abortedAt.get(kind), kind).toBeCloseTo(timeoutMs * 0.8, -1);
      expect(cluster.lines.map(({ message }) => message).join()).not.toContain("has not closed");
      if (isCutOff) return;
      // The job was given back, so it runs again at once and has no error.
      const attempt = Promise.withResolvers<number>();
      jobs.work((_, run) => attempt.resolve(run.attempt));
      expect(await world.within(200, attempt.promise)).toBe(1);
      const attempts = await jobs.attempts(job.id);
      expect(attempts).toMatchObject([{ attempt: 1, outcome: "aborted" }, { attempt: 1 }]);
      expect(attempts.map(({ error }) => error)).toEqual([undefined, undefined]);
    };
    await world.settle(story(), { withinMs: 300_000 });
  },
);

test("the node works as usual for the functions of beforeClose, and closes although one fails", async () => {
  const cluster = new Cluster(1);
  const story = async (): Promise<void> => {
    const node = await cluster.start({ data: "memory" });
    const jobs = await node.open(defineQueue("sums", { schema: z.number(), result: z.number() }));
    jobs.work((value) => value + 1);
    const error = new Error("the server was not running");
    const seen: unknown[] = [];
    node.beforeClose(() => Promise.reject(error));
    node.beforeClose(() => seen.push("removed"))[Symbol.dispose]();
    node.beforeClose(async () => {
      await cluster.world.sleep(1_000);
      seen.push(node.closing.aborted, await jobs.waitFor(await jobs.add(1)));
    });
    await expect(node.close({ timeoutMs: -1 })).rejects.toThrow(RangeError);
    await expect(node.close({ timeout: 1 } as never)).rejects.toThrow('did you mean "timeoutMs"');
    await Promise.all([node.close(), node.close()]);
    expect(seen).toEqual([true, 2]);
    expect(cluster.lines).toEqual([
      { message: "a function of beforeClose() failed", facts: { error } },
    ]);
    expect(() => node.beforeClose(() => {})).toThrow("already begun to close");
  };
  await cluster.world.settle(story());
});

test("an endless streaming call delays the shutdown by five seconds, not until the deadline", async () => {
  const cluster = new Cluster(1);
  const Follow = defineFunction("follow", { input: z.null(), output: itemsOf(z.number()) });
  const story = async (): Promise<void> => {
    const node = await cluster.start();
    node.functions.serve(Follow, async function* (_, { signal }) {
      yield 1;
      await aborted(signal);
    });
    const client = await cluster.start();
    await (await client.functions.call(Follow, null))[Symbol.asyncIterator]().next();
    expect(await cluster.timeToClose(node)).toBeCloseTo(5_000, -3);
  };
  await cluster.world.settle(story());
});

test("close() returns at its deadline if a service never closes, and says so", async () => {
  const cluster = new Cluster(1);
  const stuck = { dependencies: [], create: () => ({ close: () => new Promise<void>(() => {}) }) };
  const story = async (): Promise<void> => {
    const node = await cluster.start({ services: { stuck } } as never);
    expect(await cluster.timeToClose(node, 3_000)).toBe(3_000);
    expect(cluster.lines[0]?.message).toContain("has not closed within its deadline");
  };
  await cluster.world.settle(story());
});
