import type { BenchOptions } from "../options.ts";
import type { BenchCase, Figures, Seats } from "../run-cases.ts";
import { median, quantile } from "../statistics.ts";
import { inTurns } from "../turns.ts";
import type { Calls, Flow } from "./calls.ts";
import { measureFanout } from "./fanout.ts";

/** The cases, in the order in which they run. */
export const benchCases: readonly BenchCase[] = [
  { name: "filter", run: filter },
  { name: "priority", run: priority },
  { name: "paused", run: paused },
  { name: "streams", run: manyStreams },
  ...[20, 200].map((count) => ({
    name: `tree-${count}`,
    run: (options: BenchOptions, seats: Seats) => measureFanout(count, options, seats),
  })),
];

const program = new URL("./worker.ts", import.meta.url);
const pausedConsumers = 1_000;
const streamsWithTraffic = 1_000;

type Seat = ReturnType<typeof Seats.prototype.start<Calls>>;

async function open(seats: Seats): Promise<{ producer: Seat; consumer: Seat; address: string }> {
  const [producer, consumer] = ["producer", "consumer"].map((role) =>
    seats.start<Calls>(program, role),
  ) as [Seat, Seat]; // as many as roles
  const address = await producer.call("open", { seeds: [] });
  await consumer.call("open", { seeds: [address] });
  return { producer, consumer, address };
}

/** A producer without consumers, and with one whose filter lets one item in a hundred pass. */
async function filter({ quick }: BenchOptions, seats: Seats): Promise<Figures> {
  const { producer, consumer } = await open(seats);
  const flow = (ms: number) => producer.call("flow", { stream: "quotes", ms });
  const filtered = async (): Promise<Flow> => {
    const options = { filter: { symbol: "SYMBOL-7" } };
    await consumer.call("consume", { stream: "quotes", count: 1, isReading: true, options });
    const flown = await flow(500);
    await consumer.call("leave", "quotes");
    return flown;
  };
  await flow(2_000); // a warm-up
  await filtered();
  const sides = ["alone", "filtered"] as const;
  const [alone = [], chosen = []] = await inTurns(sides, quick ? 6 : 20, (side) =>
    side === "alone" ? flow(500) : filtered(),
  );
  const ratios = chosen.map(({ cpuUs }, round) => cpuUs / (alone[round]?.cpuUs ?? Number.NaN));
  // Sent bytes are counted from time to time: also while the producer is alone, when it sends none.
  const sentBytes = [...alone, ...chosen].reduce((all, flown) => all + flown.sentBytes, 0);
  const itemBytes = chosen.reduce((all, flown) => all + flown.itemBytes, 0);
  return {
    aloneCpuNsPerItem: Math.round(median(alone.map(({ cpuUs }) => cpuUs * 1_000))),
    filteredCpuNsPerItem: Math.round(median(chosen.map(({ cpuUs }) => cpuUs * 1_000))),
    cpuRatio: hundredth(median(ratios)),
    sentPercent: hundredth((sentBytes / itemBytes) * 100),
  };
}

/**
 * Latencies of a small stream alone, and beside a bulk stream: of the same connection, and between two other processes,
 * which shows what a busy machine costs by itself.
 */
async function priority({ quick }: BenchOptions, seats: Seats): Promise<Figures> {
  const [{ producer, consumer }, others] = [await open(seats), await open(seats)];
  const read = { count: 1, isReading: true, options: {} } as const;
  await consumer.call("consume", { stream: "timed", ...read });
  await consumer.call("consume", { stream: "bulk", ...read });
  await others.consumer.call("consume", { stream: "bulk", ...read });
  let bulkBytes = 0;
  const ms = quick ? 1_000 : 3_000;
  const sides = ["alone", "beside", "elsewhere"] as const;
  const run = async (side: (typeof sides)[number]): Promise<readonly number[]> => {
    await consumer.call("latencies", null);
    const source = { alone: undefined, beside: producer, elsewhere: others.producer }[side];
    const [flown] = await Promise.all([
      source?.call("flow", { stream: "bulk", ms }),
      producer.call("pace", { ms, everyMs: 2 }),
    ]);
    if (side === "beside") bulkBytes += flown?.itemBytes ?? 0;
    return consumer.call("latencies", null);
  };
  for (const side of sides) await run(side); // a warm-up
  bulkBytes = 0;
  const rounds = quick ? 4 : 10;
  const [alone = [], beside = [], elsewhere = []] = await inTurns(sides, rounds, run);
  return {
    ...compare(alone, beside),
    p99RatioElsewhere: compare(alone, elsewhere)["p99Ratio"] ?? Number.NaN,
    bulkMegabytesPerSecond: Math.round(bulkBytes / rounds / ms / 1_000),
  };
}

