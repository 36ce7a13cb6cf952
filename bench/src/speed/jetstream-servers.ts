import { spawn, spawnSync } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { freePorts } from "../etcd/members.ts";
import type { BenchOptions } from "../options.ts";
import type { Site, StartSystem } from "./systems.ts";

const startTimeoutMs = 30_000;

/** Whether there is a NATS server on the PATH whose version is at least `oldest`. It reports the version to `met`. */
export function hasNats(met: BenchOptions["met"], oldest = "0"): boolean {
  const { status, stdout } = spawnSync("nats-server", ["--version"], { encoding: "utf8" });
  if (status !== 0) return false;
  const version = stdout.trim().replace("nats-server: v", "");
  if (version.localeCompare(oldest, "en", { numeric: true }) < 0) return false;
  met(`nats-server ${version}`);
  return true;
}

/** Whether a server syncs each write or, as by default, every two minutes. */
export type JetStreamSync = "always" | "default";

/** Three servers with JetStream. Clients call the stream's leader. */
export function jetStream(sync: JetStreamSync): StartSystem {
  return async (site) => {
    const { serverPids, ports } = await startJetStream(site, 3, sync);
    return {
      serverPids,
      async connect() {
        const client = site.start("client");
        await client.call("openJetStream", { ports });
        return client;
      },
    };
  };
}

/** Starts one server or a cluster, and returns the ports for clients. The first is named `n0`, and has the folder `0`. */
export async function startJetStream(
  site: Pick<Site, "folder" | "reaper">,
  count: number,
  sync: JetStreamSync,
): Promise<{ serverPids: number[]; ports: number[] }> {
  const ports = await freePorts(3 * count);
  const portsOf = (number: number) => ports.slice(3 * number, 3 * number + 3);
  const servers = Array.from({ length: count }, (_, number) => number);
  const routes = servers.map((number) => `"nats://127.0.0.1:${portsOf(number)[1]}"`);
  const serverPids: number[] = [];
  for (const number of servers) {
    const [port, routePort, httpPort] = portsOf(number);
    const file = join(site.folder, `${number}.conf`);
    const storeDir = JSON.stringify(join(site.folder, String(number)));
    const cluster = `cluster { name: bench, listen: "127.0.0.1:${routePort}", routes: [${routes.join()}] }\n`;
    await writeFile(
      file,
      `server_name: n${number}\nlisten: "127.0.0.1:${port}"\nhttp: "127.0.0.1:${httpPort}"\n` +
        `jetstream { store_dir: ${storeDir}${sync === "always" ? ", sync_interval: always" : ""} }\n` +
        (count > 1 ? cluster : ""),
    );
    const pid = spawn("nats-server", ["-c", file], { stdio: "ignore" }).pid ?? 0;
    site.reaper.add(pid);
    serverPids.push(pid);
  }
  const deadline = AbortSignal.timeout(startTimeoutMs);
  for (const number of servers) {
    const health = `http://127.0.0.1:${portsOf(number)[2]}/healthz`;
    while (!(await fetch(health).catch(() => undefined))?.ok)
      await sleep(50, null, { signal: deadline });
  }
  return { serverPids, ports: servers.map((number) => portsOf(number)[0] ?? 0) };
}
