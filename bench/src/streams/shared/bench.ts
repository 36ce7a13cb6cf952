import { seededRandom } from "@mosaik/primitives";
import { compareSamples } from "../../compare-sides.ts";
import type { BenchCase, Seats } from "../../run-cases.ts";
import { selectSides } from "../../select.ts";
import { processCpuMs } from "../../size/measure.ts";
import { quantile, sum } from "../../statistics.ts";
import { inTurns } from "../../turns.ts";
import { type Broker, findBroker } from "../broker.ts";
import { sideNames } from "../side.ts";
import type { Crowd, PlannedItem, SharedCalls, SharedSide } from "./calls.ts";

const program = new URL("./worker.ts", import.meta.url);

/** Items that arrive at random times, from random producers. */
interface Load {
  readonly perSecond: number;
  readonly seconds: number;
  readonly handlerMs: number;
  /** True if the handler's time is exponentially distributed around `handlerMs`. */
  readonly varies: boolean;
}

/** Warms up the code, which the few items of a round would not do. */
const warmUp: Load = { perSecond: 2_000, seconds: 1, handlerMs: 0, varies: false };

/** Many producers share the workers of a group, on mosaik, in a NATS queue group and on a JetStream pull consumer. */
export const sharedCases: readonly BenchCase[] = [
  // The sink has 30 % of the items that it could store.
  caseOf(
    "shared-sink",
    { producers: 20, workers: 1, size: 100 },
    { perSecond: 300, seconds: 4, handlerMs: 100, varies: false },
  ),
  // The workers are busy for 70 % of the time. Their queues take seconds to build up, so a round is longer.
  caseOf(
    "shared-pool",
    { producers: 12, workers: 12, size: 1 },
    { perSecond: 84, seconds: 10, handlerMs: 100, varies: true },
  ),
];

function caseOf(name: string, crowd: Crowd, load: Load): BenchCase {
  return {
    name,
    async run({ quick, sides, met }, seats) {
      const chosen = selectSides(sideNames, sides);
      const broker = chosen.includes("nats")
        ? await findBroker(met, { hasJetStream: true })
        : undefined;
      try {
        const starts = [];
        if (chosen.includes("ours")) starts.push(start(seats, "ours", crowd));
        if (broker !== undefined) {
          starts.push(
            start(seats, "nats", crowd, broker),
            start(seats, "jetstream", crowd, broker),
          );
        }
        const systems = await Promise.all(starts);
        for (const { measure } of systems) await measure(warmUp);
        // A worker that adapts to its handler's time must not begin with the time of the warm-up.
        await Promise.all(systems.map(({ measure }) => measure({ ...load, seconds: 1 })));
        const found = await inTurns(systems, quick ? 1 : 5, ({ measure }) => measure(load));
        return compareSamples(
          systems.map(({ side }) => side),
          found.map((rounds) => ({
            meanWaitMs: rounds.map((round) => round.meanWaitMs),
            p99WaitMs: rounds.map((round) => round.p99WaitMs),
            meanDoneMs: rounds.map((round) => round.meanDoneMs),
            pipelineCpuUs: rounds.map((round) => round.pipelineCpuUs),
          })),
        );
      } finally {
        await seats.stop();
        await broker?.close();
      }
    },
  };
}

/** Starts a process for the workers and a process for the producers. `measure` runs a round. */
async function start(seats: Seats, side: SharedSide, crowd: Crowd, broker?: Broker) {
  const workers = seats.start<SharedCalls>(program, `${side}-workers`);
  const producers = seats.start<SharedCalls>(program, `${side}-producers`);
  const address = await workers.call("workers", { ...crowd, side, address: broker?.address ?? "" });
  await producers.call("producers", { ...crowd, side, address });

  async function totalCpuUs(): Promise<number> {
    const times = await Promise.all([workers, producers].map((one) => one.call("cpu", null)));
    if (broker !== undefined) {
      times.push(
        process.platform === "linux" ? 1_000 * (await processCpuMs(broker.pid)) : Number.NaN,
      );
    }
    return sum(times);
  }

  let rounds = 0;
  async function measure(load: Load) {
    const plan = planRound(crowd, load, ++rounds);
    const beforeUs = await totalCpuUs();
    const [timings] = await Promise.all([
      workers.call("receive", plan.length),
      producers.call("send", plan),
    ]);
    const usedUs = (await totalCpuUs()) - beforeUs;
    const waits = timings.map(({ waitMs }) => waitMs);
    return {
      meanWaitMs: sum(waits) / plan.length,
      p99WaitMs: quantile(waits, 0.99),
      meanDoneMs: sum(timings.map(({ doneMs }) => doneMs)) / plan.length,
      pipelineCpuUs: usedUs / plan.length,
    };
  }
  return { side, measure };
}

/** The number of the round is the seed, so all sides get the same arrivals and the same handler times. */
function planRound({ producers }: Crowd, load: Load, round: number): PlannedItem[] {
  const random = seededRandom(round);
  const exponential = (mean: number): number => -mean * Math.log(1 - random.next());
  let atMs = 0;
  return Array.from({ length: load.perSecond * load.seconds }, () => {
    atMs += exponential(1_000 / load.perSecond);
    return {
      atMs,
      producer: Math.floor(random.next() * producers),
      handlerMs: load.varies ? Math.ceil(exponential(load.handlerMs)) : load.handlerMs,
    };
  });
}
