import { MosaikError, type PeerId, type Watch, WatchSource } from "@mosaik/primitives";
import { type FailedDial, unreachable } from "../failed-dials.ts";
import type {
  Connection,
  DialTarget,
  Transport,
  TransportContext,
  TransportListener,
} from "../transport.ts";
import {
  type ConnectionOwner,
  type MemoryChannel,
  MemoryConnection,
  noAnswer,
} from "./connection.ts";
import { connectionsMax, type Links } from "./links.ts";

/** The transports of a memory network by address. */
export class AddressTable {
  readonly links: Links;
  readonly #transports = new Map<string, MemoryTransport>();
  #next = 1;

  constructor(links: Links) {
    this.links = links;
  }

  /** The transport that listens at an address. */
  at(address: string): MemoryTransport | undefined {
    const transport = this.#transports.get(address);
    return transport?.dialsOnly ? undefined : transport;
  }

  /** The transports of a peer. */
  of(peer: PeerId): MemoryTransport[] {
    return [...this.#transports.values()].filter((transport) => transport.peer === peer);
  }

  /** Returns an unused address. */
  freshAddress(): string {
    while (this.#transports.has(`/memory/${this.#next}`)) this.#next++;
    return `/memory/${this.#next++}`;
  }

  /** Adds a transport. Returns `false` if its address is in use. */
  add(address: string, transport: MemoryTransport): boolean {
    if (this.#transports.has(address)) return false;
    this.#transports.set(address, transport);
    return true;
  }

  /** Removes a transport. */
  remove(address: string, transport: MemoryTransport): void {
    if (this.#transports.get(address) === transport) this.#transports.delete(address);
  }
}

/** A transport of a memory network. */
export class MemoryTransport implements Transport, ConnectionOwner {
  readonly peer: PeerId;
  readonly dialsOnly: boolean;
  readonly #table: AddressTable;
  readonly #address: string;
  readonly #addresses = new WatchSource<readonly string[]>([]);
  readonly #served = new Map<string, number>();
  readonly #connections = new Set<MemoryConnection>();
  #listener: TransportListener | undefined;
  #closed: Promise<void> | undefined;

  constructor(table: AddressTable, context: TransportContext, address: string, dialsOnly: boolean) {
    this.dialsOnly = dialsOnly;
    this.#table = table;
    this.#address = address;
    this.peer = context.identity.peer;
  }

  get addresses(): Watch<readonly string[]> {
    return this.#addresses;
  }

  async start(listener: TransportListener): Promise<void> {
    if (this.#closed !== undefined) throw transportClosed();
    if (!this.#table.add(this.#address, this)) {
      throw new MosaikError("LISTEN_FAILED", `${this.#address} is in use`);
    }
    this.#listener = listener;
    if (!this.dialsOnly) this.#addresses.set([this.#address]);
  }

  checkAddress(address: string): void {
    if (!isMemoryAddress(address)) throw invalidAddress(address);
  }

  serve(protocol: string): Disposable {
    this.#served.set(protocol, (this.#served.get(protocol) ?? 0) + 1);
    let serving = true;
    return {
      [Symbol.dispose]: () => {
        if (!serving) return;
        serving = false;
        this.#served.set(protocol, (this.#served.get(protocol) ?? 0) - 1);
      },
    };
  }

  async dial(target: DialTarget, options: { readonly signal: AbortSignal }): Promise<Connection> {
    const attempts: FailedDial[] = [];
    for (const address of target.addresses) {
      options.signal.throwIfAborted();
      if (this.#closed !== undefined) throw transportClosed();
      const outcome = await this.#attempt(address, target.peer, options.signal);
      if (typeof outcome !== "string") return outcome;
      attempts.push({ address, reason: outcome, outcome: outcomes.get(outcome) ?? "other" });
    }
    options.signal.throwIfAborted();
    throw this.#closed === undefined ? dialFailed(attempts) : transportClosed();
  }

  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  /** Breaks all its connections. */
  reset(): void {
    for (const connection of [...this.#connections]) connection.abort();
  }

  /** Simulates the death of the process, after which no listener is called. */
  vanish(): void {
    this.#closed ??= Promise.resolve();
    this.#listener = undefined;
    this.#table.remove(this.#address, this);
    for (const connection of this.#connections) connection.vanish();
    this.#connections.clear();
  }

  refusal(expected: PeerId | undefined): string | undefined {
    const { links } = this.#table;
    if (this.#closed !== undefined) return noListener;
    if (links.happens(links.conditions.connectFailure)) return "the connection failed";
    if (expected !== undefined && expected !== this.peer) return otherPeer;
    if (this.#connections.size >= connectionsMax) return "the peer takes no more connections";
    return undefined;
  }

  connected(connection: MemoryConnection): void {
    this.#connections.add(connection);
    this.#listener?.connected(connection);
  }

  serves(protocol: string): boolean {
    return this.#listener !== undefined && (this.#served.get(protocol) ?? 0) > 0;
  }

  opened(connection: MemoryConnection, channel: MemoryChannel): void {
    this.#listener?.opened(connection, channel);
  }

  ended(connection: MemoryConnection): void {
    this.#connections.delete(connection);
  }

  /** Tries one address. Returns the connection, or the reason for the failure. */
  async #attempt(
    address: string,
    expected: PeerId | undefined,
    signal: AbortSignal,
  ): Promise<MemoryConnection | string> {
    if (!isMemoryAddress(address)) return badAddress;
    if (this.#connections.size >= connectionsMax) return "no more connections are to be had here";
    const there = this.#table.at(address);
    if (there === undefined) return noListener;
    if (there === this) return ownAddress;
    const connection = this.#join(there, address);
    this.#connections.add(connection);
    return (await connection.connect(expected, signal)) ?? connection;
  }

  /** Creates both ends of a connection that is still to be requested. */
  #join(there: MemoryTransport, address: string): MemoryConnection {
    const { links } = this.#table;
    const ephemeral = this.#table.freshAddress(); // as an ephemeral TCP port
    return MemoryConnection.pair({
      outbound: { links, owner: this, peer: there.peer, direction: "outbound", address },
      inbound: { links, owner: there, peer: this.peer, direction: "inbound", address: ephemeral },
    });
  }

  async #close(): Promise<void> {
    this.#table.remove(this.#address, this);
    this.#addresses.close();
    await Promise.all([...this.#connections].map((connection) => connection.close()));
  }
}

/** True for addresses of memory networks, such as `/memory/7`. */
export function isMemoryAddress(address: string): boolean {
  return /^\/memory\/\d{1,15}$/.test(address);
}

const noListener = "no node listens there";
const ownAddress = "it is our own address";
const otherPeer = "another peer has this address";
const outcomes = new Map<string, FailedDial["outcome"]>([
  [noListener, "refused"],
  [otherPeer, "refused"],
  [noAnswer, "silent"],
  [ownAddress, "self"],
]);
const badAddress = "not an address of a memory network: expected /memory/<number>";

function invalidAddress(address: string): MosaikError {
  const message = `invalid address "${address}": ${badAddress}`;
  return new MosaikError("INVALID_CONFIG", message, { detail: "address", data: { address } });
}

function dialFailed(attempts: readonly FailedDial[]): MosaikError {
  const [first] = attempts;
  if (first !== undefined && attempts.every(({ reason }) => reason === badAddress)) {
    return invalidAddress(first.address);
  }
  return unreachable(attempts);
}

function transportClosed(): MosaikError {
  return new MosaikError("CLOSED", "the transport is closed");
}
