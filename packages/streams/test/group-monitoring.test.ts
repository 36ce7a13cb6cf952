import { discovery } from "@mosaik/discovery";
import { PermanentError } from "@mosaik/primitives";
import { diagnostics } from "@mosaik/transport";
import { MetricsSection } from "@mosaik/transport/internal";
import { expect, it } from "vitest";
import { StreamsSection } from "../src/diagnostics.ts";
import { defineStream, type ProduceOptions, streams } from "../src/index.ts";
import { Cluster, inCluster } from "./cluster.ts";

const Orders = defineStream<number>("orders");

/** A producer with room for ten items, and a worker of the group `ledger` that takes a second for each. */
async function startStage(cluster: Cluster, options: ProduceOptions<number> = {}) {
  const services = { discovery: discovery(), streams: streams(), diagnostics: diagnostics() };
  const [source, stage] = [await cluster.start(services, {}), await cluster.node()];
  const producer = source.streams.produce(Orders, {
    lag: { maxItems: 10 },
    onlineWhen: { atLeast: 0 },
    ...options,
  });
  const work = () => stage.streams.work(Orders, "ledger", () => cluster.sleep(1_000));
  const worker = work();
  await producer.when.subscribed();
  const inspection = await source.diagnostics.inspect(source.peer);
  return {
    stage,
    producer,
    work,
    async stopWorker() {
      await worker.close();
      await producer.when.unsubscribed();
    },
    async send(count: number) {
      for (let item = 0; item < count; item++) await producer.send(item, { until: "queued" });
    },
    problems: () => source.status.value.problems.map(({ name }) => name),
    report: async () => (await inspection.read(StreamsSection)).produced[Orders.id],
    metric: async (name: string) =>
      (await inspection.read(MetricsSection))[`mosaik_stream_${name}`]?.numbers,
  };
}

it("a group is reported once its items have had no worker for 30 seconds, until a worker comes", () =>
  inCluster(async (cluster) => {
    const { stopWorker, send, problems, work } = await startStage(cluster);
    await stopWorker();
    await cluster.sleep(60_000); // time without items does not count
    await send(10);
    await cluster.sleep(29_000);
    expect(problems()).toEqual([]);
    await cluster.sleep(2_000);
    expect(problems()).toEqual(["stream.no-worker"]);
    const worker = work();
    await cluster.until(() => problems().length === 0, 6_000);
    await worker.close();
    await cluster.sleep(29_000);
    expect(problems()).toEqual([]);
    await cluster.until(() => problems().includes("stream.no-worker"), 7_000);
  }));

it("a required group without workers is reported for as long as a sender keeps timing out", () =>
  inCluster(async (cluster) => {
    const { producer, problems } = await startStage(cluster, { requiredGroups: ["misspelt"] });
    for (let attempt = 0; attempt < 12; attempt++) {
      const timeout = new AbortController();
      cluster.world.clock().after(1_500, () => timeout.abort());
      await producer.send(1, { until: "handled", signal: timeout.signal }).catch(() => {});
      await cluster.sleep(1_500);
    }
    expect(problems()).toEqual(["stream.no-worker"]);
    await cluster.until(() => problems().length === 0, 10_000);
  }));

it(
  "the backlog and the losses of a group are counted, and a loss is reported for five minutes",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const { stopWorker, send, problems, work, report, metric } = await startStage(cluster);
      await stopWorker();
      await send(30);
      await cluster.sleep(6_000);
      expect((await report())?.groups).toMatchObject([
        { required: false, waitingItems: 10, lost: 20 },
      ]);
      expect(await metric("group_items_waiting")).toEqual({ "orders#ledger": 10 });
      work();
      await cluster.sleep(290_000);
      expect(await metric("group_items_waiting")).toEqual({ "orders#ledger": 0 });
      expect(await metric("group_items_lost_total")).toEqual({ "orders#ledger": 20 });
      expect(problems()).toEqual(["stream.group-losing"]);
      await cluster.until(() => problems().length === 0, 5_000);
    }),
);

