import { type Discovery, discovery } from "@mosaik/discovery";
import type { Clock, Logger } from "@mosaik/primitives";
import { Deadline, readVariable, toolTag } from "@mosaik/primitives/internal";
import { systemClock } from "@mosaik/primitives/system";
import { type KeyspaceServices, keyspaceClient } from "@mosaik/store";
import type { DiagnosticsService } from "@mosaik/transport";
import {
  type ComposeNodeOptions,
  composeNode,
  diagnostics,
  type NodeHandle,
  parseInvite,
  type ServiceFactory,
  type TransportFactory,
} from "@mosaik/transport";
import { DialsSection, dialFailure, isInvite } from "@mosaik/transport/internal";
import { type Libp2pTransportOptions, libp2pLog, libp2pTransport } from "@mosaik/transport/libp2p";
import { type JoinFlags, timeoutDefaultMs } from "../config/options.ts";
import { readSecret } from "../config/secrets.ts";
import type { Environment } from "../environment.ts";
import { CliError, OutOfTime, whileWaiting } from "../errors.ts";
import { learnNames } from "../output/peer-label.ts";
import { whenAborted } from "../output/repeat.ts";
import { jsonLog } from "../output/stderr-log.ts";
import { admissionOf, rememberRevocations, warnIfAdmittingAll } from "./admission.ts";
import { withFittingHint, withNetworkName } from "./refusal-hints.ts";

/** Options of a node without its services. */
export type BaseInit = Omit<ComposeNodeOptions<object>, "services"> & {
  readonly seeds: readonly string[];
};

/**
 * Commands name a purpose instead of addresses. The transport would treat addresses as the user's
 * explicit choice, and would refuse to start a node without a secret.
 */
type Listening = "nowhere" | "for-peers" | "for-peers-and-pages";

/** Defaults of a command for its node. */
export interface NodeDefaults {
  /**
   * Where the node listens without `--listen`. Default: `"nowhere"`, the node only dials.
   *
   * - `"for-peers"`: on all interfaces if the network has a secret, asks for tickets or is open, otherwise on this machine only.
   * - `"for-peers-and-pages"`: the same, and for the WebSockets of browsers too.
   */
  readonly listen?: Listening;
  /** Options of the relay, if the node is one. Default: it relays on demand. */
  readonly relay?: Libp2pTransportOptions["relay"];
  /** Whether the node uses multicast DNS without `--mdns`. Default: as in the library. */
  readonly mdns?: boolean;
  /** Origins of pages that may connect. Default: those of this machine. */
  readonly origins?: readonly string[] | undefined;
  /** Log format; warnings are always logged. Default: logs only with `--verbose` or `DEBUG`. */
  readonly logs?: "text" | "json";
}

/**
 * Builds the options of a node from those of the command line. Every command that starts a node must use it.
 *
 * @throws `INVALID_CONFIG`, or errors of invalid invites and secrets.
 */
export async function baseInit(
  environment: Environment,
  options: JoinFlags,
  { listen = "nowhere", relay, logs, origins, mdns: mdnsDefault }: NodeDefaults = {},
): Promise<BaseInit> {
  const { network, announce, mdns = mdnsDefault, tag, verbose } = options;
  const own = options.seed ?? [];
  const seeds = network !== undefined && isInvite(network) ? [network, ...own] : own;
  const invites = seeds.filter(isInvite).map(parseInvite);
  const name = network !== undefined && !isInvite(network) ? network : invites[0]?.network;
  if (name === undefined)
    throw new CliError("INVALID_CONFIG", "no network given", {
      hint: "add --network NAME, or an invite",
    });
  const place = { text: options.secret, file: options.secretFile, env: options.secretEnv };
  const secret = await readSecret(environment, place);
  // Even a command that logs nothing else must say who can reach its node, which the transport warns about.
  const isListening = options.listen !== undefined || listen !== "nowhere";
  const shownWarnings = logs !== undefined ? allWarnings : isListening ? transportWarnings : "";
  const transport = {
    ...(relay === undefined ? {} : { relay }),
    ...(announce === undefined ? {} : { announce }),
    ...(mdns === undefined ? {} : { mdns }),
    ...(origins === undefined ? {} : { origins }),
  };
  const admission = await admissionOf(environment, options, name);
  if (isListening) await warnIfAdmittingAll(environment, options, admission);
  return {
    ...admission,
    network: name,
    seeds,
    // A command that only visits stays a tool, whatever tags it is given.
    tags: isListening && tag !== undefined ? tag : [...new Set([...(tag ?? ["cli"]), toolTag])],
    ...(secret === undefined ? {} : { secret }),
    ...(options.openNetwork && { openNetwork: true }),
    log: logs === "json" ? jsonLog(levelOf(verbose)) : namedLog(shownWarnings, verbose),
    transport:
      options.listen === undefined
        ? transportFor(listen, transport)
        : libp2pTransport({ ...transport, listen: options.listen }),
  };
}