/** Latencies of a reader alone, and beside a thousand consumers of the same stream that do not read. */
async function paused({ quick }: BenchOptions, seats: Seats): Promise<Figures> {
  const { producer, consumer, address } = await open(seats);
  const stream = "timed";
  await consumer.call("consume", { stream, count: 1, isReading: true, options: {} });
  const run = async (): Promise<readonly number[]> => {
    await consumer.call("latencies", null);
    await producer.call("pace", { ms: quick ? 2_000 : 5_000, everyMs: 2 });
    return consumer.call("latencies", null);
  };
  await run(); // a warm-up
  const alone = [await run(), await run(), await run()];
  const others = seats.start<Calls>(program, "others");
  await others.call("open", { seeds: [address] });
  const options = { tuning: { windowBytes: 16 * 1024 } };
  const first = await producer.call("position", stream);
  const before = await producer.call("memory", null);
  await others.call("consume", { stream, count: pausedConsumers, isReading: false, options });
  await producer.call("flow", { stream, ms: 1_000 }); // until all queues are full
  const beside = [await run(), await run(), await run()];
  const memory = (await producer.call("memory", null)) - before;
  const next = await producer.call("position", stream);
  const counts = await others.call("account", { stream, last: next - 1 });
  return {
    ...compare(alone, beside),
    megabytesFor1000: Math.round(memory / 1024 / 1024),
    itemsSent: next - first,
    wrongCounts: counts.filter((count) => count !== next - first).length,
  };
}

/** Processor time of both ends for an item, with the same traffic in one stream and in many. */
async function manyStreams({ quick }: BenchOptions, seats: Seats): Promise<Figures> {
  const { producer, consumer } = await open(seats);
  const before = await producer.call("memory", null);
  await producer.call("openMany", { role: "produce", count: streamsWithTraffic });
  const memory = (await producer.call("memory", null)) - before;
  await consumer.call("openMany", { role: "consume", count: streamsWithTraffic });
  const run = async (count: number): Promise<number> => {
    const used = await consumer.call("cpu", null);
    const { items, cpuUs } = await producer.call("flowMany", { count, ms: quick ? 500 : 1_000 });
    return cpuUs + ((await consumer.call("cpu", null)) - used) / items;
  };
  await run(1); // a warm-up
  await run(streamsWithTraffic);
  const counts = [1, streamsWithTraffic];
  const [one = [], all = []] = await inTurns(counts, quick ? 4 : 10, run);
  return {
    oneCpuNsPerItem: Math.round(median(one) * 1_000),
    allCpuNsPerItem: Math.round(median(all) * 1_000),
    cpuRatio: hundredth(median(all.map((cpu, round) => cpu / (one[round] ?? Number.NaN)))),
    megabytesForAll: Math.round(memory / 1024 / 1024),
    megabytesWithTraffic: Math.round(
      ((await producer.call("memory", null)) - before) / 1024 / 1024,
    ),
  };
}

function compare(
  alone: readonly (readonly number[])[],
  beside: readonly (readonly number[])[],
): Figures {
  const p99 = (runs: readonly (readonly number[])[]) =>
    median(runs.map((run) => quantile(run, 0.99)));
  return {
    aloneP50Us: Math.round(quantile(alone.flat(), 0.5)),
    aloneP99Us: Math.round(p99(alone)),
    besideP50Us: Math.round(quantile(beside.flat(), 0.5)),
    besideP99Us: Math.round(p99(beside)),
    p99Ratio: hundredth(p99(beside) / p99(alone)),
  };
}

function hundredth(value: number): number {
  return Math.round(value * 100) / 100;
}
