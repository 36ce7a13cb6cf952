import { buildPackages, commitOf, root } from "../build.ts";
import { compareSamples } from "../compare-sides.ts";
import { hasEtcd } from "../etcd/members.ts";
import type { BenchOptions } from "../options.ts";
import { hasPostgres } from "../postgres.ts";
import { hasRedis, hasRedisWithTls } from "../redis/server.ts";
import type { BenchCase, Figures, Seats } from "../run-cases.ts";
import { selectSides } from "../select.ts";
import { usualWarmUpCount } from "../warm-up.ts";
import { hasNats, jetStream } from "./jetstream-servers.ts";
import { idle, inRounds, largeLog, type Measure, type Side } from "./measure.ts";
import { etcd, floor, mosaik, postgres, redis, Site, type StartSystem } from "./systems.ts";
import { besideReader, calls, counter, drain, jobs, type Workload } from "./workloads.ts";

/** The column headings of the sides other than ours. */
export const sideTitles = {
  redis: "Redis",
  bullmq: "BullMQ",
  redisReplicated: "Redis, three servers",
  bullmqReplicated: "BullMQ, three servers",
  bullmqEverysec: "BullMQ, three servers, fsync every second",
  redisTls: "Redis with TLS",
  bullmqTls: "BullMQ with TLS",
  redisReplicatedTls: "Redis with TLS, three servers",
  bullmqReplicatedTls: "BullMQ with TLS, three servers",
  floor: "The floor",
  etcd: "etcd",
  postgres: "PostgreSQL with a synchronous standby",
  jetstream: "JetStream, sync always",
  jetstreamDefault: "JetStream, no sync",
  littleData: "mosaik with little data",
  twoWorkers: "mosaik with two workers",
  alone: "mosaik without the reader",
  baseline: "mosaik, baseline",
} as const;

interface NamedSide extends Omit<Side, "createSite"> {
  readonly name: "ours" | keyof typeof sideTitles;
  readonly isInstalled?: (met: BenchOptions["met"]) => boolean;
}

const single = mosaik(1);
const replicated = mosaik(3);
const embedded = mosaik(1, { isEmbedded: true });
const withRedis: NamedSide = { name: "redis", start: redis(1), isInstalled: hasRedis };
const withBullmq: NamedSide = { ...withRedis, name: "bullmq" };
const withThreeRedis: NamedSide = { ...withRedis, name: "redisReplicated", start: redis(3) };
const withThreeBullmq: NamedSide = { ...withThreeRedis, name: "bullmqReplicated" };
const withEverysec: NamedSide = {
  ...withRedis,
  name: "bullmqEverysec",
  start: redis(3, { sync: "everysec" }),
};
const withTlsRedis: NamedSide = {
  name: "redisTls",
  start: redis(1, { hasTls: true }),
  isInstalled: hasRedisWithTls,
};
const withTlsBullmq: NamedSide = { ...withTlsRedis, name: "bullmqTls" };
const withThreeTlsRedis: NamedSide = {
  ...withTlsRedis,
  name: "redisReplicatedTls",
  start: redis(3, { hasTls: true }),
};
const withThreeTlsBullmq: NamedSide = { ...withThreeTlsRedis, name: "bullmqReplicatedTls" };
const withFloor: NamedSide = { name: "floor", start: floor(1) };
const withReplicatedFloor: NamedSide = { name: "floor", start: floor(3) };
const withEtcd: NamedSide = { name: "etcd", start: etcd, isInstalled: hasEtcd };
const withPostgres: NamedSide = { name: "postgres", start: postgres, isInstalled: hasPostgres };
const log = mosaik(3, { isLog: true });
const withSyncedJetStream: NamedSide = {
  name: "jetstream",
  start: jetStream("always"),
  isInstalled: hasNats,
};
const withJetStream: NamedSide[] = [
  withSyncedJetStream,
  { name: "jetstreamDefault", start: jetStream("default"), isInstalled: hasNats },
];
const large = { bytes: 200_000 };
/** The time of a large value goes into its bytes, and the usual warm-up would write 4 GB on each side. */
const largeWarmUpCount = 1_000;
const moderateLoad = jobs(2, { perSecond: 200 });