const localTcp = "/ip4/127.0.0.1/tcp/0";
const localWebSockets = `${localTcp}/ws`;

/** Creates the transport of a command that was started without `--listen`. */
function transportFor(listening: Listening, options: Libp2pTransportOptions): TransportFactory {
  const on = (...listen: readonly string[]) => libp2pTransport({ ...options, listen });
  switch (listening) {
    case "nowhere":
      return on();
    case "for-peers":
      return libp2pTransport(options); // its default depends on the secret
    case "for-peers-and-pages": {
      const everywhere = ["/ip4/0.0.0.0/tcp/0", "/ip6/::/tcp/0"];
      const open = on(...everywhere, ...everywhere.map((address) => `${address}/ws`));
      const local = on(localTcp, localWebSockets);
      return (context) => {
        if (context.isProtected || context.isOpen) return open(context);
        context.log.warn(
          "no secret is set, so only programs on this machine can connect: for other machines, pass the same --secret-file to all nodes",
        );
        return local(context);
      };
    }
    default:
      return listening satisfies never;
  }
}

function levelOf(verbose: unknown): "warn" | "info" | "debug" {
  if (!verbose) return "warn"; // a variable can also say 0 or false
  return Number(verbose) > 1 ? "debug" : "info";
}

const allWarnings = "mosaik:*:error,mosaik:*:warn";
const transportWarnings = "mosaik:transport:warn";

/** A log whose namespaces are switched on by `DEBUG`, and by inspectors at run time. */
function namedLog(warnings: string, verbose: unknown): Logger {
  const log = libp2pLog();
  const namespacesByLevel = {
    debug: "mosaik:*",
    info: "mosaik:*,-mosaik:*:trace",
    warn: warnings,
  };
  const wanted = namespacesByLevel[levelOf(verbose)];
  const namespaces = `${log.namespaces},${wanted}`.split(",").filter((name) => name !== "");
  log.namespaces = [...new Set(namespaces)].join(",");
  return log;
}

/**
 * Waits until the node is connected and has the catalog of its first peer.
 *
 * @throws MosaikError with the reason after all seeds have failed.
 */
async function whenJoined(node: CliNode, seeds: number, deadline: AbortSignal): Promise<void> {
  const over = new AbortController();
  const signal = AbortSignal.any([deadline, over.signal]);
  try {
    await Promise.race([whenConnected(node, signal), whenAllFailed(node, seeds, signal)]);
  } finally {
    over.abort();
  }
  const [first] = node.connections.value.keys();
  if (first === undefined) return;
  const { discovery } = node;
  await discovery.sync(first, { signal: deadline });
  if (discovery.info(first)?.partial !== true) return;
  // The seed has only told this node about other nodes that have the full catalog.
  const full = [...discovery.catalog.value.peers.values()].filter(({ partial }) => !partial);
  const syncs = full.map(({ peer }) => discovery.sync(peer, { signal: deadline }));
  if (syncs.length > 0) await Promise.any(syncs).catch(() => syncs[0]);
}

/** Waits until a node was found by multicast DNS, which a transport without seeds uses. */
async function whenFound(node: CliNode, deadline: AbortSignal, notFound: CliError): Promise<void> {
  using search = new Deadline(systemClock, searchMs, { signal: deadline, reason: () => notFound });
  await whenConnected(node, search.signal);
}

/**
 * Nodes on the LAN answer within a fraction of a second. The second query is sent after one second.
 */
const searchMs = 2_500;

async function whenConnected(node: CliNode, signal: AbortSignal): Promise<void> {
  for await (const connections of node.connections.changes({ signal })) {
    if (connections.size > 0) return;
  }
  signal.throwIfAborted();
}

async function whenAllFailed(node: CliNode, seeds: number, signal: AbortSignal): Promise<void> {
  await using inspection = await node.diagnostics.inspect(node.peer, { signal });
  for await (const dials of inspection.follow(DialsSection, { signal })) {
    const failed = Object.values(dials).filter((attempts) => attempts.at(-1)?.ok === false);
    if (seeds === 0 || failed.length < seeds || node.connections.value.size > 0) continue;
    throw dialFailure(dials);
  }
  await whenAborted(signal);
}

