import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { chmodSync, chownSync, existsSync, globSync, mkdirSync, realpathSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { delimiter, dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { ProcessReaper } from "@mosaik/testing/processes";
import type { BenchOptions } from "../options.ts";

const startTimeoutMs = 30_000;

/** A running PostgreSQL server. */
export interface Postgres {
  readonly url: string;
  stop(): Promise<void>;
}

/** True if the PostgreSQL server is installed. Its version is reported to `met`. */
export function hasPostgres(met: BenchOptions["met"]): boolean {
  const programs = findPostgres();
  if (programs === undefined) return false;
  const version = execFileSync(join(programs, "postgres"), ["--version"], { encoding: "utf8" });
  met(`PostgreSQL ${/\d[\d.]*/.exec(version)?.[0]}`);
  return true;
}

/** The folder with the programs of the PostgreSQL server, if it is installed. Debian keeps them off the PATH. */
function findPostgres(): string | undefined {
  const path = (process.env["PATH"] ?? "").split(delimiter);
  const initdb = [...path, ...globSync("/usr/lib/postgresql/*/bin")]
    .map((folder) => join(folder, "initdb"))
    .find(existsSync);
  return initdb && dirname(realpathSync(initdb));
}

/** Starts a server on loopback, with a new database in a folder. It syncs each commit, as it does by default. */
export async function startPostgres(folder: string, reaper: ProcessReaper): Promise<Postgres> {
  const programs = findPostgres();
  if (programs === undefined) throw new Error("PostgreSQL is not installed");
  const data = join(folder, "postgres");
  mkdirSync(data);
  // PostgreSQL refuses to run as root.
  const user = process.getuid?.() === 0 ? { uid: idOf("-u"), gid: idOf("-g") } : undefined;
  if (user !== undefined) {
    chmodSync(folder, 0o755);
    chownSync(data, user.uid, user.gid);
  }
  const options = { ...user, cwd: data };
  execFileSync(
    join(programs, "initdb"),
    ["--pgdata", data, "--username", "bench", "--auth", "trust", "--no-sync"],
    options,
  );
  const port = String(await freePort());
  const settings = {
    port,
    listen_addresses: "127.0.0.1",
    unix_socket_directories: "",
    max_connections: "200",
    shared_buffers: "256MB",
  };
  const server = spawn(
    join(programs, "postgres"),
    ["-D", data, ...Object.entries(settings).map(([name, value]) => `--${name}=${value}`)],
    { ...options, stdio: ["ignore", "ignore", "pipe"] },
  );
  let log = "";
  server.stderr.on("data", (text) => {
    log = (log + text).slice(-2_000);
  });
  reaper.add(server.pid ?? 0);
  const ended = once(server, "exit");
  const stop = async (): Promise<void> => {
    server.kill("SIGQUIT"); // unlike SIGKILL, this also ends its other processes and frees its shared memory
    await ended;
    reaper.remove(server.pid ?? 0);
  };
  const url = `postgresql://bench:unused@127.0.0.1:${port}/postgres`;
  for (const deadline = Date.now() + startTimeoutMs; Date.now() < deadline; await sleep(50)) {
    if (server.exitCode !== null) break;
    const { status } = spawnSync(join(programs, "pg_isready"), ["--dbname", url]);
    if (status === 0) return { url, stop };
  }
  throw new Error(`PostgreSQL did not start: ${log}`);
}

function idOf(flag: "-u" | "-g"): number {
  return Number(execFileSync("id", [flag, "postgres"], { encoding: "utf8" }));
}

async function freePort(): Promise<number> {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo; // it listens on TCP
  await once(server.close(), "close");
  return port;
}
