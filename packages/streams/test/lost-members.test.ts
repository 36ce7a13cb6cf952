import * as v from "valibot";
import { expect, it } from "vitest";
import { fatalItemPauseMs, lostKeysHoldMs } from "../src/config.ts";
import { defineStream, type ItemRun, type ProduceOptions } from "../src/index.ts";
import { type Cluster, inCluster, type Node } from "./cluster.ts";

const Count = defineStream("count", { schema: v.number() });
const ByDigit = defineStream("by digit", { schema: v.number(), partitionBy: (item) => item % 10 });
const group = "workers";
const fatal = 13;

const numbers = (count: number) => Array.from({ length: count }, (_, index) => index);

/** Starts a producer with 40 items, and workers that crash on one of them and are started again. */
async function startCrashing(
  cluster: Cluster,
  stream: typeof Count,
  workers: number,
  options: ProduceOptions = { requiredGroups: [group] },
) {
  const hub = await cluster.node();
  const producer = hub.streams.produce(stream, options);
  const state = { hub, producer, done: [] as number[], crashes: 0, isMended: false };
  const startWorker = async (): Promise<void> => {
    const node = await cluster.node();
    node.streams.workBatches(stream, group, async (items) => {
      await cluster.sleep(10);
      if (state.isMended || !items.includes(fatal)) return void state.done.push(...items);
      state.crashes++;
      cluster.kill(node);
      hub.clock.after(1_000, () => void startWorker());
    });
  };
  for (let count = 0; count < workers; count++) await startWorker();
  if (!options.requiredGroups?.length) await producer.when.subscribed();
  await producer.sendMany(numbers(40), { until: "queued" });
  return state;
}

/** Waits until the fatal item of {@link ByDigit} is set apart, has crashed one more worker, and is paused. */
async function awaitPause(
  cluster: Cluster,
  state: Awaited<ReturnType<typeof startCrashing>>,
  sinceCrashMs = lostKeysHoldMs + 100,
) {
  await cluster.until(() => state.done.length === 37 && failing(state.hub).length > 0, 200_000);
  const { crashes } = state;
  await cluster.until(() => state.crashes > crashes, 2 * fatalItemPauseMs);
  await cluster.sleep(sinceCrashMs);
  expect(state.crashes).toBe(crashes + 1);
}

/** Starts a worker that takes eight items at once, each for ten seconds. */
async function slowWorker(cluster: Cluster) {
  const node = await cluster.node();
  const begun: number[] = [];
  const handle = (item: number) => {
    begun.push(item);
    return new Promise<void>((resolve) => node.clock.after(10_000, resolve));
  };
  const worker = node.streams.work(Count, group, handle, { concurrency: 8 });
  await cluster.until(() => begun.length > 0, 10_000);
  await cluster.sleep(100);
  return { node, worker, begun };
}

/** Starts a producer with eight items, and ends two workers that have them. Returns the third worker. */
async function afterTwoWorkers(
  cluster: Cluster,
  end: (member: Awaited<ReturnType<typeof slowWorker>>) => unknown,
  requiredGroups = [group],
) {
  const hub = await cluster.node();
  const producer = hub.streams.produce(Count, { requiredGroups });
  const first = slowWorker(cluster);
  await cluster.within(5_000, producer.when.subscribed());
  await producer.sendMany(numbers(8), { until: "queued" });
  await end(await first);
  await end(await slowWorker(cluster));
  return { hub, producer, ...(await slowWorker(cluster)) };
}

