import { EventEmitter } from "node:events";
import { decodeUtf8 } from "@mosaik/primitives/internal";
import type { Dice, Process, Simulation } from "@mosaik/simulator";
import type { Server } from "socket.io";
import type { Gateway } from "../../src/gateway/index.ts";

export const token = "0123456789abcdef";

/** One life of a web server. */
export interface WebServer {
  readonly name: string;
  readonly process: Process;
  readonly io: Server;
  readonly gateway: Gateway;
  /** The number of its next Socket.IO event. */
  sent: number;
}

/** What the clients of a simulation share. */
export interface Stage<Server = WebServer> {
  readonly sim: Simulation;
  readonly dice: Dice;
  readonly servers: ReadonlySet<Server>;
}

/** Waits until the load balancer has a server for a client. */
export async function chooseServer<Server extends Pick<WebServer, "process">>({
  sim,
  dice,
  servers,
}: Stage<Server>): Promise<Server> {
  const ready = () => [...servers].filter(({ process }) => !process.isPaused && !process.isClosing);
  while (ready().length === 0) await sim.sleep(100);
  return dice.pick(ready());
}

/** Speaks Socket.IO over a connection in memory, and checks that the events of a session are numbered without a break. */
export class SocketClient {
  /** The number of the last event from each server in this session. */
  readonly last = new Map<string, number>();
  readonly #stage: Stage;
  #pid: string | undefined;
  #offset: string | undefined;

  constructor(stage: Stage) {
    this.#stage = stage;
  }

  /** Connects for some time. The server notices the end of the connection up to three seconds late. */
  async visit(stayMs: number): Promise<void> {
    const { sim, dice } = this.#stage;
    const { io, process } = await chooseServer(this.#stage);
    let isThere = true;
    const connection = Object.assign(new EventEmitter(), {
      protocol: 4,
      readyState: "open",
      request: { headers: {}, connection: {} },
      write: (packet: string) => isThere && process.isAlive && this.#receive(packet),
      close: () => {
        connection.readyState = "closed";
        process.clock.after(0, () => connection.emit("close", "transport close"));
      },
    });
    io["onconnection"](connection);
    connection.emit("data", `0${JSON.stringify({ pid: this.#pid, offset: this.#offset })}`);
    await sim.sleep(stayMs);
    isThere = false;
    process.clock.after(dice.pick([0, 20, 3_000]), connection.close);
    await sim.sleep(dice.between(0, 500));
  }

  #receive(packet: string): void {
    const { sim } = this.#stage;
    const data = JSON.parse(packet.slice(1));
    if (packet.startsWith("0")) {
      sim.count(data.pid === this.#pid ? "recovered" : "newSessions");
      if (data.pid !== this.#pid) this.last.clear();
      this.#pid = data.pid;
      return;
    }
    const [, server, number, offset] = data;
    const before = this.last.get(server);
    if (before !== undefined && number !== before + 1)
      sim.violation(`within one session, a client got ${number} after ${before} from ${server}`);
    this.last.set(server, number);
    this.#offset = offset;
  }
}

/** Follows an event log as an EventSource does, and checks that each offset is sent or reported exactly once. */
export class EventSourceClient {
  nextOffset: number | undefined;
  readonly #stage: Stage;
  #lastEventId: string | undefined;

  constructor(stage: Stage) {
    this.#stage = stage;
  }

  /** Reads for some time, and then sometimes stays away for longer than the retention. */
  async visit(stayMs: number): Promise<void> {
    const { sim, dice } = this.#stage;
    const { gateway } = await chooseServer(this.#stage);
    const left = new AbortController();
    void this.#read(gateway, left.signal);
    await sim.sleep(stayMs);
    left.abort();
    await sim.sleep(dice.pick([0, 100, 4_000]));
  }

  async #read(gateway: Gateway, signal: AbortSignal): Promise<void> {
    const { sim } = this.#stage;
    const id = this.#lastEventId;
    const headers = { authorization: `Bearer ${token}`, ...(id && { "last-event-id": id }) };
    const url = "http://web/logs/web.ticks?start=latest";
    const { status, body } = await gateway.fetch(new Request(url, { headers, signal }));
    if (status !== 200 && id !== undefined && !signal.aborted)
      sim.violation(`an EventSource that reconnected was stopped by the status ${status}`);
    for await (const chunk of body ?? []) {
      const [, id, name, json = ""] =
        /^id: (.*)\nevent: (.*)\ndata: (.*)/.exec(decodeUtf8(chunk)) ?? [];
      if (signal.aborted || name === undefined || name === "problem") continue;
      const {
        offset,
        from = offset,
        to = name === "item" ? offset + 1 : offset,
      } = JSON.parse(json);
      if (from !== (this.nextOffset ?? from))
        sim.violation(`an EventSource expected the offset ${this.nextOffset}, but got ${json}`);
      sim.count(`${name}Events`);
      this.nextOffset = to;
      this.#lastEventId = id;
    }
  }
}
