import { execFileSync } from "node:child_process";

/** A host of {@link Internet}, as the name of a network namespace of Linux. */
export type Host = string;

/** The families of IP addresses that hosts have. */
export type Families = "IPv4" | "IPv6" | "both";

/**
 * The behaviour of a router with NAT (RFC 4787). `restricted`: the port of a host looks the same to all others, and only those
 * to which it has sent something can answer, as with most routers at home. `full-cone`: anyone can answer.
 * `symmetric`: it looks different to each.
 */
export type Nat = "restricted" | "full-cone" | "symmetric";

/** The reason why this machine cannot create network namespaces with NAT; `undefined` if it can. */
export function missingNamespaces(): string | undefined {
  try {
    const internet = new Internet("IPv4");
    try {
      internet.hostBehindNat("full-cone");
    } finally {
      internet.close();
    }
    return undefined;
  } catch (error) {
    return `needs root, \`ip netns\` and \`nft\`: ${String(error).split("\n", 1)[0]}`;
  }
}

let count = 0;

/** Hosts in namespaces of their own, joined by a bridge: with public addresses, or behind a router with NAT. */
export class Internet {
  readonly #families: Families;
  readonly #prefix = `mosaik${process.pid}-${count++}`;
  readonly #namespaces: string[] = [];
  readonly #hub: string;
  readonly #addresses = new Map<Host, string>();
  #hosts = 0;

  constructor(families: Families) {
    this.#families = families;
    this.#hub = this.#namespace();
    this.#ip(this.#hub, "link add name hub type bridge");
    this.#ip(this.#hub, "link set hub up");
  }

  /** Adds a host that all others can dial. */
  publicHost(): Host {
    return this.#attach("wan");
  }

  /** Adds a host behind a router of its own, which drops all that no host inside has asked for. */
  hostBehindNat(nat: Nat): Host {
    return this.#behindRouter(`10.1.${this.#hosts + 1}`, natRules[nat]);
  }

  /** Adds two hosts that can dial each other, behind one router with a symmetric NAT. */
  privateNetwork(): readonly [Host, Host] {
    const subnet = `10.1.${this.#hosts + 1}`;
    const router = this.#router(subnet, natRules.symmetric);
    return [this.#hostBehind(router, subnet, 2), this.#hostBehind(router, subnet, 3)];
  }

  /** Drops the packets from a host to another host, until the returned function is called. */
  block(from: Host, to: Host): () => void {
    const route = `blackhole ${this.addressOf(to)}`;
    this.#ip(from, `route add ${route}`);
    return () => this.#ip(from, `route del ${route}`);
  }

  /**
   * Adds a container on a machine of its own, as with `docker run -p PORT:PORT`. All containers have the same private
   * address. Their outbound connections get random ports, so hole punching cannot stand in for the published port.
   */
  hostBehindPublishedPort(port: number): Host {
    return this.#behindRouter("172.17.0", natRules.symmetric + publishing(port, "172.17.0.2"));
  }

  /** Adds a host with a public address, whose firewall drops inbound connections to all ports but one. */
  hostBehindFirewall(openPort: number): Host {
    const host = this.publicHost();
    this.#addRules(host, openingOnly(openPort));
    return host;
  }

  /** The public IPv4 address of a host, or of the router in front of it. */
  addressOf(host: Host): string {
    const address = this.#addresses.get(host);
    if (address === undefined) throw new RangeError(`${host} is not a host of this network`);
    return address;
  }

  /** Removes everything. The programs in it must have ended. */
  close(): void {
    for (const name of this.#namespaces.splice(0)) execFileSync("ip", ["netns", "del", name]);
  }

  /** `subnet` has the first three bytes of the private addresses. */
  #behindRouter(subnet: string, rules: string): Host {
    return this.#hostBehind(this.#router(subnet, rules), subnet, 2);
  }

  #router(subnet: string, rules: string): Host {
    const router = this.#attach("wan");
    this.#ip(router, "link add name lan type bridge");
    this.#configure(router, "lan", [`${subnet}.1/24`]);
    execFileSync("ip", ["netns", "exec", router, "sysctl", "-qw", "net.ipv4.ip_forward=1"]);
    this.#addRules(router, rules);
    return router;
  }

