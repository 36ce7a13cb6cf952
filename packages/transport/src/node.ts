import {
  type Clock,
  type Ed25519,
  type Identity,
  type LogDestination,
  type Logger,
  MosaikError,
  type NetworkId,
  networkId,
  type PeerId,
  type Random,
  type StoredIdentity,
  silentLogger,
  type Watch,
} from "@mosaik/primitives";
import {
  adaptLogger,
  Cleanup,
  checkOptions,
  checkStrings,
  checkType,
  currentLeadership,
  detached,
  hideOptions,
  interrupt,
  isId,
  isNameTag,
  NodeMeter,
  type OptionNames,
  onAbort,
  outside,
  processTag,
  readTuning,
  teeMeter,
  waitOptions,
} from "@mosaik/primitives/internal";
import { runtimeFault } from "@mosaik/primitives/internal/runtime";
import {
  ed25519,
  processFacts,
  systemClock,
  systemHost,
  systemRandom,
} from "@mosaik/primitives/system";
import type { ConfiguredGrants, GateWiring } from "./access/gate.ts";
import { checkGrants } from "./access/grants.ts";
import type { TicketRule } from "./access/rules.ts";
import {
  type ConnectionTuning,
  connectionDefaults,
  reachabilityLimits,
  ticketLimits,
} from "./config.ts";
import { ConnectionManager } from "./connections/connection-manager.ts";
import { joinWithin } from "./connections/joining.ts";
import { detachedLogger } from "./detached-ports.ts";
import type { Diagnostics, NodeStatus } from "./diagnostics/diagnostics.ts";
import { countProblems, DiagnosticsRegistry } from "./diagnostics/registry.ts";
import { NodeSection } from "./diagnostics/sections.ts";
import { guardedTelemetry } from "./guarded-telemetry.ts";
import { formatInvite, resolveSeeds } from "./invite.ts";
import { type CloseHook, type CloseOptions, closeTimeoutOf, NodeLifecycle } from "./lifecycle.ts";
import { transportMetrics } from "./metrics.ts";
import { PeerNames } from "./peer-names.ts";
import { FilesRemoved } from "./problems.ts";
import { checkGenerated, networkKeys } from "./secrets.ts";
import type {
  CheckedServices,
  ConnectionInfo,
  Service,
  ServiceContext,
  ServiceFactories,
  ServicesOf,
} from "./service.ts";
import { standstillWarning } from "./standstill-warning.ts";
import type { TelemetryFactory } from "./telemetry.ts";
import { NodeTermination } from "./termination.ts";
import type { TransportFactory } from "./transport.ts";
import { version } from "./version.ts";

