import { median } from "../statistics.ts";
import { type Runs, readResults, valuesOf } from "./results.ts";
import { formatNumber } from "./tables.ts";

/** A row of the table in docs/compare.md. */
interface Row {
  readonly task: string;
  readonly subject: string;
  readonly case: string;
  /** The rate to show, as its name follows the side in the results. */
  readonly rate: string;
  /** The side to compare with, what the table calls it, and where it guarantees less than mosaik. */
  readonly peer: readonly [side: string, title: string, weakness?: string];
  /** Further sides, each of which gets a row if the stored results have it. */
  readonly also?: readonly Row["peer"][];
}

/** Where the figures of a row come from. */
type Source = Pick<Row, "subject" | "case">;

const etcd = ["etcd", "etcd"] as const;
const nats = ["nats", "NATS"] as const;
const natsMsgpackr = ["nats", "NATS with msgpackr"] as const;
const redis = ["redis", "Redis"] as const;
const jetStream = ["jetstream", "NATS JetStream"] as const;
const syncedJetStream = ["jetstream", "NATS JetStream, sync always"] as const;
const unsyncedJetStream = [
  "jetstreamDefault",
  "NATS JetStream, no sync",
  "A power cut can lose confirmed events",
] as const;
const bullmq = ["bullmq", "BullMQ"] as const;
const tlsRedis = ["redisTls", "Redis with TLS"] as const;
const threeRedis = ["redisReplicated", "Redis with two replicas"] as const;
const threeTlsRedis = ["redisReplicatedTls", "Redis with two replicas and TLS"] as const;
const lostWrites = "A failover can lose confirmed writes";
const staleReads = "A read can be stale after a failover";
const repeatedJobs = "A failover can lose added jobs and repeat completed ones";
const threeBullmq = ["bullmqReplicated", "BullMQ with two replicas", repeatedJobs] as const;
const floor = [
  "floor",
  "The floor: Node.js with TLS",
  "It is only a limit, and recovers nothing",
] as const;

const data = { subject: "data", rate: "PerSecond" };
const speed = { subject: "speed", rate: "PerSecond" };
const logs = { subject: "event-logs", rate: "PerSecond" };
const recording = { subject: "recording", rate: "ItemsPerSecond" };
const calls = { subject: "functions", rate: "CallsPerSecond" };
const topics = { subject: "topics", rate: "MessagesPerSecond", case: "rate-objects" };
const streams = { subject: "streams", rate: "ItemsPerSecond" };

