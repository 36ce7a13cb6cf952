import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readdir, readFile, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { BenchOptions } from "../options.ts";

/** A NATS server of our own. */
export interface Broker {
  readonly address: string;
  readonly pid: number;
  readonly version: string;
  close(): Promise<void>;
}

/** Runs the server until its input ends, however this process ends, and leaves nothing behind. */
const script =
  'nats-server -c "$1/nats.conf" & server=$!; read -r _; kill -9 $server; wait $server; rm -rf "$1"';
const startTimeoutMs = 10_000;

/** Starts a NATS server on a free port of the loopback; `undefined` where none is installed. */
export async function startBroker({ hasJetStream = false } = {}): Promise<Broker | undefined> {
  const version = spawnSync("nats-server", ["--version"], { encoding: "utf8" });
  if (version.status !== 0) return undefined;
  const directory = await mkdtemp(join(tmpdir(), "bench-nats-"));
  const jetStream = hasJetStream ? `jetstream { store_dir: "${directory}" }\n` : "";
  await writeFile(
    join(directory, "nats.conf"),
    `listen: "127.0.0.1:-1"\nports_file_dir: "${directory}"\n${jetStream}`,
  );
  const shell = spawn("sh", ["-c", script, "sh", directory], {
    stdio: ["pipe", "ignore", "ignore"],
    detached: true,
  });
  const close = async (): Promise<void> => {
    const ended = once(shell, "exit");
    shell.stdin.end();
    await ended;
  };
  const deadline = Date.now() + startTimeoutMs;
  while (Date.now() < deadline) {
    const found = await readPorts(directory);
    if (found !== undefined)
      return { ...found, version: version.stdout.trim().replace(": v", " "), close };
    await sleep(20);
  }
  await close();
  throw new Error("nats-server did not start");
}

/** Like {@link startBroker}, but also reports the version of the server, or that it is missing. */
export async function findBroker(
  met: BenchOptions["met"],
  { hasJetStream = false } = {},
): Promise<Broker | undefined> {
  const broker = await startBroker({ hasJetStream });
  if (broker !== undefined) met(broker.version);
  else {
    console.error(
      "skipped the peer NATS: there is no 'nats-server' on the PATH (Debian: apt-get install nats-server)",
    );
  }
  return broker;
}

/** Reads the file `nats-server_PID.ports`, which the server writes when it listens. */
async function readPorts(directory: string): Promise<Pick<Broker, "address" | "pid"> | undefined> {
  const file = (await readdir(directory)).find((name) => name.endsWith(".ports"));
  if (file === undefined) return undefined;
  try {
    const ports: { nats?: readonly string[] } = JSON.parse(
      await readFile(join(directory, file), "utf8"),
    );
    const address = ports.nats?.[0];
    return address === undefined ? undefined : { address, pid: Number(/_(\d+)\./.exec(file)?.[1]) };
  } catch {
    return undefined; // it is being written
  }
}