/** Starts a producer with four items, and crashes workers until all four are paused. Starts a healthy worker. */
async function afterCrashLoop(cluster: Cluster, requiredGroups = [group]) {
  const producer = (await cluster.node()).streams.produce(Count, { requiredGroups });
  for (let crashes = 0; crashes < 12; crashes++) {
    const node = await cluster.node();
    const worker = node.streams.workBatches(Count, group, () => new Promise(() => {}));
    if (crashes === 0) {
      await cluster.within(5_000, producer.when.subscribed());
      await producer.sendMany(numbers(4), { until: "queued" });
    }
    await cluster.until(() => worker.totals.items > 0, 5_000);
    cluster.kill(node);
  }
  await cluster.sleep(lostKeysHoldMs + 100);
  const done: number[] = [];
  const { streams } = await cluster.node();
  const worker = streams.work(Count, group, (item) => done.push(item));
  await cluster.within(5_000, worker.when.subscribed());
  expect(done).toEqual([]);
  return { producer, done };
}

const failing = ({ status }: Node) =>
  status.value.problems.filter(({ name }) => name === "stream.item-failing");

it("after two crashes, a worker takes half of the lost items at once, and other items pass the rest", () =>
  inCluster(async (cluster) => {
    const { producer, begun } = await afterTwoWorkers(cluster, ({ node }) => cluster.kill(node));
    expect(begun).toHaveLength(4);
    await producer.send(8, { until: "queued" });
    await cluster.until(() => begun.includes(8), 100);
    await cluster.within(20_100, producer.flush());
  }));

it.each(["worker", "node"] as const)("a %s that closes under its handlers is no loss", (closed) =>
  inCluster(async (cluster) => {
    const { begun } = await afterTwoWorkers(cluster, (member) =>
      cluster.within(5_000, member[closed].close({ timeoutMs: 100 })),
    );
    expect(begun).toHaveLength(8);
  }),
);

it.each([[[group]], [[]]])(
  "a closing producer lifts the limit, with the required groups %j",
  (required) =>
    inCluster(async (cluster) => {
      const kill = ({ node }: { node: Node }) => cluster.kill(node);
      const { producer, begun } = await afterTwoWorkers(cluster, kill, required);
      expect(begun).toHaveLength(4);
      const closing = producer.close();
      await cluster.until(() => begun.length === 8, 100);
      await cluster.within(10_100, closing);
    }),
);

it("after a crash loop, the first paused item that is finished ends the pauses of all others", () =>
  inCluster(async (cluster) => {
    const { done } = await afterCrashLoop(cluster);
    await cluster.until(() => done.length > 0, fatalItemPauseMs);
    await cluster.until(() => done.length === 4, 100);
  }));

it.each([[[group]], [[]]])(
  "a producer that closes after a crash loop loses no paused item, with the required groups %j",
  (required) =>
    inCluster(async (cluster) => {
      const { producer, done } = await afterCrashLoop(cluster, required);
      await cluster.within(100, producer.close());
      expect(done).toHaveLength(4);
    }),
);

it.each([
  { requiredGroups: [group], sinceCrashMs: lostKeysHoldMs + 100 },
  { requiredGroups: [], sinceCrashMs: lostKeysHoldMs + 100 },
  { requiredGroups: [], sinceCrashMs: 2_000 },
])(
  "a closing producer finishes its backlog before it tries a fatal item again: %j",
  { tags: "slow" },
  ({ requiredGroups, sinceCrashMs }) =>
    inCluster(async (cluster) => {
      const state = await startCrashing(cluster, ByDigit, 2, { requiredGroups });
      await awaitPause(cluster, state, sinceCrashMs);
      const { crashes } = state;
      await state.producer.sendMany(numbers(2_000).fill(fatal + 1), { until: "queued" });
      const closing = Promise.allSettled([state.producer.close()]);
      await cluster.until(() => state.crashes > crashes, 1_000);
      expect(state.done).toHaveLength(2_037);
      await cluster.within(30_000, closing);
    }),
);

it.each([1, 3])(
  "an item that crashes a group of %i lets the others through, and is reported until it is done",
  (workers) =>
    inCluster(async (cluster) => {
      const state = await startCrashing(cluster, Count, workers);
      await cluster.until(() => state.done.length === 39, 60_000);
      await cluster.sleep(6_000);
      expect(failing(state.hub)).toMatchObject([{ facts: { group, sequence: fatal } }]);
      state.isMended = true;
      await cluster.within(fatalItemPauseMs, state.producer.flush());
      await cluster.until(() => failing(state.hub).length === 0, 5_100);
    }),
);

