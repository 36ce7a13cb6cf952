import type {
  CircuitRelayServerComponents,
  CircuitRelayTransportComponents,
} from "@libp2p/circuit-relay-v2";
import type { Connection, PeerId, Transport } from "@libp2p/interface";
import { pathOf } from "../transport.ts";

/** The components of libp2p that relays and circuits need. */
export type LibComponents = CircuitRelayServerComponents &
  CircuitRelayTransportComponents & { readonly transportManager: AddsTransports };

/** libp2p adds transports to a node after its start, which its types do not show. */
interface AddsTransports {
  add(transport: Transport): void;
}

/** Returns a view of an object in which some members are replaced. The object itself does not change. */
export function replacing<Whole extends object>(
  whole: Whole,
  members: { readonly [Name in keyof Whole]?: Partial<Whole[Name]> },
): Whole {
  // libp2p's components are a proxy, which cannot be spread and would pass an assignment on.
  return Object.create(whole, Object.getOwnPropertyDescriptors(members));
}

/**
 * Returns a connection manager that lists direct connections first. libp2p opens a circuit on the first
 * connection to a peer, and a restarted relay often meets its peers through another relay at first.
 */
export function directFirst({
  connectionManager,
}: LibComponents): LibComponents["connectionManager"] {
  const rank = ({ remoteAddr }: Connection): number =>
    pathOf(remoteAddr.toString()) === "direct" ? 0 : 1;
  return replacing(connectionManager, {
    getConnections: (peer?: PeerId) =>
      connectionManager.getConnections(peer).toSorted((a, b) => rank(a) - rank(b)),
  });
}
