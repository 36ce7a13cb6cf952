import type {
  Clock,
  Ed25519,
  Identity,
  Logger,
  Meter,
  NetworkId,
  PeerId,
  Random,
  Tracer,
  Watch,
} from "@mosaik/primitives";
import type { Gate } from "./access/gate.ts";
import type { NetworkCoordinate } from "./connections/coordinates.ts";
import type { Diagnostics } from "./diagnostics/diagnostics.ts";
import type { Lifecycle } from "./lifecycle.ts";
import type { CloseReason, Link, Protocol, ReasonTable } from "./protocol.ts";

/** A running part of a node: streams, discovery, or one of your own. */
export interface Service {
  /** True once the service can work with other nodes. `composeNode` with `joinWithinMs` waits for it. */
  readonly ready?: Watch<boolean>;
  /** Closes the service and everything it started. Idempotent. */
  close(): Promise<void>;
}

/** A factory of a service; `Dependencies` are the other services of the node that it is given. */
export interface ServiceFactory<Self extends Service, Dependencies extends object = object> {
  /** The package that it comes from, for diagnostics. */
  readonly package?: { readonly name: string; readonly version: string };
  /** The names of the services that it depends on. */
  readonly dependencies: readonly (keyof Dependencies & string)[];
  /** Creates and starts the service. */
  create(context: ServiceContext, dependencies: Dependencies): Self | Promise<Self>;
}

/** The surroundings of a service: ports only, no type of any library. */
export interface ServiceContext {
  readonly network: NetworkId;
  /** The id of this node. */
  readonly peer: PeerId;
  readonly identity: Identity;
  readonly ed25519: Ed25519;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly meter: Meter;
  /** It is missing unless the node has `telemetry`, so that tracing costs nothing while it is off. */
  readonly tracer?: Tracer | undefined;
  /** The diagnostics of this node, to which the service adds its own. */
  readonly diagnostics: Diagnostics;
  /** Aborts when the node closes. */
  readonly signal: AbortSignal;
  /** Lets the service finish its work when the node closes, within the node's deadline. */
  readonly lifecycle: Lifecycle;
  /** Seed addresses, invites resolved. */
  readonly seeds: readonly string[];
  /** The tags given to `composeNode`. */
  readonly tags: readonly string[];
  /** The tickets given to `composeNode`. */
  readonly tickets: readonly string[];
  /** Shows tickets to the connected peers, now and later, in place of those before. */
  showTickets(tickets: readonly string[]): void;
  /** Decides what peers may do. */
  readonly gate: Gate;
  /** The revocations that this node obeys, as text. */
  readonly revocations: Watch<readonly string[]>;
  /** True for a ticket that an authority of the network has revoked. */
  isRevoked(ticket: string): boolean;
  /** Addresses at which other nodes can reach this one. */
  readonly addresses: Watch<readonly string[]>;
  /** The connected peers. */
  readonly connections: Watch<ReadonlyMap<PeerId, ConnectionInfo>>;
  /** The network coordinate of this node, from which it knows how far others are. */
  readonly coordinates: Coordinates;
  /**
   * Calls `lost` when the last connection to a peer has ended, with the reason: `idle`, `going-away`
   * and the like were intended; `lost` and `timeout` were not.
   */
  onDisconnect(lost: (peer: PeerId, reason: CloseReason) => void): Disposable;
  /**
   * Calls `found` with addresses of a possible peer that the transport discovered (mDNS), or, with `isSeed`, of one
   * that the program has connected to (`node.connect()`).
   */
  onDiscovered(found: (addresses: readonly string[], isSeed: boolean) => void): Disposable;
  /** True if the transport looks for peers by itself (mDNS), so that a node without seeds may not be alone. */
  readonly isDiscovering: boolean;
  /** True for an address with a DNS name that may stand for several nodes: see {@link resolve}. */
  isName(address: string): boolean;
  /**
   * Resolves an address with a DNS name to those that it stands for now.
   *
   * @throws `UNAVAILABLE`.
   */
  resolve(address: string): Promise<readonly string[]>;
  /** Calls `exiting` when the page of this node is closed: in that turn, the node can still send. */
  onExit(exiting: () => void): Disposable;
  /** Sets the addresses at which a peer can be reached; replaces the former ones. */
  setAddresses(peer: PeerId, addresses: readonly string[]): void;
  /**
   * Serves a protocol. Links come from peers that were admitted to the network only.
   *
   * @throws `RangeError` where the protocol is served already.
   */
  serve<Value, Reasons extends ReasonTable>(
    protocol: Protocol<Value, Reasons>,
    accept: (link: Link<Value, Reasons>) => void,
  ): Disposable;
  /**
   * Opens a link to a peer, connecting first where there is no connection; to this node itself, too.
   *
   * @throws MosaikError; the reason of `signal` when it aborts.
   */
  open<Value, Reasons extends ReasonTable>(
    protocol: Protocol<Value, Reasons>,
    peer: PeerId,
    options?: { readonly signal?: AbortSignal },
  ): Promise<Link<Value, Reasons>>;
  /**
   * Connects to an address and returns the id of the peer there, which is this node's own id if the address leads here.
   *
   * @throws MosaikError; the reason of `signal` when it aborts.
   */
  connect(address: string, options?: { readonly signal?: AbortSignal }): Promise<PeerId>;
}

