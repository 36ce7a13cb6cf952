import {
  adaptLogger,
  Cleanup,
  type Clock,
  checkOptions,
  checkStrings,
  checkType,
  detached,
  type Ed25519,
  type Identity,
  isId,
  type LogDestination,
  type Logger,
  MosaikError,
  type NetworkId,
  networkId,
  type OptionNames,
  onAbort,
  type PeerId,
  type Random,
  readTuning,
  type StoredIdentity,
  silentLogger,
  type Watch,
  waitOptions,
} from "@mosaik/primitives";
import { runtimeFault } from "@mosaik/primitives/runtime";
import { ed25519, systemClock, systemRandom } from "@mosaik/primitives/system";
import type { ConfiguredGrants } from "./access/gate.ts";
import { checkGrants } from "./access/grants.ts";
import type { TicketRule } from "./access/rules.ts";
import { type ConnectionTuning, connectionDefaults, ticketLimits } from "./config.ts";
import { ConnectionManager } from "./connections/connection-manager.ts";
import { joinWithin } from "./connections/joining.ts";
import { detachedLogger } from "./detached-ports.ts";
import type { Diagnostics, NodeStatus } from "./diagnostics/diagnostics.ts";
import { addLogDiagnostics, createNodeMeter, DiagnosticsRegistry } from "./diagnostics/registry.ts";
import { NodeSection } from "./diagnostics/sections.ts";
import { guardedTelemetry } from "./guarded-telemetry.ts";
import { formatInvite, resolveSeeds } from "./invite.ts";
import { type CloseHook, type CloseOptions, closeTimeoutOf, NodeLifecycle } from "./lifecycle.ts";
import { checkGenerated, networkKeys } from "./secrets.ts";
import type {
  CheckedServices,
  ConnectionInfo,
  Service,
  ServiceContext,
  ServiceFactories,
  ServicesOf,
} from "./service.ts";
import type { TelemetryFactory } from "./telemetry.ts";
import type { TransportFactory } from "./transport.ts";
import { version } from "./version.ts";

