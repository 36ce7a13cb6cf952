import type { Connection as LibConnection, PeerId as LibPeerId } from "@libp2p/interface";
import { type Clock, type Logger, type Meter, MosaikError, type Random } from "@mosaik/primitives";
import type { Diagnostics } from "../../diagnostics/diagnostics.ts";
import { RelaySection } from "../../diagnostics/sections.ts";
import { pathOf, type RelayControl, type TransportListener } from "../../transport.ts";
import type { Circuit } from "../addressing/addresses.ts";
import type { LibNode } from "../node.ts";
import { type Libp2pSettings, type RelaySettings, relayOnDemand } from "../options.ts";
import type { Circuits } from "./circuits.ts";
import type { Relay, RelayInit } from "./relay.ts";
import { Reservations } from "./reservations.ts";

/** Options of {@link Relaying}. */
export interface RelayingInit {
  readonly node: LibNode;
  readonly settings: Libp2pSettings;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly diagnostics: Diagnostics | undefined;
  readonly meter: Meter | undefined;
  /** True for admitted peers with a direct connection. */
  readonly isAdmitted: (peer: LibPeerId) => boolean;
  /** Called when the relayed addresses have changed. */
  readonly changed: () => void;
  /** Loads the relay client. */
  readonly loadCircuits: () => Promise<typeof Circuits>;
  /** Creates the relay server. It is absent on platforms that cannot listen. */
  readonly createRelay: ((init: RelayInit) => Promise<Relay>) | undefined;
}

/** The relay server and the relay client of a node. Each is loaded on first use. */
export class Relaying {
  readonly #init: RelayingInit;
  #connectTo: TransportListener["connectTo"];
  #relay: Relay | undefined;
  #offering: Promise<boolean> | undefined;
  #circuits: Circuits | undefined;
  #loading: Promise<Circuits> | undefined;
  #stopped = false;
  #exhausted: Parameters<RelayControl["onExhausted"]>[0] = () => {};
  readonly #reservations: Reservations;

  constructor(init: RelayingInit) {
    this.#init = init;
    const asks = init.settings.viaRelays === true ? "all" : "known-relays";
    this.#reservations = new Reservations({ ...init, asks });
  }

  /** The relayed addresses of this node. */
  get addresses(): readonly string[] {
    return this.#reservations.addresses;
  }

  /** Starts the relay server, if enabled. */
  async start(listener: TransportListener): Promise<void> {
    this.#connectTo = listener.connectTo;
    const { relay } = this.#init.settings;
    if (relay !== undefined) await this.#serve(relay);
  }

  /**
   * Starts the relay server with a limited number of reservations when a peer first needs it,
   * unless the options forbid that.
   */
  async offer(): Promise<boolean> {
    const { relay, relaysOnDemand } = this.#init.settings;
    if (this.#stopped) return false;
    if (relay !== undefined) return true;
    if (!relaysOnDemand) return false;
    this.#offering ??= this.#serve(relayOnDemand);
    return this.#offering;
  }

  /** Sets the function to call when this node's relay has reached its limit of bytes. */
  onExhausted(exhausted: Parameters<RelayControl["onExhausted"]>[0]): void {
    this.#exhausted = exhausted;
  }

  /** Returns `false` if this platform has no relay server. */
  async #serve(settings: RelaySettings): Promise<boolean> {
    const { node, diagnostics, clock, meter, createRelay } = this.#init;
    const relay = await createRelay?.({
      components: node.components,
      settings,
      clock,
      meter,
      exhausted: (ends, resumesInMs) => this.#exhausted(ends, resumesInMs),
    });
    if (relay === undefined) return false;
    this.#relay = relay;
    const isLimited = settings.perCircuit !== undefined;
    diagnostics?.addSection(RelaySection, () => ({ ...relay.counts, isLimited }));
    await relay.start();
    return true;
  }

  /** Uses a connected peer as a relay, because other nodes cannot dial this node. */
  use(relay: LibPeerId): void {
    this.#reservations.offered(relay.toString());
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    this.#reservations.close();
    await this.#relay?.stop();
    await this.#circuits?.stop();
  }

  /** True if one end of a connection has a reservation at the other end. */
  hasReservation(connection: LibConnection): boolean {
    if (this.#relay?.hasReservationFor(connection.remotePeer)) return true;
    return this.#reservations.has(connection.remotePeer.toString());
  }

  /** True for relayed connections that WebRTC may replace later. */
  isUpgradable(connection: LibConnection): boolean {
    return this.#circuits?.isUpgradable(connection) ?? false;
  }

  /** Connects to a peer through a relay, which may be reached at several addresses. */
  async dial(
    circuit: Circuit,
    relayAddresses: readonly string[],
    signal: AbortSignal,
  ): Promise<LibConnection> {
    const circuits = await this.#load();
    return circuits.dial(circuit, relayAddresses, signal);
  }

  /** Considers the peer of a connection as a relay, from its admission until the connection closes. */
  admitted(connection: LibConnection): void {
    const { direction, remoteAddr, remotePeer, status } = connection;
    // Others can probably dial a peer that this node has dialled.
    const isDialled = direction === "outbound" && pathOf(remoteAddr.toString()) === "direct";
    if (this.#init.settings.viaRelays === false || !isDialled || status !== "open") return;
    const candidate = {
      relay: remotePeer.toString(),
      reserve: async () => (await this.#load()).reserve(connection),
    };
    connection.addEventListener("close", () => this.#reservations.remove(candidate));
    this.#reservations.add(candidate);
  }

  #load(): Promise<Circuits> {
    this.#loading ??= this.#create().catch((error) => {
      if (!this.#stopped) this.#init.log.warn("this node cannot use relays", { error });
      throw error;
    });
    return this.#loading;
  }

  async #create(): Promise<Circuits> {
    const Circuits = await this.#init.loadCircuits();
    const { node, settings, clock, log, isAdmitted } = this.#init;
    const makeWebRtc = (await settings.webrtc?.load())?.signalled;
    const connectTo = this.#connectTo;
    if (connectTo === undefined || this.#stopped) {
      throw new MosaikError("UNAVAILABLE", "this node does not dial through relays", {
        detail: "unreachable",
      });
    }
    this.#circuits = new Circuits({
      node,
      clock,
      log,
      connectTo,
      isAdmitted,
      makeWebRtc,
    });
    await this.#circuits.start();
    return this.#circuits;
  }
}
