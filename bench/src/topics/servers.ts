import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createProcessReaper } from "@mosaik/testing/internal/processes";
import { Redis } from "ioredis";
import type { BenchOptions } from "../options.ts";
import { hasRedis, startRedis } from "../redis/server.ts";
import type { Seats } from "../run-cases.ts";
import { selectSides } from "../select.ts";
import { processCpuMs } from "../size/measure.ts";
import { startBroker } from "../streams/broker.ts";

/** The server of another side. */
export interface Server extends AsyncDisposable {
  readonly address: string;
  readonly pid: number;
}

/** The sides that can run, with their servers. */
export interface Sides<Name extends string> extends AsyncDisposable {
  readonly names: readonly Name[];
  /** Ours has none. */
  readonly servers: ReadonlyMap<Name, Server>;
}

/** Starts a server of its own for each other side that was asked for. Disposing stops the processes, then the servers. */
export async function startSides<Name extends string>(
  all: readonly Name[],
  options: BenchOptions,
  seats: Seats,
): Promise<Sides<Name>> {
  const wanted = selectSides(all, options.sides);
  const servers = new Map<Name, Server>();
  for (const name of wanted.filter((one) => one !== "ours")) {
    const server = await (name === "nats" ? natsServer(options) : redisServer(options));
    if (server !== undefined) servers.set(name, server);
  }
  return {
    names: wanted.filter((name) => name === "ours" || servers.has(name)),
    servers,
    async [Symbol.asyncDispose]() {
      await seats.stop();
      for (const server of servers.values()) await server[Symbol.asyncDispose]();
    },
  };
}

/** Starts a NATS server, or says on stderr that none is installed. */
async function natsServer({ met }: BenchOptions): Promise<Server | undefined> {
  const broker = await startBroker();
  if (broker === undefined) {
    console.error("NATS left out: no nats-server on the PATH");
    return undefined;
  }
  met(broker.version);
  return { address: broker.address, pid: broker.pid, [Symbol.asyncDispose]: broker.close };
}

/** Starts a Redis server, or says on stderr that none is installed. Pub/sub writes nothing to its log. */
async function redisServer({ met }: BenchOptions): Promise<Server | undefined> {
  if (!hasRedis()) {
    console.error("Redis left out: no redis-server on the PATH");
    return undefined;
  }
  const folder = await mkdtemp(join(tmpdir(), "bench-topics-"));
  const reaper = createProcessReaper("bench topics", folder);
  const address = await startRedis(folder, reaper);
  const client = new Redis(address);
  const info = await client.info("server");
  client.disconnect();
  met(`Redis ${/^redis_version:(\S+)/m.exec(info)?.[1]}`);
  return {
    address,
    pid: Number(/^process_id:(\d+)/m.exec(info)?.[1]),
    async [Symbol.asyncDispose]() {
      await reaper.close();
      await rm(folder, { recursive: true, force: true });
    },
  };
}

/** The processor time that a server has used, in microseconds: 0 without a server, and `NaN` except on Linux. */
export async function serverCpuUs(server: Server | undefined): Promise<number> {
  if (server === undefined) return 0;
  return process.platform === "linux" ? (await processCpuMs(server.pid)) * 1e3 : Number.NaN;
}