const rows: readonly Row[] = [
  { task: "Jobs, added 64 at a time", ...speed, case: "jobs-64", peer: bullmq },
  {
    task: "Jobs with ids, added 64 at a time",
    ...speed,
    case: "jobs-64-ids",
    peer: bullmq,
  },
  { task: "Jobs of 200 kB", ...speed, case: "jobs-large", peer: bullmq },
  { task: "Jobs, run from a backlog", ...speed, case: "job-drain", peer: bullmq },
  {
    task: "Adding jobs, one at a time",
    ...speed,
    case: "job-add-1",
    peer: bullmq,
    also: [["bullmqTls", "BullMQ with TLS"], floor],
  },
  {
    task: "Replicated jobs, added 64 at a time",
    ...speed,
    case: "jobs-64-replicated",
    peer: threeBullmq,
  },
  {
    task: "Replicated jobs, added 64 at a time",
    ...speed,
    case: "jobs-64-replicated",
    peer: [
      "bullmqEverysec",
      "BullMQ with two replicas, fsync every second",
      "A crash can also lose a second of jobs",
    ],
  },
  {
    task: "Replicated jobs, added one at a time",
    ...speed,
    case: "jobs-1-replicated",
    peer: threeBullmq,
    also: [["bullmqReplicatedTls", "BullMQ with two replicas and TLS", repeatedJobs]],
  },
  { task: "Map writes, 128 at a time", ...speed, case: "set-128", peer: redis },
  {
    task: "Map writes, one at a time",
    ...speed,
    case: "set-1",
    peer: redis,
    also: [tlsRedis, floor],
  },
  { task: "Map writes of 200 kB", ...speed, case: "set-large", peer: redis },
  { task: "Map writes inside the data node", ...speed, case: "set-1-embedded", peer: redis },
  { task: "Map reads, 16 at a time", ...speed, case: "get-16", peer: redis },
  {
    task: "Map reads, one at a time",
    ...speed,
    case: "get-1",
    peer: redis,
    also: [tlsRedis, floor],
  },
  { task: "Map reads inside the data node", ...speed, case: "get-1-embedded", peer: redis },
  { task: "One counter, 16 processes", ...speed, case: "counter", peer: redis, also: [tlsRedis] },
  { task: "Replicated map writes, 128 at a time", ...data, case: "writes-128", peer: etcd },
  {
    task: "Replicated map writes, one at a time",
    ...speed,
    case: "set-1-replicated",
    peer: etcd,
  },
  {
    task: "Replicated map writes, one at a time",
    ...speed,
    case: "set-1-replicated",
    peer: [...threeRedis, lostWrites],
    also: [[...threeTlsRedis, lostWrites], floor],
  },
  { task: "Replicated map reads, 16 at a time", ...data, case: "reads-16", peer: etcd },
  { task: "Replicated map reads, one at a time", ...speed, case: "get-1-replicated", peer: etcd },
  {
    task: "Replicated map reads, one at a time",
    ...speed,
    case: "get-1-replicated",
    peer: [...threeRedis, staleReads],
    also: [[...threeTlsRedis, staleReads], floor],
  },
  {
    task: "Replicated transactions on one key, 32 at a time",
    ...speed,
    case: "busy-transactions",
    peer: ["postgres", "PostgreSQL with a synchronous standby"],
  },
  {
    task: "Taking and releasing a replicated lock",
    ...data,
    case: "usual-lock",
    peer: etcd,
    also: [["bareEtcd", "etcd, minimal client"]],
  },
  {
    task: "Commands of a replicated state machine, 128 at a time",
    subject: "machines",
    rate: "PerSecond",
    case: "commands",
    peer: ["hashicorp", "hashicorp/raft"],
  },
  { task: "Calls, 64 at a time", ...calls, case: "pending-64", peer: nats },
  { task: "Calls, 64 at a time", ...calls, case: "pending-64", peer: ["moleculer", "Moleculer"] },
  {
    task: "Calls, one at a time",
    ...calls,
    case: "pending-1",
    peer: ["moleculer", "Moleculer"],
    also: [floor],
  },
  {
    task: "Calls with 64 KiB of bytes, 16 at a time",
    ...calls,
    case: "bytes-16",
    peer: ["http", "`node:http`"],
  },
  { task: "Pub/sub, objects of 100 bytes", ...topics, peer: redis },
  { task: "Pub/sub, objects of 100 bytes", ...topics, peer: nats },
  { task: "Stream, objects of 64 bytes", ...streams, case: "typed-text-64-1to1", peer: nats },
  {
    task: "Stream, objects of 1 KiB with 60 fields",
    ...streams,
    case: "typed-rows-1024-1to1",
    peer: nats,
  },
  {
    task: "Stream, items of 20 rows with dates",
    ...streams,
    case: "dated-rows-20-1to1",
    peer: natsMsgpackr,
  },
  {
    task: "Stream, blocks of 150 transactions, default codec",
    ...streams,
    case: "blocks-default-150-1to1",
    peer: natsMsgpackr,
  },
  {
    task: "Stream, blocks of 150 transactions, msgpackr codec",
    ...streams,
    case: "blocks-msgpackr-150-1to1",
    peer: natsMsgpackr,
  },
  {
    task: "Appending events of 1 kB, 256 at a time",
    ...logs,
    case: "append-256",
    peer: jetStream,
  },
  {
    task: "Appending events of 1 kB, one at a time",
    ...logs,
    case: "append-1",
    peer: jetStream,
    also: [unsyncedJetStream, floor],
  },
  {
    task: "Appending and handling replicated events of 1 kB",
    ...logs,
    case: "events-256",
    peer: jetStream,
    also: [unsyncedJetStream],
  },
  {
    task: "Appending and handling the events of one key",
    ...logs,
    case: "events-one-key",
    peer: [...jetStream, "A failed event does not hold back later ones"],
  },
  { task: "Recording small items", ...recording, case: "record-small", peer: syncedJetStream },
  { task: "Recording small items", ...recording, case: "record-small", peer: unsyncedJetStream },
  {
    task: "Recording small items, 20 ms away",
    ...recording,
    case: "record-small-distant",
    peer: syncedJetStream,
  },
  {
    task: "Recording items of 1 KiB, 20 ms away",
    ...recording,
    case: "record-large-distant",
    peer: syncedJetStream,
  },
  { task: "Replaying small items", ...recording, case: "replay-small", peer: unsyncedJetStream },
  {
    task: "Replaying items of 1 KiB, 20 ms away",
    ...recording,
    case: "replay-large-distant",
    peer: unsyncedJetStream,
  },
];

/** The rows of the README, in its order. Each is the first row of its case. */
const readmeRows = [
  "typed-text-64-1to1",
  "dated-rows-20-1to1",
  "commands",
  "events-256",
  "pending-64",
  "jobs-64",
  "jobs-1-replicated",
  "set-1-replicated",
  "get-1",
].map((name) => {
  const row = rows.find((one) => one.case === name);
  if (row === undefined) throw new RangeError(`no row has the case ${name}`);
  return row;
});

