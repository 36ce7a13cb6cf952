import { spawn, spawnSync } from "node:child_process";
import { access } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { ProcessReaper } from "@mosaik/testing/internal/processes";
import type { BenchOptions } from "../options.ts";

const startTimeoutMs = 10_000;

/** True if `redis-server` is on the PATH. Its version is reported to `met`. */
export function hasRedis(met?: BenchOptions["met"]): boolean {
  const { status, stdout } = spawnSync("redis-server", ["--version"], { encoding: "utf8" });
  if (status === 0) met?.(`Redis ${/v=(\S+)/.exec(stdout)?.[1]}`);
  return status === 0;
}

/** True if that server was also built with TLS. */
export function hasRedisWithTls(met?: BenchOptions["met"]): boolean {
  if (!hasRedis(met)) return false;
  // Without any port it ends at once, and a build without TLS ends even earlier, at the unknown option.
  const flags = ["--port", "0", "--tls-port", "0"];
  return spawnSync("redis-server", flags, { encoding: "utf8" }).stdout.includes("not listen");
}

/** Starts a Redis server that keeps its log in a directory, and returns the path of its socket. The reaper ends it. */
export async function startRedis(directory: string, reaper: ProcessReaper): Promise<string> {
  const socket = join(directory, "redis.sock");
  const settings = {
    port: "0",
    unixsocket: socket,
    dir: directory,
    save: "",
    appendonly: "yes",
    appendfsync: "everysec",
  };
  const options = Object.entries(settings).flatMap(([name, value]) => [`--${name}`, value]);
  reaper.add(spawn("redis-server", options, { stdio: "ignore" }).pid ?? 0);
  for (const deadline = Date.now() + startTimeoutMs; Date.now() < deadline; await sleep(20)) {
    const isUp = await access(socket).then(
      () => true,
      () => false,
    );
    if (isUp) return socket;
  }
  throw new Error(`redis-server did not start in ${startTimeoutMs} ms`);
}
