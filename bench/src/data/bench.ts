import { compareSides } from "../compare-sides.ts";
import { hasEtcd } from "../etcd/members.ts";
import type { BenchOptions } from "../options.ts";
import type { Child } from "../processes/child.ts";
import type { BenchCase, Figures, Seats } from "../run-cases.ts";
import { selectSides } from "../select.ts";
import { median, medianRatio } from "../statistics.ts";
import { inTurns } from "../turns.ts";
import { usualWarmUpCount } from "../warm-up.ts";
import {
  type ClientCalls,
  type FollowerCalls,
  type Run,
  type SideName,
  sideNames,
  type Workload,
} from "./calls.ts";
import { Deployment } from "./deployment.ts";

const write: Workload = { kind: "write", collections: 1 };

/** The cases, in the order in which they run. */
export const benchCases: readonly BenchCase[] = [
  besideEtcd("writes-128", write, 128),
  besideEtcd("reads-16", { kind: "read" }, 16),
  besideEtcd("usual-lock", { kind: "lock" }, 1),
  { name: "collections", run: manyCollections },
  { name: "followers", run: followers },
];

/** The cases without another side warm up for a time. */
function planOf({ quick }: BenchOptions): { warmUpMs: number; rounds: number; ms: number } {
  return quick ? { warmUpMs: 6_000, rounds: 3, ms: 500 } : { warmUpMs: 10_000, rounds: 5, ms: 800 };
}

let isEtcdInstalled: boolean | undefined;

function chooseSides({ sides, met }: BenchOptions): SideName[] {
  return selectSides(sideNames, sides).filter((side) => {
    if (side === "ours") return true;
    isEtcdInstalled ??= hasEtcd(met);
    return isEtcdInstalled;
  });
}

/** One run of a client, with the processor time that the three data nodes together used for an operation. */
async function measure(
  deployment: Deployment,
  client: Child<ClientCalls>,
  ask: ClientCalls["run"]["ask"],
): Promise<Run & { readonly dataNodesCpuUs: number }> {
  const beforeUs = await deployment.dataNodesCpuUs();
  const run = await client.call("run", ask);
  const usedUs = (await deployment.dataNodesCpuUs()) - beforeUs;
  return { ...run, dataNodesCpuUs: usedUs / run.operations };
}

function besideEtcd(name: string, workload: Workload, pending: number): BenchCase {
  const run = async (options: BenchOptions, seats: Seats): Promise<Figures> => {
    const { rounds, ms } = planOf(options);
    const sides = chooseSides(options);
    await using deployment = await Deployment.create(seats);
    const clients = await Promise.all(sides.map((side) => deployment.client(side)));
    // Operations in batches reach much of the code only once for each batch.
    const warmUpCount = pending === 1 ? usualWarmUpCount : 100_000;
    for (const client of clients) {
      for (let left = warmUpCount; left > 0; )
        left -= (await client.call("run", { workload, pending, ms: 10_000, countMax: left }))
          .operations;
    }
    const found = await inTurns(clients, rounds, (client) =>
      measure(deployment, client, { workload, pending, ms }),
    );
    const compared = found.map((runs) =>
      runs.map(({ perSecond, p50us, p99us }) => ({ perSecond, p50us, p99us })),
    );
    const ours = found[sides.indexOf("ours")];
    return {
      ...compareSides(sides, compared),
      ...(ours && {
        oursClientCpuUs: medianOf(ours, "clientCpuUs"),
        oursDataNodesCpuUs: medianOf(ours, "dataNodesCpuUs"),
      }),
      warmUpCount,
    };
  };
  return { name, run };
}

/** Writes with 128 pending that go to 1, 100 and 1,000 maps in turn. */
async function manyCollections(options: BenchOptions, seats: Seats): Promise<Figures> {
  const { warmUpMs, rounds, ms } = planOf(options);
  await using deployment = await Deployment.create(seats);
  const client = await deployment.client("ours");
  const rate = async (collections: number, ms: number): Promise<number> => {
    const workload = { kind: "write", collections } as const;
    return (await client.call("run", { workload, pending: 128, ms })).perSecond;
  };
  const counts = [1, 100, 1_000];
  for (const count of counts) await rate(count, warmUpMs / 2);
  const [one = [], hundred = [], thousand = []] = await inTurns(counts, rounds, (count) =>
    rate(count, ms),
  );
  return {
    perSecond1: Math.round(median(one)),
    perSecond100: Math.round(median(hundred)),
    perSecond1000: Math.round(median(thousand)),
    ratio100: hundredths(medianRatio(hundred, one)),
    ratio1000: hundredths(medianRatio(thousand, one)),
  };
}

/** 200 writes a second, alone and with 200 replicas and 200 watchers of the map, which are spread over ten nodes. */
async function followers(options: BenchOptions, seats: Seats): Promise<Figures> {
  const { warmUpMs, rounds, ms } = planOf(options);
  const [nodes, pairsOfNode] = [10, 20];
  await using deployment = await Deployment.create(seats);
  const client = await deployment.client("ours");
  const others = seats.start<FollowerCalls>(
    new URL("./followers.ts", import.meta.url),
    "followers",
  );
  await others.call("open", { ...(await deployment.access()), nodes });
  const run = async (each: number, ms: number) => {
    await others.call("follow", { each });
    const ask = { workload: write, pending: 4, perSecond: 200, ms };
    const found = await measure(deployment, client, ask);
    await others.call("finish", { writes: found.operations });
    return found;
  };
  await run(pairsOfNode, warmUpMs);
  const [alone = [], followed = []] = await inTurns([0, pairsOfNode], rounds, (each) =>
    run(each, ms),
  );
  return {
    followers: 2 * nodes * pairsOfNode,
    aloneP50us: medianOf(alone, "p50us"),
    followedP50us: medianOf(followed, "p50us"),
    aloneDataNodesCpuUs: medianOf(alone, "dataNodesCpuUs"),
    followedDataNodesCpuUs: medianOf(followed, "dataNodesCpuUs"),
  };
}

function medianOf<Name extends string>(
  runs: readonly Readonly<Record<Name, number>>[],
  name: Name,
): number {
  return Math.round(median(runs.map((run) => run[name])));
}

function hundredths(ratio: number): number {
  return Math.round(ratio * 100) / 100;
}
