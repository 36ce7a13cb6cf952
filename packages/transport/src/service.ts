import type {
  Clock,
  Ed25519,
  Identity,
  Logger,
  MeterRegistry,
  MosaikError,
  NetworkId,
  PeerId,
  Random,
  Tracer,
  Watch,
} from "@mosaik/primitives";
import type { Host } from "@mosaik/primitives/internal";
import type { Gate } from "./access/gate.ts";
import type { NetworkCoordinate } from "./connections/coordinates.ts";
import type { Diagnostics } from "./diagnostics/diagnostics.ts";
import type { Lifecycle } from "./lifecycle.ts";
import type { PeerNames } from "./peer-names.ts";
import type { CloseReason, Link, Protocol, ReasonTable } from "./protocol.ts";

/** What a node needs from each of its running parts, such as streams, discovery or a service of your own. */
export interface Service {
  /** True once the service can work with other nodes. `composeNode` with `joinTimeoutMs` waits for it. */
  readonly ready?: Watch<boolean>;
  /** The reason why waiting for `ready` is of no use, if there is one. `joinTimeoutMs` then fails at once. */
  readonly refusal?: MosaikError | undefined;
  /** @internal If true, the service closes after all others, instead of in the reverse order of their start. */
  readonly closesLast?: boolean;
  /** Closes the service and everything that it started. It must be safe to call twice. */
  close(): Promise<void>;
}

/**
 * Creates a service when a node starts. `Self` is what the application sees of the service, and need not include the
 * members of {@link Service}. `Dependencies` are the other services of the node that it needs.
 */
export interface ServiceFactory<Self extends object, Dependencies extends object = object> {
  /** The package that provides the service. It is shown in diagnostics. */
  readonly package?: { readonly name: string; readonly version: string };
  /** The names of the services that it depends on. */
  readonly dependencies: readonly (keyof Dependencies & string)[];
  /** Creates and starts the service. */
  create(
    context: ServiceContext,
    dependencies: Dependencies,
  ): (Self & Service) | Promise<Self & Service>;
}

/** What a node gives to each of its services: its identity, clock, logger and connections. */
export interface ServiceContext {
  /** The id of the network. */
  readonly networkId: NetworkId;
  /** The id of this node. */
  readonly peer: PeerId;
  /** The key pair of this node, for signing. */
  readonly identity: Identity;
  /** Verifies the signatures of peers. */
  readonly ed25519: Ed25519;
  /**
   * The clock and timers. Use them instead of the global functions, so that the service also runs
   * on virtual time.
   */
  readonly clock: Clock;
  /** @internal The machine and the event loop on which the node runs. */
  readonly host: Host;
  /** The source of randomness, which is seeded in simulations. */
  readonly random: Random;
  /** A logger that is named after the service. */
  readonly log: Logger;
  /** Records the metrics of the service. */
  readonly meter: MeterRegistry;
  /**
   * Records spans. It is `undefined` unless the node has `telemetry`, so that tracing costs nothing
   * while it is off.
   */
  readonly tracer?: Tracer | undefined;
  /** The diagnostics of this node, to which the service adds its own. */
  readonly diagnostics: Diagnostics;
  /** Aborts when the node closes. */
  readonly signal: AbortSignal;
  /** Lets the service finish its work when the node closes, within the node's deadline. */
  readonly lifecycle: Lifecycle;
  /** The addresses of the seeds. Invites have been replaced by their addresses. */
  readonly seeds: readonly string[];
  /** The names of this node and its peers, for messages. The logger adds names to ids on its own. */
  readonly names: PeerNames;
  /** The tags given to `composeNode`, and the tag of the node's default name. */
  readonly tags: readonly string[];
  /** The tickets with which the node has started. */
  readonly tickets: readonly string[];
  /** @internal Reads the current tickets, if `composeNode` was given a function for them. */
  readonly readTickets?: (() => Promise<readonly string[]>) | undefined;
  /**
   * Sets the tickets that this node shows to its current and future peers, replacing the previous
   * list.
   * @internal
   */
  showTickets(tickets: readonly string[]): void;
  /** Decides what peers may do. */
  readonly gate: Gate;
  /** The revocations that this node enforces, each as a line of text. */
  readonly revocations: Watch<readonly string[]>;
  /** True for a ticket that an authority of the network has revoked. */
  isRevoked(ticket: string): boolean;
  /** The addresses at which other nodes can reach this node. */
  readonly addresses: Watch<readonly string[]>;
  /**
   * True for an address in `addresses` that this node knows only from its peers, such as a published port.
   *
   * @internal
   */
  isLearnedAddress(address: string): boolean;
  /** The connected peers. */
  readonly connections: Watch<ReadonlyMap<PeerId, ConnectionInfo>>;
  /**
   * The network coordinates of this node, from which round-trip times to other nodes are estimated.
   * @internal
   */
  readonly coordinates: Coordinates;
  /**
   * Calls `lost` when the last connection to a peer has ended. The reasons `lost` and `timeout`
   * indicate a failure. Others, such as `idle` and `going-away`, were intended.
   */
  onDisconnect(lost: (peer: PeerId, reason: CloseReason) => void): Disposable;
  /**
   * Calls `found` with the addresses of a possible peer that mDNS has found. `isSeed` is true if
   * the addresses come from `node.connect()` instead.
   */
  onDiscovered(found: (addresses: readonly string[], isSeed: boolean) => void): Disposable;
  /** True if the transport looks for peers by itself (mDNS), so that a node without seeds may not be alone. */
  readonly isDiscovering: boolean;
  /** True in a browser and with `listen: []`. The wall clock of such a node may be wrong by any amount. */
  readonly dialsOnly: boolean;
  /** True for an address with a DNS name that may stand for several nodes: see {@link resolve}. */
  isName(address: string): boolean;
  /**
   * Resolves an address with a DNS name to the addresses that it currently stands for.
   *
   * @throws `UNAVAILABLE` if the name cannot be resolved.
   */
  resolve(address: string): Promise<readonly string[]>;
  /**
   * In a browser, calls `exiting` when the page is closed. The node can still send during that
   * call.
   */
  onExit(exiting: () => void): Disposable;
  /** Sets the addresses at which a peer can be dialled, replacing its previous addresses. */
  setAddresses(peer: PeerId, addresses: readonly string[]): void;
  /**
   * Serves a protocol until you dispose of the result. Only peers that were admitted to the network
   * can open links.
   *
   * @throws `RangeError` if the protocol is already being served.
   */
  serve<Value, Reasons extends ReasonTable>(
    protocol: Protocol<Value, Reasons>,
    accept: (link: Link<Value, Reasons>) => void,
  ): Disposable;
  /**
   * Opens a link to a peer, and connects to the peer first if necessary. The peer may be this node
   * itself.
   *
   * @throws `UNAVAILABLE` if the peer cannot be reached, `UNSUPPORTED` if it does not serve the
   * protocol, or another `MosaikError` if it refuses the connection.
   * @throws The reason of `signal` if it aborts.
   */
  open<Value, Reasons extends ReasonTable>(
    protocol: Protocol<Value, Reasons>,
    peer: PeerId,
    options?: { readonly signal?: AbortSignal },
  ): Promise<Link<Value, Reasons>>;
  /**
   * Connects to an address and returns the id of the peer there. If the address leads to this node,
   * it returns this node's own id.
   *
   * @throws `UNAVAILABLE` if nobody answers, or another `MosaikError` if the peer refuses the
   * connection.
   * @throws The reason of `signal` if it aborts.
   */
  connect(
    address: string,
    options?: {
      readonly signal?: AbortSignal;
      /**
       * The seed, as it was given, that the address belongs to. Its peer is asked whether it can dial this node.
       *
       * @internal
       */
      readonly seed?: string | undefined;
      /** If true, a failure is expected, and is left out of the diagnostics and metrics. Default: false. */
      readonly quiet?: boolean;
    },
  ): Promise<PeerId>;
  /**
   * Tests whether a peer answers at an address, with a new connection even if it is connected already.
   *
   * @throws `UNAVAILABLE` if nobody or another peer answers, or another `MosaikError` if the peer refuses the connection.
   */
  probe(peer: PeerId, address: string): Promise<void>;
}

