import { expect, it } from "vitest";
import { defineStream } from "../src/index.ts";
import { inCluster } from "./cluster.ts";

const Rows = defineStream<number>("rows");

it("producers take turns at a quick handler that keeps stalling", { tags: "slow" }, () =>
  inCluster(
    async (cluster) => {
      const numbers = [0, 1, 2, 3, 4, 5, 6, 7];
      const served: number[] = [];
      // During each stall, the items that wait go back to their producers.
      const worker = (await cluster.node()).streams.work(Rows, "sink", (producer) =>
        cluster.sleep(served.push(producer) % 5 === 0 ? 1_500 : 1),
      );
      const nodes = await Promise.all(numbers.map(() => cluster.node()));
      const producers = nodes.map(({ streams }) => streams.produce(Rows));
      await worker.when.subscribed({ atLeast: numbers.length });
      for (const [number, producer] of producers.entries())
        for (let count = 0; count < 100; count++) producer.trySend(number);

      await cluster.until(() => served.length >= 80, 60_000);
      expect(new Set(served.slice(30))).toEqual(new Set(numbers));
    },
    { latencyMs: [1, 1] },
  ),
);

it("a hot key does not keep a handler that has become slow from other producers", () =>
  inCluster(async (cluster) => {
    const Keyed = defineStream<string>("keyed", { partitionBy: (name) => name });
    const served: string[] = [];
    const worker = (await cluster.node()).streams.work(Keyed, "sink", (name) =>
      cluster.sleep(served.push(name) <= 10 ? 1 : 2_000),
    );
    const hot = (await cluster.node()).streams.produce(Keyed);
    const light = (await cluster.node()).streams.produce(Keyed);
    await worker.when.subscribed({ atLeast: 2 });
    for (let count = 0; count < 100; count++) hot.trySend("hot");
    await cluster.until(() => served.length > 10);

    light.trySend("light");
    await cluster.until(() => served.length >= 14, 10_000);
    expect(served).toContain("light");
  }));