it("an item that crashes its workers holds up only the later items of its key", () =>
  inCluster(async (cluster) => {
    const state = await startCrashing(cluster, ByDigit, 2);
    const ofItsKey = () => state.done.filter((item) => item % 10 === fatal % 10);
    await cluster.until(() => state.done.length === 37, 200_000);
    expect(ofItsKey()).toEqual([3]);
    state.isMended = true;
    await cluster.within(30_000, state.producer.flush());
    expect(ofItsKey()).toEqual([3, 13, 23, 33]);
  }));

it("a closing producer still sets an item apart that crashes the workers of a required group", () =>
  inCluster(async (cluster) => {
    const state = await startCrashing(cluster, Count, 1);
    await cluster.within(120_000, Promise.allSettled([state.producer.close()]));
    expect(state.done).toHaveLength(39);
  }));

it("a closing producer ends the pause of an item that has crashed the workers of a group that is not required", () =>
  inCluster(async (cluster) => {
    const state = await startCrashing(cluster, ByDigit, 2, {});
    await awaitPause(cluster, state);
    state.isMended = true;
    await cluster.within(1_000, state.producer.close());
    expect(state.done.slice(37)).toEqual([13, 23, 33]);
  }));

it(
  "an item that is still fatal costs one more worker when its producer closes, and not all of them",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const state = await startCrashing(cluster, ByDigit, 6, {});
      await awaitPause(cluster, state);
      const { crashes } = state;
      await cluster.within(5_000, state.producer.close());
      expect(state.crashes).toBe(crashes + 1);
    }),
);

it(
  "the key of a fatal item goes on at once when the item is dropped during its pause",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const state = await startCrashing(cluster, ByDigit, 2, {
        lag: { policy: "drop-oldest", maxItems: 40 },
      });
      await awaitPause(cluster, state);
      const later = numbers(38).map((index) => 103 + 10 * index);
      await state.producer.sendMany(later);
      await cluster.until(() => state.done.length === 77, 1_000);
      expect(state.done.slice(37)).toEqual([23, 33, ...later]);
    }),
);

it("a batch that blocks its worker until it is given up is repeated in smaller batches", () =>
  inCluster(async (cluster) => {
    const [hub, node] = [await cluster.node(), await cluster.node()];
    const producer = hub.streams.produce(Count, { requiredGroups: [group] });
    const sizes: number[] = [];
    node.streams.workBatches(Count, group, async (items) => {
      sizes.push(items.length);
      await cluster.block(node, 1_000 * items.length);
    });
    await producer.sendMany(numbers(40), { until: "queued" });
    await cluster.within(300_000, producer.flush());
    expect(sizes.slice(0, 3)).toEqual([40, 40, 20]);
  }));

it("an item that keeps crashing the workers leaves them time for the items of other producers", () =>
  inCluster(async (cluster) => {
    const state = await startCrashing(cluster, Count, 1);
    await cluster.until(() => state.done.length === 39, 60_000);
    const other = (await cluster.node()).streams.produce(Count, { requiredGroups: [group] });
    await other.sendMany(numbers(2_000).fill(fatal + 1), { until: "queued" });
    await cluster.within(10_000, other.flush());
  }));

it(
  "the items of other producers get away from an item that keeps crashing the workers",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const hub = await cluster.node();
      const done = new Set<number>();
      for (const item of [fatal, 1, 2, 3]) {
        const { streams } = await cluster.node();
        await streams.produce(Count, { requiredGroups: [group] }).send(item, { until: "queued" });
      }
      const startWorker = async (): Promise<void> => {
        const node = await cluster.node();
        const handle = async (item: number) => {
          await new Promise<void>((resolve) =>
            node.clock.after(item === fatal ? 300 : 500, resolve),
          );
          if (item !== fatal) return done.add(item);
          cluster.kill(node);
          return hub.clock.after(1_000, () => void startWorker());
        };
        node.streams.work(Count, group, handle, { concurrency: 8 });
      };
      await startWorker();
      await cluster.until(() => done.size === 3, 20_000 + fatalItemPauseMs);
    }),
);

