import type { Connection as LibConnection } from "@libp2p/interface";
import { isMosaikError, MosaikError, type PeerId } from "@mosaik/primitives";
import { waitAtMost } from "@mosaik/primitives/internal";
import { multiaddr } from "@multiformats/multiaddr";
import {
  type TunnelLink,
  TunnelProtocol,
  TunnelServer,
  type TunnelServerInit,
  tunnelLimits,
} from "../../connections/tunnels.ts";
import {
  type DialTarget,
  pathOf,
  type ReachabilityPorts,
  type TransportContext,
} from "../../transport.ts";
import { isSameHost } from "../addressing/addresses.ts";
import type { LibComponents } from "../components.ts";
import { type Libp2pSettings, relayOnDemand } from "../options.ts";
import { toLibPeer } from "../peers.ts";
import { TunnelSocket } from "./tunnel-socket.ts";

/** Options of {@link Tunnelling}. */
export interface TunnellingInit extends ReachabilityPorts {
  readonly components: LibComponents;
  readonly settings: Libp2pSettings;
  readonly context: Pick<TransportContext, "opensTunnels">;
  /** Returns the IP addresses of this machine. */
  readonly hosts: () => readonly string[];
}

/** Makes libp2p connections out of tunnels. The rest of the node treats them as relayed connections. */
export class Tunnelling {
  readonly #init: TunnellingInit;

  constructor(init: TunnellingInit) {
    this.#init = init;
    new TunnelServer({
      ...init,
      carriesFor: carriesFor(init.settings),
      maxBytesPerHour: (init.settings.relay ?? relayOnDemand).maxBytesPerHour,
      accept: (link, from) => this.#accept(link, from),
    });
  }

  /**
   * Dials a peer with `direct`. If that fails or is slow, a node that opens tunnels also tries a tunnel.
   *
   * @throws the error of `direct`, with the reason if a peer has refused to carry the tunnel.
   */
  async dial(
    { peer, addresses }: DialTarget,
    direct: (signal: AbortSignal) => Promise<LibConnection>,
    signal: AbortSignal,
  ): Promise<LibConnection> {
    const { context, connections, clock } = this.#init;
    // A connected peer is dialled only to find out whether its own addresses work.
    if (!context.opensTunnels || peer === undefined || connections.connections.value.has(peer))
      return direct(signal);

    const over = new AbortController();
    const racing = AbortSignal.any([signal, over.signal]);
    const refusals: string[] = [];
    const dialled = direct(racing);
    const failed = new Promise((resolve) => dialled.catch(resolve));
    const decided = new Promise((resolve) => racing.addEventListener("abort", resolve));
    const ended = Promise.race([failed, decided]);
    // A tunnel has none of the rights of the same machine, so it must not overtake a dial that would have them.
    const hosts = this.#init.hosts();
    const isHere = addresses.every((address) => isSameHost(address, hosts));
    const due: Promise<unknown> = isHere ? ended : waitAtMost(clock, tunnelLimits.directMs, ended);
    const tunnelled = due.then(() => this.#open(peer, refusals, racing));
    try {
      const first = await Promise.any([dialled, tunnelled]);
      for (const attempt of [dialled, tunnelled])
        attempt.then(
          (other) => other === first || other.abort(new Error("the dial was aborted")),
          () => {},
        );
      return first;
    } catch {
      throw withRefusal(await failed, refusals[0]);
    } finally {
      over.abort();
    }
  }

  async #open(peer: PeerId, refusals: string[], signal: AbortSignal): Promise<LibConnection> {
    const { connections } = this.#init;
    const carriers = [...connections.connections.value].filter(
      ([, { address, direction, isResponsive }]) =>
        direction === "outbound" && isResponsive && pathOf(address) === "direct",
    );
    for (const [carrier] of carriers.slice(0, tunnelLimits.carriersMax)) {
      signal.throwIfAborted();
      const link = await connections.open(TunnelProtocol, carrier, { signal });
      const socket = this.#socket(link, peer);
      link.listen(socket);
      link.send({ kind: "connect", to: peer });
      try {
        return await this.#secure(socket, signal);
      } catch (error) {
        link.close();
        if (socket.endedBy?.name !== "not-carried") throw error;
        refusals.push(socket.endedBy.text);
      }
    }
    throw new Error("no connected peer carries the tunnel");
  }

  /** Runs the handshakes with a signal of their own, because a signal that aborts later would close the connection. */
  async #secure(socket: TunnelSocket, signal: AbortSignal): Promise<LibConnection> {
    signal.throwIfAborted();
    const own = new AbortController();
    const abort = (): void => own.abort();
    signal.addEventListener("abort", abort);
    socket.addEventListener("close", abort);
    try {
      const { upgrader } = this.#init.components;
      return await upgrader.upgradeOutbound(socket, { signal: own.signal });
    } finally {
      signal.removeEventListener("abort", abort);
      socket.removeEventListener("close", abort);
    }
  }

  #accept(link: TunnelLink, from: PeerId): TunnelSocket | undefined {
    const { components, log, settings } = this.#init;
    if (settings.viaRelays === false) {
      const text =
        "the target has `viaRelays: false`, or no secret and so serves only its own machine";
      return void link.close("not-carried", text);
    }
    const socket = this.#socket(link, from);
    // libp2p adds the timeout of a handshake to this signal.
    const { signal } = new AbortController();
    components.upgrader.upgradeInbound(socket, { signal }).catch((error) => {
      log.debug("the handshake in a tunnel failed", { carrier: link.peer, error });
      link.close();
    });
    return socket;
  }

  /**
   * libp2p requires the other end to prove the last id in the address. The address has no host, so the other end
   * never counts as being on this machine, wherever the carrier is.
   */
  #socket(link: TunnelLink, otherEnd: PeerId): TunnelSocket {
    return new TunnelSocket(link, {
      remoteAddr: multiaddr(`/p2p/${toLibPeer(link.peer)}/p2p-circuit/p2p/${toLibPeer(otherEnd)}`),
      log: this.#init.components.logger.forComponent("libp2p:tunnel"),
    });
  }
}

/** Tunnels must not be a way around the limits that somebody has set for a relay. */
function carriesFor({ relay, relaysOnDemand }: Libp2pSettings): TunnelServerInit["carriesFor"] {
  if (relay === undefined) return relaysOnDemand ? "members" : "nobody";
  const hasLimits =
    relay.perCircuit !== undefined || relay.maxBytesPerHour < Number.MAX_SAFE_INTEGER;
  return hasLimits ? "operators" : "members";
}

function withRefusal(error: unknown, refusal: string | undefined): unknown {
  if (refusal === undefined || !isMosaikError(error, "UNAVAILABLE", "unreachable")) return error;
  const message = `${error.message}; a connected node refused to pass the connection on: ${JSON.stringify(refusal)}`;
  return new MosaikError("UNAVAILABLE", message, {
    detail: "unreachable",
    data: { ...error.data },
  });
}
