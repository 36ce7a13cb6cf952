import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { silentLogger } from "@mosaik/primitives";
import { systemClock, systemRandom } from "@mosaik/primitives/system";
import { moveData } from "@mosaik/store/internal";
import { createNode, type Node } from "mosaik";
import { createMemoryNetwork } from "mosaik/advanced";
import { Server, type ServerOptions, type Socket } from "socket.io";
import { io as createClient } from "socket.io-client";
import { expect, onTestFinished, test } from "vitest";
import { createAdapter } from "../../src/socket.io/index.ts";
import { untilCounted } from "./site.ts";

type RecoveryOptions = ServerOptions["connectionStateRecovery"];

/** Starts a data node and two real Socket.IO servers. A new client joins the room "news", and is greeted. */
async function startSite(recovery: RecoveryOptions = {}, space?: string) {
  const network = createMemoryNetwork({ clock: systemClock, random: systemRandom });
  const nodes: Node[] = [];
  const ios: Server[] = [];
  onTestFinished(async () => {
    network.heal();
    await Promise.all(ios.map((io) => io.close()));
    for (const node of nodes.reverse()) await node.close({ timeoutMs: 200 });
  });
  const startNode = async (data: "memory" | false) => {
    const seeds = nodes[0]?.addresses ?? [];
    const transport = network.transport();
    const node = await createNode({
      network: "chat",
      transport,
      seeds,
      data,
      log: silentLogger,
      ...(data && space && { space: ["default", space] }),
    });
    nodes.push(node);
    return node;
  };
  const serve = async (options: Partial<ServerOptions> = { connectionStateRecovery: recovery }) => {
    const node = await startNode(false);
    const http = createServer().listen(0, "127.0.0.1");
    await once(http, "listening");
    const errors: unknown[] = [];
    const adapter = createAdapter(node, { onError: (error) => errors.push(error), space });
    const io = new Server(http, { ...options, adapter });
    ios.push(io);
    io.on("connection", (socket) => {
      if (socket.recovered) return;
      socket.data = { since: new Date(7) };
      void socket.join("news");
      socket.emit("hello");
    });
    return { node, io, errors, url: `http://127.0.0.1:${(http.address() as AddressInfo).port}` };
  };
  const dataNode = await startNode("memory");
  const [a, b] = [await serve(), await serve()];
  await untilCounted([a, b], 2);
  await Promise.all([a, b].map(({ io }) => io.timeout(60_000).fetchSockets()));
  return { a, b, serve, network, dataNode };
}

type SiteServer = Awaited<ReturnType<typeof startSite>>["a"];

/** A real client that has been greeted, and that a test can cut off and move to another server. */
async function connect(first: SiteServer) {
  const socket = createClient(first.url, {
    transports: ["websocket"],
    forceNew: true,
    reconnection: false,
  });
  onTestFinished(() => void socket.close());
  const values: unknown[] = [];
  socket.on("value", (value) => values.push(value));
  const next = (event: string) => new Promise((resolve) => socket.once(event, resolve));
  await next("hello");
  let server = first;
  const remote = () => server.io.sockets.sockets.get(socket.id ?? "") as Socket;
  return {
    socket,
    values,
    next,
    remote,
    /** Closes the connection, and waits until the server has noticed. */
    async leave() {
      const noticed = once(remote(), "disconnect");
      socket.io.engine.close();
      await noticed;
    },
    /** Loses the connection as in a tunnel: the server notices nothing, and what it sends is lost. */
    vanish() {
      const { transport } = socket.io.engine;
      Reflect.set(transport, "doClose", () => {});
      Reflect.get(socket.io.engine, "_onClose").call(socket.io.engine, "transport error");
    },
    /** Reconnects, and resolves with whether the client and the server say that it has recovered. */
    async moveTo(to: SiteServer) {
      server = to;
      Reflect.set(socket.io, "uri", to.url);
      Object.assign(socket.io.opts, { port: new URL(to.url).port });
      const connected = next("connect");
      socket.connect();
      await connected;
      expect(remote().recovered).toBe(socket.recovered);
      return socket.recovered;
    },
    /** Waits for all that these servers have sent so far, and takes the values. */
    async takeValues(...from: SiteServer[]) {
      for (const { io } of from) {
        const arrived = next("end");
        io.emit("end");
        await arrived;
      }
      return values.splice(0);
    },
  };
}

