import { join } from "node:path";
import { freePort, type LineConditions, startSlowProxy } from "@mosaik/testing/internal/processes";
import { buildPackages, commitOf, root } from "../build.ts";
import { compareSamples } from "../compare-sides.ts";
import type { BenchOptions } from "../options.ts";
import type { BenchCase, Figures, Seats } from "../run-cases.ts";
import { turnFlags } from "../speed/measure.ts";
import { Site } from "../speed/systems.ts";
import { inTurns } from "../turns.ts";
import type { Calls } from "./calls.ts";

const worker = join(import.meta.dirname, "worker.ts");

interface Line {
  readonly name: string;
  /** Without conditions, there is no proxy between the nodes. */
  readonly conditions?: LineConditions;
  /** The items of one round, which takes a few seconds. */
  readonly items: number;
  readonly rounds: number;
}

const lines: readonly Line[] = [
  { name: "loopback", items: 10_000, rounds: 7 },
  { name: "80-ms", conditions: { latencyMs: 40 }, items: 10_000, rounds: 3 },
  { name: "1-mbit", conditions: { bytesPerSecond: 125_000, latencyMs: 10 }, items: 55, rounds: 3 },
];

/** The cases, in the order in which they run. */
export const benchCases: readonly BenchCase[] = lines.flatMap((line): BenchCase[] => [
  { name: `tcp-${line.name}`, run: (options, seats) => measure(line, "", options, seats) },
  {
    name: `websocket-${line.name}`,
    run: (options, seats) => measure(line, "ws://", options, seats),
  },
]);

async function measure(
  { conditions, items, rounds }: Line,
  scheme: string,
  { baseline, met, quick }: BenchOptions,
  seats: Seats,
): Promise<Figures> {
  buildPackages();
  if (baseline !== undefined) met(`mosaik at commit ${commitOf(baseline)} as the baseline`);
  const checkouts = { ours: root, ...(baseline !== undefined && { baseline }) };
  await using stack = new AsyncDisposableStack();
  const readers = [];
  for (const [name, checkout] of Object.entries(checkouts)) {
    const port = await freePort();
    const proxy = conditions && stack.use(await startSlowProxy(port, conditions));
    const seed = `${scheme}127.0.0.1:${proxy?.port ?? port}`;
    const site = stack.use(await Site.create<Calls>(name, checkout, seats, worker));
    site.flags = turnFlags;
    const [server, reader] = [site.start("member"), site.start("client")];
    await server.call("serve", { listen: `${scheme}127.0.0.1:${port}`, announce: seed });
    await reader.call("join", { seed });
    await reader.call("read", { items: Math.ceil(items / 3) }); // to warm up
    readers.push(reader);
  }
  const found = await inTurns(readers, quick ? 1 : rounds, (reader) =>
    reader.call("read", { items }),
  );
  return compareSamples(
    Object.keys(checkouts),
    found.map((samples) => ({
      perSecond: samples.map(({ perSecond }) => perSecond),
      slowestMs: samples.map(({ slowestMs }) => slowestMs),
    })),
  );
}
