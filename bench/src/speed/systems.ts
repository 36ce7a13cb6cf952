import { randomBytes, randomUUID } from "node:crypto";
import { mkdir, mkdtemp, writeFile } from "node:fs/promises";
import { join } from "node:path";
import {
  createProcessReaper,
  freePort,
  type ProcessReaper,
} from "@mosaik/testing/internal/processes";
import { compileProgram, root } from "../build.ts";
import { startEtcd } from "../etcd/members.ts";
import type { FloorAddress } from "../floor.ts";
import { startPostgres } from "../postgres.ts";
import type { CallTable } from "../processes/calls.ts";
import type { Child } from "../processes/child.ts";
import type { Seats } from "../run-cases.ts";
import { startRedisReplica, startRedisServer } from "../size/redis.ts";
import type { Certificate } from "../streams/certificate.ts";
import type { Calls } from "./calls.ts";

/** All systems keep their data on the disk that this repository is on. */
const diskFolder = join(root, "bench/node_modules/.cache/speed");
const worker = join(import.meta.dirname, "worker.ts");

/** The processes and the folder of one side. Disposing of it ends the processes and removes their data. */
export class Site<Table extends CallTable<Table> = Calls> implements AsyncDisposable {
  readonly folder: string;
  /** The root of the checkout whose packages it runs. */
  readonly checkout: string;
  readonly reaper: ProcessReaper;
  readonly clientPids: number[] = [];
  /** Stops the servers that must not simply be killed, once their clients have ended. */
  readonly servers = new AsyncDisposableStack();
  /** The flags of Node.js for the processes that start from now on. */
  flags: readonly string[] = [];
  readonly #side: string;
  readonly #seats: Seats;
  readonly #program: URL;
  readonly #children: Child<Table>[] = [];

  private constructor(side: string, checkout: string, program: URL, seats: Seats, folder: string) {
    this.folder = folder;
    this.checkout = checkout;
    this.#side = side;
    this.#seats = seats;
    this.#program = program;
    this.reaper = createProcessReaper("bench speed", folder);
  }

  /** Creates a site whose processes run `source` on the built packages of a checkout. */
  static async create<Table extends CallTable<Table> = Calls>(
    side: string,
    checkout: string,
    seats: Seats,
    source: string = worker,
  ): Promise<Site<Table>> {
    await mkdir(diskFolder, { recursive: true });
    const folder = await mkdtemp(join(diskFolder, "run-"));
    const program = await compileProgram(source, join(folder, "program"), checkout);
    return new Site(side, checkout, program, seats, folder);
  }

  start(role: "client" | "data-node" | "member"): Child<Table> {
    const name = `${this.#side}-${role}-${this.#children.length}`;
    const child = this.#seats.startBuilt<Table>(this.#program, name, this.flags);
    this.#children.push(child);
    if (role === "client") this.clientPids.push(child.pid);
    return child;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#children.map((child) => child.stop()));
    await this.servers.disposeAsync();
    await this.reaper.close();
  }
}

/** The running servers of one side. */
export interface System {
  /** If this is empty, the CPU time and the memory of the side are not reported. */
  readonly serverPids: readonly number[];
  /** Starts the process of a client, and waits until it is ready. */
  connect(): Promise<Child<Calls>>;
  /** Kills the first data node, and starts it again as its own client. Only mosaik has this method. */
  restart?(): Promise<Child<Calls>>;
}

/** Connects clients one after the other, because many processes that load at once can miss their timeouts. */
export async function connectMany(system: System, count: number): Promise<Child<Calls>[]> {
  const clients: Child<Calls>[] = [];
  while (clients.length < count) clients.push(await system.connect());
  return clients;
}

/** Starts the servers of a system. */
export type StartSystem = (site: Site) => Promise<System>;

