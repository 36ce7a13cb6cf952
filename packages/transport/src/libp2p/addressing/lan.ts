import { createSocket, type RemoteInfo } from "node:dgram";
import type { Clock, Logger, NetworkId, Random, Timer } from "@mosaik/primitives";
import { backoffMs, every, readVariable } from "@mosaik/primitives/internal";
import multicastDns from "multicast-dns";
import { lanAddressesMax, lanInterfacesMs, lanQueryBackoff } from "../options.ts";
import { isLocal, isLocalAddress, isSameHost } from "./addresses.ts";
import { LanSender } from "./lan-sender.ts";
import { ownHosts } from "./own-hosts.ts";

/** Options of {@link LanDiscovery}. */
export interface LanDiscoveryInit {
  readonly network: NetworkId;
  /** If true, packets leave only on the loopback interface, and those from other machines are ignored. */
  readonly isThisMachineOnly: boolean;
  /** The addresses of this node, with its id. */
  readonly addresses: () => readonly string[];
  /** Called with the addresses of another node, with its id. */
  readonly found: (addresses: readonly string[]) => void;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}

/** Discovers nodes of a network by multicast DNS (RFC 6762), and answers their queries. */
export class LanDiscovery {
  readonly #init: LanDiscoveryInit;
  readonly #service: string;
  readonly #socket: multicastDns.MulticastDNS;
  readonly #sender: LanSender;
  #timer: Timer | undefined;
  #stopJoining: (() => void) | undefined;
  #queries = 0;

  constructor(init: LanDiscoveryInit) {
    this.#init = init;
    this.#service = serviceTag(init.network);
    // A single digit is a switch: "1" means true.
    const port =
      Number(/^\d{2,}$/.exec(readVariable(process.env, "MOSAIK_MDNS") ?? "")?.[0]) || 5353;
    // Bind to no specific address, because a socket that is bound to the loopback address receives
    // no multicast.
    const place = init.isThisMachineOnly ? { interface: "127.0.0.1", bind: "0.0.0.0" } : {};
    const socket = createSocket({ type: "udp4", reuseAddr: true });
    // With `multicast`, the library would list the interfaces in a timer of its own, where we cannot catch an error.
    this.#socket = multicastDns({ port, socket, multicast: false, ...place });
    this.#sender = new LanSender(socket, init.isThisMachineOnly, init.log);
    this.#socket.on("query", ({ questions = [] }, { address }) => {
      if (!questions.some(({ name }) => name === this.#service)) return;
      if (init.isThisMachineOnly && !isThisMachine(address)) return;
      this.#sender.answer(address, (from, done) => this.#answer(from, done));
    });
    this.#socket.on("response", (response, from) => this.#answered(response, from));
    const failed = (error: unknown): void =>
      init.log.info("multicast DNS does not work: nodes of this network need seeds", { error });
    this.#socket.on("error", failed);
    this.#socket.on("warning", (error) => init.log.debug("multicast DNS", { error }));
    this.#socket.on("ready", () => {
      socket.setMulticastTTL(255); // RFC 6762, section 11
      this.#joinGroup(failed);
      this.#stopJoining = every(init.clock, lanInterfacesMs, () =>
        this.#joinGroup((error) => init.log.debug("multicast DNS", { error })),
      );
      this.#query();
    });
  }

  /** Joins the multicast group on the interfaces that are new. */
  #joinGroup(failed: (error: unknown) => void): void {
    try {
      // The library's types lack this method.
      (this.#socket as multicastDns.MulticastDNS & { update(): void }).update();
    } catch (error) {
      failed(error);
    }
  }

  async close(): Promise<void> {
    this.#stopJoining?.();
    this.#timer?.cancel();
    this.#sender.close();
    await new Promise<void>((resolve) => this.#socket.destroy(resolve));
  }

  /**
   * Queries now, and again at growing intervals, because packets get lost and networks get
   * connected.
   */
  #query(): void {
    this.#sender.query((_, done) =>
      this.#socket.query([{ name: this.#service, type: "PTR" }], done),
    );
    const delayMs = backoffMs(lanQueryBackoff, ++this.#queries, this.#init.random);
    this.#timer = this.#init.clock.after(delayMs, () => this.#query());
  }

  #answer(from: string, done: (error: Error | null) => void): void {
    const all = this.#init.addresses().filter(isLocal);
    // Other machines accept only the address that the answer comes from, so that one must fit in.
    const ranked = new Set([...all.filter((one) => isSameHost(one, [from])), ...all]);
    const listed = [...ranked].slice(0, lanAddressesMax);
    const own = all.filter((one) => listed.includes(one));
    const [first] = own;
    if (first === undefined) return done(null);
    const name = `${first.slice(-52)}.${this.#service}`; // the peer's id fits into a label
    const records = own.map((address) => ({
      name,
      type: "TXT" as const,
      ttl: 120,
      data: `${prefix}${address}`,
    }));
    this.#socket.respond(
      [{ name: this.#service, type: "PTR", ttl: 120, data: name }, ...records],
      done,
    );
  }

  #answered(response: multicastDns.ResponsePacket, { address }: RemoteInfo): void {
    const { answers = [], additionals = [] } = response;
    const isOurs = answers.some(({ type, name }) => type === "PTR" && name === this.#service);
    if (!isOurs) return;
    const isFromHere = isThisMachine(address);
    if (this.#init.isThisMachineOnly && !isFromHere) return;
    const addresses = [...answers, ...additionals].flatMap((record) => {
      if (record.type !== "TXT" || !record.name.endsWith(this.#service)) return [];
      const text = [record.data].flat().join("");
      return text.startsWith(prefix) ? [text.slice(prefix.length)] : [];
    });
    // Accept only the sender's own addresses. Otherwise anyone on the LAN could make all nodes dial
    // arbitrary addresses. A node of this machine answers on every interface, and each answer gives
    // the same list, so that it is dialled once.
    const hosts = isFromHere ? ownHosts().filter((host) => !host.includes(":")) : [address];
    const usable = addresses.filter(
      (one) => isSameHost(one, hosts) || (isFromHere && isLocalAddress(one)),
    );
    if (usable.length > 0) this.#init.found(usable.slice(0, lanAddressesMax));
  }
}

function isThisMachine(host: string): boolean {
  return host.startsWith("127.") || ownHosts().includes(host);
}

const prefix = "dnsaddr="; // as other programs of libp2p do

/** The mDNS service name of a network. Nodes of other networks do not answer to it. */
function serviceTag(network: NetworkId): string {
  return `_mosaik-${network.slice(0, 32)}._udp.local`;
}
