import * as gateway from "../../../packages/adapters/src/gateway/config.ts";
import * as discovery from "../../../packages/discovery/src/config.ts";
import * as functions from "../../../packages/functions/src/config.ts";
import { raftLimits } from "../../../packages/groups/src/raft/limits.ts";
import { watchBufferBytesMax } from "../../../packages/store/src/collections/collection/config.ts";
import * as store from "../../../packages/store/src/config.ts";
import { type BoundName, boundOf } from "../../../packages/store/src/engine/bounds.ts";
import { itemLimits } from "../../../packages/store/src/items/limits.ts";
import * as jobs from "../../../packages/store/src/jobs/config.ts";
import { queueLimits } from "../../../packages/store/src/jobs/queue/operations/limits.ts";
import { logLimits } from "../../../packages/store/src/replay/event-log/operations/limits.ts";
import * as streams from "../../../packages/streams/src/config.ts";
import * as topics from "../../../packages/streams/src/topics/config.ts";
import * as transport from "../../../packages/transport/src/config.ts";
import { maxConnectionsPerSecondDefault } from "../../../packages/transport/src/libp2p/options.ts";
import { table } from "./tables.ts";

type Row = readonly [what: string, value: string, option?: string];

const ofQueue = (name: BoundName): number => boundOf("queue", undefined, name);