/** Waits until the other servers have acted on all that this server has sent. */
const untilHeard = ({ io }: SiteServer) => io.timeout(60_000).fetchSockets();

test("a client gets its id, rooms, data and missed events on another server, and only once", async () => {
  const { a, b } = await startSite();
  const client = await connect(a);
  const { id = "" } = client.socket;
  await client.leave();
  const large = Buffer.alloc(700_000, 1);
  a.io.to("news").emit("value", 1);
  a.io.to("sports").emit("value", "not for it");
  a.io.except("news").emit("value", "not for it");
  a.io.of("/other").emit("value", "not for it");
  a.io.volatile.emit("value", "not kept");
  a.io.to(id).emit("value", large);
  a.io.emit("value", "three");
  await untilHeard(a);

  expect(await client.moveTo(b)).toBe(true);
  expect(client.remote()).toMatchObject({ id, data: { since: new Date(7) } });
  expect(client.remote().rooms).toEqual(new Set([id, "news"]));
  await expect.poll(() => client.values.length).toBe(3);
  const isLarge = (value: unknown) => Buffer.isBuffer(value) && large.equals(value);
  expect(client.values.splice(0).map((value) => isLarge(value) || value)).toEqual([
    1,
    true,
    "three",
  ]);

  await client.leave();
  expect(await client.moveTo(a)).toBe(true);
  expect(await client.takeValues(a, b)).toEqual([]);
  expect([...a.errors, ...b.errors]).toEqual([]);
});

test("a client whose server has not noticed its absence gets what was lost, with the rooms of that time", async () => {
  const { a, b } = await startSite();
  const client = await connect(a);
  const remote = client.remote();
  client.vanish();
  remote.emit("value", 1);
  a.io.to("news").emit("value", 2);
  a.io.to("staff").emit("value", "from before its join");
  void remote.leave("news");
  void remote.join("staff");
  b.io.to("staff").emit("value", 3);

  expect(await client.moveTo(b)).toBe(true);
  expect(await client.takeValues(a, b)).toEqual([1, 2, 3]);
  expect(remote.connected).toBe(false);
});

test("a client recovers after a deploy, on a server that has started since", async () => {
  const { a, b, serve } = await startSite();
  const client = await connect(a);
  client.remote().on("disconnect", () => a.io.emit("value", "bye"));
  const disconnected = client.next("disconnect");
  await a.io.close();
  await a.node.close();
  await disconnected;
  b.io.emit("value", "meanwhile");

  const c = await serve();
  expect(await client.moveTo(c)).toBe(true);
  expect(await client.takeValues(b, c)).toEqual(["bye", "meanwhile"]);
});

test("a client that moves again and again during broadcasts gets each once and in order", async () => {
  const { a, b, network } = await startSite({ skipMiddlewares: false });
  network.change({ latencyMs: [0, 5] });
  let sent = 0;
  const send = (): void => {
    a.io.to("news").emit("value", ["a", sent]);
    b.io.to("news").emit("value", ["b", sent++]);
  };
  for (const { io } of [a, b]) {
    io.use((socket, next) => {
      if (socket.recovered) send();
      setImmediate(next);
    });
  }
  const client = await connect(a);
  const sending = setInterval(send, 2);
  onTestFinished(() => clearInterval(sending));
  for (let move = 0; move < 20; move++) {
    if (move % 2 === 0) client.vanish();
    else await client.leave();
    expect(await client.moveTo(move % 3 === 0 ? a : b)).toBe(true);
  }
  clearInterval(sending);

  const values = (await client.takeValues(a, b)) as [string, number][];
  for (const server of ["a", "b"]) {
    const numbers = values.filter(([from]) => from === server).map(([, number]) => number);
    expect(numbers).toEqual(Array.from({ length: sent }, (_, number) => number));
  }
}, 60_000);