it("the items that go back unbegun are counted", () =>
  inCluster(async (cluster) => {
    const { stage, producer, stopWorker, send, metric } = await startStage(cluster);
    await stopWorker();
    const worker = stage.streams.work(Orders, "ledger", (order) =>
      order === 1 ? cluster.sleep(5_000) : undefined,
    );
    await send(1);
    await producer.flush();
    expect(await metric("group_items_not_begun_total")).toEqual({ "orders#ledger": 0 });

    // The two items behind the slow item go back once.
    for (const order of [1, 2, 3]) producer.trySend(order);
    await producer.flush();
    expect(worker.totals).toMatchObject({ items: 6, completed: 4 });
    expect(await metric("group_items_not_begun_total")).toEqual({ "orders#ledger": 2 });
  }));

it("the dead letters of a group are counted apart from its losses", () =>
  inCluster(async (cluster) => {
    const { stage, producer, stopWorker, send, report, metric } = await startStage(cluster);
    await stopWorker();
    await send(3);
    const handler = (order: number) => {
      if (order > 0) throw new PermanentError("an unknown account");
    };
    stage.streams.work(Orders, "ledger", handler, { onDeadLetter: () => {} });
    await producer.flush();
    expect((await report())?.groups).toMatchObject([{ lost: 0, deadLetters: 2 }]);
    expect(await metric("group_dead_letters_total")).toEqual({ "orders#ledger": 2 });
  }));

it("a dead letter is counted once, however many reports follow it", () =>
  inCluster(async (cluster) => {
    const { stage, producer, stopWorker, report } = await startStage(cluster);
    await stopWorker();
    const handler = (order: number) => {
      if (order === 0) throw new PermanentError("an unknown account");
    };
    stage.streams.work(Orders, "ledger", handler, { onDeadLetter: () => {} });
    for (const order of [0, 1, 2]) {
      await producer.send(order);
      await producer.flush();
    }
    expect((await report())?.groups).toMatchObject([{ deadLetters: 1 }]);
  }));

it.each(["disconnect", "drop-oldest"] as const)(
  "slow workers that lose items under the policy %s are reported until the producer closes",
  (policy) =>
    inCluster(async (cluster) => {
      const { stage, producer, send, problems } = await startStage(cluster, {
        lag: { policy, maxItems: 10 },
      });
      await stage.streams.consume(Orders).when.subscribed();
      await send(200);
      await cluster.until(() => problems().includes("stream.group-losing"), 1_000);
      await producer.close();
      expect(problems()).toEqual([]);
    }),
);

it("a full backlog that moves is no problem", () =>
  inCluster(async (cluster) => {
    const { send, problems, report } = await startStage(cluster, {
      lag: { policy: "wait", maxItems: 100 },
      onlineWhen: { atLeast: 1 },
    });
    await send(200);
    expect((await report())?.groups?.[0]?.waitingItems).toBeGreaterThan(90);
    expect(problems()).toEqual([]);
  }));

it("the loss of a group that is given up outlasts the group", { tags: "slow" }, async () => {
  const cluster = new Cluster();
  const { stopWorker, send, problems, metric } = await cluster.world.settle(startStage(cluster), {
    withinMs: 10_000,
  });
  const abandon = async (): Promise<void> => {
    await stopWorker();
    await send(3);
    await cluster.sleep(601_000); // longer than `run()` allows
  };
  await cluster.world.settle(abandon(), { withinMs: 700_000 });
  await cluster.run(async () => {
    expect(problems()).toEqual(["stream.group-losing"]);
    expect(await metric("group_items_lost_total")).toEqual({ "orders#ledger": 3 });
    expect(await metric("group_items_waiting")).toEqual({});
  });
});

it("calls of trySend() are counted if the producer is full or offline", () =>
  inCluster(async (cluster) => {
    const { producer, stopWorker, report, metric } = await startStage(cluster, {
      onlineWhen: { atLeast: 1 },
    });
    while (producer.trySend(1) === "sent");
    await stopWorker();
    expect(producer.trySend(1)).toBe("offline");
    expect(await report()).toMatchObject({ refusedSends: 2 });
    expect(await metric("sends_refused_total")).toEqual({ orders: 2 });
  }));