/** The network coordinate of a node: `estimateRoundTripMs` of it and another one is the round-trip time. */
export interface Coordinates {
  /** The coordinate now; `undefined` until enough round trips were measured. */
  readonly settled: NetworkCoordinate | undefined;
  /** True if estimates that others make from an earlier coordinate, or without one, are notably wrong by now. */
  isOutdated(earlier: NetworkCoordinate | undefined): boolean;
}

/** Facts about a connection to a peer. */
export interface ConnectionInfo {
  readonly peer: PeerId;
  readonly direction: "inbound" | "outbound";
  /** The address at the other end, as a multiaddr. */
  readonly address: string;
  /** True where the peer has an IP address of this machine. */
  readonly isFromHere: boolean;
  /** False while the peer does not answer pings: it is busy, or gone. The connection lasts until that is clear. */
  readonly isResponsive: boolean;
  /** Milliseconds since the peer last sent or answered a ping. At most about 2,000, unless a machine is busy. */
  readonly silentMs: number;
  /** Smoothed round-trip time (RFC 6298), milliseconds. */
  readonly rttMs: number;
  /**
   * How far the peer's wall clock is ahead of ours (behind where negative), milliseconds; exact to half
   * a round trip. `undefined` before the first ping was answered.
   */
  readonly clockAheadMs: number | undefined;
  /** Time of its admission, wall-clock milliseconds. */
  readonly since: number;
}

// biome-ignore lint/suspicious/noExplicitAny: a factory with any dependencies
type AnyFactory = ServiceFactory<Service, any>;

/** Service factories by the names that their services have on the node. */
export type ServiceFactories = Readonly<Record<string, AnyFactory>>;

/** The services that a map of factories creates, by the same names. */
export type ServicesOf<M> = {
  readonly [K in keyof M]: M[K] extends ServiceFactory<infer Self, infer _> ? Self : never;
};

type DependenciesOf<F> =
  F extends ServiceFactory<Service, infer Dependencies> ? Dependencies : never;

/**
 * `M` itself if the dependencies of each service are in `M` or among the services that are `Present` already.
 * Otherwise the property has a type that says what is wrong.
 */
export type CheckedServices<M, Reserved extends string, Present = object> = {
  [K in keyof M]: K extends Reserved
    ? `'${K}' is reserved for the node itself`
    : ServicesOf<M> & Present extends DependenciesOf<M[K]>
      ? M[K]
      : Complaint<
          K & string,
          Exclude<keyof DependenciesOf<M[K]>, keyof M | keyof Present> & string
        >;
};

type Complaint<Name extends string, Missing extends string> = [Missing] extends [never]
  ? `service '${Name}' is given a service of the wrong type`
  : `service '${Name}' needs: ${Missing}`;
