import { spawn, spawnSync } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { freePorts } from "../etcd/members.ts";
import type { BenchOptions } from "../options.ts";
import type { StartSystem } from "./systems.ts";

const startTimeoutMs = 30_000;

/** Whether there is a NATS server on the PATH. It reports the version to `met`. */
export function hasNats(met: BenchOptions["met"]): boolean {
  const { status, stdout } = spawnSync("nats-server", ["--version"], { encoding: "utf8" });
  if (status === 0) met(stdout.trim().replace(": v", " "));
  return status === 0;
}

/** Three servers with JetStream, which sync each write or, by default, every two minutes. Clients call the stream's leader. */
export function jetStream(sync: "always" | "default"): StartSystem {
  return async (site) => {
    const ports = await freePorts(9);
    const portsOf = (number: number) => ports.slice(3 * number, 3 * number + 3);
    const servers = [0, 1, 2];
    const routes = servers.map((number) => `"nats://127.0.0.1:${portsOf(number)[1]}"`);
    const serverPids: number[] = [];
    for (const number of servers) {
      const [port, routePort, httpPort] = portsOf(number);
      const file = join(site.folder, `${number}.conf`);
      const storeDir = JSON.stringify(join(site.folder, String(number)));
      await writeFile(
        file,
        `server_name: n${number}\nlisten: "127.0.0.1:${port}"\nhttp: "127.0.0.1:${httpPort}"\n` +
          `jetstream { store_dir: ${storeDir}${sync === "always" ? ", sync_interval: always" : ""} }\n` +
          `cluster { name: bench, listen: "127.0.0.1:${routePort}", routes: [${routes.join()}] }\n`,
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
    return {
      serverPids,
      async connect() {
        const client = site.start("client");
        await client.call("openJetStream", { ports: servers.map((one) => portsOf(one)[0] ?? 0) });
        return client;
      },
    };
  };
}
