import {
  type PeerId,
  type Random,
  silentLogger,
  type Watch,
  WatchSource,
} from "@mosaik/primitives";
import { silentMeter } from "@mosaik/primitives/internal";
import { type VirtualClock, World } from "@mosaik/testing";
import type {
  CloseReason,
  ConnectionInfo,
  Link,
  LinkListener,
  Protocol,
  ReasonTable,
  ServiceContext,
} from "@mosaik/transport";
import { NodeLifecycle, PeerNames, ProblemRegistry } from "@mosaik/transport/internal";
import {
  connectionDefaults,
  simultaneousDialMs,
  spareMs,
} from "../../../packages/transport/src/config.ts";
import { Liveness } from "../../../packages/transport/src/connections/liveness.ts";
import { cborBytes } from "./cbor-bytes.ts";

/** Events of one host within so many ms happen together: a tenth of the events, at 5,000 hosts. */
const slotMs = 5;
/** Latencies one way, ms: within a rack, and between the ends of the plane on which hosts are. */
const latency = { nearMs: 0.3, farMs: 70, jitter: 0.1 };
/** The probability that a packet is lost, and the time until TCP sends it again, ms. */
const loss = { probability: 0.01, againMs: 200, dialAgainMs: 1_000 };
/** A host sends 1 Gbit/s. */
const bytesPerMs = 125_000;
const transport = connectionDefaults;
/** Bytes before each message: of a frame, and of yamux. */
const headBytes = 4 + 12;
/** A ping and its pong. */
const pingBytes = headBytes + 14 + headBytes + 10;

/** A simulated wide-area network of hosts, with connections, links and losses, but without bytes. */
export class SimulatedHosts {
  readonly world: World;
  readonly random: Random;
  readonly hosts: Host[] = [];
  readonly #byAddress = new Map<string, Host>();
  readonly #byPeer = new Map<PeerId, Host>();
  /** The side of each host while the network is partitioned. */
  #sideOf: ((host: Host) => number) | undefined;

  constructor(seed: number) {
    this.world = new World({ seed });
    this.random = this.world.random("network");
    const endIdle = (): void => {
      for (const host of this.hosts) host.endIdle();
      this.world.clock().after(transport.idleMs / 4, endIdle);
    };
    this.world.clock().after(transport.idleMs, endIdle);
  }

  add(peer: PeerId, seeds: readonly string[]): Host {
    const host = new Host(this, peer, `/host/${this.hosts.length}`, seeds);
    this.hosts.push(host);
    this.#byAddress.set(host.address, host);
    this.#byPeer.set(peer, host);
    return host;
  }

  at(address: string): Host | undefined {
    return this.#byAddress.get(address);
  }

  of(peer: PeerId): Host | undefined {
    return this.#byPeer.get(peer);
  }

  /** True where packets of one reach the other. */
  reaches(from: Host, to: Host): boolean {
    if (from.state === "silent" || to.state === "silent") return false;
    return this.#sideOf === undefined || this.#sideOf(from) === this.#sideOf(to);
  }

  /** Separates hosts by their side, until it is healed with `undefined`. */
  partition(sideOf: ((host: Host) => number) | undefined): void {
    this.#sideOf = sideOf;
    for (const host of this.hosts) host.noticeSilence();
  }

  latencyMs(from: Host, to: Host): number {
    const distance = Math.hypot(from.x - to.x, from.y - to.y) / Math.SQRT2;
    const ms = latency.nearMs + distance * (latency.farMs - latency.nearMs);
    return ms * (1 + this.random.next() * latency.jitter);
  }

  isLost(): boolean {
    return this.random.next() < loss.probability;
  }
}

interface Wire {
  readonly ends: readonly [Host, Host]; // the one that dialled first
  readonly links: Set<SimulatedLink>;
  /** When the last byte arrives, from the one that dialled and to it. */
  readonly arrivesAt: [number, number];
  emptySinceMs: number;
}

/** A host, which is what a service knows of its node. */
export class Host {
  readonly peer: PeerId;
  readonly address: string;
  readonly x: number;
  readonly y: number;
  readonly clock: VirtualClock;
  /** `dead`: the process ended, and its machine says so; `silent`: the machine is gone. */
  state: "up" | "dead" | "silent" = "up";
  /** Sent so far. Pings are counted for each second. */
  sent = { bytes: 0, messages: 0 };
  readonly #net: SimulatedHosts;
  readonly #seeds: readonly string[];
  readonly #served = new Map<string, (link: Link<unknown>) => void>();
  readonly #wires = new Map<Host, Wire>();
  readonly #dialling = new Map<Host, Promise<Wire>>();
  readonly #connections = new WatchSource<ReadonlyMap<PeerId, ConnectionInfo>>(new Map());
  readonly #lost = new Set<(peer: PeerId, reason: CloseReason) => void>();
  readonly #inbox = new Map<number, (() => void)[]>();
  /** Hosts that do not answer pings. */
  readonly #silent = new Set<Host>();
  #freeAtMs = 0;