  #hostBehind(router: Host, subnet: string, number: number): Host {
    const host = this.#namespace();
    this.#addresses.set(host, this.addressOf(router));
    this.#ip(router, `link add port${number} type veth peer name wan netns ${host}`);
    this.#ip(router, `link set port${number} master lan up`);
    this.#configure(host, "wan", [`${subnet}.${number}/24`]);
    this.#ip(host, `route add default via ${subnet}.1`);
    return host;
  }

  #addRules(host: Host, rules: string): void {
    execFileSync("ip", ["netns", "exec", host, "nft", "-f", "-"], { input: rules });
  }

  #attach(name: string): Host {
    const host = this.#namespace();
    const number = ++this.#hosts;
    this.#addresses.set(host, `198.18.0.${number}`);
    this.#ip(this.#hub, `link add port${number} type veth peer name ${name} netns ${host}`);
    this.#ip(this.#hub, `link set port${number} master hub up`);
    const addresses = [`198.18.0.${number}/24`, `2001:db8::${number}/64`];
    const [v4, v6] = [this.#families !== "IPv6", this.#families !== "IPv4"];
    this.#configure(
      host,
      name,
      addresses.filter((one) => (one.includes(":") ? v6 : v4)),
    );
    return host;
  }

  #configure(host: Host, name: string, addresses: readonly string[]): void {
    for (const address of addresses) {
      const isNew = address.includes(":") ? " nodad" : ""; // it can be used at once
      this.#ip(host, `addr add ${address} dev ${name}${isNew}`);
    }
    this.#ip(host, `link set ${name} up`);
  }

  #namespace(): Host {
    const name = `${this.#prefix}-${this.#namespaces.length}`;
    execFileSync("ip", ["netns", "add", name], { stdio: "pipe" });
    this.#namespaces.push(name);
    this.#ip(name, "link set lo up");
    return name;
  }

  #ip(host: Host, command: string): void {
    execFileSync("ip", ["-n", host, ...command.split(" ")], { stdio: "pipe" });
  }
}

const outward = (nat: string): string => `
table ip nat {
  chain outward {
    type nat hook postrouting priority 100
    ${nat}
  }
}`;

const publishing = (port: number, container: string): string => `
table ip nat {
  chain inward {
    type nat hook prerouting priority -100
    iifname "wan" tcp dport ${port} dnat to ${container}
  }
}
`;

const openingOnly = (port: number): string => `
table inet filter {
  chain here {
    type filter hook input priority 0
    iifname "wan" tcp dport != ${port} ct state != { established, related } drop
  }
}
`;

const droppingStrangers = `
table ip filter {
  chain here {
    type filter hook input priority 0
    iifname "wan" ct state != { established, related } drop
  }
  chain inward {
    type filter hook forward priority 0
    iifname "wan" ct state != { established, related } ct status & dnat == 0 drop
  }
}
`;

/** Linux keeps the port of a host where no other host uses it, so its port looks the same to all. */
const natRules: Readonly<Record<Nat, string>> = {
  restricted: outward('oifname "wan" masquerade') + droppingStrangers,
  symmetric: outward('oifname "wan" masquerade fully-random') + droppingStrangers,
  "full-cone": `
table ip nat {
  map hosts {
    type inet_service : ipv4_addr
    flags dynamic, timeout
    timeout 5m
  }
  chain inward {
    type nat hook prerouting priority -100
    iifname "wan" dnat to tcp dport map @hosts
  }
  chain outward {
    type nat hook postrouting priority 100
    oifname "wan" tcp flags syn update @hosts { tcp sport : ip saddr }
    oifname "wan" masquerade
  }
}
${droppingStrangers}`,
};
