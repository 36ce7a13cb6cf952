import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { Server } from "socket.io";
import type { Answers } from "../../processes/calls.ts";
import { cpuUs, nowUs } from "../../processes/clock.ts";
import { serveCalls } from "../../processes/serve.ts";
import { Window } from "../window.ts";
import { type Broadcast, rooms, type ServerCalls, type ServerPlace } from "./calls.ts";

const text = "x".repeat(55);
const http = createServer();
const io = new Server(http);
const window = new Window(2_048, 64);
const joins: (Promise<void> | void)[] = [];
let from = 0;
let number = 0;

/** Gives the server the adapter of a side. Returns the address that the other servers need. */
async function adapt({ side, address }: ServerPlace): Promise<string> {
  if (side === "ours") {
    const { createAdapter } = await import("@mosaik/adapters/socket.io");
    const { joinNetwork } = await import("../sides/ours.ts");
    const node = await joinNetwork(address);
    io.adapter(createAdapter(node));
    return node.invite();
  }
  const { createAdapter, createShardedAdapter } = await import("@socket.io/redis-adapter");
  const { connectRedis } = await import("../sides/redis.ts");
  const path = address ?? "";
  const clients = await Promise.all([connectRedis(path), connectRedis(path)]);
  io.adapter(side === "redis" ? createAdapter(...clients) : createShardedAdapter(...clients));
  return path;
}

function broadcast(sentUs: number): Promise<void> | undefined {
  const event: Broadcast = { from, number, sentUs, text };
  io.to(`room-${number++ % rooms}`).emit("event", event);
  return window.sent();
}

async function flood(ms: number): Promise<void> {
  for (const endUs = nowUs() + ms * 1e3; nowUs() < endUs; ) {
    const waits = broadcast(0);
    if (waits !== undefined) await waits;
  }
}

async function pace(ms: number, perSecond: number): Promise<void> {
  const startUs = nowUs();
  for (let sent = 0; sent < (perSecond * ms) / 1e3; sent++) {
    const earlyUs = startUs + (sent * 1e6) / perSecond - nowUs();
    if (earlyUs > 0) await sleep(earlyUs / 1e3);
    await broadcast(nowUs());
  }
}

const answers: Answers<ServerCalls> = {
  open: async (place) => {
    from = place.index;
    const address = await adapt(place);
    io.on("connection", (socket) => {
      joins.push(socket.join(`room-${socket.handshake.auth["room"]}`));
      socket.on("confirm", () => window.confirmed());
    });
    await once(http.listen(0, "127.0.0.1"), "listening");
    return { address, port: (http.address() as AddressInfo).port }; // it listens on TCP
  },
  ready: async ({ clients }) => {
    await Promise.all(joins);
    while ((await io.fetchSockets()).length < clients) await sleep(20);
    return null;
  },
  load: async ({ ms, perSecond }) => {
    const first = number;
    await (perSecond === undefined ? flood(ms) : pace(ms, perSecond));
    return number - first;
  },
  cpuUs: async () => cpuUs(),
};

serveCalls<ServerCalls>(async () => answers, ["load"]);