  constructor(net: SimulatedHosts, peer: PeerId, address: string, seeds: readonly string[]) {
    this.#net = net;
    this.peer = peer;
    this.address = address;
    this.#seeds = seeds;
    this.x = net.random.next();
    this.y = net.random.next();
    this.clock = net.world.clock();
  }

  /** The surroundings of a service, as far as discovery uses them. */
  get context(): ServiceContext {
    const nothing = { [Symbol.dispose]: () => {} };
    const still = <Value>(value: Value): Watch<Value> => new WatchSource(value);
    const context: Partial<ServiceContext> = {
      peer: this.peer,
      clock: this.clock,
      random: this.#net.world.random(this.address),
      log: silentLogger,
      meter: silentMeter,
      diagnostics: {
        addSection: () => nothing,
        addTransfer: () => nothing,
        addAction: () => nothing,
        addSameUserAction: () => nothing,
        problems: () => new ProblemRegistry(this.clock).createReporter(silentLogger),
        emit: () => {},
      },
      lifecycle: new NodeLifecycle({ clock: this.clock, log: silentLogger }),
      seeds: this.#seeds,
      names: new PeerNames(),
      addresses: still([this.address]),
      connections: this.#connections,
      onDisconnect: (lost) => {
        this.#lost.add(lost);
        return { [Symbol.dispose]: () => void this.#lost.delete(lost) };
      },
      onDiscovered: () => nothing,
      isName: () => false,
      isLearnedAddress: () => false,
      signal: new AbortController().signal,
      serve: (protocol, accept) => {
        this.#served.set(protocol.id, accept as (link: Link<unknown>) => void); // by the same id
        return { [Symbol.dispose]: () => void this.#served.delete(protocol.id) };
      },
      open: (protocol, peer, options) => this.#open(protocol, peer, options?.signal),
      connect: async (address, options) => {
        const to = this.#net.at(address);
        if (to === undefined || to === this) return this.peer;
        await this.#connect(to, options?.signal);
        return to.peer;
      },
    };
    return context as ServiceContext; // discovery uses no more in this bench
  }

  get connectionCount(): number {
    return this.#wires.size;
  }

  /** Bytes and messages of pings a second. */
  get pings(): { readonly bytes: number; readonly messages: number } {
    const perSecond = (1_000 / transport.pingIntervalMs) * this.#wires.size;
    return { bytes: (perSecond * pingBytes) / 2, messages: perSecond };
  }

  /** Ends the process; a `silent` machine is gone with it. */
  end(state: "dead" | "silent"): void {
    this.state = state;
    this.clock.pause();
    if (state === "silent") return this.noticeSilence();
    for (const [other, wire] of this.#wires) {
      other.receiveAt(this.#net.world.elapsedMs + this.#net.latencyMs(this, other), () =>
        other.#cut(wire, { code: 8, name: "lost", text: "", by: "transport" }),
      );
    }
  }

  /** Both ends of connections between those that no longer reach each other notice that by their pings. */
  noticeSilence(): void {
    for (const [other, wire] of this.#wires) {
      if (this.#net.reaches(this, other)) continue;
      const dueMs = this.#net.random.next() * transport.pingIntervalMs;
      this.#ping(other, wire, dueMs);
      other.#ping(this, wire, dueMs);
    }
  }

  /**
   * Sends pings from the next one on that is due, as the last one was answered. It is the turn of the end that has
   * dialled, and the other one waits a little longer.
   */
  #ping(other: Host, wire: Wire, dueMs: number): void {
    const { world } = this.#net;
    const { pingIntervalMs } = transport;
    const isDialler = wire.ends[0] === this;
    const waitMs = dueMs + (isDialler ? 0 : 0.1 * pingIntervalMs);
    const scheduleAt = world.elapsedMs + waitMs;
    const now = scheduleAt - pingIntervalMs;
    const liveness = new Liveness({ ...transport, now, isDialler, scheduleAt });
    const tick = (): void => {
      if (this.#wires.get(other) !== wire || this.state !== "up") return;
      const nowMs = world.elapsedMs;
      if (this.#net.reaches(this, other)) return this.#setSilent(other, false);
      if (liveness.tick(nowMs).dead) {
        return this.#cut(wire, { code: 5, name: "timeout", text: "", by: "local" });
      }
      this.#setSilent(other, liveness.isSilent(nowMs, 2 * latency.farMs));
      world.clock().after(liveness.dueAt - nowMs, tick);
    };
    world.clock().after(waitMs, tick);
  }

  #setSilent(other: Host, isSilent: boolean): void {
    if (isSilent === this.#silent.has(other)) return;
    if (isSilent) this.#silent.add(other);
    else this.#silent.delete(other);
    this.#publish();
  }

  /** Closes connections that this host dialled and that have had no link for `idleMs`. */
  endIdle(): void {
    const nowMs = this.#net.world.elapsedMs;
    for (const [other, wire] of this.#wires) {
      const isIdle = wire.links.size === 0 && nowMs - wire.emptySinceMs >= transport.idleMs;
      if (!isIdle || wire.ends[0] !== this) continue;
      this.#cutIdle(other, wire);
    }
  }

  /** Runs something here at a time, with everything else of the same moment. */
  receiveAt(atMs: number, run: () => void): void {
    const slot = Math.ceil(atMs / slotMs);
    const due = this.#inbox.get(slot);
    if (due !== undefined) return void due.push(run);
    const first = [run];
    this.#inbox.set(slot, first);
    this.clock.after(slot * slotMs - this.#net.world.elapsedMs, () => {
      this.#inbox.delete(slot);
      for (const each of first) each();
    });
  }

  /** Sends a message over a connection: after those before it, and later where a packet is lost. */
  transmit(wire: Wire, to: Host, bytes: number, receive: () => void): void {
    const nowMs = this.#net.world.elapsedMs;
    this.sent.bytes += bytes + headBytes;
    this.sent.messages += 1;
    this.#freeAtMs = Math.max(this.#freeAtMs, nowMs) + bytes / bytesPerMs;
    const way = wire.ends[0] === this ? 0 : 1;
    const lateMs = this.#net.isLost() ? loss.againMs : 0;
    const atMs = this.#freeAtMs + this.#net.latencyMs(this, to) + lateMs;
    wire.arrivesAt[way] = Math.max(wire.arrivesAt[way], atMs);
    to.receiveAt(wire.arrivesAt[way], () => {
      if (to.#wires.get(this) === wire && this.#net.reaches(this, to)) receive();
    });
  }

  async #open<Value, Reasons extends ReasonTable>(
    protocol: Protocol<Value, Reasons>,
    peer: PeerId,
    signal?: AbortSignal,
  ): Promise<Link<Value, Reasons>> {
    const to = this.#net.of(peer);
    if (to === undefined) throw new Error("unknown peer");
    const wire = await this.#connect(to, signal);
    return new Promise((resolve, reject) => {
      const abort = (): void => reject(signal?.reason);
      signal?.addEventListener("abort", abort, { once: true });
      const [here, there] = SimulatedLink.pair(wire, this, to);
      this.transmit(wire, to, 40, () => {
        const accept = to.#served.get(protocol.id);
        if (accept === undefined) return;
        wire.links.add(there);
        accept(there as Link<unknown>);
        to.transmit(wire, this, 40, () => {
          signal?.removeEventListener("abort", abort);
          if (signal?.aborted === true) return here.close("cancelled");
          if (!here.closed) wire.links.add(here); // the other end may have refused it already
          resolve(here as unknown as Link<Value, Reasons>); // it carries values as they are
        });
      });
    });
  }

  #connect(to: Host, signal?: AbortSignal): Promise<Wire> {
    const known = this.#wires.get(to);
    if (known !== undefined) return Promise.resolve(known);
    const dial = this.#dialling.get(to) ?? this.#dial(to);
    this.#dialling.set(to, dial);
    if (signal === undefined) return dial;
    return new Promise((resolve, reject) => {
      signal.addEventListener("abort", () => reject(signal.reason), { once: true });
      dial.then(resolve, reject);
    });
  }

  async #dial(to: Host): Promise<Wire> {
    try {
      // The one with the greater id gives the other a chance to dial.
      if (this.peer > to.peer) await this.#pause(simultaneousDialMs);
      const accepted = this.#wires.get(to);
      if (accepted !== undefined) return accepted;
      const roundTripMs = 2 * this.#net.latencyMs(this, to);
      if (this.#net.isLost()) await this.#pause(loss.dialAgainMs);
      if (!this.#net.reaches(this, to)) {
        await this.#pause(transport.dialTimeoutMs);
        throw new Error("no answer");
      }
      await this.#pause(roundTripMs);
      if (to.state !== "up") throw new Error("refused");
      await this.#pause(3 * roundTripMs + (this.#net.isLost() ? loss.againMs : 0)); // TLS, muxer, admission
      const other = this.#wires.get(to);
      if (other !== undefined) return other;
      const nowMs = this.#net.world.elapsedMs;
      if (to.state !== "up" || !to.#hasRoom(nowMs)) throw new Error("refused");
      const wire: Wire = {
        ends: [this, to],
        links: new Set(),
        arrivesAt: [nowMs, nowMs],
        emptySinceMs: nowMs,
      };
      this.#add(to, wire);
      to.#add(this, wire);
      return wire;
    } finally {
      this.#dialling.delete(to);
    }
  }

  /** True where it can take another connection, for which it ends the one that has been without links for longest. */
  #hasRoom(nowMs: number): boolean {
    if (this.connectionCount < transport.maxConnections) return true;
    const unused = [...this.#wires].filter(([, { links }]) => links.size === 0);
    const [longest] = unused.sort(([, a], [, b]) => a.emptySinceMs - b.emptySinceMs);
    if (longest === undefined || nowMs - longest[1].emptySinceMs < spareMs) return false;
    const [other, wire] = longest;
    this.#cutIdle(other, wire);
    return true;
  }

  /** Closes a connection as idle, from here. */
  #cutIdle(other: Host, wire: Wire): void {
    this.#cut(wire, { code: 13, name: "idle", text: "", by: "local" });
    other.#cut(wire, { code: 13, name: "idle", text: "", by: "remote" });
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => void this.clock.after(ms, resolve));
  }

  #add(to: Host, wire: Wire): void {
    this.#wires.set(to, wire);
    this.#publish();
  }

