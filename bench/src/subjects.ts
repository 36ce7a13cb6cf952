import { benchCases as cliffCases } from "./cliffs/bench.ts";
import { benchCases as dataCases } from "./data/bench.ts";
import { benchCases as discoveryCases } from "./discovery/bench.ts";
import { benchCases as distanceCases } from "./distance/bench.ts";
import { benchCases as failoverCases } from "./failover/bench.ts";
import { benchCases as functionCases } from "./functions/bench.ts";
import { benchCases as linkCases } from "./links/bench.ts";
import { benchCases as machineCases } from "./machines/bench.ts";
import type { BenchOptions } from "./options.ts";
import { benchCases as outboxCases } from "./outbox/bench.ts";
import { benchOverload, benchCases as overloadCases } from "./overload/bench.ts";
import { benchCases as recordingCases } from "./recording/bench.ts";
import { type BenchCase, type OnOutcome, runCases } from "./run-cases.ts";
import { benchCases as sizeCases } from "./size/bench.ts";
import { benchCases as spaceCases } from "./spaces/bench.ts";
import { logCases, benchCases as speedCases, sideTitles as speedSides } from "./speed/bench.ts";
import { benchStreams, streamCases } from "./streams/bench.ts";
import { benchCases as topicCases } from "./topics/bench.ts";
import { benchCases as weightCases } from "./weight/bench.ts";
import { benchCases as workflowCases } from "./workflows/bench.ts";

/** One benchmark. Its page in docs/benchmarks, or else bench/README.md, says what it measures. */
export interface Subject {
  /** One line for the help text. */
  readonly summary: string;
  readonly cases: readonly { readonly name: string }[];
  /** Measures the chosen cases, and returns `false` if one of them failed. */
  readonly run: (options: BenchOptions, onOutcome: OnOutcome) => Promise<boolean>;
  /** The cases that `--quick` runs unless `--case` is given. */
  readonly quick: readonly string[];
  /** The cases of its report, each of which has a peer or a physical limit. Without any, it has no report. */
  readonly published: readonly string[];
  /** The headings of the cases. In a name, `N` stands for a number, which replaces the `N` in the heading. */
  readonly titles: Readonly<Record<string, string>>;
  /** The column headings of the sides other than ours. */
  readonly sides: Readonly<Record<string, string>>;
  /** What some of those sides are. A report explains a side only if its stored results have it. */
  readonly sideNotes?: Readonly<Record<string, string>>;
  /** The npm packages of the other sides, whose versions the report states. */
  readonly packages: readonly string[];
  /** True if it accepts `--rounds`. */
  readonly hasRoundsOption?: boolean;
}

function eachOf(cases: readonly BenchCase[]): Pick<Subject, "cases" | "run"> {
  return { cases, run: (options, onOutcome) => runCases(cases, options, onOutcome) };
}

function namesOf(cases: Subject["cases"]): string[] {
  return cases.map(({ name }) => name);
}

const nats = "@nats-io/transport-node";

const floorNote =
  "**The floor** is Node.js without any library: a server that sends each message back over TLS, after one synced write unless it is a read. " +
  "Beside three data nodes, a second server syncs each write too, and a read asks both at once. " +
  "It blocks while it syncs, and cannot look anything up or recover, so it is a limit and no alternative.";

const mainStreamCases = [
  "typed-text-64-1to1",
  "typed-text-1024-1to1",
  "typed-rows-1024-1to1",
  "typed-rows-1024-1to4",
  "dated-rows-20-1to1",
  "blocks-default-150-1to1",
  "blocks-msgpackr-150-1to1",
  "raw-1024-1to1",
  "ordered-100",
  "ordered-1000",
  "shared-sink",
  "shared-pool",
];

