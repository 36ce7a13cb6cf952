import { compareSides } from "../../compare-sides.ts";
import type { BenchCase, Seats } from "../../run-cases.ts";
import { selectSides } from "../../select.ts";
import { processCpuMs } from "../../size/measure.ts";
import { inTurns } from "../../turns.ts";
import { type Broker, findBroker } from "../broker.ts";
import { sideNames } from "../side.ts";
import type { OrderedCalls, OrderedSide } from "./calls.ts";

const program = new URL("./worker.ts", import.meta.url);

/** Passes the items of one key through three stages, on mosaik and on NATS JetStream. 100 is our default size. */
export const orderedCases: readonly BenchCase[] = [100, 1_000].map((size) => ({
  name: `ordered-${size}`,
  async run({ quick, sides, met }, seats) {
    const { rounds, items } = quick ? { rounds: 3, items: 50_000 } : { rounds: 5, items: 100_000 };
    const chosen = selectSides(sideNames, sides);
    const broker = chosen.includes("nats")
      ? await findBroker(met, { hasJetStream: true })
      : undefined;
    try {
      const pipelines = [];
      if (chosen.includes("ours")) pipelines.push(await start(seats, "ours", size));
      if (broker !== undefined) pipelines.push(await start(seats, "nats", size, broker));
      for (const { pass } of pipelines) await pass(items); // connects the stages, and warms up their code
      const found = await inTurns(pipelines, rounds, ({ pass }) => pass(items));
      return compareSides(
        pipelines.map(({ side }) => side),
        found,
      );
    } finally {
      await seats.stop();
      await broker?.close();
    }
  },
}));

/** Starts a process for each stage. `pass` sends items through them, and measures that. */
async function start(seats: Seats, side: OrderedSide, size: number, broker?: Broker) {
  const startStage = (role: string) => seats.start<OrderedCalls>(program, `${side}-${role}`);
  const [source, middle, sink] = [startStage("source"), startStage("middle"), startStage("sink")];
  const address = await source.call("source", { side, size, address: broker?.address ?? "" });
  await middle.call("middle", { side, size, address });
  await sink.call("sink", { side, size, address });

  async function totalCpuUs(): Promise<number> {
    const times = await Promise.all([source, middle, sink].map((stage) => stage.call("cpu", null)));
    if (broker !== undefined) {
      times.push(
        process.platform === "linux" ? 1_000 * (await processCpuMs(broker.pid)) : Number.NaN,
      );
    }
    return times.reduce((sum, time) => sum + time);
  }

  let total = 0;
  async function pass(items: number) {
    total += items;
    const beforeUs = await totalCpuUs();
    const startMs = performance.now();
    await Promise.all([
      source.call("send", { batches: items / size, size }),
      sink.call("receive", total),
    ]);
    const seconds = (performance.now() - startMs) / 1_000;
    const usedUs = (await totalCpuUs()) - beforeUs;
    await source.call("settle", null);
    return { itemsPerSecond: items / seconds, pipelineCpuUs: usedUs / items };
  }
  return { side, pass };
}