/** Options of {@link composeNode}. */
export interface ComposeNodeOptions<M = object> {
  /** The network's name, the same on all its nodes. */
  readonly network: string;
  /**
   * A secret that all nodes share: at least 32 hexadecimal digits, as `mosaik keygen --network-secret` generates them.
   * Peers that cannot prove that they know it are refused. **Default: none, every peer that knows the name can join.**
   *
   * A list, or a text of several lines, is for changing it without an interruption: the node proves the
   * first secret and accepts all of them, at most 4. Restart all nodes with `[present, next]`, then all
   * with `[next, present]`, then all with `next`.
   */
  readonly secret?: string | readonly string[];
  /**
   * Addresses of running nodes to connect to first: multiaddrs, `host:port`, `ws://` URLs, SRV names such as
   * `_mosaik._tcp.seeds.example`, or invites. A DNS name may stand for several nodes. Default: none, this node waits
   * for others.
   */
  readonly seeds?: readonly string[];
  /**
   * A rule for the tickets of peers, such as `jwtTickets()`: others are refused, and a peer is disconnected within a
   * second after its last ticket has expired. With or without a `secret`. The same on all nodes. **Default: none, every
   * peer that knows the secret can join.**
   */
  readonly admit?: TicketRule;
  /**
   * Grants that peers have without a ticket: by peer id, and under `"*"` for every admitted peer, such as
   * `{ "*": ["read:collection:prices"], [db]: ["keep:data"] }`. Use it if `admit` reads no grants from tickets, and give
   * all nodes the same. With `admit` or `grants`, peers may do only what is granted. Default: none.
   */
  readonly grants?: ConfiguredGrants;
  /**
   * The tickets of this node, at most 8, for networks and services that ask for them. `discovery.addTicket()` adds
   * further ones, such as a renewed one. Default: none.
   */
  readonly tickets?: readonly string[];
  /**
   * Peer ids of the keys that may shut out peers, revoke tickets and appoint operators, the same on all nodes. **Keep such a key off the
   * nodes.** Default: none, so nothing can be revoked.
   */
  readonly authorities?: readonly string[];
  /** Revocations that the node obeys from the start, as {@link NodeHandle.revocations} has them. Default: none. */
  readonly revocations?: readonly string[];
  /** Tags of the node, by which other nodes can select it. Default: none. */
  readonly tags?: readonly string[];
  /** The node's 32-byte Ed25519 secret key. Default: a new one, so a new identity each time. */
  readonly secretKey?: Uint8Array;
  /**
   * A stored identity in place of `secretKey`, such as that of `openIdentity` in `@mosaik/storage/node`. The node
   * closes it; close it yourself where `composeNode` fails. Default: none.
   */
  readonly identity?: StoredIdentity;
  /** The transport: `libp2pTransport()`, or that of a memory network. */
  readonly transport: TransportFactory;
  /** The services of the node, by the names that they have on it. */
  readonly services: M & CheckedServices<M, keyof NodeHandle & string>;
  /**
   * Waits until the node has joined its network, and fails with the reason if that takes longer than this, in
   * milliseconds. A node without seeds has joined at once. Default: `composeNode` does not wait, and the node
   * dials its seeds for ever.
   */
  readonly joinWithinMs?: number;
  /** Closes the node when it aborts. */
  readonly signal?: AbortSignal;
  /**
   * Called when the node has closed, to release what it used. `hasFailedHook` is true if a function of `beforeClose()`
   * has failed. Default: nothing to release.
   */
  readonly onClosed?: (outcome: { readonly hasFailedHook: boolean }) => void | Promise<void>;
  /**
   * Where the node sends traces and metrics: `openTelemetry()` of `mosaik/opentelemetry`. Default: nowhere, so the node
   * records no spans, and only its diagnostics have its metrics.
   */
  readonly telemetry?: TelemetryFactory | undefined;
  /** Set by `sharedNode()`: a handler or worker that is started again replaces the earlier one. Default: false. */
  readonly hasHotReloads?: boolean;
  /** Where the node logs: `console`, a logger of pino or winston, or one of `createLogger()`. Default: nowhere. */
  readonly log?: LogDestination;
  /** Settings for experts and tests. The defaults suit most networks. */
  readonly tuning?: ComposeNodeTuning;
}

/** The `tuning` of {@link composeNode}. */
export interface ComposeNodeTuning {
  /** Timings and limits of connections. */
  readonly connections?: ConnectionTuning | undefined;
  /** Time, randomness and cryptography, for simulations. Default: those of the platform. */
  readonly system?: SystemPorts | undefined;
}

/** What a node uses of its platform, and a simulation replaces. */
interface SystemPorts {
  readonly clock?: Clock;
  readonly random?: Random;
  readonly ed25519?: Ed25519;
}

const optionNames: OptionNames<ComposeNodeOptions> = {
  network: true,
  secret: true,
  seeds: true,
  tags: true,
  transport: true,
  services: true,
  admit: true,
  grants: true,
  tickets: true,
  authorities: true,
  revocations: true,
  secretKey: true,
  identity: true,
  joinWithinMs: true,
  signal: true,
  onClosed: true,
  hasHotReloads: "boolean",
  log: true,
  telemetry: true,
  tuning: true,
};
const tuningNames: OptionNames<ComposeNodeTuning> = { connections: true, system: true };
const systemNames: OptionNames<SystemPorts> = { clock: true, random: true, ed25519: true };
const inviteNames: OptionNames<InviteOptions> = {
  withSecret: "boolean",
  readKey: true,
};

/** Options of {@link NodeHandle.invite}: secrets that the invite carries. Default: none. */
export interface InviteOptions {
  /** Includes the network's secret, if it has one: **everyone who reads the invite can join.** */
  readonly withSecret?: boolean;
  /** The key to read the diagnostics of nodes with the same `readKey`. */
  readonly readKey?: string;
}

