import { readResults } from "./results.ts";
import { formatNumber } from "./tables.ts";

/** A row of the table in docs/compare.md. */
interface Row {
  readonly task: string;
  readonly subject: string;
  readonly case: string;
  /** The rate to show, as its name follows the side in the results. */
  readonly rate: string;
  /** The side to compare with, and what the table calls it. */
  readonly peer: readonly [side: string, title: string];
}

const etcd = ["etcd", "etcd"] as const;
const nats = ["nats", "NATS"] as const;
const bullmq = ["bullmqAlways", "BullMQ, fsync always"] as const;

const data = { subject: "data", rate: "PerSecond" };
const jobs = { subject: "jobs", rate: "JobsPerSecond" };
const calls = { subject: "functions", rate: "CallsPerSecond" };
const topics = { subject: "topics", rate: "MessagesPerSecond", case: "rate-objects" };
const streams = { subject: "streams", rate: "ItemsPerSecond" };
const confirmed = { subject: "confirmed", rate: "ItemsPerSecond" };

const rows: readonly Row[] = [
  { task: "Map writes, 128 at a time", ...data, case: "writes-128", peer: etcd },
  { task: "Map writes, one at a time", ...data, case: "writes-single", peer: etcd },
  { task: "Map reads, 16 at a time", ...data, case: "reads-16", peer: etcd },
  { task: "Taking and releasing a lock", ...data, case: "usual-lock", peer: etcd },
  {
    task: "Map writes on one server, 128 at a time",
    subject: "size",
    rate: "SmallWritesPerSecond",
    case: "entries",
    peer: ["redis", "Redis, fsync always"],
  },
  { task: "Jobs, added 64 at a time", ...jobs, case: "pending-64", peer: bullmq },
  {
    task: "Jobs, added 64 at a time",
    ...jobs,
    case: "pending-64",
    peer: ["bullmqEverysec", "BullMQ, fsync every second"],
  },
  { task: "Jobs, added one at a time", ...jobs, case: "pending-1", peer: bullmq },
  {
    task: "Workflows of five steps",
    subject: "workflows",
    rate: "WorkflowsPerSecond",
    case: "five-steps",
    peer: ["dbosQueue", "DBOS"],
  },
  { task: "Calls, 64 at a time", ...calls, case: "pending-64", peer: nats },
  { task: "Calls, 64 at a time", ...calls, case: "pending-64", peer: ["moleculer", "Moleculer"] },
  { task: "Calls, one at a time", ...calls, case: "pending-1", peer: ["moleculer", "Moleculer"] },
  { task: "Pub/sub, objects of 100 bytes", ...topics, peer: ["redis", "Redis"] },
  { task: "Pub/sub, objects of 100 bytes", ...topics, peer: nats },
  {
    task: "Socket.IO broadcasts to rooms",
    subject: "topics",
    rate: "BroadcastsPerSecond",
    case: "socketio-rooms",
    peer: ["redis", "Redis adapter"],
  },
  { task: "Stream, objects of 64 bytes", ...streams, case: "typed-text-64-1to1", peer: nats },
  {
    task: "Stream, objects of 1 KiB with 60 fields",
    ...streams,
    case: "typed-rows-1024-1to1",
    peer: nats,
  },
  {
    task: "Confirmed sends, 1 KiB of raw bytes, 256 at a time",
    ...confirmed,
    case: "pending-256",
    peer: ["nats", "NATS JetStream"],
  },
  {
    task: "Confirmed sends, 1 KiB of raw bytes, one at a time",
    ...confirmed,
    case: "pending-1",
    peer: ["nats", "NATS JetStream"],
  },
];

/** The table of docs/compare.md, from the published results. */
export function comparisonTable(): string {
  const header =
    "| Task | mosaik, per second | Compared with | Ratio | Report |\n|---|--:|---|--:|---|";
  return [header, ...rows.map(lineOf)].join("\n");
}

function lineOf({ task, subject, case: name, rate, peer: [side, title] }: Row): string {
  const figures = readResults(subject)?.cases[name];
  const ours = figures?.[`ours${rate}`];
  const ratio = figures?.[`${side}${rate}Ratio`] ?? figures?.[`${side}Ratio`];
  // Two digits are all that runs on one machine agree on.
  const shownRate = ours === undefined ? "" : formatNumber(Number(ours.toPrecision(2)));
  const shownRatio = ratio === undefined ? "not measured" : formatRatio(ratio);
  return `| ${task} | ${shownRate} | ${title} | ${shownRatio} | [${subject}](benchmarks/${subject}.md) |`;
}

function formatRatio(ratio: number): string {
  const digits = ratio.toPrecision(2);
  return Number(digits) < 1 ? `${digits}× (slower)` : `${digits}×`;
}