/** Options of {@link composeNode}. */
export interface ComposeNodeOptions<M = object> {
  /** The name of the network. Only nodes with the same name connect to each other. */
  readonly network: string;
  /**
   * A secret that all nodes share, with at least 32 hexadecimal digits. Generate it with
   * `mosaik keygen --network-secret`. Peers that cannot prove that they know it are refused.
   * **Default: none, so every peer that knows the network's name can join.**
   *
   * The secret also lets its holders inspect and operate this node, unless the node has
   * `authorities`, `admit`, `grants`, `tickets` or a `diagnostics.readKey`.
   *
   * To rotate the secret without downtime, pass up to 4 secrets, as a list or separated by commas or
   * line breaks. The node presents the first secret and accepts all of them. Restart all nodes
   * with `[current, next]`, then with `[next, current]`, and finally with `next`.
   */
  readonly secret?: string | readonly string[];
  /**
   * Lets other machines reach a node that has neither a `secret` nor an `admit` rule, and cannot be
   * combined with them. **Anyone who reaches the node can then join, and read and change all data.**
   *
   * Default: false, so such a node fails to start with `INVALID_CONFIG` if `listen` or `announce`
   * has an address beyond loopback, if `viaRelays` is true, or if `origins` has `*`. A browser does
   * not need this option.
   *
   * In `announce`, a name like `app.localhost` counts as loopback. Without this option, such a node also uses no relay
   * to become reachable.
   */
  readonly openNetwork?: boolean;
  /**
   * The addresses of running nodes to connect to first: `host:port`, `ws://` URLs, multiaddrs, SRV
   * names such as `_mosaik._tcp.seeds.example`, or invites. A DNS name may resolve to several
   * nodes. Default: none, so this node waits for others to connect.
   */
  readonly seeds?: readonly string[];
  /**
   * A rule that checks the tickets of peers, such as `jwtTickets()`. Peers without a valid ticket
   * are refused, and a peer is disconnected within a second after its last ticket has expired. It
   * works with or without a `secret`. Give all nodes the same rule. An asynchronous rule answers
   * `false` or `{ until }`. **Default: none, so every peer that knows the secret can join.**
   */
  readonly admit?: TicketRule;
  /**
   * The grants that peers have without a ticket, by peer id. The key `"*"` applies to every
   * admitted peer, as in `{ "*": ["read:collection:prices"], [db]: ["keep:data"] }`.
   * Use this option if `admit` reads no grants from tickets, and give all nodes the same value.
   * Once a node has `admit` or `grants`, peers may do only what is granted. Default: none.
   */
  readonly grants?: ConfiguredGrants;
  /**
   * Up to 8 tickets that this node shows to its peers. Add a renewed ticket later with
   * `node.discovery.addTicket()`. Default: none.
   *
   * A function is called at the start and then every second, so it should only read a file or a
   * variable. A new list replaces the previous list once it has been returned twice in a row. If a
   * later call fails or returns an empty list, the node keeps its tickets and reports a problem.
   *
   * You can rewrite a ticket file, rename another file over it, or let Kubernetes update a secret that is mounted
   * without `subPath`. The node keeps its tickets and reports `ticket.unreadable` if the file goes missing, is
   * emptied, ends in the middle of a JWT, or had a JWT and now has no complete one. Prefer a rename if the file has
   * several tickets, because a writer that stalls between two lines leaves a file that looks complete.
   *
   * The problems `ticket.expiring` and `ticket.expired` end when the node no longer shows that ticket, or has a later
   * ticket with the same issuer, peer, network, class and audience, and at least the same grants. A node cannot tell
   * when a ticket that is not a JWT expires.
   */
  readonly tickets?: readonly string[] | (() => Promise<readonly string[]>);
  /**
   * The peer ids of the keys that may ban peers, revoke tickets and appoint operators. Give all
   * nodes the same list. **Do not store these keys on the nodes.** Default: none, so nothing can be
   * revoked, and in a network without tickets the `secret` gives an operator's rights.
   */
  readonly authorities?: readonly string[];
  /**
   * Revocations to enforce from the start, in the form of {@link NodeHandle.revocations}. Default:
   * none.
   */
  readonly revocations?: readonly string[];
  /**
   * Labels by which other nodes can select this node, such as `"gpu"`. A tag such as `"name=db-1"`
   * sets its name in logs and tools. Without that, the node adds a tag with its script and its
   * host, such as `"process=api@web-1"`, from which its default name is made.
   */
  readonly tags?: readonly string[];
  /**
   * The node's 32-byte Ed25519 secret key, which determines its peer id. Default: a new key at
   * every start.
   */
  readonly secretKey?: Uint8Array;
  /**
   * A stored identity to use instead of `secretKey`, such as the result of `openIdentity()` from
   * `@mosaik/primitives/storage/node`. The node closes the identity when it closes. If `composeNode` fails,
   * close it yourself. Default: none.
   */
  readonly identity?: StoredIdentity;
  /**
   * How the node reaches other nodes: `libp2pTransport()`, or the transport of a memory network.
   */
  readonly transport: TransportFactory;
  /** The services to start. Each key becomes a property of the node. */
  readonly services: M & CheckedServices<M, keyof NodeHandle & string>;
  /**
   * If set, starting waits until the node has joined its network, and fails with the reason after
   * this many milliseconds, or at once if every seed refuses it. A node without seeds counts as joined immediately. Default: starting
   * does not wait, and the node keeps dialling its seeds in the background.
   */
  readonly joinTimeoutMs?: number;
  /** Closes the node when it aborts. Default: none. */
  readonly signal?: AbortSignal;
  /**
   * Where the node sends traces and metrics, such as `openTelemetry()` from `mosaik/opentelemetry`.
   * Default: none, so the node records no spans, and its metrics are available only through its
   * diagnostics.
   */
  readonly telemetry?: TelemetryFactory | undefined;
  /**
   * Where the node logs: `console`, a pino or winston logger, or the result of `createLogger()`.
   * Default: no logging.
   */
  readonly log?: LogDestination;
  /** Settings for experts and tests. The defaults suit most networks. */
  readonly tuning?: ComposeNodeTuning;
}