const rowsByArea: Readonly<Record<string, readonly Row[]>> = {
  "Jobs and workflows": [
    ["Attempts of a job or a step", count(jobs.retryDefaults.attempts), "retry.attempts"],
    ["First backoff", time(jobs.retryDefaults.backoffMs), "retry.backoffMs"],
    [
      "Longest backoff, unless you give both the attempts and the first backoff",
      time(jobs.retryDefaults.maxBackoffMs),
      "retry.maxBackoffMs",
    ],
    ["Time for which an id deduplicates", time(ofQueue("duplicateWindowMs")), "duplicateWindowMs"],
    ["Completed jobs that are kept", count(ofQueue("retain.jobs")), "retain.jobs"],
    ["Time for which they are kept", time(ofQueue("retain.forMs")), "retain.forMs"],
    ["Dead letters that are kept", count(ofQueue("retainFailed.jobs")), "retainFailed.jobs"],
    ["Time for which they are kept", time(ofQueue("retainFailed.forMs")), "retainFailed.forMs"],
    ["Lease of a worker", time(jobs.workerLeaseMsDefault), "leaseMs"],
    ["Lost runs that make a dead letter", count(queueLimits.losses)],
    ["Time until a declined job is a dead letter", time(queueLimits.declinedMs)],
    [
      "Wait of a closing worker for its running handlers",
      time(store.closeTimeoutMsDefault),
      "timeoutMs",
    ],
    ["Highest concurrency of a worker", count(queueLimits.concurrency)],
    ["Characters in an id", count(itemLimits.idLength)],
    ["Characters in a key", count(itemLimits.keyLength)],
    ["Value of a job", size(itemLimits.valueBytes)],
    ["Result of a job or a step", size(queueLimits.outputBytes)],
    ["Steps, waits and children of a job", count(queueLimits.steps)],
    ["Characters in a worker's `steps`", count(queueLimits.stepListLength)],
    ["All results and errors of a job", size(queueLimits.stepLogBytes)],
    ["All signals of a job", size(queueLimits.signalBytes)],
    ["Signals that no wait has received", count(queueLimits.keptSignals)],
  ],
  "The store": [
    ["Wait for the data nodes", time(store.requestTimeoutMs)],
    ["Wait of a write for them", time(store.requestTimeoutMs), "writeTimeoutMs"],
    ["Time for all attempts of a transaction", time(store.transactionTimeoutMs), "timeoutMs"],
    ["One write or transaction, with all its keys and values", size(store.writeBytesMax)],
    ["Reads of one attempt of a transaction", size(store.transactionReadBytesMax)],
    ["Pending writes of a node, before `OVERLOADED`", size(store.pendingBytesMax)],
    ["Characters in the name of a collection", count(store.collectionNameMax)],
    ["Backlog of a watcher, before a `resync`", size(watchBufferBytesMax)],
    [
      "Quota on disk, or a quarter of the disk if that is less",
      size(store.quotaBytesDefault.disk),
      "quotaBytes",
    ],
    ["Lease of a lock or an election", time(store.leaseMsDefault), "leaseMs"],
    [
      "Time for an elected function to end, which is its lease within these bounds",
      `${time(store.electedStop.shortestMs)} to ${time(store.electedStop.longestMs)}`,
      "leaseMs",
    ],
    ["Time until a new candidate with `spread` is ready", time(store.spreading.readyAfterMs)],
    [
      "Time for which it is not ready after a throw, which doubles",
      `${time(store.spreading.unreadyAfterThrow.firstMs)} to ${time(store.spreading.unreadyAfterThrow.longestMs)}`,
    ],
    ["Wait for a lock", time(store.lockWaitMsDefault), "waitMs"],
    ["Delay after which a scheduled run is missed", time(store.scheduleLateMs)],
  ],
  "Event logs and topics": [
    ["Consumer groups of an event log", count(logLimits.groups)],
    ["Started and unfinished events of a consumer group", size(logLimits.heldBytes)],
    ["Waiting events that a consumer group saves from the retention", size(logLimits.savedBytes)],
    [
      "Events of one key that a worker takes together",
      count(logLimits.keyBatchEvents),
      "keyBatchSize",
    ],
    ["Characters in a subject", count(topics.subjectLengthMax)],
    ["Tokens in a subject", count(topics.subjectTokensMax)],
    ["Buffer of a subscription", size(topics.bufferBytesDefault), "bufferBytes"],
    [
      "All buffers of a node",
      size(topics.topicsDefaults.totalBufferBytes),
      "tuning.topics.totalBufferBytes",
    ],
    [
      "Queue for one subscribing node",
      size(topics.topicsDefaults.queueBytes),
      "tuning.topics.queueBytes",
    ],
    [
      "Waiting messages of a publisher, before `OVERLOADED`",
      size(topics.topicsDefaults.burstBytes),
      "tuning.topics.burstBytes",
    ],
    ["Metadata of a presence entry", size(topics.presenceLimits.metadataBytesMax)],
  ],
  Functions: [
    ["Deadline of a call", time(functions.timeoutMsDefault), "timeoutMs"],
    ["An input or an output", size(functions.valueBytesMax)],
    ["Running calls of a served function", count(functions.maxConcurrentDefault), "maxConcurrent"],
    [
      "Running calls from one caller",
      count(functions.maxConcurrentPerPeerDefault),
      "maxConcurrentPerPeer",
    ],
    ["Pending calls of a node, before `OVERLOADED`", count(functions.pendingCallsMax)],
    [
      "Wait of a closing function for its running calls",
      time(functions.functionsDefaults.closeTimeoutMs),
      "tuning.functions.closeTimeoutMs",
    ],
    [
      "Wait of a closing node for streaming calls without a deadline",
      time(functions.functionsDefaults.closeTimeoutMs),
      "tuning.functions.closeTimeoutMs",
    ],
    ["Handlers that may die or fall silent with one call", count(functions.casualtiesMax)],
    ["Longest wait of an idempotent call after a lost connection", time(functions.repeatPauseMs)],
    ["Time after which a streaming call counts as a success", time(functions.streamSuccessMs)],
  ],
  Streams: [
    ["An item", size(streams.itemBytesMax)],
    ["Items in the queue for one consumer", count(streams.lagDefaults.maxItems), "lag.maxItems"],
    ["Size of that queue", size(streams.lagDefaults.maxBytes), "lag.maxBytes"],
    ["All queues of a node", size(streams.maxQueuedBytesDefault), "tuning.streams.maxQueuedBytes"],
    ["Pending calls of `send`, before `OVERLOADED`", count(streams.pendingSendsMax)],
    [
      "Wait of a closing producer for consumers that make no progress",
      time(streams.closeTimeoutMsDefault),
      "tuning.streams.closeTimeoutMs",
    ],
    ["The same wait for a running handler or loop", time(streams.closingWorkMs)],
    [
      "Time for which a producer keeps the items of a lost consumer",
      time(streams.absentConsumerMs),
    ],
    ["Consumers of a producer", count(streams.consumersMaxDefault), "maxConsumers"],
    ["Consumers from one node", count(streams.consumersPerPeerMaxDefault), "maxConsumersPerPeer"],
    ["Consumer groups of a producer", count(streams.groupsMax)],
    ["Items in a batch of `workBatches`", count(streams.batchSizeDefault), "size"],
    ["Largest `size` of such a batch", count(streams.batchSizeMax)],
    [
      "Wait of a closing worker for its running handlers",
      time(streams.workCloseTimeoutMsDefault),
      "timeoutMs",
    ],
    ["Hold on the keys of a group's lost member", time(streams.lostKeysHoldMs)],
  ],
  Groups: [
    [
      "Log entries between two snapshots",
      count(raftLimits.snapshotEntries),
      "tuning.snapshotEntries",
    ],
    [
      "Size of the log at which a snapshot is due",
      size(raftLimits.snapshotLogBytes),
      "tuning.snapshotLogBytes",
    ],
    [
      "Time for which the transfer of a snapshot may stall",
      time(raftLimits.snapshotTimeoutMs),
      "tuning.snapshotTimeoutMs",
    ],
    [
      "Log entries in one message to a member",
      count(raftLimits.maxAppendEntries),
      "tuning.maxAppendEntries",
    ],
  ],
  Nodes: [
    ["Graceful shutdown", time(transport.nodeCloseMsDefault), "closeOnSignals.timeoutMs"],
    [
      "Silence after which a peer is lost",
      time(transport.connectionDefaults.maxSilenceMs),
      "tuning.connections.maxSilenceMs",
    ],
    [
      "Interval between pings, which measure round trips",
      time(transport.connectionDefaults.pingIntervalMs),
      "tuning.connections.pingIntervalMs",
    ],
    [
      "Time for a dial",
      time(transport.connectionDefaults.dialTimeoutMs),
      "tuning.connections.dialTimeoutMs",
    ],
    [
      "Connections of a node",
      count(transport.connectionDefaults.maxConnections),
      "tuning.connections.maxConnections",
    ],
    [
      "New connections from one host in a second",
      count(maxConnectionsPerSecondDefault),
      "tuning.transport.maxConnectionsPerSecond",
    ],
    [
      "Difference between two clocks",
      time(discovery.discoveryDefaults.driftMs),
      "tuning.discovery.driftMs",
    ],
    [
      "Peers in the catalog",
      count(discovery.discoveryDefaults.maxCatalogPeers),
      "tuning.discovery.maxCatalogPeers",
    ],
    [
      "Interval at which a node repeats its catalog entry",
      time(discovery.discoveryDefaults.announceIntervalMs),
      "tuning.discovery.announceIntervalMs",
    ],
    [
      "Age at which a catalog entry is removed",
      time(discovery.discoveryDefaults.purgeMs),
      "tuning.discovery.purgeMs",
    ],
    [
      "Unread discovery events, before the oldest are dropped",
      count(discovery.discoveryDefaults.maxEventBacklog),
      "tuning.discovery.maxEventBacklog",
    ],
    ["Tags of a node", count(discovery.entryLimits.tagsMax)],
    ["Tickets of a node", count(transport.ticketLimits.countMax)],
  ],
  "HTTP gateway": [
    ["Body of a request", size(gateway.limitDefaults.bodyBytes), "limits.bodyBytes"],
    ["Concurrent requests", count(gateway.limitDefaults.requests), "limits.requests"],
    ["Concurrent event streams and waits", count(gateway.limitDefaults.streams), "limits.streams"],
    [
      "Time for which an idempotency key is kept",
      time(gateway.idempotencyDefaults.ttlMs),
      "idempotency.ttlMs",
    ],
  ],
};

/** The sections of `docs/reference/defaults.md`. */
export function defaultTables(): string {
  const sections = Object.entries(rowsByArea).map(([area, rows]) => {
    const cells = rows.map(([what, value, option]) => [what, value, option ? `\`${option}\`` : ""]);
    return `## ${area}\n\n${table(["What", "Default or limit", "Option"], cells)}`;
  });
  return sections.join("\n\n");
}

function count(value: number): string {
  return value.toLocaleString("en");
}

function size(bytes: number): string {
  const units = { GiB: 1_024 ** 3, MiB: 1_024 ** 2, KiB: 1_024 };
  const [unit, unitBytes] = Object.entries(units).find(([, one]) => bytes % one === 0) ?? [
    "bytes",
    1,
  ];
  return `${count(bytes / unitBytes)} ${unit}`;
}

function time(ms: number): string {
  const units = { day: 86_400_000, hour: 3_600_000, minute: 60_000, second: 1_000 };
  const [unit, unitMs] = Object.entries(units).find(([, one]) => ms % one === 0) ?? [
    "millisecond",
    1,
  ];
  return (ms / unitMs).toLocaleString("en", { style: "unit", unit, unitDisplay: "long" });
}
