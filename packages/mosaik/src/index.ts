/**
 * mosaik is a library for distributed systems that organise themselves. Each of your processes starts a node. Nodes
 * with the same network name find each other, and then share typed streams, functions, collections, job queues and
 * elections. There is no broker or coordinator to run.
 *
 * A program defines what its nodes share with the `define…` functions, starts a node with {@link createNode}, and
 * passes the definitions to the services of that node. These two nodes would usually be two processes:
 *
 * @example
 * ```ts
 * import { createNode, defineFunction, defineStream } from "mosaik";
 * import { z } from "zod";
 *
 * const Price = defineFunction("price", { input: z.string(), output: z.number() });
 * const Orders = defineStream("orders", { schema: z.object({ item: z.string(), cents: z.number() }) });
 *
 * await using shop = await createNode({ network: "market", listen: ["127.0.0.1:0"] });
 * shop.functions.serve(Price, (item) => (item === "book" ? 1_200 : 300));
 * const orders = shop.streams.consume(Orders);
 *
 * await using customer = await createNode({ network: "market", seeds: [shop.invite()] });
 * const cents = await customer.functions.call(Price, "book");
 * await customer.streams.produce(Orders).send({ item: "book", cents });
 *
 * console.log(await orders.receive()); // { item: 'book', cents: 1200 }
 * ```
 *
 * This module has what applications write. The rest is in `mosaik/advanced` (nodes from chosen parts, your own
 * services and protocols, storages), `mosaik/operations` (health checks and metrics), `mosaik/opentelemetry`
 * (traces), `mosaik/testing` (nodes for your tests), `mosaik/tickets` (who may do what) and `mosaik/zones` (private
 * parts of a network).
 *
 * @module
 */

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
} from "@mosaik/collections";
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
  defineQueue,
  defineSignal,
  type Job,
  type JobRun,
  type JobWorker,
  PermanentError,
  type Queue,
  RetryLaterError,
} from "@mosaik/jobs";
export type {
  Leadership,
  Lock,
  ScheduledRun,
  Transaction,
} from "@mosaik/keyspace";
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
export { defineView, type HistoryConsumer, type View, type ViewDefinition } from "@mosaik/store";
export {
  type ConsumeOptions,
  type Consumer,
  type Delivery,
  defineStream,
  type ProduceOptions,
  type Producer,
  type StreamDefinition,
  type StreamWorker,
} from "@mosaik/streams";
export { definePresence, defineTopic } from "@mosaik/topics";
export type { NodeStatus } from "@mosaik/transport";
export { createNode, type Node, type NodeOptions } from "./node.ts";
export { optionsFromEnv } from "./options-from-env.ts";
export { sharedNode } from "./shared-node.ts";