/** What `createNode` and `sharedNode` add to the options of a node. */
interface NodeWiring {
  /** Called after the node has closed, to release what it used. Default: none. */
  readonly onClosed?: () => void | Promise<void>;
  /** Called for each failure of the shutdown that `close()` only logs. Default: none. */
  readonly onFailedShutdown?: () => void;
  /**
   * If true, a handler or worker that is started a second time replaces the first. `sharedNode()`
   * sets it. Default: false.
   */
  readonly hasHotReloads?: boolean;
  /** Set for a test node. */
  readonly gateWiring?: GateWiring | undefined;
}

/** The `tuning` option of {@link composeNode}. */
export interface ComposeNodeTuning {
  /** Timings and limits of connections. */
  readonly connections?: ConnectionTuning | undefined;
  /**
   * Replaces the clock, randomness and cryptography in simulations. Default: the platform's own.
   */
  readonly system?: SystemPorts | undefined;
}

/** The parts of the platform that a simulation replaces. */
interface SystemPorts {
  readonly clock?: Clock;
  readonly random?: Random;
  readonly ed25519?: Ed25519;
}

const optionNames: OptionNames<ComposeNodeOptions> = {
  network: true,
  secret: true,
  openNetwork: "boolean",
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
  joinTimeoutMs: true,
  signal: true,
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

/** Options of {@link NodeHandle.invite}. By default, an invite contains no secrets. */
export interface InviteOptions {
  /**
   * Includes the network's secret, if it has one. **Anyone who reads such an invite can join**,
   * and can operate the nodes if the network has only a secret.
   * Default: false.
   */
  readonly withSecret?: boolean;
  /**
   * Includes this key, which gives read access to the diagnostics of nodes with the same `readKey`.
   * Default: none.
   */
  readonly readKey?: string;
}

/** The properties and methods that every node has, whichever services it runs. */
export interface NodeHandle {
  /** The name of the network, as given in the `network` option. */
  readonly network: string;
  /**
   * The id of the network, which is a hash of its name. For the id of this node, see {@link peer}.
   */
  readonly networkId: NetworkId;
  /** The id of this node: its Ed25519 public key, as 64 hexadecimal digits. */
  readonly peer: PeerId;
  /**
   * Returns the name by which logs and tools call a peer or this node, such as `api@web-1/3fa9`.
   * For an unknown peer, it returns the start of the id. A peer chooses its own name, so never
   * decide by it what the peer may do.
   *
   * @example
   * ```ts
   * console.log(`${node.nameOf(node.peer)} has started`);
   * ```
   */
  nameOf(peer: PeerId): string;
  /**
   * The addresses at which other nodes can reach this node, as multiaddrs. It is empty if the node
   * only dials.
   */
  readonly addresses: readonly string[];
  /**
   * The peers that this node is directly connected to, by peer id. A node does not connect to every
   * peer in its network, so use `node.discovery.catalog` to list the nodes.
   *
   * @example
   * ```ts
   * for (const [peer, { address, rttMs }] of node.connections.value) {
   *   console.log(`${node.nameOf(peer)} at ${address}: ${rttMs} ms`);
   * }
   * ```
   */
  readonly connections: Watch<ReadonlyMap<PeerId, ConnectionInfo>>;
  /**
   * The problems that currently keep the node from working, such as an unreachable seed. Each
   * problem is also logged.
   *
   * @example
   * ```ts
   * node.status.subscribe(({ problems }) => {
   *   for (const { name, message } of problems) console.warn(name, message);
   * });
   * ```
   */
  readonly status: Watch<NodeStatus>;
  /**
   * The bans and ticket revocations that this node knows, each as one signed line of text. You can
   * store them and pass them to the `revocations` option at the next start.
   */
  readonly revocations: Watch<readonly string[]>;
  /**
   * Bans a peer or revokes a ticket in the whole network. This node enforces the revocation
   * immediately and passes it on to its peers.
   *
   * @param revocation - The result of `issueRevocation()`, signed with the key of one of the node's
   * `authorities`.
   * @returns For each connected peer, whether it has confirmed the revocation within five seconds.
   * A peer with different `authorities` does not accept it.
   * @throws `VERIFICATION_FAILED` if the revocation is for another network, or is not signed by one
   * of the `authorities`.
   * @throws `QUOTA_EXCEEDED` if the node already holds 1,024 bans or 1,024 revoked tickets. It
   * never forgets a revocation to make room.
   * @example
   * ```ts
   * import type { PeerId } from "mosaik";
   * import { issueRevocation } from "mosaik/tickets";
   *
   * async function ban(peer: PeerId, secretKey: Uint8Array) {
   *   const answers = await node.revoke(issueRevocation({ secretKey, network: node.network, peer }));
   *   for (const [other, confirmed] of answers) {
   *     if (!confirmed) console.warn(`${node.nameOf(other)} has not confirmed the ban`);
   *   }
   * }
   * ```
   */
  revoke(revocation: string): Promise<ReadonlyMap<PeerId, boolean>>;
  /**
   * Creates an invite: one line of text, beginning with `mosaik:`, that holds the network's name
   * and up to 16 addresses of this node. Other nodes pass it in `seeds` or to {@link connect}. It
   * contains no secret unless you ask for that.
   *
   * @throws `INVALID_CONFIG` if this node has no address, because it neither listens nor uses a
   * relay.
   * @throws `RangeError` if `readKey` is not a generated key.
   * @example
   * ```ts
   * const invite = node.invite();
   *
   * // Usually in another process:
   * const client = await createNode({ network: node.network, seeds: [invite] });
   * ```
   */
  invite(options?: InviteOptions): string;
  /**
   * Connects to a running node and uses it as an additional seed from now on. If the two nodes were
   * in separate networks with the same name and secret, those networks merge. If the call fails,
   * the address is not kept.
   *
   * @param seed - An address or an invite, as in the `seeds` option.
   * @returns The id of the peer.
   * @throws `INVALID_CONFIG` if the seed is malformed, or is an invite to another network.
   * @throws `UNAVAILABLE` if no peer answers.
   * @throws `WRONG_NETWORK`, `NOT_ALLOWED`, `INCOMPATIBLE` or `OVERLOADED` if the peer refuses the
   * connection.
   * @throws `CLOSED` if the node closes first, or the reason of `signal` if it aborts.
   * @example
   * ```ts
   * const peer = await node.connect(invite, { signal: AbortSignal.timeout(5_000) });
   * console.log(`connected to ${node.nameOf(peer)}`);
   * ```
   */
  connect(seed: string, options?: { readonly signal?: AbortSignal }): Promise<PeerId>;
  /**
   * Aborts as soon as the node begins to close. Pass it as the `signal` of work that should end
   * with the node. Do not pass it to a loop that feeds a client's subscription, because the client
   * would take the end as final. Drop its connection instead, as `drainOnClose` does.
   *
   * A SIGTERM aborts it only if the node has the option `closeOnSignals`.
   *
   * @example
   * ```ts
   * const fetchRates = () => fetch("https://example.com/rates", { signal: node.closing });
   * ```
   */
  readonly closing: AbortSignal;
  /**
   * Registers a hook that runs first when the node closes, while the node still works as usual. Use
   * it to let your HTTP server finish its requests. For a `node:http` server, prefer `drainOnClose`,
   * which also drops the connections that never finish.
   *
   * All hooks run concurrently. They get half of the `timeoutMs` of {@link close}, and then their
   * signal aborts. If a hook throws, the node logs the error and continues to close.
   *
   * @param options - On a node from `sharedNode()`, a hook with a `name` replaces the earlier hook
   * of that name, which then never runs. Default: no name, so every hook runs.
   * @returns A `Disposable` that removes the hook.
   * @throws `CLOSED` if the node has begun to close.
   * @example
   * ```ts
   * import { createServer } from "node:http";
   *
   * const server = createServer((request, response) => response.end("ok"));
   * node.beforeClose(() => new Promise((resolve) => server.close(resolve)));
   * ```
   */
  beforeClose(hook: CloseHook, options?: { readonly name?: string | undefined }): Disposable;
  /**
   * Runs a function that belongs to no leadership and no transaction, and returns what it returns. Use it inside the
   * function of `node.lead` or `group.lead`, a handler of their work, or the callback of a transaction:
   *
   * - A worker or a served function that it opens stays open when the leadership ends.
   * - A command that it sends to the leader's group is accepted in any term.
   * - The callback may await its writes through handles from `node.open`, and its transactions. They are repeated if
   *   the callback runs again, and they stay if the transaction fails.
   *
   * That also holds for the promises and timers that it starts. Your own `AsyncLocalStorage` values are kept.
   * Use it for a worker, socket, server or timer that a module shares and opens at its first use. That may happen on
   * a leader, and it would then stay in that leadership for good.
   *
   * @throws `TypeError` if the argument is not a function, and whatever the function throws.
   * @example
   * ```ts
   * import { defineQueue } from "mosaik";
   * import { z } from "zod";
   *
   * const mails = await node.open(defineQueue("mails", { schema: z.string() }));
   * let mailer: unknown;
   *
   * // The worker serves the whole process, even if the function of a leader sends the first mail.
   * async function sendMail(address: string) {
   *   mailer ??= node.outside(() => mails.work((to) => console.log("mailing", to)));
   *   await mails.add(address);
   * }
   *
   * void node.lead("reporter", () => sendMail("ann@example.com"));
   * ```
   */
  outside<Result>(run: () => Result): Result;
  /**
   * Shuts the node down gracefully. All steps share one deadline, `timeoutMs`, which is 25 seconds
   * by default:
   *
   * 1. {@link closing} aborts, and the {@link beforeClose} hooks run.
   * 2. The node stops accepting calls, jobs, consumer group items and scheduled runs, and tells its
   * elected functions to stop.
   * 3. Running handlers finish. They can still use shared data, call functions and send items.
   * After 80% of `timeoutMs`, their signals abort, and their jobs and items go to other nodes.
   * A workflow goes to another node before its next step.
   * 4. The node releases its locks, hands over the leadership of its groups, sends what is queued
   * and leaves the network.
   *
   * The promise resolves as soon as that is done, and at the latest after `timeoutMs`, or one
   * second later if a disk is still busy. Calling `close()` again waits for the first call.
   *
   * Inside the handler of a job or of a stream's worker, the promise resolves at once, and the node
   * closes when that handler has returned. Do not await it inside any other handler, or in any handler
   * in a browser, because it waits for that handler. A leader's function may await it, because the
   * node then waits for that function for only 250 ms.
   *
   * @throws `TypeError` or `RangeError` if an option is not valid.
   * @throws The storage's error if a storage fails to close.
   * @example
   * ```ts
   * // In a SIGTERM handler. `docker stop` kills the process after 10 seconds.
   * await node.close({ timeoutMs: 8_000 });
   * ```
   */
  close(options?: CloseOptions): Promise<void>;
  /** Calls {@link close} with the default timeout, at the end of the scope of `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
  /** @internal Shuts the node down for a SIGTERM that the program does not handle. */
  readonly "~termination": NodeTermination;
}

/** A running node that has each of its services as a property. */
export type NodeWith<M = object> = NodeHandle & ServicesOf<M>;

const reservedNames: readonly string[] = [
  "network",
  "networkId",
  "peer",
  "nameOf",
  "addresses",
  "connections",
  "status",
  "revocations",
  "revoke",
  "invite",
  "connect",
  "closing",
  "beforeClose",
  "outside",
  "close",
] satisfies readonly (keyof NodeHandle)[];

/**
 * Starts a node with only the transport and the services that you name. Use it to keep a browser
 * bundle small, or to install only some packages. Most applications call `createNode` from `mosaik`
 * instead.
 *
 * The transport starts first, and each service starts after its dependencies. If anything fails,
 * whatever has started is closed again.
 *
 * @throws `TypeError` or `RangeError` if an option or the list of services is not valid.
 * @throws `INCOMPATIBLE` if the runtime is too old, `LISTEN_FAILED` if the node cannot listen on an
 * address, and `INVALID_CONFIG` if an address or an invite is malformed.
 * @throws The service's error if a service fails to start.
 * @throws `UNAVAILABLE`, `WRONG_NETWORK`, `NOT_ALLOWED`, `INCOMPATIBLE` or `OVERLOADED` if the node
 * cannot join within `joinTimeoutMs`.
 * @example
 * ```ts
 * import { composeNode, diagnostics, discovery, libp2pTransport, topics } from "mosaik/advanced";
 *
 * const node = await composeNode({
 *   network: "chat",
 *   transport: libp2pTransport({ listen: ["127.0.0.1:0"] }),
 *   services: {
 *     diagnostics: diagnostics(), // lets `mosaik status` and the inspector read this node
 *     discovery: discovery(),
 *     topics: topics(),
 *   },
 * });
 * ```
 */
export function composeNode<const M extends ServiceFactories>(
  init: ComposeNodeOptions<M>,
): Promise<NodeWith<M>> {
  return composeWiredNode(init, {});
}

/** As {@link composeNode}, for the nodes that `mosaik` starts. */
export function composeWiredNode<const M extends ServiceFactories>(
  init: ComposeNodeOptions<M>,
  wiring: NodeWiring,
): Promise<NodeWith<M>> {
  // A node that is created lazily, inside the first request, must not keep the context of that request.
  return detached(() => startNode(init, wiring));
}

async function startNode<const M extends ServiceFactories>(
  init: ComposeNodeOptions<M>,
  { onClosed, hasHotReloads, onFailedShutdown, gateWiring }: NodeWiring,
): Promise<NodeWith<M>> {
  const fault = runtimeFault();
  if (fault !== undefined) throw new MosaikError("INCOMPATIBLE", fault, { detail: "runtime" });
  checkNodeOptions(init);
  const { system, connections: tuning } = init.tuning ?? {};
  const known = hideOptions(connectionDefaults, ["handshakeTimeoutMs", "idleMs"]);
  const connectionTuning = readTuning("tuning.connections", tuning, known);
  const { tickets = [] } = init;
  const ownTickets = typeof tickets === "function" ? checkTickets(await tickets()) : tickets;
  init.signal?.throwIfAborted();
  const services: ServiceFactories = init.services;
  const order = buildOrder(services, reservedNames);
  const { seeds, secrets, readKey: invitedKey } = resolveSeeds(init);
  const cleanup = new Cleanup();
  cleanup.add(() => onClosed?.());
  cleanup.add(() => init.identity?.close());
  const stop = new AbortController();
  const clock = system?.clock ?? systemClock;
  const random = system?.random ?? systemRandom;
  const crypto = system?.ed25519 ?? ed25519;
  const givenLog = init.log === undefined ? undefined : adaptLogger(init.log);
  const names = new PeerNames();
  const log = givenLog === undefined ? silentLogger : detachedLogger(givenLog, names);
  const lifecycle = new NodeLifecycle({
    clock,
    log: log.child("node"),
    hasHotReloads,
    onFailedShutdown,
  });
  const identity: Identity = crypto.identity(
    init.identity?.secretKey ?? init.secretKey ?? random.bytes(32),
  );
  const tags = tagsOf(init);
  names.learnOwn(identity.peer, tags);
  const id = networkId(init.network);
  const diagnostics = new DiagnosticsRegistry({
    clock,
    // In a test node, only the gate's clock follows skipped time without shortening a skip.
    expiryClock: gateWiring?.clock,
    log: log.child("diagnostics"),
    invitedKey,
    isOpenNetwork: init.openNetwork,
    givenLog,
  });
  const own = log.child("transport");
  const context = { networkId: id, identity, clock, random, log: own };
  const givenTelemetry = init.telemetry?.();
  // `telemetry: openTelemetry`, without the call, would otherwise record nothing and never say so.
  const isTelemetry = init.telemetry === undefined || typeof givenTelemetry === "object";
  checkType("telemetry", "the result of calling openTelemetry()", init.telemetry, isTelemetry);
  const telemetry = givenTelemetry && guardedTelemetry(givenTelemetry, log.child("telemetry"));
  cleanup.add(() => telemetry?.close?.());
  const meter = new NodeMeter(
    telemetry?.meter ? teeMeter(diagnostics.meter, telemetry.meter) : diagnostics.meter,
    clock,
  );
  cleanup.add(() => meter[Symbol.dispose]());
  countProblems(diagnostics, meter);
  cleanup.add(() => diagnostics.problemRegistry.status.close());
  const transport = await init.transport({
    ...context,
    isProtected: secrets.length > 0 || init.admit !== undefined,
    isOpen: init.openNetwork === true,
    hasSeeds: seeds.length > 0,
    diagnostics: diagnostics.scope(own),
    meter,
  });
  addNodeSection({
    ...init,
    tags,
    diagnostics,
    clock,
    peer: identity.peer,
    seeds,
    dialsOnly: transport.dialsOnly === true,
    addresses: transport.addresses,
    services,
    order,
  });
  const connections = new ConnectionManager(transport, {
    network: id,
    local: identity.peer,
    keys: networkKeys(secrets),
    hasSecret: secrets.length > 0,
    names,
    admit: init.admit,
    grants: init.grants,
    authorities: init.authorities ?? [],
    ownTickets,
    gateWiring,
    ed25519: crypto,
    clock,
    random,
    log: own,
    diagnostics: diagnostics.scope(own),
    meter,
    options: connectionTuning,
    signal: stop.signal,
  });
  cleanup.add(() => interrupt(stop, new MosaikError("CLOSED", "the node was closed")));
  cleanup.add(() => connections.close(lifecycle.limitMs(Number.POSITIVE_INFINITY)));
  const host = systemHost(clock);
  if (clock === systemClock) {
    const delay = meter.histogram(transportMetrics.eventLoopDelay);
    const warnOfStandstill = standstillWarning(clock, own, connectionTuning.maxSilenceMs);
    // The host of a browser measures nothing, because a hidden tab stands still by design.
    const watch = host.watchEventLoop((ms) => {
      delay.observe(ms / 1_000);
      warnOfStandstill(ms);
    });
    cleanup.add(watch.close);
  }
  const running: Record<string, Service> = {};
  const contextOf = (name: string, scope: Diagnostics): ServiceContext => ({
    networkId: id,
    peer: identity.peer,
    identity,
    ed25519: crypto,
    clock,
    random,
    host,
    log: log.child(name),
    meter,
    tracer: telemetry?.tracer,
    diagnostics: scope,
    signal: stop.signal,
    lifecycle,
    seeds,
    names,
    tags,
    addresses: transport.addresses,
    isLearnedAddress: (address) => transport.isLearnedAddress?.(address) ?? false,
    readTickets:
      typeof tickets === "function" ? async () => checkTickets(await tickets()) : undefined,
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
      clock,
      log: own,
      diagnostics: diagnostics.scope(own),
      connections: connections.context,
      dial: (target) => connections.dialOnly(target, reachabilityLimits.dialMs),
    });
    if (reachability !== undefined) {
      connections.claimTrial = (connection) => reachability.claimTrial(connection);
      connections.punch = (peer) => reachability.punch(peer);
      connections.seedAnswered = (seed, peer) => reachability.seedAnswered(seed, peer);
      cleanup.add(() => reachability.close());
    }
    const lastCleanup = new Cleanup();
    cleanup.add(() => lastCleanup.close());
    for (const name of order) {
      const factory = services[name];
      if (factory === undefined) continue;
      const dependencies = Object.fromEntries(
        factory.dependencies.map((each) => [each, running[each]]),
      );
      const scope = diagnostics.scope(log.child(name));
      const service = await factory.create(contextOf(name, scope), dependencies);
      running[name] = service;
      const steps = service.closesLast ? lastCleanup : cleanup;
      steps.add(() => scope.withdraw());
      steps.add(() => service.close());
      init.signal?.throwIfAborted();
    }
    const { joinTimeoutMs: withinMs } = init;
    if (withinMs !== undefined) {
      const { signal = stop.signal } = init;
      const ready = Object.values(running).flatMap((service) => service.ready ?? []);
      const refusal = () => Object.values(running).find((service) => service.refusal)?.refusal;
      await joinWithin({ withinMs, clock, ready, dials: () => connections.dials, refusal, signal });
    }
  } catch (error) {
    await cleanup.close();
    throw error;
  }
  const closing = new AbortController();
  const closed = Promise.withResolvers<void>();
  // For a shutdown that nobody waits for, whose error would otherwise end the process.
  const logFailure = (error: unknown): void =>
    log.child("node").error("the node failed to close", { error });
  const close = async (options?: CloseOptions): Promise<void> => {
    const timeoutMs = closeTimeoutOf("close()", options);
    // The node waits for its handlers, so a handler cannot wait for the node.
    const mustWait = !lifecycle.isCalledByWork;
    const scope = mustWait ? currentLeadership() : undefined;
    scope?.leader.closesNode(scope, lifecycle);
    if (!closing.signal.aborted) {
      lifecycle.noteCloseCall();
      detached(() => {
        interrupt(closing, new MosaikError("CLOSED", "the node was closed"));
        closed.resolve(lifecycle.close(timeoutMs, () => cleanup.close()));
      });
    }
    if (mustWait) await closed.promise;
    else closed.promise.catch(logFailure);
  };
  lifecycle.onTerminate("leave", async () => init.identity?.close());
  const aborting = onAbort(init.signal, () => void close().catch(logFailure));
  cleanup.add(() => aborting[Symbol.dispose]());
  const handle: NodeHandle = {
    network: init.network,
    networkId: id,
    peer: identity.peer,
    nameOf: (peer) => names.of(peer),
    get addresses() {
      return transport.addresses.value;
    },
    connections: connections.context.connections,
    status: diagnostics.problemRegistry.status,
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
    outside: (run) => {
      checkType("the argument of outside()", "a function", run, typeof run === "function");
      return outside(run);
    },
    close,
    [Symbol.asyncDispose]: () => close(),
    "~termination": new NodeTermination({
      lifecycle,
      closed: () => (closing.signal.aborted ? closed.promise : undefined),
    }),
  };
  Object.defineProperty(handle, "~termination", { enumerable: false });
  return Object.defineProperties(
    handle,
    Object.fromEntries(
      Object.entries(running).map(([name, value]) => [name, { value, enumerable: true }]),
    ),
  ) as NodeWith<M>; // the services were built from M, by its names
}

