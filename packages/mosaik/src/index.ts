/**
 * mosaik gives the processes of a backend shared data, job queues, locks, pub/sub, streams and
 * remote functions, with no broker or database server to run.
 *
 * Each process starts a node with {@link createNode}, and nodes with the same network name connect
 * to each other. Describe what they share with a function such as {@link defineMap} or
 * {@link defineQueue}, and pass that definition to the {@link Node}.
 *
 * This entry point has what most applications need. The others are:
 *
 * - `mosaik/testing`: nodes and clusters for your tests, on virtual time.
 * - `mosaik/operations`: health checks and Prometheus metrics.
 * - `mosaik/opentelemetry`: traces and metrics for OpenTelemetry.
 * - `mosaik/tickets`: signed tickets that say what a node may do.
 * - `mosaik/zones`: private parts of a network.
 * - `mosaik/advanced`: nodes with a custom set of services, custom protocols, transports and
 *   storage.
 *
 * @example
 * ```ts
 * import { createNode, defineMap } from "mosaik";
 * import { z } from "zod";
 *
 * const Prices = defineMap("prices", { schema: z.number() });
 *
 * // These two nodes would usually be two processes.
 * const server = await createNode({ network: "market", data: "memory", listen: ["127.0.0.1:0"] });
 * const client = await createNode({ network: "market", seeds: [server.invite()] });
 *
 * await (await server.open(Prices)).set("book", 1_200);
 * console.log(await (await client.open(Prices)).get("book")); // 1200
 * ```
 *
 * @module
 */

export type { PeerEntry, PeerInfo, PeerRule } from "@mosaik/discovery";
export {
  type CallContext,
  type CallOptions,
  DeclaredError,
  defineFunction,
  type FunctionDefinition,
  itemsOf,
  type ServedFunction,
  type ServeOptions,
} from "@mosaik/functions";
export {
  createGroupKey,
  defineMachine,
  formatGroupKey,
  type Group,
  GroupKey,
  type GroupStatus,
  lanTimings,
  type MachineDefinition,
  parseGroupKey,
  Rejection,
  type StateMachine,
  stretchGroupKey,
} from "@mosaik/groups";
export {
  type Codec,
  type Condition,
  createLogger,
  type ErrorCode,
  isMosaikError,
  jsonCodec,
  type Logger,
  MosaikError,
  type PeerId,
  rawCodec,
  type Schema,
  shortId,
  silentLogger,
  superjsonCodec,
  type Watch,
} from "@mosaik/primitives";
export type {
  Leadership,
  Lock,
  ScheduledRun,
  Transaction,
} from "@mosaik/store";
export {
  type CollectionDefinition,
  defineCell,
  defineList,
  defineMap,
  defineOnce,
  definePriorityQueue,
  defineSet,
  type SharedCell,
  type SharedMap,
  type SharedSet,
} from "@mosaik/store";
export {
  defineEventLog,
  type EventLog,
  type EventRun,
} from "@mosaik/store/event-log";
export {
  defineQueue,
  defineSignal,
  type Job,
  type JobRun,
  type JobWorker,
  PermanentError,
  type Queue,
  RetryLaterError,
} from "@mosaik/store/jobs";
export {
  defineView,
  type View,
} from "@mosaik/store/views";
export {
  type ConsumeOptions,
  type Consumer,
  type Delivery,
  defineStream,
  type ProduceOptions,
  type Producer,
  type StreamDefinition,
} from "@mosaik/streams";
export { definePresence, defineTopic } from "@mosaik/streams/topics";
export type { NodeStatus } from "@mosaik/transport";
export { createNode, type Node, type NodeOptions } from "./node.ts";
export { optionsFromEnv } from "./options-from-env.ts";
export { sharedNode } from "./shared-node.ts";