/** A node of the command line, which has at least discovery and diagnostics. */
export type CliNode = NodeHandle & {
  readonly discovery: Discovery;
  readonly diagnostics: DiagnosticsService;
};

/** The usual node of a command, which is an ordinary client of the shared data too. */
export type ClientNode = CliNode & KeyspaceServices;

/** A node that has joined the network, with its deadlines. */
export interface NodeSession<Node> {
  readonly node: Node;
  /** Aborts when the command is interrupted. */
  readonly signal: AbortSignal;
  /** A new deadline: aborts when the command is interrupted, or after `--timeout` from now. */
  readonly deadline: AbortSignal;
  /** The clock of shorter time limits. */
  readonly clock: Clock;
}

/** A signal that aborts when the command is interrupted, or after `--timeout`. */
export function deadlineOf(environment: Environment, options: JoinFlags): AbortSignal {
  const ms = options.timeout ?? timeoutDefaultMs;
  const reason = () => new OutOfTime(ms);
  // It is never disposed of: it ends by itself, and its timer does not keep the process alive.
  return new Deadline(systemClock, ms, { signal: environment.signal, reason }).signal;
}

/**
 * Joins the network, runs `act` with the node, and leaves cleanly in any case.
 *
 * @throws `INVALID_CONFIG` or `TIMEOUT`; MosaikError if no seed
 * accepts the connection; errors of `act`.
 */
export function withNode(
  environment: Environment,
  options: JoinFlags,
  act: (session: NodeSession<ClientNode>) => Promise<void>,
): Promise<void> {
  return withCustomNode(environment, options, startCliNode, act);
}

/** Like {@link withNode}, with a node that the caller creates. */
export async function withCustomNode<Node extends CliNode>(
  environment: Environment,
  options: JoinFlags,
  start: (init: BaseInit) => Promise<Node>,
  act: (session: NodeSession<Node>) => Promise<void>,
  defaults: NodeDefaults = {},
): Promise<void> {
  const init = await baseInit(environment, options, defaults);
  const isSearching = init.seeds.length === 0 && options.mdns === undefined;
  const notFound = new CliError(
    "INVALID_CONFIG",
    `no node of the network '${init.network}' was found on the local network, and no seed was given`,
    {
      hint: "check the name of the network, or add --seed ADDRESS or the invite that a node prints",
    },
  );
  if (isSearching && readVariable(environment.env, "MOSAIK_MDNS") === "off") throw notFound;
  const deadline = deadlineOf(environment, options);
  // The seed may be the only node that this machine can dial, as through a port-forward.
  const transport: TransportFactory = (context) =>
    init.transport({ ...context, opensTunnels: true });
  const node = await start({ ...init, transport });
  try {
    using _remembering = rememberRevocations(environment, init, node);
    if (isSearching) await whenFound(node, deadline, notFound);
    await whenJoined(node, addressesOf(init.seeds).length, deadline).catch((error: unknown) => {
      throw whileWaiting(error, `a node of the network '${init.network}'`);
    });
    const { catalog } = node.discovery;
    learnNames(catalog.value.peers.values());
    using _following = catalog.subscribe(({ peers }) => learnNames(peers.values()));
    await act({
      node,
      signal: environment.signal,
      clock: systemClock,
      get deadline() {
        return deadlineOf(environment, options);
      },
    });
  } catch (error) {
    environment.signal.throwIfAborted(); // the interruption caused the error
    throw withFittingHint(withNetworkName(error, init.network), options);
  } finally {
    await node.close();
  }
}

/** The diagnostics service of a command's node. It has the key that the programs of this user share on this machine. */
export function cliDiagnostics(): ServiceFactory<DiagnosticsService> {
  return diagnostics({
    localKey: async () => (await import("@mosaik/primitives/internal/node")).localKey(),
  });
}

/** Starts a node for inspecting others and for using the shared data, which offers nothing itself. */
function startCliNode(init: BaseInit): Promise<ClientNode> {
  return composeNode({
    ...init,
    services: {
      discovery: discovery(),
      diagnostics: cliDiagnostics(),
      ...keyspaceClient(),
    },
  });
}

function addressesOf(seeds: readonly string[]): readonly string[] {
  const all = seeds.flatMap((seed) => (isInvite(seed) ? parseInvite(seed).seeds : [seed]));
  return [...new Set(all)];
}
