import {
  checkInteger,
  checkOptions,
  checkSpace,
  type Discovery,
  type OptionNames,
  type PeerId,
  type Topics,
} from "mosaik/internal/adapters";
import type { Namespace } from "socket.io";
import type { Adapter } from "socket.io-adapter";
import type { StoreNode } from "../stores/open.ts";
import { MosaikAdapter } from "./adapter.ts";
import { Cluster, defineAdapterTopic } from "./cluster.ts";
import { requestTimeoutMsDefault } from "./config.ts";
import { Recovery, readRecoverySettings } from "./recovery.ts";

/**
 * The parts of a node that the Socket.IO adapter uses. Any node from `createNode` works, and the
 * network needs no data node unless `connectionStateRecovery` is on.
 */
export interface SocketIoNode extends Partial<StoreNode> {
  readonly peer: PeerId;
  readonly discovery: Discovery;
  readonly topics: Topics;
}

/** Options of {@link createAdapter}. */
export interface SocketIoAdapterOptions {
  /**
   * The name of the topic on which the servers talk. Give each Socket.IO application in one network its own name.
   * Default: `"socket.io"`.
   */
  readonly topic?: string;
  /**
   * How long `fetchSockets()` and `serverSideEmitWithAck()` wait for a server that is alive but does not answer, in
   * milliseconds. They then fail with `TIMEOUT`. Default: 5,000.
   */
  readonly requestTimeoutMs?: number;
  /**
   * Called if a message to or from another server was not delivered, for example because it was too large or because a
   * link broke. Socket.IO's `emit` has no way to tell its caller. Default: the node logs an error.
   */
  readonly onError?: (error: unknown) => void;
  /** The space that keeps the sessions and messages for `connectionStateRecovery`. Default: `"default"`. */
  readonly space?: string | undefined;
}

const optionNames: OptionNames<SocketIoAdapterOptions> = {
  topic: true,
  requestTimeoutMs: true,
  onError: true,
  space: true,
};

/**
 * Creates a Socket.IO adapter that connects the servers on all nodes of the network, in place of
 * `@socket.io/redis-adapter`. A broadcast to a room goes straight to the servers that have members of that room.
 *
 * If the server has the option `connectionStateRecovery`, a client can recover its session on any server. All servers
 * then need that option, and their messages travel through an event log on the data nodes.
 *
 * Close the Socket.IO server before the node, so that the events of its `disconnect` listeners still reach the others.
 *
 * A broadcast is encoded once, by the parser of the server that emits it, so all servers need the same parser.
 * Everything else, such as acknowledged events, `socket.data` and the arguments of `serverSideEmit`, travels as JSON
 * with binary data anywhere in it: a `Date` arrives as a string, and binary data as a `Buffer`. A message can have up
 * to 4 MiB.
 *
 * There is no order between the broadcasts of different servers. When a room gets its first member on a server, the
 * other servers learn of that one round trip later. The adapter holds back that client's packets meanwhile, so
 * whatever the client does next comes after the join.
 *
 * A client can recover within `maxDisconnectionDuration`, also after a deploy, and also before its former server has
 * noticed that it was gone. `socket.recovered` is false whenever the adapter cannot be sure that the client gets
 * everything, for example after its server has crashed, or if it has not received an event yet. So emit an ordinary
 * event to each new socket. Other servers get an event only once the data nodes have stored it in the log
 * `TOPIC.messages`. A server without the option does not hear the others, and they report an error when they hear from
 * it.
 *
 * If the network has grants, each server needs `publish:topic:TOPIC` and `subscribe:topic:TOPIC`. For recovery, it
 * also needs `read:log:TOPIC.messages`, `append:log:TOPIC.messages` and `write:collection:TOPIC.sessions`, and
 * `manage:log:TOPIC.messages` if you raise `maxDisconnectionDuration` later. If you lower it, configure the retention
 * of that log.
 *
 * @throws `TypeError` or `RangeError` for a bad node or option.
 * @example
 * ```ts
 * import { createServer } from "node:http";
 * import { createAdapter } from "@mosaik/adapters/socket.io";
 * import { createNode } from "mosaik";
 * import { Server } from "socket.io";
 *
 * const node = await createNode({ network: "chat" });
 * const io = new Server(createServer().listen(0));
 * io.adapter(createAdapter(node));
 * node.beforeClose(() => io.close());
 *
 * io.on("connection", (socket) => socket.join("lobby"));
 * io.to("lobby").emit("news", "reaches the lobby on every server");
 * await node.close();
 * ```
 */
export function createAdapter(
  node: SocketIoNode,
  options: SocketIoAdapterOptions = {},
): (namespace: Namespace) => Adapter {
  if (node?.topics === undefined || node.discovery === undefined) {
    throw new TypeError(
      "createAdapter() needs a node with the services topics and discovery: pass the result of `await createNode()`",
    );
  }
  checkOptions("createAdapter()", options, optionNames);
  const { requestTimeoutMs = requestTimeoutMsDefault, onError } = options;
  checkInteger("requestTimeoutMs", requestTimeoutMs, 1);
  if (onError !== undefined && typeof onError !== "function")
    throw new TypeError(`onError must be a function, got ${typeof onError}`);
  const topic = defineAdapterTopic(options.topic ?? "socket.io");
  const space = checkSpace(options.space);
  const clusters = new WeakMap<object, Cluster>();

  // Socket.IO calls this with `new`, so it cannot be an arrow function.
  return function adapterOf(namespace) {
    const { server } = namespace;
    const settings = readRecoverySettings(server, node, topic.name, space);
    let cluster = clusters.get(server);
    if (cluster === undefined || cluster.isClosed) {
      cluster = new Cluster({ node, topic, requestTimeoutMs, onError, recovery: settings });
      clusters.set(server, cluster);
    }
    const { messageLog } = cluster;
    const recovery =
      settings && messageLog && new Recovery(namespace, cluster, messageLog, settings);
    return new MosaikAdapter(namespace, cluster, recovery);
  };
}
