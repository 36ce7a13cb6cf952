import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { planEtcdMembers } from "../etcd/members.ts";
import type { Child } from "../processes/child.ts";
import type { Calls } from "./calls.ts";
import type { Timings } from "./cases.ts";
import { type Seat, type SeatInit, startClient } from "./seat.ts";
import { membersCount } from "./side.ts";

/** Its own defaults, which are 100 and 1,000 ms; or what `lanTimings` are. */
const timingFlags: { readonly [Name in Timings]: readonly string[] } = {
  default: [],
  lan: ["--heartbeat-interval=50", "--election-timeout=300"],
};

/** Members of etcd: a server each, and a process beside it that is its client. */
export async function etcdSeats(init: SeatInit): Promise<readonly Seat[]> {
  const { timings } = init.setting;
  const members = await planEtcdMembers(membersCount, init.directory);
  const seats: Seat[] = [];
  for (const [number, { clientUrl, flags }] of members.entries()) {
    const client = await startClient("etcd", number, init);
    const nothing = { directory: "", key: "", secretKey: "" };
    await client.call("open", { addresses: [clientUrl], timings, ...nothing });
    seats.push(new EtcdSeat(client, [...flags, ...timingFlags[timings]], init));
  }
  return seats;
}

class EtcdSeat implements Seat {
  readonly client: Child<Calls>;
  readonly #flags: readonly string[];
  readonly #init: SeatInit;
  #server: ChildProcess | undefined;

  constructor(client: Child<Calls>, flags: readonly string[], init: SeatInit) {
    this.client = client;
    this.#flags = flags;
    this.#init = init;
  }

  async start(): Promise<void> {
    const server = spawn("etcd", this.#flags, { stdio: "ignore" });
    await once(server, "spawn");
    this.#init.hold(server.pid ?? 0);
    this.#server = server;
  }

  async kill(): Promise<void> {
    const server = this.#server;
    if (server === undefined) throw new Error("it is not started");
    const ended = once(server, "exit");
    server.kill("SIGKILL");
    await ended;
    this.#init.release(server.pid ?? 0);
  }
}