it("after three crashes, an item shares no batch with the items of other producers", () =>
  inCluster(async (cluster) => {
    for (const item of [1, 2]) {
      const { streams } = await cluster.node();
      await streams.produce(Count, { requiredGroups: [group] }).send(item, { until: "queued" });
    }
    for (let crashes = 0; crashes < 3; crashes++) {
      const { node, worker } = await slowWorker(cluster);
      await cluster.until(() => worker.totals.items === 2);
      cluster.kill(node);
    }
    // Both items arrive while the handler is busy with an item of the worker's own node.
    const { streams } = await cluster.node();
    await streams.produce(Count, { requiredGroups: [group] }).send(0, { until: "queued" });
    const batches: number[][] = [];
    streams.workBatches(Count, group, (items) => cluster.sleep(500 + batches.push(items)));
    await cluster.until(() => batches.flat().length === 3);
    expect(batches.toSorted()).toEqual([[0], [1], [2]]);
  }));

it("after three crashes, an item that has failed alone still shares no batch with fresh items", () =>
  inCluster(async (cluster) => {
    const producer = (await cluster.node()).streams.produce(Count, { requiredGroups: [group] });
    await producer.sendMany(numbers(16), { until: "queued" });
    for (let crashes = 0; crashes < 3; crashes++) {
      const node = await cluster.node();
      const handle = (item: number, { attempt }: ItemRun) =>
        item === 0 && attempt === 1 ? Promise.reject(new Error("no")) : new Promise(() => {});
      node.streams.work(Count, group, handle, { concurrency: 16 });
      await cluster.sleep(3_000);
      cluster.kill(node);
    }
    const batches: { items: number[]; attempt: number }[] = [];
    const { streams } = await cluster.node();
    streams.workBatches(Count, group, (items, { attempt }) => batches.push({ items, attempt }));
    await cluster.within(10_000, producer.flush());
    expect(batches.filter(({ attempt }) => attempt > 1)).toEqual([{ items: [0], attempt: 2 }]);
  }));

it("after three crashes, the items that a batch has left of a key share no batch with other producers", () =>
  inCluster(async (cluster) => {
    const suspects = (await cluster.node()).streams.produce(ByDigit, { requiredGroups: [group] });
    const items = numbers(20).map((index) => 10 * index);
    await suspects.sendMany(items, { until: "queued" });
    let lostThrice: readonly number[] = [];
    for (let crashes = 0; crashes < 3; crashes++) {
      const node = await cluster.node();
      const worker = node.streams.workBatches(ByDigit, group, (batch) => {
        lostThrice = batch;
        return new Promise(() => {});
      });
      await cluster.until(() => worker.totals.items > 0, 20_000);
      cluster.kill(node);
    }
    // The worker's own node always has items waiting, each of which ends in 5.
    const { streams } = await cluster.node();
    const own = streams.produce(ByDigit, { requiredGroups: [group] });
    await own.sendMany(
      numbers(900).map((index) => 10 * index + 5),
      { until: "queued" },
    );
    const batches: (readonly number[])[] = [];
    // The handler is so quick that a parcel holds more than one batch.
    const handle = (batch: number[]) => cluster.sleep(1).then(() => batches.push(batch));
    await cluster.sleep(lostKeysHoldMs + 1_000);
    streams.workBatches(ByDigit, group, handle, { size: 3 });
    await cluster.within(10_000, suspects.flush());
    const neighbours = batches.filter((batch) => batch.some((item) => lostThrice.includes(item)));
    expect(neighbours.flat().filter((item) => item % 10 === 5)).toEqual([]);
  }));