test("a client that has long been idle recovers, but not after its session has expired", async () => {
  const { a, b, dataNode } = await startSite({ maxDisconnectionDuration: 1_000 });
  const client = await connect(a);
  const countSessions = async () =>
    (await dataNode.data.list()).find(({ name }) => name === "socket.io.sessions")?.entries;
  const idle = await connect(a);
  await client.leave();
  await expect.poll(countSessions, { interval: 5 }).toBe(1);
  await expect.poll(countSessions, { timeout: 20_000 }).toBeFalsy();
  expect(await client.moveTo(b)).toBe(false);
  await idle.leave();
  expect(await idle.moveTo(b)).toBe(true);
});

test.each<[string, (server: SiteServer) => unknown]>([
  ["was removed from its room", ({ io }) => io.socketsLeave("news")],
  ["was put into a room", ({ io }) => io.socketsJoin("sports")],
  ["was disconnected", ({ io }) => io.in("news").disconnectSockets()],
  ["missed a local event", ({ io }) => io.local.emit("value", 1)],
  ["missed an event that was dropped", ({ io }) => io.emit("value", Buffer.alloc(257 * 2 ** 20))],
  ["lost the event log", ({ node }) => node.data.drop("socket.io.messages")],
])("a client that %s while it was away does not recover", async (_, act) => {
  const { a, b } = await startSite();
  const client = await connect(a);
  await client.leave();
  await untilHeard(a);
  await act(b);
  await b.io.timeout(500).fetchSockets().catch(String);
  expect(await client.moveTo(b)).toBe(false);
});

test("a client recovers in any space, also after a move, but not if it was away during the move", async () => {
  const { a, b, dataNode } = await startSite({}, "events");
  const [staying, away] = [await connect(a), await connect(a)];
  async function expectToRecover(from: SiteServer, to: SiteServer): Promise<void> {
    await staying.leave();
    from.io.to("news").emit("value", "missed");
    await untilHeard(from);
    expect(await staying.moveTo(to)).toBe(true);
    expect(await staying.takeValues(to)).toEqual(["missed"]);
  }
  await expectToRecover(a, b);
  const collections = ["socket.io.messages", "socket.io.sessions"];
  expect(await dataNode.data.list()).toMatchObject(
    collections.map((name) => ({ name, space: "events" })),
  );

  await away.leave();
  await untilHeard(a);
  const moving = moveData(dataNode.data.client, { to: "default", collections });
  for (const value of [1, 2, 3]) a.io.to("news").emit("value", value);
  await moving;
  expect(await staying.takeValues(a)).toEqual([1, 2, 3]);
  expect(await away.moveTo(b)).toBe(false);
  await expectToRecover(b, a);
  expect([...a.errors, ...b.errors]).toEqual([]);
});

test("a client is not told that it has recovered if that becomes impossible during a middleware", async () => {
  const { a, b } = await startSite({ skipMiddlewares: false });
  const client = await connect(a);
  b.io.use((_, next) => {
    b.io.socketsLeave("news");
    next();
  });
  await client.leave();
  const closed = client.next("disconnect").then(() => "closed");
  expect(await Promise.race([client.moveTo(b), closed])).toBe("closed");
});

test("a server without the option is reported, and its events prevent a recovery", async () => {
  const { a, b, serve } = await startSite();
  const client = await connect(a);
  await client.leave();
  (await serve({})).io.emit("value", 1);
  await expect.poll(() => b.errors).toMatchObject([{ code: "INCOMPATIBLE" }]);
  expect(await client.moveTo(b)).toBe(false);
});

test("local events keep their order, and reach other servers when the data nodes are back", async () => {
  const { a, b, network, dataNode } = await startSite();
  const [local, far] = [await connect(a), await connect(b)];
  local.socket.on("ask", (answer) => answer("yes"));
  const stall = network.stall(a.node.peer, dataNode.peer);
  a.io.emit("value", 1);
  expect(await local.remote().timeout(10_000).emitWithAck("ask")).toBe("yes");
  a.io.emit("value", 2);
  local.remote().disconnect();
  await local.next("disconnect");
  expect([local.values, far.values]).toEqual([[1, 2], []]);
  stall[Symbol.dispose]();
  expect(await far.takeValues(a)).toEqual([1, 2]);
});

test("a worker that emits and closes its node at once has delivered its event", async () => {
  const { a, serve } = await startSite();
  const client = await connect(a);
  const worker = await serve();
  worker.io.to("news").emit("value", 1);
  await worker.node.close();
  await expect.poll(() => client.values).toEqual([1]);
});