/**
 * The network coordinates of a node. `estimateRoundTripMs` turns the coordinates of two nodes into
 * their round-trip time.
 */
export interface Coordinates {
  /** The current coordinate, or `undefined` until enough round trips have been measured. */
  readonly settled: NetworkCoordinate | undefined;
  /**
   * True if the node has moved so far from an earlier coordinate that estimates based on it are
   * noticeably wrong. Pass `undefined` if peers have no coordinate of this node yet.
   */
  isOutdated(earlier: NetworkCoordinate | undefined): boolean;
}

/** A connection to a peer, as listed in `node.connections`. */
export interface ConnectionInfo {
  /** The id of the peer. */
  readonly peer: PeerId;
  /** `outbound` if this node dialled, and `inbound` if the peer did. */
  readonly direction: "inbound" | "outbound";
  /** The address at the other end, as a multiaddr. */
  readonly address: string;
  /** True if the peer has an IP address of this machine. */
  readonly isFromHere: boolean;
  /**
   * False while the peer does not answer pings. It is then busy or gone, and the connection stays
   * open until it is clear which.
   */
  readonly isResponsive: boolean;
  /** Milliseconds since the peer last sent or answered a ping. At most about 2,000, unless a machine is busy. */
  readonly silentMs: number;
  /**
   * When a bulk transfer in either direction last advanced, in milliseconds of the monotonic clock. Unlike pings and
   * heartbeats, a transfer soon stops if one end cannot hear the other.
   * @internal
   */
  readonly transferredAt?: number;
  /** The smoothed round-trip time (RFC 6298), in milliseconds. The end that dialled measures it for both. */
  readonly rttMs: number;
  /**
   * How far the peer's wall clock is ahead of this node's clock, in milliseconds, accurate to
   * a round trip. It is negative if the peer is behind, and `undefined` until the first ping has
   * been answered. It stays `undefined` for a peer that only dials, whose clock does not count.
   */
  readonly clockAheadMs: number | undefined;
  /**
   * How many listening nodes agreed with the peer's clock when it admitted this node. Only a node that only dials is
   * told, and the number is 0 once that clock has been set.
   * @internal
   */
  readonly clockWitnesses?: number;
  /** When the peer was admitted. */
  readonly since: Date;
}

// biome-ignore lint/suspicious/noExplicitAny: a factory with any dependencies
type AnyFactory = ServiceFactory<object, any>;

/** Service factories by the names that their services have on the node. */
export type ServiceFactories = Readonly<Record<string, AnyFactory>>;

/** The services that a map of factories creates, by the same names. */
export type ServicesOf<M> = {
  readonly [K in keyof M]: M[K] extends ServiceFactory<infer Self, infer _> ? Awaited<Self> : never;
};

type DependenciesOf<F> =
  F extends ServiceFactory<object, infer Dependencies> ? Dependencies : never;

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
