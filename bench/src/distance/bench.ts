import { freePort, startSlowProxy } from "@mosaik/testing/internal/processes";
import type { BenchCase, Seats } from "../run-cases.ts";
import type { Backlog, Calls } from "./calls.ts";

const worker = new URL("./worker.ts", import.meta.url);
const roundTripsMs = [2, 20, 150];

/** The cases, in the order in which they run. */
export const benchCases: readonly BenchCase[] = [
  workerCase("stream-worker", { source: "stream", items: 10_000, keys: 1_000 }),
  workerCase("log-worker", { source: "log", items: 4_000, keys: 1_000 }),
  workerCase("log-worker-one-key", { source: "log", items: 1_000, keys: 1 }),
  {
    name: "replay-of-1-kb",
    run: (_, seats) => atEachDistance((roundTripMs) => replay(roundTripMs, seats)),
  },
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

/** Uses real sockets, because a simulated channel keeps fewer bytes in flight. */
async function replay(roundTripMs: number, seats: Seats): Promise<number> {
  const items = 20_000;
  const port = await freePort();
  using proxy = await startSlowProxy(port, { latencyMs: roundTripMs / 2 });
  const seed = `127.0.0.1:${proxy.port}`;
  const dataNode = seats.start<Calls>(worker, "data-node");
  const reader = seats.start<Calls>(worker, "reader");
  await dataNode.call("serve", { listen: `127.0.0.1:${port}`, announce: seed, items });
  const perSecond = await reader.call("replay", { seed, items });
  await seats.stop();
  return perSecond;
}
