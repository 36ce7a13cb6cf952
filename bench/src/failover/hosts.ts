import { execFileSync } from "node:child_process";

/** Runs a command as root in namespaces of its own. Its network and its processes end with it. */
export const isolate: readonly string[] =
  "unshare --map-root-user --net --pid --mount-proc --kill-child".split(" ");

/** A network namespace that stands for a machine. */
export interface Host {
  readonly name: string;
  readonly address: string;
}

export const hosts: readonly Host[] = [1, 2, 3].map((number) => ({
  name: `host${number}`,
  address: `10.0.0.${number}`,
}));

/** Connects the hosts and this process to one bridge. This process must run under {@link isolate}. */
export function createHosts(): void {
  execFileSync("mount", ["-t", "tmpfs", "none", "/run"]); // where `ip` keeps the names
  ip("link set lo up");
  ip("link add switch up type bridge");
  // Otherwise the bridge borrows the address of a host, and changes it when that host is cut off.
  ip("link set switch address 02:00:00:00:00:01");
  ip("address add 10.0.0.100/24 dev switch");
  for (const { name, address } of hosts) {
    ip(`netns add ${name}`);
    ip(`link add ${name} up master switch type veth peer name eth0 netns ${name}`);
    ip(`-netns ${name} address add ${address}/24 dev eth0`);
    ip(`-netns ${name} link set eth0 up`);
    ip(`-netns ${name} link set lo up`);
  }
}

/** Silently drops all packets from and to a host, until the result is disposed of. */
export function cutOff({ name }: Host): Disposable {
  ip(`link set ${name} nomaster`);
  return { [Symbol.dispose]: () => ip(`link set ${name} master switch`) };
}

function ip(command: string): void {
  execFileSync("ip", command.split(" "));
}
