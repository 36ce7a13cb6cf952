import { sleep } from "@mosaik/primitives/internal";
import type { FaultName, Process, Program, Simulation, Workload } from "@mosaik/simulator";
import { defineEventLog } from "mosaik";
import { Server } from "socket.io";
import { z } from "zod";
import { createGateway } from "../../src/gateway/index.ts";
import { createAdapter } from "../../src/socket.io/index.ts";
import { chooseServer, EventSourceClient, SocketClient, token, type WebServer } from "./clients.ts";
import { OrderingClient, Orders } from "./orders.ts";
import { plantedBugs } from "./planted-bugs.ts";

const Ticks = defineEventLog("web.ticks", { schema: z.number(), retain: { forMs: 2_000 } });

/** The faults that web servers must cope with. */
export const faults: readonly FaultName[] = [
  "kill-leader",
  "kill-client",
  "restart-client",
  "restart-data-nodes",
  "isolate-leader",
  "isolate-client",
  "long-silence",
  "pause-client",
  "delay-clients",
  "lossy",
];

/**
 * Web servers broadcast numbered events with Socket.IO, and append to an event log that their gateways expose. Clients
 * keep moving between them. Within a session, or after a position, nothing may be repeated or silently missing. An order
 * with an idempotency key is appended once.
 */
export const webClients: Workload<{ readonly faults: readonly FaultName[] }> = {
  name: "web-clients",
  plan: (dice) => ({ faults: dice.some(faults, 0.4) }),
  conditions: ({ faults }) => ({ faults, faultEveryMs: 2_000, stormMs: 15_000 }),
  plantedBugs,
  create(sim, _plan, dice) {
    const servers = new Set<WebServer>();
    const stage = { sim, dice, servers };
    const sockets = Array.from({ length: 4 }, () => new SocketClient(stage));
    const sources = Array.from({ length: 2 }, () => new EventSourceClient(stage));
    const clients = [...sockets, ...sources];
    const ordering = new OrderingClient(stage);
    // The sessions of Socket.IO can be parted from its messages.
    sim.sets.push(
      { collections: [Ticks.name, "socket.io.sessions"] },
      { collections: [Orders.name, "socket.io.messages"] },
    );
    return {
      async start() {
        await sim.untilSettled();
        for (const name of ["a", "b", "c"]) {
          const program = (process: Process) => serve(sim, process, servers);
          await sim.addMachine({ name: `web server ${name}`, program }).start();
        }
        // A set can be moved once a part of it exists.
        const { node } = (await chooseServer(stage)).process;
        for (const log of [Ticks, Orders]) await node.open(log);
      },
      async act() {
        const visit = async (client: Pick<SocketClient, "visit">): Promise<void> => {
          while (sim.isStormy) await client.visit(dice.between(10, 1_500));
        };
        await Promise.all([...clients, ordering].map(visit));
      },
      async settle() {
        // A hole shows with the next event, so each client must hear from each server once more.
        const before = new Map([...servers].map(({ name, sent }) => [name, sent]));
        const received = sources.map(({ nextOffset }) => nextOffset ?? 0);
        const hasHeard = () =>
          sockets.every(({ last }) =>
            [...before].every(([name, sent]) => (last.get(name) ?? -1) >= sent),
          ) && sources.every(({ nextOffset }, at) => (nextOffset ?? 0) > (received[at] ?? 0));
        for (const client of clients) {
          void (async () => {
            while (!hasHeard()) await client.visit(5_000);
          })();
        }
        await sim.expect("all clients get new events", hasHeard);
        await ordering.checkLog((await chooseServer(stage)).process.node);
      },
      check: () => [],
    };
  },
};

function serve(sim: Simulation, process: Process, servers: Set<WebServer>): Program {
  const { node, clock, dice, machine, life } = process;
  const io = new Server({
    adapter: createAdapter(node, { onError: (error) => sim.trace(`${machine.name}: ${error}`) }),
    connectionStateRecovery: { skipMiddlewares: false },
  });
  io.use((_, next) => void clock.after(dice.between(0, 50), () => next()));
  io.on("connection", (socket) => void socket.join("news"));
  const gateway = createGateway(node, { token, eventLogs: [Ticks, Orders] });
  const server: WebServer = { name: `${machine.name}.${life}`, process, io, gateway, sent: 0 };
  servers.add(server);
  void (async () => {
    while (!process.isClosing) {
      io.to("news").emit("tick", server.name, server.sent++);
      if (dice.chance(0.2)) node.transaction((tx) => tx.open(Ticks).append(1)).catch(() => {});
      await sleep(clock, dice.between(0, 150));
    }
  })();
  return {
    async close() {
      // This is what `io.close()` does before it closes the engine, which this server does not have.
      for (const socket of io.sockets.sockets.values()) socket._onclose("server shutting down");
      await io.sockets.adapter.close();
    },
    ended: () => void servers.delete(server),
  };
}
