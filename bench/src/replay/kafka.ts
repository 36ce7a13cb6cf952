import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, writeFile } from "node:fs/promises";
import { connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { createProcessReaper } from "@mosaik/testing/processes";

/** A Kafka broker of our own. */
export interface Kafka extends AsyncDisposable {
  readonly address: string;
}

/** Long, as a Java program starts slowly on a busy machine. */
const startTimeoutMs = 300_000;

/** Starts a Kafka broker without replicas on the loopback; `undefined` if no `kafka-server-start.sh` is on the PATH. */
export async function startKafka(): Promise<Kafka | undefined> {
  if (spawnSync("kafka-storage.sh", ["random-uuid"]).status !== 0) return undefined;
  const folder = await mkdtemp(join(tmpdir(), "bench-kafka-"));
  const reaper = createProcessReaper("bench kafka", folder);
  try {
    const [port, controllerPort] = [await freePort(), await freePort()];
    const address = `127.0.0.1:${port}`;
    const settings = {
      "process.roles": "broker,controller",
      "node.id": 1,
      listeners: `PLAINTEXT://${address},CONTROLLER://127.0.0.1:${controllerPort}`,
      "controller.listener.names": "CONTROLLER",
      "controller.quorum.bootstrap.servers": `127.0.0.1:${controllerPort}`,
      "log.dirs": join(folder, "data"),
      "offsets.topic.replication.factor": 1,
      "group.initial.rebalance.delay.ms": 0,
    };
    const file = join(folder, "server.properties");
    const lines = Object.entries(settings).map(([name, value]) => `${name}=${value}\n`);
    await writeFile(file, lines.join(""));
    const format = ["format", "--standalone", "-t", "AAAAAAAAQACAAAAAAAAAAQ", "-c", file];
    const formatted = spawnSync("kafka-storage.sh", format, { encoding: "utf8" });
    if (formatted.status !== 0) throw new Error(`kafka-storage.sh failed: ${formatted.stderr}`);
    reaper.add(spawn("kafka-server-start.sh", [file], { stdio: "ignore" }).pid ?? 0);
    for (const deadline = Date.now() + startTimeoutMs; Date.now() < deadline; await sleep(100)) {
      if (await accepts(port)) return { address, [Symbol.asyncDispose]: () => reaper.close() };
    }
    throw new Error(`Kafka did not start in ${startTimeoutMs} ms`);
  } catch (error) {
    await reaper.close();
    throw error;
  }
}

async function freePort(): Promise<number> {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const address = server.address();
  server.close();
  await once(server, "close");
  return typeof address === "object" && address !== null ? address.port : 0;
}

async function accepts(port: number): Promise<boolean> {
  const socket = connect(port, "127.0.0.1");
  try {
    await once(socket, "connect");
    return true;
  } catch {
    return false;
  } finally {
    socket.destroy();
  }
}
