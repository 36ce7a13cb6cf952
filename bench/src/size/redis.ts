import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { freePort, type ProcessReaper } from "@mosaik/testing/internal/processes";
import { Redis } from "ioredis";
import { waitUntil } from "./measure.ts";
import type { Side } from "./side.ts";

/** A running server, and a connection to it. */
interface Server {
  readonly process: ChildProcess;
  readonly port: number;
  readonly client: Redis;
}

/** Starts a Redis that syncs its log before each answer. It uses TCP, because a replica cannot use a Unix socket. */
export async function startRedisSide(root: string, reaper: ProcessReaper): Promise<Side> {
  const folder = join(root, "redis");
  let server = await startRedisServer(folder, reaper);
  let replica: Server | undefined;
  return {
    folder,
    get pid() {
      return server.process.pid ?? 0;
    },
    get: async (key) => (await server.client.get(key)) ?? undefined,
    set: async (key, value) => void (await server.client.set(key, value)),
    async setMany(entries, ttlMs) {
      if (ttlMs === undefined) return void (await server.client.mset(entries.flat()));
      const commands = entries.map(([key, value]) => ["set", key, value, "PX", ttlMs]);
      for (const [error] of (await server.client.pipeline(commands).exec()) ?? [])
        if (error) throw error;
    },
    async scan(limit) {
      let count = 0;
      for await (const keys of server.client.scanStream({ count: 1_000 })) {
        if (keys.length > 0) count += (await server.client.mget(keys)).length;
        if (count >= limit) return limit;
      }
      return count;
    },
    storedEntries: () => server.client.dbsize(),
    async restart(how) {
      await stopServer(server, how === "clean" ? "SIGTERM" : "SIGKILL");
      server = await startRedisServer(folder, reaper);
    },
    async addReplica() {
      replica = await startRedisReplica(server, join(root, "redis-new"), reaper);
      const { client } = replica;
      const offset = Number(await info(server.client, "master_repl_offset"));
      await waitUntil(
        "the replica has caught up",
        async () => Number(await info(client, "slave_repl_offset")) >= offset,
      );
      return replica.process.pid ?? 0;
    },
    longestStallMs: async () => undefined,
    async close() {
      if (replica !== undefined) await stopServer(replica, "SIGKILL");
      await stopServer(server, "SIGKILL");
    },
  };
}

/** Starts a server on a free port, which syncs each write unless the flags say otherwise. */
export async function startRedisServer(
  dir: string,
  reaper: ProcessReaper,
  flags: string[] = [],
): Promise<Server> {
  await mkdir(dir, { recursive: true });
  const port = await freePort();
  const settings = {
    port,
    bind: "127.0.0.1",
    dir,
    save: "",
    appendonly: "yes",
    appendfsync: "always",
  };
  const options = Object.entries(settings).flatMap(([name, value]) => [`--${name}`, String(value)]);
  // In a process group of its own, so that the children which rewrite its log can be ended with it.
  const process = spawn("redis-server", [...options, ...flags], {
    stdio: "ignore",
    detached: true,
  });
  reaper.add(process.pid ?? 0);
  const client = new Redis({
    port,
    retryStrategy: () => 20,
    maxRetriesPerRequest: null,
    enableReadyCheck: false,
  });
  client.on("error", () => {}); // It is refused until the server listens.
  await waitUntil("redis-server has loaded its data", async () => {
    if (process.exitCode !== null) throw new Error(`redis-server ended with ${process.exitCode}`);
    return client.status === "ready" && (await info(client, "loading")) === "0";
  });
  return { process, port, client };
}

/** Starts a replica of a server, and waits until it has its first copy. */
export async function startRedisReplica(
  primary: Server,
  dir: string,
  reaper: ProcessReaper,
  flags: string[] = [],
): Promise<Server> {
  // By default Redis waits five seconds for further replicas before it begins, which would flatter us.
  await primary.client.config("SET", "repl-diskless-sync-delay", "0");
  const replicaOf = ["--replicaof", "127.0.0.1", String(primary.port)];
  const replica = await startRedisServer(dir, reaper, [...replicaOf, ...flags]);
  await waitUntil(
    "the replica has its copy",
    async () => (await info(replica.client, "master_link_status")) === "up",
  );
  return replica;
}

async function stopServer(
  { process: server, client }: Server,
  signal: NodeJS.Signals,
): Promise<void> {
  client.disconnect();
  if (server.pid === undefined || server.exitCode !== null || server.signalCode !== null) return;
  const ended = once(server, "exit");
  process.kill(signal === "SIGKILL" ? -server.pid : server.pid, signal);
  await ended;
}

async function info(client: Redis, field: string): Promise<string | undefined> {
  return new RegExp(`^${field}:(.*?)\\r`, "m").exec(await client.info())?.[1];
}
