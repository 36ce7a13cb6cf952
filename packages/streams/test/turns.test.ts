import { expect, it } from "vitest";
import { defineStream } from "../src/index.ts";
import { type Cluster, inCluster } from "./cluster.ts";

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

const Pictures = defineStream<Uint8Array>("pictures");
const [icon, photo] = [new Uint8Array(2_048), new Uint8Array(2 ** 20)];
/** A photo needs 0.4 seconds, so an icon that is sent later still arrives first. */
const slowLinks = { latencyMs: [1, 1], bytesPerSecond: 2_500_000 } as const;

/** Starts producers, and a worker whose calls take as many milliseconds as `callMs` says for their number. */
async function startScaler(cluster: Cluster, count: number, callMs: (call: number) => number) {
  const begun: ("icon" | "photo")[] = [];
  const worker = (await cluster.node()).streams.work(Pictures, "scalers", ({ length }) =>
    cluster.sleep(callMs(begun.push(length === icon.length ? "icon" : "photo") - 1)),
  );
  const nodes = await Promise.all(Array.from({ length: count }, () => cluster.node()));
  const producers = nodes.map(({ streams }) => streams.produce(Pictures));
  await worker.when.subscribed({ atLeast: count });
  return {
    worker,
    begun,
    problems: () => nodes.flatMap(({ status }) => status.value.problems.map(({ name }) => name)),
    /** The first producer sends icons, and each of the others sends photos. */
    send({ icons, photos }: { icons: number; photos: number }) {
      for (const [number, producer] of producers.entries())
        for (let left = number === 0 ? icons : photos; left > 0; left--)
          producer.trySend(number === 0 ? icon : photo);
    },
  };
}

it("large items get turns beside small items at a steady, slow handler", { tags: "slow" }, () =>
  inCluster(async (cluster) => {
    const { begun, send } = await startScaler(cluster, 2, () => 2_000);
    send({ icons: 20, photos: 6 });
    await cluster.until(() => begun.length >= 20, 60_000);
    expect(begun.filter((kind) => kind === "photo").length).toBeGreaterThanOrEqual(4);
  }, slowLinks),
);

// The photo may wait for a second, and then for as long as the last call took and 4 or 16 seconds.
it.each([
  { seconds: [3, 7], arrivals: 2 },
  { seconds: [3, 9, 24], arrivals: 3 },
  { seconds: [3, 9, 28, 1], arrivals: 4 },
])(
  "an item that has gone back waits four times as long: behind calls of $seconds seconds, it arrives $arrivals times",
  { tags: "slow" },
  ({ seconds, arrivals }) =>
    inCluster(async (cluster) => {
      const callMs = (call: number) => 1_000 * (seconds[call] ?? 0);
      const { worker, begun, send } = await startScaler(cluster, 2, callMs);
      send({ icons: 10, photos: 1 });
      await cluster.until(() => begun.includes("photo"), 60_000);
      expect(begun.indexOf("photo")).toBe(seconds.length);
      expect(Math.floor(worker.totals.bytes / photo.length)).toBe(arrivals);
    }, slowLinks),
);

it("items that wait long for their turn do not make a member seem stuck", { tags: "slow" }, () =>
  inCluster(async (cluster) => {
    const { begun, problems, send } = await startScaler(cluster, 4, () => 25_000);
    send({ icons: 3, photos: 1 });
    await cluster.until(() => begun.length === 6 || problems().length > 0, 200_000);
    expect(problems()).toEqual([]);
  }, slowLinks),
);

it("an item that has stayed is reported if its own handler hangs", { tags: "slow" }, () =>
  inCluster(async (cluster) => {
    const callMs = (call: number) => (call === 2 ? 45_000 : 3_000);
    const { begun, problems, send } = await startScaler(cluster, 2, callMs);
    send({ icons: 2, photos: 1 });
    await cluster.until(() => problems().length > 0, 50_000);
    expect(begun).toEqual(["icon", "icon", "photo"]);
    expect(problems()).toEqual(["stream.member-stuck"]);
  }, slowLinks),
);

it("items go back as early as before once a handler has been idle", { tags: "slow" }, () =>
  inCluster(async (cluster) => {
    const { worker, begun, send } = await startScaler(cluster, 2, () => 3_000);
    const arrivals = () => Math.floor(worker.totals.bytes / photo.length);
    send({ icons: 1, photos: 1 });
    await cluster.until(() => arrivals() === 1);
    // The photo goes back, and another worker handles it.
    const other = (await cluster.node()).streams.work(Pictures, "scalers", () => {});
    await cluster.until(() => other.totals.completed === 1);
    await other.close();
    await cluster.until(() => worker.totals.completed === 1);
    await cluster.sleep(1_000);

    send({ icons: 1, photos: 1 });
    await cluster.until(() => begun.includes("photo"), 10_000);
    expect(arrivals()).toBe(3);
  }, slowLinks),
);