/** The given tags, and the tag of a default name unless they name the node. */
function tagsOf({ tags = [], tuning }: ComposeNodeOptions): readonly string[] {
  // A simulation must take the same course on every machine.
  const isSimulated = tuning?.system !== undefined;
  return isSimulated || tags.some(isNameTag) ? tags : [...tags, processTag(processFacts())];
}

/**
 * Stores the revocations of a running node with its identity, and reports if that storage is
 * removed.
 */
function watchIdentity(
  identity: StoredIdentity,
  revocations: Watch<readonly string[]>,
  diagnostics: Diagnostics,
  log: Logger,
): void {
  void identity.removed.then(({ message, code }) => {
    diagnostics.problems(log).set(FilesRemoved, { code }, message);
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
  const { network, secret, transport, services, joinTimeoutMs = 1 } = init;
  checkNetworkName(network);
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
  if (typeof init.tickets !== "function") checkTickets(init.tickets);
  if (typeof secret !== "string") checkStrings("secret", secret);
  if (!(joinTimeoutMs > 0))
    throw new RangeError(`joinTimeoutMs must be a number above 0, got ${joinTimeoutMs}`);
}

function checkTickets(tickets: readonly string[] = []): readonly string[] {
  checkStrings("tickets", tickets);
  const { countMax } = ticketLimits;
  if (tickets.length > countMax) {
    throw new RangeError(`tickets has ${tickets.length} tickets: expected at most ${countMax}`);
  }
  return [...tickets];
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

/** Adds the diagnostics section that describes the node itself. */
function addNodeSection(node: {
  readonly diagnostics: Diagnostics;
  readonly clock: Clock;
  readonly peer: PeerId;
  readonly network: string;
  readonly tags: readonly string[];
  readonly seeds: readonly string[];
  readonly addresses: Watch<readonly string[]>;
  readonly dialsOnly: boolean;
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
    tags: [...node.tags],
    seeds: [...node.seeds],
    addresses: [...node.addresses.value],
    services: [...node.order],
    packages,
    runtime,
    now: node.clock.now(),
    startedAt,
    ...(node.dialsOnly && { dialsOnly: true }),
  }));
}

/** The versions of the packages that the services come from, including this package. */
function packagesOf(services: ServiceFactories): Map<string, string> {
  const packages = new Map([["@mosaik/transport", version]]);
  for (const { package: from } of Object.values(services)) {
    if (from !== undefined) packages.set(from.name, from.version);
  }
  return packages;
}

/** Checks the name of a network, and throws a `TypeError` or a `RangeError` if it is not valid. */
export function checkNetworkName(network: string): void {
  checkType("network", "a string", network, typeof network === "string");
  if (network.length === 0)
    throw new RangeError("network must not be empty: use the same name on all nodes");
}