/** The cases, in the order in which they run. The number after a workload is the size of its warm-up. */
export const benchCases: readonly BenchCase[] = [
  compare("set-1", oneAtATime(calls("set", 1)), single, withRedis, withTlsRedis, withFloor),
  compare("set-128", inRounds(calls("set", 128), 100_000), single, withRedis),
  compare(
    "set-1-replicated",
    oneAtATime(calls("set", 1, 1_000)),
    replicated,
    withEtcd,
    withThreeRedis,
    withThreeTlsRedis,
    withReplicatedFloor,
  ),
  compare("set-1-embedded", inRounds(calls("set", 1)), embedded, withRedis),
  compare("set-large", inRounds(calls("set", 4, 100, large), largeWarmUpCount), single, withRedis),
  compare("set-beside-reader", inRounds(besideReader(calls("set", 128)), 100_000), single, {
    name: "alone",
    start: single,
    workload: calls("set", 128),
  }),
  compare("get-1", oneAtATime(calls("get", 1)), single, withRedis, withTlsRedis, withFloor),
  compare("get-16", inRounds(calls("get", 16), 100_000), single, withRedis),
  compare(
    "get-1-replicated",
    oneAtATime(calls("get", 1, 1_000)),
    replicated,
    withEtcd,
    withThreeRedis,
    withThreeTlsRedis,
    withReplicatedFloor,
  ),
  compare("get-1-embedded", inRounds(calls("get", 1), 50_000), embedded, withRedis),
  compare(
    "counter",
    inRounds(counter("increment", 16, 1), 30_000),
    single,
    withRedis,
    withTlsRedis,
  ),
  compare(
    "update-burst",
    inRounds(counter("update", 1, 2_000, { countMax: 2_000 }), 50_000),
    single,
  ),
  compare(
    "job-add-1",
    oneAtATime(calls("add", 1, 0)),
    single,
    withBullmq,
    withTlsBullmq,
    withFloor,
  ),
  compare("jobs-64", inRounds(jobs(64)), single, withBullmq),
  compare("jobs-64-ids", inRounds(jobs(64, { feature: "ids" })), single, withBullmq),
  compare("jobs-64-replicated", inRounds(jobs(64)), replicated, withThreeBullmq, withEverysec),
  compare(
    "jobs-1-replicated",
    oneAtATime(jobs(1)),
    replicated,
    withThreeBullmq,
    withThreeTlsBullmq,
  ),
  compare("jobs-large", inRounds(jobs(4, large), largeWarmUpCount), single, withBullmq),
  compare("job-drain", inRounds(drain(100_000), 30_000), single, withBullmq),
  compare("job-latency", inRounds(moderateLoad), single, withBullmq),
  compare("job-latency-replicated", inRounds(moderateLoad), replicated, withThreeBullmq),
  compare("equal-load", inRounds(jobs(64, { perSecond: 2_000, isAlwaysPaced: true })), single),
  compare("with-keys", inRounds(jobs(64, { feature: "keys" })), single),
  compare("with-priorities", inRounds(jobs(64, { feature: "priorities" })), single),
  compare("with-delays", inRounds(jobs(64, { feature: "delays" })), single),
  compare("with-steps", inRounds(jobs(64, { feature: "steps" })), single),
  compare("with-tickets", inRounds(calls("set", 128), 100_000), mosaik(1, { hasTickets: true })),
  compare("transactions", inRounds(calls("swap", 16)), single),
  compare("busy-transactions", inRounds(counter("invoice", 1, 32)), replicated, withPostgres),
  // Fifty processes would take 5 GB for each side, and measure mostly how they share the processors.
  compare("counted-orders", inRounds(counter("order", 5, 10)), single),
  compare("idle", idle, replicated, withEtcd),
  // Each of twenty workers sees a twentieth of the jobs, so V8 needs far longer to optimise them all.
  compare("workers-20", inRounds(jobs(64, { workers: 20 }), 200_000), single, {
    name: "twoWorkers",
    start: single,
    workload: jobs(64, { workers: 2 }),
  }),
  compare("growth-keys", inRounds(calls("set", 128, 1_000_000), 50_000), single, {
    name: "littleData",
    start: single,
    workload: calls("set", 128, 1_000),
  }),
  compare("growth-jobs", inRounds(drain(1_000_000), 30_000), single, {
    name: "littleData",
    start: single,
    workload: drain(30_000),
  }),
];

/** The cases of event logs, which have a report of their own. */
export const logCases: readonly BenchCase[] = [
  compare("append-1", oneAtATime(calls("add", 1, 0)), log, ...withJetStream, {
    name: "floor",
    start: floor(3, { isLog: true }),
  }),
  compare("append-256", inRounds(calls("add", 256, 0), 100_000), log, ...withJetStream),
  compare("events-256", inRounds(jobs(256), 30_000), log, ...withJetStream),
  compare(
    "events-with-keys",
    inRounds(jobs(256, { feature: "keys" }), 30_000),
    log,
    ...withJetStream,
  ),
  // A round has a fixed size, because appending can be many times as fast as handling.
  compare(
    "events-one-key",
    inRounds(jobs(64, { feature: "oneKey", countMax: 1_000 })),
    log,
    withSyncedJetStream,
  ),
  compare("growth-log", largeLog, mosaik(1, { isLog: true })),
];

/** Measures single operations, which V8 takes longest to optimise, both cold and warm. */
function oneAtATime(workload: Workload): Measure {
  return inRounds(workload, usualWarmUpCount, { hasColdRate: true });
}

/** A case in which our build runs beside other sides, and beside the baseline if there is one. */
function compare(
  name: string,
  measure: Measure,
  start: StartSystem,
  ...others: NamedSide[]
): BenchCase {
  const run = async (options: BenchOptions, seats: Seats): Promise<Figures> => {
    const { baseline, met, quick, rounds } = options;
    buildPackages();
    const wanted = selectSides(["ours", ...Object.keys(sideTitles)], options.sides);
    const sides: (NamedSide & Side)[] = [];
    const add = (side: NamedSide, checkout: string): void => {
      if (!wanted.includes(side.name)) return;
      if (side.isInstalled?.(met) === false)
        console.error(
          `${name}: ${side.name} is left out, because no fitting server is on the PATH`,
        );
      else sides.push({ ...side, createSite: () => Site.create(side.name, checkout, seats) });
    };
    add({ name: "ours", start }, root);
    for (const side of others) add(side, root);
    if (baseline !== undefined) {
      met(`mosaik at commit ${commitOf(baseline)} as the baseline`);
      add({ name: "baseline", start }, baseline);
    }
    const names = sides.map((side) => side.name);
    return compareSamples(names, await measure(sides, quick, rounds));
  };
  return { name, run };
}