/** A running node without its services. */
export interface NodeHandle {
  /** The network's name. */
  readonly name: string;
  readonly id: NetworkId;
  /** The id of this node. */
  readonly peer: PeerId;
  /** Addresses at which other nodes can reach this one, as multiaddrs. */
  readonly addresses: readonly string[];
  /** The connected peers. */
  readonly connections: Watch<ReadonlyMap<PeerId, ConnectionInfo>>;
  /** The problems that keep the node from working, as in its log. */
  readonly status: Watch<NodeStatus>;
  /** The peers that were shut out and the tickets that were revoked, signed: one line of text each. */
  readonly revocations: Watch<readonly string[]>;
  /**
   * Shuts out a peer or revokes a ticket in the whole network: obeys a revocation of `issueRevocation()` and passes it
   * on. Resolves with the connected peers: `false` for those that do not obey it, since they have other `authorities`.
   *
   * @throws `VERIFICATION_FAILED` if it is not signed by an authority of this node. `QUOTA_EXCEEDED` if the node already
   * keeps 1,024 bans, or as many revoked tickets: it forgets none to make room.
   */
  revoke(revocation: string): Promise<ReadonlyMap<PeerId, boolean>>;
  /**
   * Creates an invite: one line of text that others use as a seed.
   *
   * @throws `INVALID_CONFIG` where this node has no address.
   */
  invite(options?: InviteOptions): string;
  /**
   * Connects to a running node, and uses it as a further seed from now on: two networks of the same name and secret
   * become one. Returns the id of the peer.
   *
   * @param seed - an address or an invite, as in `seeds`.
   * @throws `INVALID_CONFIG`; as for `joinWithinMs` if no peer answers,
   * and then the address is not kept; the reason of `signal` when it aborts.
   */
  connect(seed: string, options?: { readonly signal?: AbortSignal }): Promise<PeerId>;
  /** Aborts as soon as the node begins to close. Pass it as `signal` to work that should end with the node. */
  readonly closing: AbortSignal;
  /**
   * Registers a function that runs first when the node closes, while the node still works as usual. Use it to finish
   * the requests of your own server. All such functions run at the same time, and get half of the `timeoutMs` of
   * {@link close}; then their signal aborts. An error is logged, and the node closes all the same.
   *
   * @param options - on a node of `sharedNode()`, a function with a `name` replaces the earlier one of that name, which
   * then never runs. Default: no name, so every function runs.
   * @returns Dispose of it to remove the function.
   * @throws `CLOSED` if the node has begun to close.
   * @example
   * ```ts
   * import { createNode } from "mosaik";
   *
   * const node = await createNode({ network: "shop" });
   * const requests = new Set<Promise<unknown>>();
   * node.beforeClose(() => Promise.allSettled(requests));
   * await node.close();
   * ```
   */
  beforeClose(hook: CloseHook, options?: { readonly name?: string | undefined }): Disposable;
  /**
   * Shuts the node down gracefully, within one deadline:
   *
   * 1. {@link closing} aborts, and the functions of {@link beforeClose} run.
   * 2. The node takes no more calls from other nodes, jobs, items of consumer groups or scheduled runs, and the
   *    functions of its elections are told to stop.
   * 3. Running handlers finish. They can still use shared data, call functions and send items. After 80 % of `timeoutMs`
   *    their signals abort, and their jobs and items go to other nodes.
   * 4. The node releases its locks, hands over the leadership of its groups, sends what is queued and leaves.
   *
   * It resolves as soon as that is done, and at the latest after `timeoutMs`, or a second later if a disk is still busy.
   * Further calls wait for the first. A handler must not await it, because it waits for that handler.
   *
   * @throws `TypeError` or `RangeError` for a bad option; the error of a storage that fails to close.
   * @example
   * ```ts
   * import { createNode } from "mosaik";
   *
   * const node = await createNode({ network: "shop" });
   * await node.close({ timeoutMs: 8_000 }); // `docker stop` waits for 10 seconds
   * ```
   */
  close(options?: CloseOptions): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

/** A running node with its services by name. */
export type NodeWith<M = object> = NodeHandle & ServicesOf<M>;

const reservedNames: readonly string[] = [
  "name",
  "id",
  "peer",
  "addresses",
  "connections",
  "status",
  "revocations",
  "revoke",
  "invite",
  "connect",
  "closing",
  "beforeClose",
  "close",
] satisfies readonly (keyof NodeHandle)[];

/**
 * Starts a node that has only the transport and the services that you name, for small pages and selective installs.
 * Most programs call `createNode` of `mosaik` instead. The transport starts first, then each service after its
 * dependencies.
 *
 * @throws `TypeError` or `RangeError` if an option or the list of services is not valid; `INCOMPATIBLE`,
 * `LISTEN_FAILED` or `INVALID_CONFIG`; the error of a service that fails to start; with `joinWithinMs` also
 * `UNAVAILABLE`, `WRONG_NETWORK`, `NOT_ALLOWED` or `OVERLOADED`. Whatever had started is closed again.
 * @example
 * ```ts
 * import { composeNode } from "@mosaik/transport";
 * import { libp2pTransport } from "@mosaik/transport/libp2p";
 *
 * await using node = await composeNode({
 *   network: "example",
 *   transport: libp2pTransport({ listen: ["127.0.0.1:0"] }),
 *   services: {},
 * });
 * console.log(node.peer.length); // 64
 * ```
 */
export function composeNode<const M extends ServiceFactories>(
  init: ComposeNodeOptions<M>,
): Promise<NodeWith<M>> {
  // A node that is created lazily, inside the first request, must not keep the context of that request.
  return detached(() => startNode(init));
}

async function startNode<const M extends ServiceFactories>(
  init: ComposeNodeOptions<M>,
): Promise<NodeWith<M>> {
  const fault = runtimeFault();
  if (fault !== undefined) throw new MosaikError("INCOMPATIBLE", fault, { detail: "runtime" });
  checkNodeOptions(init);
  const { system, connections: tuning } = init.tuning ?? {};
  const connectionTuning = readTuning("tuning.connections", tuning, connectionDefaults);
  init.signal?.throwIfAborted();
  const services: ServiceFactories = init.services;
  const order = buildOrder(services, reservedNames);
  const { seeds, secrets, readKey: invitedKey } = resolveSeeds(init);
  const cleanup = new Cleanup();
  cleanup.add(() => init.onClosed?.({ hasFailedHook: lifecycle.hasFailedHook }));
  cleanup.add(() => init.identity?.close());
  const stop = new AbortController();
  const clock = system?.clock ?? systemClock;
  const random = system?.random ?? systemRandom;
  const crypto = system?.ed25519 ?? ed25519;
  const givenLog = init.log === undefined ? undefined : adaptLogger(init.log);
  const log = givenLog === undefined ? silentLogger : detachedLogger(givenLog);
  const { hasHotReloads } = init;
  const lifecycle = new NodeLifecycle({ clock, log: log.child("node"), hasHotReloads });
  const identity: Identity = crypto.identity(
    init.identity?.secretKey ?? init.secretKey ?? random.bytes(32),
  );
  const id = networkId(init.network);
  const diagnostics = new DiagnosticsRegistry({ clock, log: log.child("diagnostics"), invitedKey });
  const own = log.child("transport");
  const context = { network: id, identity, clock, random, log: own };
  const givenTelemetry = init.telemetry?.();
  // `telemetry: openTelemetry`, without the call, would otherwise record nothing and never say so.
  const isTelemetry = init.telemetry === undefined || typeof givenTelemetry === "object";
  checkType("telemetry", "the result of calling openTelemetry()", init.telemetry, isTelemetry);
  const telemetry = givenTelemetry && guardedTelemetry(givenTelemetry, log.child("telemetry"));
  cleanup.add(() => telemetry?.close?.());
  const meter = createNodeMeter(diagnostics, telemetry?.meter);
  const transport = await init.transport({
    ...context,
    isProtected: secrets.length > 0 || init.admit !== undefined,
    hasSeeds: seeds.length > 0,
    diagnostics: diagnostics.scope(own),
    meter,
  });
  addLogDiagnostics(diagnostics, givenLog ?? silentLogger);
  addNodeSection({
    ...init,
    diagnostics,
    clock,
    peer: identity.peer,
    seeds,
    addresses: transport.addresses,
    services,
    order,
  });
  const connections = new ConnectionManager(transport, {
    network: id,
    local: identity.peer,
    keys: networkKeys(secrets),
    admit: init.admit,
    grants: init.grants,
    authorities: init.authorities ?? [],
    ownTickets: init.tickets ?? [],
    ed25519: crypto,
    clock,
    random,
    log: own,
    diagnostics: diagnostics.scope(own),
    meter,
    options: connectionTuning,
    signal: stop.signal,
  });
  cleanup.add(() => stop.abort(new MosaikError("CLOSED", "the node was closed")));
  cleanup.add(() => connections.close(lifecycle.limitMs(Number.POSITIVE_INFINITY)));
  const running: Record<string, Service> = {};
  const contextOf = (name: string): ServiceContext => ({
    network: id,
    peer: identity.peer,
    identity,
    ed25519: crypto,
    clock,
    random,
    log: log.child(name),
    meter,
    tracer: telemetry?.tracer,
    diagnostics: diagnostics.scope(log.child(name)),
    signal: stop.signal,
    lifecycle,
    seeds,
    tags: init.tags ?? [],
    addresses: transport.addresses,
    ...connections.context,
  });
  try {
    for (const seed of seeds) transport.checkAddress(seed);
    if (init.identity !== undefined) {
      // Before the first connection, because a node learns of bans while it joins.
      const { revocations } = connections.context;
      watchIdentity(init.identity, revocations, diagnostics.scope(log), log.child("data"));
    }
    const kept = init.identity?.revocations ?? [];
    connections.restoreRevocations([...kept, ...(init.revocations ?? [])]);
    await connections.start();
    const reachability = await transport.watchReachability?.({
      ...{ clock, log: own, diagnostics: diagnostics.scope(own) },
      connections: connections.context,
      dial: (target) => connections.dialOnly(target),
    });
    if (reachability !== undefined) {
      connections.isTrial = (peer) => reachability.isTrial(peer);
      connections.punch = (peer) => reachability.punch(peer);
      cleanup.add(() => reachability.close());
    }
    for (const name of order) {
      const factory = services[name];
      if (factory === undefined) continue;
      const dependencies = Object.fromEntries(
        factory.dependencies.map((each) => [each, running[each]]),
      );
      const service = await factory.create(contextOf(name), dependencies);
      running[name] = service;
      cleanup.add(() => service.close());
      init.signal?.throwIfAborted();
    }
    const { joinWithinMs: withinMs } = init;
    if (withinMs !== undefined) {
      const { signal = stop.signal } = init;
      const ready = Object.values(running).flatMap((service) => service.ready ?? []);
      await joinWithin({ withinMs, clock, ready, dials: () => connections.dials, signal });
    }
  } catch (error) {
    await cleanup.close();
    throw error;
  }
  const closing = new AbortController();
  const closed = Promise.withResolvers<void>();
  const close = async (options?: CloseOptions): Promise<void> => {
    const timeoutMs = closeTimeoutOf("close()", options);
    if (closing.signal.aborted) return closed.promise;
    detached(() => {
      closing.abort(new MosaikError("CLOSED", "the node was closed"));
      closed.resolve(lifecycle.close(timeoutMs, () => cleanup.close()));
    });
    return closed.promise;
  };
  const aborting = onAbort(init.signal, () => void close());
  cleanup.add(() => aborting[Symbol.dispose]());
  const handle: NodeHandle = {
    name: init.network,
    id,
    peer: identity.peer,
    get addresses() {
      return transport.addresses.value;
    },
    connections: connections.context.connections,
    status: diagnostics.status,
    revocations: connections.context.revocations,
    revoke: (revocation) => connections.revoke(revocation),
    invite: (options = {}) => {
      checkOptions("invite()", options, inviteNames);
      const { withSecret = false, readKey } = options;
      const addresses = transport.addresses.value.slice(0, 16);
      if (addresses.length === 0) {
        const message =
          "this node has no address to invite others to: let it listen, or use a relay";
        throw new MosaikError("INVALID_CONFIG", message, { detail: "invite" });
      }
      return formatInvite({
        network: init.network,
        seeds: addresses,
        ...(withSecret && secrets.length > 0 && { secret: secrets.join("\n") }),
        ...(readKey === undefined ? {} : { readKey: checkGenerated("readKey", readKey) }),
      });
    },
    connect: async (seed, options = {}) => {
      checkOptions("connect()", options, waitOptions);
      const { signal } = options;
      checkType("seed", "an address or an invite", seed, typeof seed === "string");
      const { seeds: addresses } = resolveSeeds({ network: init.network, seeds: [seed] });
      for (const address of addresses) transport.checkAddress(address);
      signal?.throwIfAborted();
      return connections.connectToSeed(addresses, signal);
    },
    closing: closing.signal,
    beforeClose: (hook, options) => lifecycle.addHook(hook, options),
    close,
    [Symbol.asyncDispose]: () => close(),
  };
  return Object.defineProperties(
    handle,
    Object.fromEntries(
      Object.entries(running).map(([name, value]) => [name, { value, enumerable: true }]),
    ),
  ) as NodeWith<M>; // the services were built from M, by its names
}

/** Keeps the revocations of a running node, and reports when its storage has gone. */
function watchIdentity(
  identity: StoredIdentity,
  revocations: Watch<readonly string[]>,
  diagnostics: Diagnostics,
  log: Logger,
): void {
  void identity.removed.then(({ message, code }) => {
    log.error(message, { code });
    diagnostics.addProblem("data.removed", message, { code });
  });
  revocations.subscribe((texts) => {
    const message =
      "revocations cannot be kept: after a restart, the node may admit who was shut out";
    identity.keepRevocations(texts).catch((error) => log.error(message, { error }));
  });
}

function checkNodeOptions(init: ComposeNodeOptions): void {
  checkType(
    "the argument of composeNode",
    "an object such as { network }",
    init,
    Object(init) === init,
  );
  checkOptions("composeNode()", init, optionNames);
  checkOptions("tuning", init.tuning, tuningNames);
  checkOptions("tuning.system", init.tuning?.system, systemNames);
  const { network, secret, transport, services, joinWithinMs = 1 } = init;
  checkType("network", "a string", network, typeof network === "string");
  if (network.length === 0)
    throw new RangeError("network must not be empty: use the same name on all nodes");
  const isFactory = typeof transport === "function";
  checkType("transport", "a transport such as libp2pTransport()", transport, isFactory);
  const isRecord = typeof services === "object" && services !== null && !Array.isArray(services);
  checkType("services", "an object such as { discovery: discovery() }", services, isRecord);
  const isTelemetry = init.telemetry === undefined || typeof init.telemetry === "function";
  checkType("telemetry", "the result of calling openTelemetry()", init.telemetry, isTelemetry);
  checkStrings("seeds", init.seeds);
  checkStrings("tags", init.tags);
  checkStrings("revocations", init.revocations);
  checkStrings("authorities", init.authorities);
  const stranger = init.authorities?.find((authority) => !isId(authority));
  if (stranger !== undefined) {
    throw new RangeError(`authorities has "${stranger}": expected peer ids, as keygen prints them`);
  }
  checkType("admit", "a rule", init.admit, ["undefined", "function"].includes(typeof init.admit));
  checkConfiguredGrants(init.grants);
  checkStrings("tickets", init.tickets);
  const { countMax, bytesMax } = ticketLimits;
  if ((init.tickets ?? []).filter(({ length }) => length <= bytesMax).length > countMax) {
    throw new RangeError(
      `tickets has ${init.tickets?.length} tickets: expected at most ${countMax}`,
    );
  }
  if (typeof secret !== "string") checkStrings("secret", secret);
  if (!(joinWithinMs > 0))
    throw new RangeError(`joinWithinMs must be a number above 0, got ${joinWithinMs}`);
}

function checkConfiguredGrants(grants: ConfiguredGrants | undefined): void {
  if (grants === undefined) return;
  const isRecord = Object.prototype.toString.call(grants) === "[object Object]";
  checkType("grants", 'an object such as { "*": ["read:collection:prices"] }', grants, isRecord);
  for (const [peer, given] of Object.entries(grants)) {
    if (peer !== "*" && !isId(peer)) {
      throw new RangeError(
        `grants has the key "${peer}": expected a peer id, or "*" for all peers`,
      );
    }
    checkGrants(`grants["${peer}"]`, given);
  }
}

/**
 * The order in which services start: each after its dependencies, otherwise as given.
 *
 * @throws `TypeError` if a name is reserved, a dependency is missing, or services depend on each other.
 */
export function buildOrder(
  factories: Readonly<Record<string, { readonly dependencies: readonly string[] }>>,
  reserved: readonly string[],
): string[] {
  const order: string[] = [];
  const visit = (name: string, path: readonly string[]): void => {
    if (order.includes(name)) return;
    if (path.includes(name)) {
      const services = [...path.slice(path.indexOf(name)), name];
      const message = `services depend on each other: ${services.join(" → ")}`;
      throw new TypeError(message);
    }
    for (const missing of factories[name]?.dependencies ?? []) {
      if (!Object.hasOwn(factories, missing)) {
        const message = `service '${name}' needs: ${missing}`;
        throw new TypeError(message);
      }
      visit(missing, [...path, name]);
    }
    order.push(name);
  };
  for (const name of Object.keys(factories)) {
    if (reserved.includes(name)) {
      const message = `'${name}' is reserved for the node itself: give the service another name`;
      throw new TypeError(message);
    }
    visit(name, []);
  }
  return order;
}

/** Adds the section that says what a node is. */
export function addNodeSection(node: {
  readonly diagnostics: Diagnostics;
  readonly clock: Clock;
  readonly peer: PeerId;
  readonly network: string;
  readonly tags?: readonly string[];
  readonly seeds: readonly string[];
  readonly addresses: Watch<readonly string[]>;
  readonly services: ServiceFactories;
  /** Names of the services in the order in which they start. */
  readonly order: readonly string[];
}): void {
  const startedAt = node.clock.now();
  const packages = Object.fromEntries(packagesOf(node.services));
  const runtime = globalThis.navigator?.userAgent.slice(0, 512) ?? "unknown";
  node.diagnostics.addSection(NodeSection, () => ({
    network: node.network,
    peer: node.peer,
    tags: [...(node.tags ?? [])],
    seeds: [...node.seeds],
    addresses: [...node.addresses.value],
    services: [...node.order],
    packages,
    runtime,
    now: node.clock.now(),
    startedAt,
  }));
}

/** Versions of the packages that the services come from, this one included. */
function packagesOf(services: ServiceFactories): Map<string, string> {
  const packages = new Map([["@mosaik/transport", version]]);
  for (const { package: from } of Object.values(services)) {
    if (from !== undefined) packages.set(from.name, from.version);
  }
  return packages;
}