const latencyRows: readonly Row[] = [
  { task: "One server", ...speed, case: "job-latency", peer: bullmq },
  { task: "Three servers", ...speed, case: "job-latency-replicated", peer: threeBullmq },
];

/** The tables of docs/compare.md, from the published results. */
export function comparisonTables(): string {
  const linkOf = ({ subject }: Row): string => `[${subject}](benchmarks/${subject}.md)`;
  return [
    "| Task | mosaik, per second | Compared with | Ratio | Range | Its weaker guarantee | Report |",
    "|---|--:|---|--:|--:|---|---|",
    ...rows
      .flatMap(withFurtherSides)
      .map(
        (row) =>
          `| ${row.task} | ${figureCell(row, `ours${row.rate}`)} | ${row.peer[1]} | ${ratioCells(row)} | ${row.peer[2] ?? ""} | ${linkOf(row)} |`,
      ),
    "",
    "| From adding a job to its start, at 200 jobs a second | mosaik, median (ms) | p99 | BullMQ, median (ms) | p99 | Report |",
    "|---|--:|--:|--:|--:|---|",
    ...latencyRows.map((row) => `| ${row.task} | ${latencyCells(row)} | ${linkOf(row)} |`),
  ].join("\n");
}

function withFurtherSides(row: Row): Row[] {
  const further = (row.also ?? []).map((peer) => ({ ...row, peer }));
  return [row, ...further.filter((one) => ratiosOf(one).length > 0)];
}

/** The cases of a benchmark that docs/compare.md shows. The README has some of them. */
export function comparedCases(subject: string): string[] {
  return [...rows, ...latencyRows].filter((row) => row.subject === subject).map((row) => row.case);
}

/**
 * The shorter table of the README.
 *
 * @throws `RangeError` if a row has fewer than two ratios. A run that failed or lacked the other side has no ratio.
 */
export function readmeTable(): string {
  const commands = readmeRows
    .filter((row) => ratiosOf(row).length < 2)
    .map((row) => `  pnpm bench ${row.subject} --page`);
  if (commands.length > 0) {
    throw new RangeError(
      `README.md was not updated, because each row of its table needs more than one run. Run:\n${[...new Set(commands)].join("\n")}`,
    );
  }
  const lines = readmeRows.map((row) => `| ${row.task} | ${row.peer[1]} | ${ratioCells(row)} |`);
  return ["| Task | Compared with | Ratio | Range |\n|---|---|--:|--:|", ...lines].join("\n");
}

/** The README's sentence on failover. */
export function failoverSentence(): string {
  const gapOf = (name: string, side: string): string =>
    `${figureCell({ subject: "failover", case: name }, `${side}GapMs`)} ms`;
  return (
    `When the leading data node is killed, [writes pause](docs/benchmarks/failover.md) for ${gapOf("killed", "ours")} (etcd: ${gapOf("killed", "etcd")}), ` +
    `and when it is cut off, for ${gapOf("cut-off", "ours")} (etcd: ${gapOf("cut-off", "etcd")}). ` +
    "These are medians with etcd's timings on both sides: a heartbeat every 100 ms, and an election after 1 to 2 seconds."
  );
}

function figureCell(row: Source, figure: string, divisor = 1): string {
  const values = valuesOf(runsOf(row), figure);
  // Two digits are all that runs on one machine agree on.
  return values.length === 0 ? "" : formatNumber(Number((median(values) / divisor).toPrecision(2)));
}

/** Four cells: the median and the p99 of each side, in milliseconds. */
function latencyCells(row: Row): string {
  return ["ours", row.peer[0]]
    .flatMap((side) => [`${side}P50us`, `${side}P99us`])
    .map((figure) => figureCell(row, figure, 1_000) || "not measured")
    .join(" | ");
}

function ratiosOf(row: Row): number[] {
  const [side] = row.peer;
  const names = [`${side}${row.rate}Ratio`, `${side}Ratio`]; // A benchmark uses one of the two.
  return names.flatMap((name) => valuesOf(runsOf(row), name));
}

/** Two cells: the median of the runs' ratios, and their range. */
function ratioCells(row: Row): string {
  const ratios = ratiosOf(row);
  if (ratios.length === 0) return "not measured | ";
  const digits = median(ratios).toPrecision(2);
  const range = `${Math.min(...ratios).toPrecision(2)}–${Math.max(...ratios).toPrecision(2)}`;
  return `${digits}×${Number(digits) < 1 ? " (slower)" : ""} | ${ratios.length === 1 ? "one run" : range}`;
}

function runsOf(row: Source): Runs {
  return readResults(row.subject)?.cases[row.case] ?? [];
}
