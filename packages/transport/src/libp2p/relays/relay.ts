import {
  type CircuitRelayService,
  circuitRelayServer,
  RELAY_V2_HOP_CODEC,
} from "@libp2p/circuit-relay-v2";
import type { PeerId as LibPeerId, Startable, Stream, StreamHandler } from "@libp2p/interface";
import type { Clock, Meter, PeerId, Timer } from "@mosaik/primitives";
import { transportMetrics } from "../../metrics.ts";
import { directFirst, type LibComponents } from "../components.ts";
import { type RelaySettings, relayPeriodMs } from "../options.ts";
import { fromLibPeer } from "../peers.ts";
import { privateFields } from "../private-fields.ts";

/** The statistics of a relay. */
export interface RelayCounts {
  reservations: number;
  circuits: number;
  circuitsSoFar: number;
  bytes: number;
}

/** Options of {@link Relay}. */
export interface RelayInit {
  readonly components: LibComponents;
  readonly settings: RelaySettings;
  readonly clock: Clock;
  readonly meter: Meter | undefined;
  /** Called when `maxBytesPerHour` is reached, with the peers at the ends of the connections that are closed. */
  readonly exhausted: (ends: readonly PeerId[], resumesInMs: number) => void;
}

/** The relay server of a node: admitted peers reach each other through it. */
export class Relay {
  readonly #init: RelayInit;
  readonly #server: CircuitRelayService & Startable;
  /** The period in which bytes are counted. It begins with the first relayed byte. */
  #period: { readonly endsAtMs: number; readonly end: Timer; bytes: number } | undefined;
  readonly #counts = { circuits: 0, circuitsSoFar: 0, bytes: 0 };

  constructor(init: RelayInit) {
    this.#init = init;
    const { components } = init;
    const { maxReservations, circuitsPerPeerMax, perCircuit } = init.settings;
    const make = circuitRelayServer({
      maxInboundHopStreams: circuitsPerPeerMax,
      maxOutboundStopStreams: circuitsPerPeerMax,
      reservations: {
        maxReservations,
        applyDefaultLimit: perCircuit !== undefined,
        ...(perCircuit && {
          defaultDataLimit: BigInt(perCircuit.bytes),
          defaultDurationLimit: perCircuit.durationMs,
        }),
      },
    });
    this.#server = make(this.#counting(components)) as CircuitRelayService & Startable;
    withoutExpiry(this.#server);
    // A reservation is useful only while its peer is connected, but libp2p would keep it for two
    // hours.
    components.events.addEventListener("peer:disconnect", ({ detail: peer }) => {
      this.#server.reservations.delete(peer);
    });
  }

  get counts(): RelayCounts {
    return { reservations: this.#server.reservations.size, ...this.#counts };
  }

  /** True for a peer that has a reservation here. */
  hasReservationFor(peer: LibPeerId): boolean {
    return this.#server.reservations.has(peer);
  }

  async start(): Promise<void> {
    await this.#server.start();
  }

  async stop(): Promise<void> {
    this.#period?.end.cancel();
    await this.#server.stop();
  }

  get #isExhausted(): boolean {
    return (this.#period?.bytes ?? 0) >= this.#init.settings.maxBytesPerHour;
  }

  /** Returns the components with a registrar that counts circuits. */
  #counting(components: LibComponents): LibComponents {
    const { registrar } = components;
    const handle: typeof registrar.handle = (protocols, handler, options) => {
      const isHop = [protocols].flat().includes(RELAY_V2_HOP_CODEC);
      return registrar.handle(protocols, isHop ? this.#counted(handler) : handler, options);
    };
    const unhandle: typeof registrar.unhandle = (protocols) => registrar.unhandle(protocols);
    const counting = Object.assign(Object.create(registrar), { handle, unhandle });
    const { peerStore, addressManager, peerId, privateKey } = components;
    const { connectionGater: gater, logger } = components;
    const connectionGater: typeof gater = {
      ...gater,
      denyOutboundRelayedConnection: (source, destination) =>
        this.#isExhausted || (gater.denyOutboundRelayedConnection?.(source, destination) ?? false),
    };
    return {
      peerStore,
      addressManager,
      peerId,
      privateKey,
      connectionManager: directFirst(components),
      connectionGater,
      logger,
      registrar: counting,
    } as LibComponents; // what a relay uses of them
  }

  #counted(handler: StreamHandler): StreamHandler {
    return (stream, connection) => {
      this.#count(stream);
      return handler(stream, connection);
    };
  }

  /**
   * Counts a stream. A reservation takes one message, so a stream with more messages is a circuit.
   */
  #count(stream: Stream): void {
    const counts = this.#counts;
    const send = stream.send.bind(stream);
    let messages = 0;
    const passed = (bytes: number): void => {
      if (messages > 1) this.#spend(bytes);
    };
    stream.addEventListener("message", ({ data }) => {
      messages += 1;
      passed(data.byteLength);
      if (messages !== 2) return;
      counts.circuits += 1;
      counts.circuitsSoFar += 1;
    });
    stream.addEventListener("close", () => {
      if (messages > 1) counts.circuits -= 1;
    });
    stream.send = (data) => {
      passed(data.byteLength);
      return send(data);
    };
  }

  #spend(bytes: number): void {
    const { clock, meter } = this.#init;
    this.#counts.bytes += bytes;
    meter?.counter(transportMetrics.relayedBytes).add(bytes);
    const wasExhausted = this.#isExhausted;
    this.#period ??= {
      endsAtMs: clock.monotonic() + relayPeriodMs,
      end: clock.after(relayPeriodMs, () => {
        this.#period = undefined;
      }),
      bytes: 0,
    };
    this.#period.bytes += bytes;
    if (!wasExhausted && this.#isExhausted) this.#endCircuits(this.#period.endsAtMs);
  }

  /** Closes all relayed connections, after both ends of each were told why. */
  #endCircuits(resumesAtMs: number): void {
    const { components, clock, exhausted } = this.#init;
    const circuits = components.connectionManager
      .getConnections()
      .flatMap(({ remotePeer, streams }) =>
        streams
          .filter(({ protocol }) => protocol.startsWith("/libp2p/circuit/relay/"))
          .map((stream) => ({ stream, peer: fromLibPeer(remotePeer) })),
      );
    const ends = [...new Set(circuits.map(({ peer }) => peer))];
    exhausted(ends, resumesAtMs - clock.monotonic());
    for (const { stream } of circuits) stream.abort(new Error("the relay has reached its limit"));
  }
}

/** The end that a relay states for every reservation, in seconds since 1970. It is in the year 4147. */
const reservationEnd = 2 ** 36;

/**
 * Lets reservations last until their peers disconnect. libp2p's client compares the end of a reservation with its own
 * clock, so a page whose clock is ahead would discard it, and a page whose clock is behind would renew it too late.
 */
function withoutExpiry(server: CircuitRelayService): void {
  type Reserve = (
    peer: Parameters<typeof server.reservations.get>[0],
    ...rest: unknown[]
  ) => object;
  const { reservationStore: store } = privateFields<{ reservationStore: { reserve: Reserve } }>(
    "relay",
    server,
    { "reservationStore.reserve": "function" },
  );
  const reserve = store.reserve.bind(store);
  store.reserve = (peer, ...rest) => {
    const result = reserve(peer, ...rest);
    server.reservations.get(peer)?.signal.clear();
    return { ...result, expire: reservationEnd };
  };
}
