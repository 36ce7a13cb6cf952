import { randomBytes } from "node:crypto";
import { mkdtemp, rm } from "node:fs/promises";
import { join } from "node:path";
import { root } from "../build.ts";
import type { BenchOptions } from "../options.ts";
import type { BenchCase, Figures, Seats } from "../run-cases.ts";
import { median, quantile } from "../statistics.ts";
import type { Calls } from "./calls.ts";
import { type FloodName, floods } from "./floods.ts";

/** One case for each kind of greedy client. */
export const benchCases: readonly BenchCase[] = Object.keys(floods).map((name) => ({
  name,
  run: (options, seats) => measure(name as FloodName, options, seats), // `Object.keys` forgets the type
}));

const program = new URL("./worker.ts", import.meta.url);
const warmUpMs = 1_500;

/** Measures a polite client alone and beside a greedy client, and the data node that serves both. */
async function measure(name: FloodName, { quick }: BenchOptions, seats: Seats): Promise<Figures> {
  const dir = await mkdtemp(join(root, "node_modules", ".greedy-")); // on the repository's disk
  try {
    const dataNode = seats.start<Calls>(program, "data-node", ["--max-old-space-size=128"]);
    const polite = seats.start<Calls>(program, "polite");
    const greedy = seats.start<Calls>(program, "greedy");
    const secret = randomBytes(32).toString("hex");
    const seeds = [await dataNode.call("open", { secret, seeds: [], dir })];
    for (const client of [polite, greedy]) {
      await client.call("open", { secret, seeds });
      await client.call("lock", { name: `lock-${client.pid}` });
    }
    const ms = quick ? 2_000 : 5_000;
    await polite.call("probe", { ms: warmUpMs });
    const alone = await polite.call("probe", { ms });

    await greedy.call("flood", { name });
    const observing = dataNode.call("observe", { ms: warmUpMs + ms });
    observing.catch(() => {}); // It is awaited below, unless another call fails first.
    await polite.call("probe", { ms: warmUpMs });
    const callsBefore = await greedy.call("check", null);
    const beside = await polite.call("probe", { ms });
    const calls = (await greedy.call("check", null)) - callsBefore;
    if (calls === 0) throw new Error("the greedy client was not served at all");
    await polite.call("check", null);
    return {
      ...compare("write", alone.writesUs, beside.writesUs),
      ...compare("read", alone.readsUs, beside.readsUs),
      greedyPerSecond: calls / (ms / 1_000),
      ...(await observing),
    };
  } finally {
    await seats.stop();
    await rm(dir, { recursive: true, force: true });
  }
}

function compare(what: string, alone: readonly number[], beside: readonly number[]): Figures {
  return {
    [`${what}AloneP50us`]: median(alone),
    [`${what}BesideP50us`]: median(beside),
    [`${what}Slowdown`]: median(beside) / median(alone),
    [`${what}AloneP99us`]: quantile(alone, 0.99),
    [`${what}BesideP99us`]: quantile(beside, 0.99),
  };
}
