import type { Connection } from "@libp2p/interface";
import type { ReachabilityInit } from "../connections/reachability.ts";
import type { AddressNames, ReachabilityWatch } from "../transport.ts";
import type { LanDiscoveryInit } from "./addressing/lan.ts";
import type { LibParts } from "./node.ts";
import type { Circuits } from "./relays/circuits.ts";
import type { Relay, RelayInit } from "./relays/relay.ts";
import type { Tunnelling, TunnellingInit } from "./relays/tunnelling.ts";

/** The parts of a transport that depend on the platform: Node or a browser. */
export interface Platform extends LibParts {
  /**
   * Discovers nodes on the LAN, until it is closed. It is absent on platforms that cannot do that.
   */
  discovery?(init: LanDiscoveryInit): Promise<{ close(): Promise<void> }>;
  /** Loads the relay client. */
  readonly loadCircuits: () => Promise<typeof Circuits>;
  /** Creates the relay server. It is absent on platforms that cannot listen. */
  readonly createRelay?: (init: RelayInit) => Promise<Relay>;
  /** Carries, accepts and opens tunnels. It is absent in browsers. */
  tunnelling?(init: TunnellingInit): Tunnelling;
  /** Watches whether others can dial this node. It is absent on platforms that cannot listen. */
  watchReachability?(init: ReachabilityInit): Promise<ReachabilityWatch>;
  /**
   * The local port of an outbound connection, if further connections can be dialled from that port.
   */
  localPort?(connection: Connection): number | undefined;
  /** Resolves DNS names. It is absent on platforms that resolve names only as part of a dial. */
  readonly names?: AddressNames;
  /** Creates the filter for addresses of one transport. */
  reach(): AddressFilter;
  /** The IP addresses of this machine, as far as the platform tells. */
  hosts(): readonly string[];
  /** Calls `exiting` when this process or page is about to end and can still send. */
  onExit(exiting: () => void): Disposable;
}

/** Returns the reason why an address must not be dialled, or `undefined` if it may be dialled. */
export type AddressFilter = (address: string, isSeed: boolean) => string | undefined;
