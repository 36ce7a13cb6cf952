import { mkdtemp, rm } from "node:fs/promises";
import { join } from "node:path";
import { compareSides } from "../compare-sides.ts";
import type { BenchOptions } from "../options.ts";
import type { BenchCase, Figures, Seats } from "../run-cases.ts";
import { selectSides } from "../select.ts";
import { startBroker } from "../streams/broker.ts";
import { inTurns } from "../turns.ts";
import type { Calls, Run, SideName } from "./calls.ts";

/** The cases: how many sends are pending. */
export const benchCases: readonly BenchCase[] = [256, 1].map((pending) => ({
  name: `pending-${pending}`,
  run: (options, seats) => measure(pending, options, seats),
}));

const program = new URL("./worker.ts", import.meta.url);
const root = join(import.meta.dirname, "..", "..", "..");

/** Confirmed items a second from a producer to a process that stores them; the sides take turns. */
async function measure(pending: number, options: BenchOptions, seats: Seats): Promise<Figures> {
  const wanted = selectSides<SideName>(["ours", "nats"], options.sides);
  const folder = await mkdtemp(join(root, "node_modules", ".confirmed-")); // on the repository's disk
  const broker = wanted.includes("nats") ? await startBroker(join(folder, "nats")) : undefined;
  try {
    if (broker !== undefined) options.met(broker.version);
    else if (wanted.includes("nats")) console.error("NATS left out: no nats-server on the PATH");
    const sides = wanted.filter((side) => side === "ours" || broker !== undefined);
    const loads: ((ms: number) => Promise<Run>)[] = [];
    for (const side of sides) {
      const producer = seats.start<Calls>(program, `${side}-producer`);
      const keeper = side === "ours" ? seats.start<Calls>(program, "ours-keeper") : undefined;
      const address = await keeper?.call("keep", { directory: join(folder, "ours") });
      await producer.call("open", { side, address: address ?? broker?.address ?? "" });
      let confirmed = 0;
      loads.push(async (ms) => {
        const { items, ...run } = await producer.call("load", { pending, ms });
        confirmed += items;
        const stored = await (keeper ?? producer).call("stored", null);
        if (stored === confirmed) return run;
        throw new Error(`${side}: ${confirmed} items were confirmed, and ${stored} stored`);
      });
    }
    const [rounds, ms] = options.quick ? [3, 1_000] : [7, 2_000];
    await inTurns(loads, 1, (load) => load(3_000)); // a warm-up
    return compareSides(sides, await inTurns(loads, rounds, (load) => load(ms)));
  } finally {
    await seats.stop(); // before the server
    await broker?.close();
    await rm(folder, { recursive: true, force: true });
  }
}
