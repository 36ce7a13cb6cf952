import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { discovery } from "@mosaik/discovery";
import { type Clock, createLogger } from "@mosaik/primitives";
import { systemClock, systemRandom } from "@mosaik/primitives/system";
import { topics } from "@mosaik/streams/topics";
import { composeNode, createMemoryNetwork, type NodeHandle } from "mosaik/advanced";
import { Server, type ServerOptions, type Socket } from "socket.io";
import { expect, onTestFinished } from "vitest";
import { joinHoldMsMax } from "../../src/socket.io/config.ts";
import {
  createAdapter,
  type SocketIoAdapterOptions,
  type SocketIoNode,
} from "../../src/socket.io/index.ts";
import { type Client, connect } from "./clients.ts";

type Node = NodeHandle & SocketIoNode;

export interface TestServer {
  readonly node: Node;
  readonly io: Server;
  /** What the adapter has reported. */
  readonly errors: unknown[];
  /** Connects a client, and returns it with its socket on the server. */
  connect(namespace?: string, transport?: string): Promise<Client & { readonly remote: Socket }>;
}

/** A busy machine could reach the limit of a hold, and make the tests of joins fail by chance. */
const withoutHoldLimit: Clock = {
  ...systemClock,
  after: (ms, run) => systemClock.after(ms === joinHoldMsMax ? 600_000 : ms, run),
};

interface SiteOptions {
  readonly hasHoldLimit?: boolean;
  readonly adapter?: SocketIoAdapterOptions;
  readonly server?: Partial<ServerOptions>;
}

/** Starts three real Socket.IO servers, whose nodes talk over a network in memory. They close with the test. */
export async function startSite(options: SiteOptions = {}) {
  const receivedBytes = new Map<string, number>();
  const network = createMemoryNetwork({
    clock: systemClock,
    random: systemRandom,
    trace: {
      record: (_kind, _from, to, bytes) =>
        void receivedBytes.set(to, (receivedBytes.get(to) ?? 0) + bytes.length),
    },
  });
  const warnings: string[] = [];
  const nodes: Node[] = [];
  const servers: TestServer[] = [];
  onTestFinished(async () => {
    network.heal();
    network.change({ latencyMs: [0, 0] });
    await Promise.all(servers.map(({ io }) => io.close()));
    await Promise.all(nodes.map((node) => node.close({ timeoutMs: 200 })));
  });

  async function startNode(): Promise<Node> {
    const node = await composeNode({
      network: "socket-io-test",
      transport: network.transport(),
      seeds: nodes[0]?.addresses ?? [],
      services: { discovery: discovery(), topics: topics() },
      tuning: { system: { clock: options.hasHoldLimit ? systemClock : withoutHoldLimit } },
      log: createLogger((level, _name, text) => void (level === "warn" && warnings.push(text))),
    });
    nodes.push(node);
    return node;
  }

  async function serve(node: Node, adapter = options.adapter): Promise<TestServer> {
    const http = createServer().listen(0, "127.0.0.1");
    await once(http, "listening");
    const errors: unknown[] = [];
    const io = new Server(http, options.server);
    io.adapter(createAdapter(node, { onError: (error) => errors.push(error), ...adapter }));
    const url = `http://127.0.0.1:${(http.address() as AddressInfo).port}`;
    const server: TestServer = {
      node,
      io,
      errors,
      async connect(namespace = "/", transport = "websocket") {
        const client = await connect(url + namespace, transport);
        onTestFinished(() => void client.socket.close());
        return { ...client, remote: io.of(namespace).sockets.get(client.id) as Socket };
      },
    };
    servers.push(server);
    return server;
  }

  const a = await serve(await startNode());
  const b = await serve(await startNode());
  const c = await serve(await startNode());
  await untilCounted([a, b, c], 3);
  // The first message of a node looks for subscribers, which would hide every race with a join.
  await Promise.all([a, b, c].map(({ io }) => io.timeout(600_000).fetchSockets()));
  const bytesTo = ({ node }: TestServer) => receivedBytes.get(node.peer) ?? 0;
  return { a, b, c, network, startNode, serve, bytesTo, warnings };
}

export async function untilCounted(
  servers: readonly { io: Server }[],
  count: number,
): Promise<void> {
  const counts = () => Promise.all(servers.map(({ io }) => io.sockets.adapter.serverCount()));
  await expect.poll(counts, { interval: 5 }).toEqual(servers.map(() => count));
}

/** Waits until the clients have all that the server has sent so far, and takes their events. */
export async function eventsOf(
  from: { emit(event: string): unknown },
  ...clients: readonly Client[]
): Promise<unknown[][][]> {
  const arrived = clients.map((client) => client.next("end"));
  from.emit("end");
  await Promise.all(arrived);
  return clients.map(({ events }) => events.splice(0).filter(([name]) => name !== "end"));
}
