import type { Socket } from "node:dgram";
import { isIPv4 } from "node:net";
import type { Logger } from "@mosaik/primitives";
import { type OwnAddress, ownAddresses } from "./own-hosts.ts";

/** Sends one packet from the given address of this machine, and calls `done` when it has left or failed. */
type Send = (from: string, done: (error: Error | null) => void) => void;

type MulticastSocket = Pick<Socket, "setMulticastInterface">;

const loopback: OwnAddress = { name: "loopback", address: "127.0.0.1", netmask: "255.0.0.0" };

/**
 * Chooses the interfaces on which multicast packets leave. The system would use only the default route.
 *
 * The interface is a setting of the socket, and Node sends later than it is asked to, so packets leave one at a time.
 */
export class LanSender {
  readonly #socket: MulticastSocket;
  readonly #isThisMachineOnly: boolean;
  readonly #log: Logger;
  /** The packets that wait, by kind and address, so that many queries at once get one answer. */
  readonly #waiting = new Map<string, { readonly via: OwnAddress; readonly send: Send }>();
  /** The names of the interfaces whose failure has been logged. */
  readonly #failed = new Set<string>();
  #isSending = false;
  #isClosed = false;

  constructor(socket: MulticastSocket, isThisMachineOnly: boolean, log: Logger) {
    this.#socket = socket;
    this.#isThisMachineOnly = isThisMachineOnly;
    this.#log = log;
  }

  /** Sends a query on every interface. */
  query(send: Send): void {
    const all = this.#addresses();
    for (const name of this.#failed)
      if (!all.some((one) => one.name === name)) this.#failed.delete(name);
    this.#add("query", all, send);
  }

  /** Sends an answer on the interfaces in the subnet of the asking host, or on all if there is no such interface. */
  answer(host: string, send: Send): void {
    const all = this.#addresses();
    const near = all.filter(({ address, netmask }) => isSameSubnet(address, host, netmask));
    this.#add("answer", near.length > 0 ? near : all, send);
  }

  close(): void {
    this.#isClosed = true;
    this.#waiting.clear();
  }

  #addresses(): OwnAddress[] {
    if (this.#isThisMachineOnly) return [loopback];
    const isOnLan = ({ address }: OwnAddress): boolean =>
      isIPv4(address) && !address.startsWith("127.");
    return [loopback, ...ownAddresses().filter(isOnLan)];
  }

  #add(kind: "query" | "answer", addresses: readonly OwnAddress[], send: Send): void {
    if (this.#isClosed) return;
    for (const via of addresses) {
      const isFirstOfInterface = addresses.find(({ name }) => name === via.name) === via;
      if (isFirstOfInterface) this.#waiting.set(`${kind} ${via.address}`, { via, send });
    }
    if (!this.#isSending) void this.#sendWaiting();
  }

  async #sendWaiting(): Promise<void> {
    this.#isSending = true;
    for (const [key, { via, send }] of this.#waiting) {
      this.#waiting.delete(key);
      await new Promise<void>((resolve, reject) => {
        this.#socket.setMulticastInterface(via.address);
        send(via.address, (error) => (error ? reject(error) : resolve()));
      }).catch((error: unknown) => this.#report(via, error));
    }
    this.#isSending = false;
  }

  /** Logs once for each interface. It warns only if no LAN is left, because many VPNs carry no multicast. */
  #report({ name, address }: OwnAddress, error: unknown): void {
    if (this.#isClosed || this.#failed.has(name)) return;
    this.#failed.add(name);
    const [, ...lans] = this.#addresses();
    const isLast = lans.every((one) => this.#failed.has(one.name));
    this.#log[isLast ? "warn" : "info"](
      "multicast DNS cannot send on an interface: nodes that are reached through it need seeds",
      { interface: name, address, error },
    );
  }
}

function isSameSubnet(one: string, other: string, netmask: string): boolean {
  const bitsOf = (address: string): number =>
    address.split(".").reduce((bits, byte) => (bits << 8) | Number(byte), 0);
  return ((bitsOf(one) ^ bitsOf(other)) & bitsOf(netmask)) === 0;
}