/** All benchmarks by name. */
export const subjects: Readonly<Record<string, Subject>> = {
  speed: {
    summary:
      "Writes, reads and jobs, compared with Redis, BullMQ, etcd and PostgreSQL (Linux only)",
    ...eachOf(speedCases),
    quick: namesOf(speedCases).filter((name) =>
      /^(set-(\d|large)|get|counter|job|busy)/.test(name),
    ),
    published: [
      "set-1",
      "set-128",
      "set-1-replicated",
      "set-1-embedded",
      "set-large",
      "get-1",
      "get-16",
      "get-1-replicated",
      "get-1-embedded",
      "counter",
      "job-add-1",
      "jobs-64",
      "jobs-64-ids",
      "jobs-large",
      "jobs-1-replicated",
      "jobs-64-replicated",
      "job-drain",
      "job-latency",
      "job-latency-replicated",
      "busy-transactions",
      "idle",
    ],
    titles: {
      "set-N": "Writes, N at a time",
      "set-N-replicated": "Writes to three data nodes, N at a time",
      "set-N-embedded": "Writes inside the data node, N at a time",
      "set-large": "Writes of 200 kB, 4 at a time",
      "set-beside-reader": "Writes, 128 at a time, beside a client that reads once a second",
      "get-N": "Reads, N at a time",
      "get-N-replicated": "Reads from three data nodes, N at a time",
      "get-N-embedded": "Reads inside the data node, N at a time",
      counter: "Sixteen processes increment one counter",
      "update-burst": "A burst of 2,000 updates of one key",
      "job-add-N": "Adding jobs, N at a time",
      "jobs-N": "Adding and running jobs, N added at a time",
      "jobs-N-ids": "Jobs with ids, N added at a time",
      "jobs-large": "Jobs of 200 kB, 4 added at a time",
      "jobs-N-replicated": "Jobs on three data nodes, N added at a time",
      "job-drain": "Running jobs from a backlog",
      "job-latency": "From adding a job to its start, at 200 jobs a second",
      "job-latency-replicated":
        "From adding a job to its start on three data nodes, at 200 jobs a second",
      "equal-load": "Memory and CPU time at 2,000 jobs a second",
      "with-keys": "Jobs with keys",
      "with-priorities": "Jobs with priorities",
      "with-delays": "Jobs with delays",
      "with-steps": "Jobs with three steps",
      "with-tickets": "Writes in a network with tickets",
      transactions: "Transactions on two keys",
      "busy-transactions": "Transactions on one key of three data nodes, 32 at a time",
      "counted-orders":
        "Fifty callers in five processes each add an order and count it in a transaction",
      idle: "Three idle servers and ten idle clients",
      "workers-N": "Jobs with N worker processes",
      "growth-keys": "Writes to a large map",
      "growth-jobs": "Running jobs from a large backlog",
    },
    sides: speedSides,
    sideNotes: {
      redisTls:
        "**Redis and BullMQ with TLS** encrypt the connections of their clients and replicas, and are otherwise the same.",
      floor: floorNote,
    },
    packages: ["ioredis", "bullmq", "etcd3", "pg"],
    hasRoundsOption: true,
  },
  cliffs: {
    summary: "Backups, restores, large machines and failing keys, compared with an earlier commit",
    ...eachOf(cliffCases),
    quick: namesOf(cliffCases),
    published: [],
    titles: {
      backup: "A backup of a data node",
      restore: "A restore over the same data",
      "machine-backup": "A backup of a state machine",
      "commands-large-state": "Commands on a large state",
      "guard-writes-beside-backup": "Writes during a backup",
      "failing-keys-N": "A healthy key of a consumer group beside N failing keys",
    },
    sides: { baseline: speedSides.baseline },
    packages: [],
    hasRoundsOption: true,
  },
  "event-logs": {
    summary: "Appends and consumer groups, compared with NATS JetStream (Linux only)",
    ...eachOf(logCases),
    quick: ["append-1", "append-256", "events-256", "events-one-key"],
    published: ["append-1", "append-256", "events-256", "events-with-keys", "events-one-key"],
    titles: {
      "append-N": "Appending events of 1 kB to three data nodes, N at a time",
      "events-N": "Appending N events at a time while a consumer group handles them",
      "events-with-keys": "The same with 10,000 keys, whose order JetStream does not keep",
      "events-one-key": "Appending and handling the events of one key",
      "growth-log": "A log grows from 5 MB to 5 GB, and is replayed beside single appends",
    },
    sides: speedSides,
    sideNotes: { floor: floorNote },
    packages: ["@nats-io/jetstream"],
    hasRoundsOption: true,
  },
  recording: {
    summary: "Recording a stream and replaying it, compared with NATS JetStream (Linux only)",
    ...eachOf(recordingCases),
    quick: namesOf(recordingCases),
    published: namesOf(recordingCases),
    titles: {
      "record-small": "Recording small items",
      "record-large": "Recording items of 1 KiB",
      "record-small-distant": "Recording small items at a round trip of 20 ms",
      "record-large-distant": "Recording items of 1 KiB at a round trip of 20 ms",
      "record-small-replicated": "Recording small items on three data nodes",
      "replay-small": "Replaying small items",
      "replay-large": "Replaying items of 1 KiB",
      "replay-small-distant": "Replaying small items at a round trip of 20 ms",
      "replay-large-distant": "Replaying items of 1 KiB at a round trip of 20 ms",
      "disk-small": "The disk space of small items",
      "disk-large": "The disk space of items of 1 KiB",
    },
    sides: speedSides,
    packages: [nats, "@nats-io/jetstream"],
    hasRoundsOption: true,
  },
  data: {
    summary: "Maps and locks, compared with etcd",
    ...eachOf(dataCases),
    quick: ["writes-128", "reads-16", "usual-lock"],
    published: ["writes-128", "reads-16", "usual-lock"],
    titles: {
      "writes-N": "Writes, N at a time",
      "reads-N": "Linearizable reads, N at a time",
      "usual-lock": "Taking and releasing a lock",
      collections: "Writes to many maps",
      followers: "Writes with 200 replicas and 200 watchers",
    },
    sides: { etcd: "etcd", bareEtcd: "etcd, minimal client" },
    packages: ["etcd3"],
  },
  links: {
    summary: "A stream with small calls beside it, on fast, long and slow links",
    ...eachOf(linkCases),
    quick: ["tcp-1-mbit"],
    published: ["tcp-80-ms", "websocket-80-ms", "tcp-1-mbit", "websocket-1-mbit"],
    titles: {
      "tcp-loopback": "TCP on loopback",
      "websocket-loopback": "WebSocket on loopback",
      "tcp-N-ms": "TCP with a round trip of N ms",
      "websocket-N-ms": "WebSocket with a round trip of N ms",
      "tcp-N-mbit": "TCP at N Mbit/s",
      "websocket-N-mbit": "WebSocket at N Mbit/s",
    },
    sides: { baseline: "Baseline" },
    packages: [],
  },
  distance: {
    summary: "Workers at round trips of 2, 20 and 150 ms",
    ...eachOf(distanceCases),
    quick: namesOf(distanceCases),
    published: ["stream-worker", "log-worker", "log-worker-one-key"],
    titles: {
      "stream-worker": "A worker of a stream",
      "log-worker": "A worker of an event log",
      "log-worker-one-key": "A worker of an event log with one busy key",
    },
    sides: {},
    packages: [],
  },
  machines: {
    summary: "State machines, compared with hand-written snapshots and hashicorp/raft",
    ...eachOf(machineCases),
    quick: ["commands", "large-state"],
    published: ["commands"],
    titles: {
      commands: "Small commands, 128 at a time",
      "large-state": "Commands during the snapshots and checks of a large state",
      "commands-cpu": "The CPU time of small commands",
      "query-page": "A query for 100 accounts",
      "watch-own": "Commands while 1,000 watches follow one account each",
      "watch-page": "Commands while 200 watches follow the same page",
      pause: "Commands during a snapshot of 12 MB",
      restart: "A restart after a crash",
      "catch-up": "A follower returns to a busy group",
    },
    sides: {
      handWritten: "Hand-written",
      hashicorp: "hashicorp/raft",
      baseline: "Baseline",
    },
    packages: [],
    hasRoundsOption: true,
  },
  failover: {
    summary: "The gap between writes when the leader fails, compared with etcd (Linux only)",
    ...eachOf(failoverCases),
    quick: namesOf(failoverCases),
    published: namesOf(failoverCases),
    titles: {
      killed: "The leader is killed",
      starved: "The leader is starved",
      "cut-off": "The leader is cut off",
      "hanging-disk": "The leader's disk hangs",
    },
    sides: { etcd: "etcd" },
    packages: [],
  },
  size: {
    summary: "One data node with a lot of data, compared with Redis (Linux only)",
    ...eachOf(sizeCases),
    quick: ["overwrite", "entries", "expiry"],
    published: ["overwrite", "entries", "expiry"],
    titles: {
      overwrite: "Overwriting one value of 200 KiB",
      entries: "A growing map",
      copy: "A new server copies the data of an idle one",
      "catch-up": "A new server catches up",
      "small-heap": "More data than the heap holds",
      expiry: "Many entries that expire at once",
    },
    sides: { redis: "Redis", baseline: "Baseline" },
    packages: [],
  },
  spaces: {
    summary: "Moves between key spaces, and adding machines (Linux only)",
    ...eachOf(spaceCases),
    quick: namesOf(spaceCases),
    published: [],
    titles: {
      "move-entries": "Moving a map with entries of 100 bytes",
      "move-values": "Moving a map with values of 300 kB",
      "move-jobs": "Moving a queue with a backlog",
      "grow-and-drain": "Twelve spaces on three machines, then six, then three",
    },
    sides: { backup: "Backup and restore" },
    packages: [],
  },
  overload: {
    summary: "Groups and functions after a spike, and in a lasting overload",
    cases: overloadCases,
    run: benchOverload,
    quick: ["group-1", "blocking-1", "pool-1"],
    published: namesOf(overloadCases),
    titles: {
      "group-N": "A group, with callers on N of the nodes",
      "blocking-N": "A handler that blocks its process, with callers on N of the nodes",
      "awaiting-N": "A handler that blocks after an `await`, with callers on N of the nodes",
      "awaiting-slight": "The same at 1.2 times its capacity",
      "pool-N": "A pool with `maxConcurrent`, with callers on N of the nodes",
    },
    sides: {},
    packages: [],
  },
  workflows: {
    summary: "Durable workflows, compared with DBOS on PostgreSQL",
    ...eachOf(workflowCases),
    quick: ["five-steps"],
    published: ["five-steps"],
    titles: {
      "five-steps": "Five steps",
      sleeping: "The cost of sleeping",
    },
    sides: { dbosQueue: "DBOS with a queue", dbosDirect: "DBOS without a queue" },
    packages: ["@dbos-inc/dbos-sdk"],
  },
  outbox: {
    summary: "Jobs that are added in a PostgreSQL transaction, compared with graphile-worker",
    ...eachOf(outboxCases),
    quick: ["latency", "throughput"],
    published: ["latency", "throughput"],
    titles: {
      latency: "From the commit to the start of the handler",
      throughput: "Transactions with one job each",
    },
    sides: { graphile: "graphile-worker", batching: "graphile-worker with batching" },
    packages: ["graphile-worker"],
  },
  functions: {
    summary: "Remote calls, compared with NATS, Moleculer, gRPC and node:http",
    ...eachOf(functionCases),
    quick: ["pending-1", "pending-64", "bytes-16"],
    published: ["pending-1", "pending-64", "bytes-16"],
    titles: {
      "pending-N": "Small calls, N at a time",
      "bytes-N": "Calls with 64 KiB of bytes, N at a time",
      traced: "Small calls with telemetry",
    },
    sides: {
      nats: "NATS",
      moleculer: "Moleculer",
      grpc: "gRPC",
      http: "node:http",
      traced: "With tracing",
      metered: "With tracing and metrics",
      floor: speedSides.floor,
    },
    sideNotes: {
      floor:
        "**The floor** is Node.js without any library. Its handlers only send each message back over TLS.",
    },
    packages: [nats, "moleculer", "@grpc/grpc-js"],
  },
  topics: {
    summary: "Pub/sub and the Socket.IO adapter, compared with Redis and NATS",
    ...eachOf(topicCases),
    quick: ["rate-bytes", "rate-objects", "socketio-rooms", "socketio-users"],
    published: ["rate-bytes", "rate-objects", "socketio-rooms", "socketio-users"],
    titles: {
      "rate-bytes": "Raw messages of 100 bytes",
      "rate-objects": "Typed messages of 100 bytes",
      "socketio-rooms": "Broadcasts to rooms with a client on every server",
      "socketio-users": "Broadcasts to rooms with one client",
      memory: "The memory of 100,000 subscriptions",
      "publish-cost": "The cost of a message with few and with many subscriptions",
    },
    sides: { nats: "NATS", redis: "Redis", redisSharded: "Redis, sharded adapter" },
    packages: [nats, "redis", "@socket.io/redis-adapter"],
  },
  streams: {
    summary: "Streams, compared with NATS, bare libp2p and bare TLS",
    cases: streamCases,
    run: benchStreams,
    quick: mainStreamCases,
    published: mainStreamCases,
    titles: {
      "typed-text-N-1to1": "Typed items of N bytes with four fields",
      "typed-rows-N-1to1": "Typed items of N bytes with about 60 fields",
      "typed-rows-N-1to4": "Typed items of N bytes with about 60 fields, to 4 consumers",
      "dated-rows-N-1to1": "Items of N rows with two dates each",
      "blocks-default-N-1to1": "Blocks of N transactions, with mosaik's default codec",
      "blocks-msgpackr-N-1to1": "Blocks of N transactions, with msgpackr on both sides",
      "raw-N-1to1": "Raw items of N bytes",
      "raw-N-1to16": "Raw items of N bytes, to 16 consumers",
      "ordered-N": "Three stages in one order, with batches of up to N items, beside JetStream",
      "shared-sink": "Twenty producers feed one sink, whose batches take 100 ms",
      "shared-pool": "Twelve producers share twelve workers, whose items take 100 ms on average",
    },
    sides: { nats: "NATS", jetstream: "NATS JetStream", tls: "Bare TLS", libp2p: "Bare libp2p" },
    packages: [nats, "@nats-io/jetstream", "msgpackr"],
  },
  discovery: {
    summary: "How nodes find each other in large networks, compared with Serf",
    ...eachOf(discoveryCases),
    quick: ["nodes-10", "nodes-100", "start-100", "partial-100", "processes-20"],
    published: ["processes-20"],
    titles: {
      "nodes-N": "A running network of N simulated nodes",
      growth: "How the idle costs grow with the network",
      "start-N": "N simulated nodes start at once",
      "partition-N": "A partition of N simulated nodes heals",
      "partial-N": "N simulated nodes with partial catalogs",
      "processes-N": "N real processes",
    },
    sides: { partial: "mosaik, partial catalogs", serf: "Serf" },
    packages: [],
  },
  weight: {
    summary: "Install size, startup time, idle memory and browser bundles",
    ...eachOf(weightCases),
    quick: ["installed", "client", "pages", "superjson"],
    published: ["installed", "client", "pages", "superjson"],
    titles: {
      installed: "Installing and starting",
      client: "A client that uses a map and a queue",
      pages: "Browser bundles",
      superjson: "Encoding an object of 1 KiB with a Date",
    },
    sides: { baseline: speedSides.baseline },
    packages: [],
  },
};