  #cut(wire: Wire, reason: CloseReason): void {
    const [first, second] = wire.ends;
    const other = first === this ? second : first;
    if (this.#wires.get(other) !== wire || this.state !== "up") return;
    this.#wires.delete(other);
    this.#silent.delete(other);
    this.#publish();
    for (const link of [...wire.links]) {
      if (link.owner === this) link.over({ code: 8, name: "lost", text: "", by: "transport" });
    }
    for (const lost of [...this.#lost]) lost(other.peer, reason);
  }

  #publish(): void {
    const infos = new Map<PeerId, ConnectionInfo>();
    for (const host of this.#wires.keys()) {
      const { peer, address } = host;
      infos.set(peer, {
        peer,
        address,
        direction: "outbound",
        isFromHere: false,
        rttMs: 50,
        isResponsive: !this.#silent.has(host),
        clockAheadMs: 0,
        silentMs: 0,
        since: new Date(0),
      });
    }
    this.#connections.set(infos);
  }
}

/** One end of a link: messages arrive as they are, and only their size is counted. */
class SimulatedLink implements Link<unknown> {
  readonly stalledMs = Number.POSITIVE_INFINITY;
  readonly peer: PeerId;
  readonly version = Number.POSITIVE_INFINITY; // of the same release
  readonly rttMs = 50;
  readonly minRttMs = 50;
  readonly full = false;
  readonly owner: Host;
  readonly direction: "inbound" | "outbound";
  readonly #wire: Wire;
  readonly #to: Host;
  #other: SimulatedLink | undefined;
  #listener: LinkListener<unknown> | undefined;
  #waiting: unknown[] = [];
  #reason: CloseReason | undefined;

