// Runs mDNS on two machines whose LAN is not their default route, and prints who has found whom. It needs namespaces of its own.
import { execSync, spawn } from "node:child_process";
import { once } from "node:events";
import { networkInterfaces } from "node:os";
import { setTimeout as pause } from "node:timers/promises";
import { silentLogger as log, networkId } from "@mosaik/primitives";
import { systemClock as clock, systemRandom as random } from "@mosaik/primitives/system";
import multicastDns from "multicast-dns";
import { LanDiscovery } from "../../src/libp2p/addressing/lan.ts";

const network = networkId("lan");

/** Starts a node, and returns the addresses of others that it has found. */
function look(name: string, hosts: readonly string[]): Set<string> {
  const own = hosts.map((host) => `/ip4/${host}/tcp/1/p2p/${name}`);
  const seen = new Set<string>();
  const found = (addresses: readonly string[]): void => {
    for (const address of addresses) if (!own.includes(address)) seen.add(address);
  };
  const isThisMachineOnly = hosts.every((host) => host === "127.0.0.1");
  new LanDiscovery({ network, isThisMachineOnly, addresses: () => own, found, clock, random, log });
  return seen;
}

async function until(holds: () => boolean): Promise<void> {
  while (!holds()) await pause(10);
}

if (process.argv[2] === "far") {
  await until(() => "lan" in networkInterfaces());
  const heard = new Set<string>();
  multicastDns().on("response", ({ answers = [] }) => {
    for (const { type, name } of answers)
      if (type === "TXT") heard.add(/p2p\/(\w+)/.exec(name)?.[1] ?? name);
  });
  const found = look("far", ["192.168.7.3"]);
  process.on("message", async () => {
    await until(() => found.size > 0);
    process.send?.({ found: [...found], heard: [...heard].sort() });
  });
  process.send?.("ready");
} else {
  execSync(`set -e; mount -t tmpfs none /run; ip netns add far; ip link set lo up
    ip link add lan type veth peer name lan netns far; ip addr add 192.168.7.2/24 dev lan; ip link set lan up
    ip -n far addr add 192.168.7.3/24 dev lan; ip -n far link set lan up; ip -n far link set lo up
    ip link add wifi type veth peer name air; ip addr add 10.9.0.2/24 dev wifi; ip link set air up; ip link set wifi up
    ip route add default via 10.9.0.1`);
  const command = [process.execPath, ...process.execArgv, import.meta.filename, "far"];
  const far = spawn("ip", ["netns", "exec", "far", ...command], { stdio: [0, 1, 2, "ipc"] });
  await once(far, "message");
  await until(() => "lan" in networkInterfaces() && "wifi" in networkInterfaces());

  const local = look("local", ["127.0.0.1"]);
  const open = look("open", ["192.168.7.2", "127.0.0.1"]);
  await until(() => open.size >= 2 && local.size >= 2);
  far.send("report");
  const [report] = await once(far, "message");
  process.stdout.write(
    JSON.stringify({ local: [...local].sort(), open: [...open].sort(), far: report }),
  );
  process.exit(0);
}
