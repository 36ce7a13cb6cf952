import type { BenchCase } from "../run-cases.ts";
import type { Backlog, Calls } from "./calls.ts";

const worker = new URL("./worker.ts", import.meta.url);
const roundTripsMs = [2, 20, 150];

/** The cases, in the order in which they run. */
export const benchCases: readonly BenchCase[] = [
  workerCase("stream-worker", { source: "stream", items: 10_000, keys: 1_000 }),
  workerCase("log-worker", { source: "log", items: 4_000, keys: 1_000 }),
  workerCase("log-worker-one-key", { source: "log", items: 1_000, keys: 1 }),
];

function workerCase(name: string, backlog: Backlog): BenchCase {
  return {
    name,
    run(_, seats) {
      const cluster = seats.start<Calls>(worker, "cluster");
      return atEachDistance((roundTripMs) => cluster.call("work", { ...backlog, roundTripMs }));
    },
  };
}

async function atEachDistance(measure: (roundTripMs: number) => Promise<number>) {
  const figures: Record<string, number> = {};
  for (const roundTripMs of roundTripsMs)
    figures[`perSecondAt${roundTripMs}Ms`] = Math.round(await measure(roundTripMs));
  return figures;
}