  static pair(wire: Wire, from: Host, to: Host): readonly [SimulatedLink, SimulatedLink] {
    const here = new SimulatedLink(wire, from, to, "outbound");
    const there = new SimulatedLink(wire, to, from, "inbound");
    here.#other = there;
    there.#other = here;
    return [here, there];
  }

  private constructor(wire: Wire, owner: Host, to: Host, direction: "inbound" | "outbound") {
    this.#wire = wire;
    this.owner = owner;
    this.#to = to;
    this.peer = to.peer;
    this.direction = direction;
  }

  get closed(): boolean {
    return this.#reason !== undefined;
  }

  send(value: unknown): boolean {
    if (this.#reason !== undefined) return true;
    this.owner.transmit(this.#wire, this.#to, cborBytes(value), () => this.#other?.receive(value));
    return true;
  }

  sendData(): boolean {
    throw new Error("discovery sends no data frames");
  }

  listen(listener: LinkListener<unknown>): void {
    this.#listener = listener;
    if (this.#reason !== undefined) return listener.closed(this.#reason);
    for (const value of this.#waiting.splice(0)) this.receive(value);
  }

  close(name = "done", text = ""): void {
    if (this.#reason !== undefined) return;
    this.owner.transmit(this.#wire, this.#to, 2 + text.length, () =>
      this.#other?.over({ code: 0, name, text, by: "remote" }),
    );
    this.over({ code: 0, name, text, by: "local" });
  }

  over(reason: CloseReason): void {
    if (this.#reason !== undefined) return;
    this.#reason = reason;
    this.#wire.links.delete(this);
    this.#wire.emptySinceMs = this.owner.clock.monotonic();
    this.#listener?.closed(reason);
  }

  receive(value: unknown): void {
    if (this.#reason !== undefined) return;
    if (this.#listener === undefined) this.#waiting.push(value);
    else this.#listener.message(value);
  }
}
