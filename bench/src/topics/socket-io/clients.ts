// The clients speak Socket.IO's protocol over bare WebSockets. `socket.io-client` would take more processor time than
// the servers, which are what is compared.
import { WebSocket } from "ws";
import type { Answers } from "../../processes/calls.ts";
import { nowUs } from "../../processes/clock.ts";
import { serveCalls } from "../../processes/serve.ts";
import { quantile } from "../../statistics.ts";
import { Tally } from "../tally.ts";
import { confirmEvery } from "../window.ts";
import { type Broadcast, type ClientCalls, rooms, servers } from "./calls.ts";

/** How the packets of Engine.IO and Socket.IO begin. */
const packets = { open: "0", ping: "2", pong: "3", connect: "40", event: "42" };

/** For each server, one of its clients, and how many events of its broadcasts have come to all clients. */
const senders = Array.from({ length: servers }, () => ({
  client: undefined as WebSocket | undefined,
  events: 0,
}));
let tally = new Tally();
let latenciesUs: number[] = [];

/** Connects a client, which checks that it gets each broadcast to its room once, and in the order of its server. */
function connect(port: number, room: number, roomSize: number): Promise<WebSocket> {
  const client = new WebSocket(`ws://127.0.0.1:${port}/socket.io/?EIO=4&transport=websocket`);
  const expected = senders.map(() => room);
  const received = ({ from, number, sentUs }: Broadcast): void => {
    const sender = senders[from];
    if (sender === undefined || number !== expected[from]) {
      tally.fail(new Error(`event ${number} of server ${from} came in place of ${expected[from]}`));
      return;
    }
    expected[from] = number + rooms;
    if (sentUs !== 0) latenciesUs.push(nowUs() - sentUs);
    if (++sender.events % (confirmEvery * roomSize) === 0) {
      sender.client?.send(`${packets.event}["confirm"]`);
    }
    tally.add();
  };
  return new Promise((resolve, reject) => {
    client.on("error", reject);
    client.on("close", () => tally.fail(new Error("a client was disconnected")));
    client.on("message", (data) => {
      const packet = data.toString();
      if (packet.startsWith(packets.event)) received(JSON.parse(packet.slice(2))[1]);
      else if (packet.startsWith(packets.connect)) resolve(client);
      else if (packet.startsWith(packets.open)) client.send(`${packets.connect}{"room":${room}}`);
      else if (packet === packets.ping) client.send(packets.pong);
    });
  });
}

const answers: Answers<ClientCalls> = {
  connect: async ({ ports, roomSize }) => {
    await Promise.all(
      senders.map(async (sender, server) => {
        for (let room = 0; room < rooms; room++) {
          if ((room + server) % servers >= roomSize) continue;
          sender.client = await connect(ports[server] ?? 0, room, roomSize);
        }
      }),
    );
    return null;
  },
  arrived: async ({ events }) => {
    const lastUs = await tally.complete(events);
    const [p50us, p99us] = [quantile(latenciesUs, 0.5), quantile(latenciesUs, 0.99)];
    tally = new Tally();
    latenciesUs = [];
    return { lastUs, p50us, p99us };
  },
};

serveCalls<ClientCalls>(async () => answers, []);
