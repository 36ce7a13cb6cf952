import { randomBytes } from "node:crypto";
import { mkdir, mkdtemp } from "node:fs/promises";
import { join } from "node:path";
import { createProcessReaper, type ProcessReaper } from "@mosaik/testing/internal/processes";
import { startEtcd } from "../etcd/members.ts";
import type { Child } from "../processes/child.ts";
import type { Seats } from "../run-cases.ts";
import type { Access, ClientCalls, DataNodeCalls, SideName } from "./calls.ts";

/** Both systems keep their data on the disk that this repository is on. */
const diskFolder = join(import.meta.dirname, "../../node_modules/.cache/data");
const membersCount = 3;

/** The servers and clients of one case. Disposing of it ends them and removes their data. */
export class Deployment implements AsyncDisposable {
  readonly #seats: Seats;
  readonly #directory: string;
  readonly #reaper: ProcessReaper;
  readonly #dataNodes: Child<DataNodeCalls>[] = [];
  #access: Promise<Access> | undefined;
  #etcd: ReturnType<typeof startEtcd> | undefined;

  private constructor(seats: Seats, directory: string) {
    this.#seats = seats;
    this.#directory = directory;
    this.#reaper = createProcessReaper("bench data", directory);
  }

  /** Creates a deployment whose servers start when they are first needed. */
  static async create(seats: Seats): Promise<Deployment> {
    await mkdir(diskFolder, { recursive: true });
    return new Deployment(seats, await mkdtemp(join(diskFolder, "bench-")));
  }

  /** What a node needs to join the network of the data nodes. */
  access(): Promise<Access> {
    this.#access ??= this.#startDataNodes();
    return this.#access;
  }

  /** Starts the process of a client. A client of etcd calls the leader, as ours does by itself. */
  async client(side: SideName): Promise<Child<ClientCalls>> {
    const program = new URL("./client.ts", import.meta.url);
    const client = this.#seats.start<ClientCalls>(program, `client-${side}`);
    if (side === "ours") await client.call("open", { side, ...(await this.access()) });
    else {
      this.#etcd ??= startEtcd(membersCount, join(this.#directory, "etcd"), this.#reaper);
      await client.call("open", { side, secret: "", seeds: [(await this.#etcd).leaderUrl] });
    }
    return client;
  }

  /** The processor time that the data nodes together have used so far. */
  async dataNodesCpuUs(): Promise<number> {
    const used = await Promise.all(this.#dataNodes.map((node) => node.call("cpuUs", null)));
    return used.reduce((sum, cpuUs) => sum + cpuUs, 0);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#seats.stop();
    await this.#reaper.close();
  }

  async #startDataNodes(): Promise<Access> {
    const program = new URL("./data-node.ts", import.meta.url);
    for (let number = 0; number < membersCount; number++) {
      this.#dataNodes.push(this.#seats.start<DataNodeCalls>(program, `data-node-${number}`));
    }
    const secret = randomBytes(32).toString("hex");
    const seeds: string[] = [];
    for (const [number, node] of this.#dataNodes.entries()) {
      const dir = join(this.#directory, `ours-${number}`);
      seeds.push(await node.call("open", { secret, seeds, dir }));
    }
    return { secret, seeds };
  }
}
