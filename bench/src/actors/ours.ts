import { createInterface } from "node:readline";
import { setTimeout } from "node:timers/promises";
import { createNode, defineFunction, lanTimings } from "mosaik";
import { keepPending } from "../keep-pending.ts";
import { quantile } from "../statistics.ts";

// Our programs. Each prints "ready" when it is part of the network, and "running" when the singleton runs in it.
// The caller then reads lines with the number of pending calls and the duration in milliseconds, and prints the
// calls per second and the median time of a call in microseconds.

const Echo = defineFunction<string, string>("echo");
const [role, port, first, setting = ""] = process.argv.slice(2);
const isLan = process.argv[6] === "lan";
const node = await createNode({
  network: `bench-${first}`,
  listen: [`127.0.0.1:${port}`],
  seeds: port === first ? [] : [`127.0.0.1:${first}`],
  ...(role === "singleton" && { dir: setting, founders: 3 }),
  ...(isLan && { tuning: { data: { timings: lanTimings } } }),
});

if (role === "singleton") {
  const run = async ({ signal }: { signal: AbortSignal }): Promise<void> => {
    console.log("running");
    while (!signal.aborted) await setTimeout(1_000);
  };
  void node.elect("importer", run, isLan ? { leaseMs: 1_000 } : {});
  console.log("ready");
} else if (role === "serve") {
  node.functions.serve(Echo, (request) => request);
  console.log("ready");
} else {
  await node.functions.when.available(Echo);
  console.log("ready");
  const request = "x".repeat(64);
  for await (const line of createInterface({ input: process.stdin })) {
    const [pending = 1, ms = 0] = line.split(" ").map(Number);
    const { seconds, timesUs } = await keepPending(pending, ms, async () => {
      const answer = await node.functions.call(Echo, request);
      if (answer !== request) throw new Error(`another answer: ${answer}`);
    });
    console.log(`${Math.round(timesUs.length / seconds)} ${Math.round(quantile(timesUs, 0.5))}`);
  }
}