/** With `isEmbedded`, the first data node is also the client. */
export function mosaik(
  founders: number,
  { isEmbedded = false, hasTickets = false, isLog = false } = {},
): StartSystem {
  return async (site) => {
    const issuerKey = hasTickets ? randomBytes(32).toString("hex") : undefined;
    const seeds: string[] = [];
    const place = { network: `speed-${randomUUID()}`, seeds, issuerKey };
    const dataOf = (number: number) => ({ dir: join(site.folder, String(number)), founders });
    const first = site.start("data-node");
    const nodes = [first, ...Array.from({ length: founders - 1 }, () => site.start("data-node"))];
    for (const [number, node] of nodes.entries()) {
      seeds.push(await node.call("join", { ...place, data: dataOf(number) }));
    }
    return {
      serverPids: nodes.map(({ pid }) => pid),
      async connect() {
        const client = isEmbedded ? first : site.start("client");
        if (!isEmbedded) await client.call("join", place);
        await client.call(isLog ? "openOurLog" : "openOurs", null);
        return client;
      },
      async restart() {
        await first.kill();
        const node = site.start("data-node");
        await node.call("join", { ...place, seeds: seeds.slice(1), data: dataOf(0) });
        await node.call("openOurs", null);
        return node;
      },
    };
  };
}

/** A primary and its replicas, which all sync their logs after each write or once a second. */
export function redis(
  servers: number,
  { sync = "always", hasTls = false }: { sync?: "always" | "everysec"; hasTls?: boolean } = {},
): StartSystem {
  return async (site) => {
    const tls = hasTls ? await prepareRedisTls(site.folder) : undefined;
    const flags = ["--appendfsync", sync, ...(tls?.flags ?? [])];
    const folderOf = (number: number) => join(site.folder, String(number));
    const listening = tls ? ["--tls-port", String(tls.port)] : [];
    const primary = await startRedisServer(folderOf(0), site.reaper, [...flags, ...listening]);
    // With TLS, the plain port serves only to see that the server is ready.
    const port = tls?.port ?? primary.port;
    const all = [primary];
    while (all.length < servers)
      all.push(
        await startRedisReplica({ ...primary, port }, folderOf(all.length), site.reaper, flags),
      );
    for (const { client } of all) client.disconnect();
    return {
      serverPids: all.map(({ process }) => process.pid ?? 0),
      async connect() {
        const client = site.start("client");
        await client.call("openRedis", { port, hasReplicas: servers > 1, cert: tls?.cert });
        return client;
      },
    };
  };
}

async function prepareRedisTls(folder: string) {
  const { key, cert } = await makeCertificate();
  const file = join(folder, "tls.pem");
  await writeFile(file, key + cert);
  const files = ["key", "cert", "ca-cert"].flatMap((name) => [`--tls-${name}-file`, file]);
  const flags = [...files, "--tls-auth-clients", "no", "--tls-replication", "yes"];
  return { cert, flags, port: await freePort() };
}

async function makeCertificate(): Promise<Certificate> {
  return (await import("../streams/certificate.ts")).makeCertificate(); // It is slow to load.
}

/** The floor of one server, or of three, of which it runs only the two that are a majority. */
export function floor(servers: 1 | 3, { isLog = false } = {}): StartSystem {
  return async (site) => {
    const certificate = await makeCertificate();
    const serverPids: number[] = [];
    const serve = (follower?: FloorAddress): Promise<FloorAddress> => {
      const server = site.start("member");
      serverPids.push(server.pid);
      const file = join(site.folder, `${server.pid}.log`);
      return server.call("serveFloor", { certificate, file, follower });
    };
    const follower = servers === 3 ? await serve() : undefined;
    const leader = await serve(follower);
    return {
      serverPids,
      async connect() {
        const client = site.start("client");
        await client.call("openFloor", { leader, follower, isLog });
        return client;
      },
    };
  };
}

/** A primary, which confirms a commit once it and its standby have synced it. */
export const postgres: StartSystem = async (site) => {
  const settings = { synchronous_standby_names: "*" };
  const { url, stop } = await startPostgres(site.folder, site.reaper, { settings });
  site.servers.defer(stop);
  const folder = join(site.folder, "standby");
  await mkdir(folder);
  site.servers.defer((await startPostgres(folder, site.reaper, { standbyOf: url })).stop);
  return {
    serverPids: [], // Its processes come and go with the connections, and share their memory.
    async connect() {
      const client = site.start("client");
      await client.call("openPostgres", { url });
      return client;
    },
  };
};

/** Three members. Clients call the leader, which is the fastest way to use etcd. */
export const etcd: StartSystem = async (site) => {
  const { pids, leaderUrl } = await startEtcd(3, site.folder, site.reaper);
  return {
    serverPids: pids,
    async connect() {
      const client = site.start("client");
      await client.call("openEtcd", { url: leaderUrl });
      return client;
    },
  };
};
