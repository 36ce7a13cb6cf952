import { type Clock, isMosaikError, MosaikError, type PeerId } from "@mosaik/primitives";
import {
  abortable,
  checkOptions,
  hideOptions,
  type OptionNames,
} from "@mosaik/primitives/internal";
import { diagnosticsLimits } from "../config.ts";
import type { ServiceContext, ServiceFactory } from "../service.ts";
import { version } from "../version.ts";
import { proofKey } from "./access.ts";
import { connectClient, type DiagnosticsClient } from "./client.ts";
import { DiagnosticsScope } from "./registry.ts";
import { addBuiltInSections, DiagnosticsResponder } from "./responder.ts";
import { DiagnosticsServer, RequestQueue, type ServerResources } from "./server.ts";
import { type DiagnosticsLink, DiagnosticsProtocol } from "./wire.ts";

/**
 * Options of the diagnostics service: who may read the diagnostics of this node.
 *
 * If the network's secret is a node's only key, every peer that knows it may read and act. If a node from `createNode`
 * has no key at all and no `openNetwork`, so may the programs of the same user on its machine. Otherwise, actions
 * need the grant `operate:node`, which also allows reading everything. A peer gets it from a ticket of one of the
 * node's `authorities` or of the issuer in `admit`, or from the node's `grants`.
 *
 * The secret never opens what a group key or the rule of a stream protects. The logs of groups and samples of streams
 * are application data, which only operators may read. On a node without `admit` and `grants`, programs of the same
 * user on the same machine may read them too, and may recover a group in memory. A node from `composeNode` does not
 * know the file that proves the user. A read key is proved, and never sent.
 */
export interface DiagnosticsOptions {
  /**
   * The key that clients need to read the diagnostics. Generate it with
   * `mosaik keygen --network-secret`. It reveals no application data that the client could not read
   * directly. With a read key, the network's secret no longer gives an operator's rights.
   * Default: none, so only operators have access from other machines.
   */
  readonly readKey?: string;
  /**
   * Allows every client with an address of this machine to read everything except application data
   * without a key. **Behind a reverse proxy on this machine, that is every visitor.** A node from
   * `createNode` needs no such option to let in the programs of its own user, unless that user has no
   * writable home directory. Default: `false` on a node with a `readKey`, `admit`, `grants`, tickets,
   * `authorities` or `openNetwork`, and otherwise `true`.
   */
  readonly loopback?: boolean;
  /**
   * Returns a key that the programs of one user share on this machine. With that key, they can read
   * each other's application data, unless the node checks grants, and can act on a node without any
   * protection. Default: none. `createNode` uses the file `~/.config/mosaik/local-key`.
   * @internal
   */
  readonly localKey?: () => Promise<string | undefined>;
}

const optionNames: OptionNames<DiagnosticsOptions> = {
  readKey: true,
  loopback: "boolean",
  localKey: true,
};

/** Options of {@link DiagnosticsService.inspect}. */
export interface InspectPeerOptions {
  /**
   * The read key of the peer. Operators do not need it. Default: the key in an invite among this
   * node's seeds, then this node's own `readKey`. A node from `createNode` also proves which user runs
   * it, and has the rights of both.
   */
  readonly readKey?: string | undefined;
  /**
   * @internal A peer that forwards the connection, which then allows neither actions nor application data. It needs a
   * key that both peers accept, unless the network's secret is their only key.
   */
  readonly via?: PeerId | undefined;
  readonly signal?: AbortSignal;
}

const inspectNames: OptionNames<InspectPeerOptions> = { readKey: true, via: true, signal: true };

/**
 * The diagnostics service for `composeNode`. It lets the command line and the inspector read the
 * state of this node, and lets this node read the state of others. A node from `createNode` already
 * has it. `composeNode` never adds it by itself, because it gives the rights that {@link DiagnosticsOptions}
 * describes. While a node lacks it, `mosaik status` does not call the network healthy.
 *
 * @throws `RangeError` if `readKey` is not a generated key.
 * @example
 * ```ts
 * import { composeNode, diagnostics, libp2pTransport } from "mosaik/advanced";
 *
 * const node = await composeNode({
 *   network: "shop",
 *   transport: libp2pTransport({ listen: ["127.0.0.1:0"] }),
 *   services: { diagnostics: diagnostics() },
 * });
 * ```
 */
export function diagnostics(options: DiagnosticsOptions = {}): ServiceFactory<DiagnosticsService> {
  const known = hideOptions(optionNames, ["localKey"]);
  checkOptions("diagnostics", options, known);
  const { readKey, loopback } = options;
  const { localKey = async () => undefined } = options;
  const rules = { readKey: proofKey(readKey), loopback };
  return {
    package: { name: "@mosaik/transport", version },
    dependencies: [],
    create(context) {
      const loadKey = () => loadLocalKey(context, localKey);
      return new DiagnosticsService(context, { rules, localKey: loadKey }, readKey);
    },
  };
}

/** A damaged key counts as none, because it must not lock out a client that also has the read key. */
async function loadLocalKey(
  { clock, log }: ServiceContext,
  find: () => Promise<string | undefined>,
): Promise<Uint8Array | undefined> {
  // The key may come from a real disk, which virtual time must not overtake.
  const text = await clock.load(find());
  try {
    return proofKey(text);
  } catch {
    log.warn(
      "the key of this machine's user is damaged: delete ~/.config/mosaik/local-key to get a new key",
    );
    return undefined;
  }
}

/** The diagnostics of a running node: see {@link diagnostics}. */
export class DiagnosticsService {
  /** @internal The clock of this node, which is virtual in a test. */
  readonly clock: Clock;
  /** @internal The context of this node, by whose gate the tools judge the sources of reports. */
  readonly context: ServiceContext;
  /** @internal Other services may wait long for their peers when they close, and tools must see that. */
  readonly closesLast: boolean = true;
  readonly #resources: ServerResources;
  readonly #ownKey: string | undefined;
  readonly #serving: Disposable;
  readonly #serverLinks = new Map<PeerId, Set<DiagnosticsLink>>();
  readonly #clients = new Set<DiagnosticsClient>();
  /** The links that this node forwards, and the node to which each leads. */
  readonly #forwarded = new Map<DiagnosticsLink, string>();
  /** Settles when the last forwarded link that this node has asked for is open. */
  #opening: Promise<unknown> = Promise.resolve();
  #serverCount = 0;
  #closed = false;

  /** @internal Made by {@link diagnostics}. */
  constructor(
    context: ServiceContext,
    access: Pick<ServerResources, "rules" | "localKey">,
    ownKey: string | undefined,
  ) {
    const { diagnostics: scope, clock } = context;
    if (!(scope instanceof DiagnosticsScope)) {
      throw new TypeError("the diagnostics service takes the context that composeNode gives it");
    }
    addBuiltInSections(scope.registry, context.peer);
    this.#resources = {
      context,
      registry: scope.registry,
      responder: new DiagnosticsResponder(scope.registry, clock, context.log),
      queue: new RequestQueue(clock),
      countForwarded: (link, to) => this.#countForwarded(link, to),
      ...access,
    };
    this.clock = clock;
    this.context = context;
    this.#ownKey = ownKey;
    this.#serving = context.serve(DiagnosticsProtocol, (link) => this.#accept(link));
  }

  /**
   * Connects to the diagnostics of a peer, or of this node itself. Close the client when you are
   * done.
   *
   * @throws `NOT_ALLOWED` if this node is not an operator of the peer, and lacks its read key.
   * @throws `UNSUPPORTED` if the peer was composed without `diagnostics()`.
   * @throws `UNAVAILABLE` if the peer cannot be reached, and the other errors of
   * {@link ServiceContext.open}.
   * @example
   * ```ts
   * import { NodeSection } from "@mosaik/transport";
   *
   * const client = await node.diagnostics.inspect(node.peer);
   * const { runtime, startedAt } = await client.read(NodeSection);
   * ```
   */
  async inspect(peer: PeerId, options: InspectPeerOptions = {}): Promise<DiagnosticsClient> {
    checkOptions("inspect()", options, hideOptions(inspectNames, ["via"]));
    const { signal, via } = options;
    const { context, registry } = this.#resources;
    const readKey = proofKey(options.readKey ?? registry.invitedKey ?? this.#ownKey);
    const keys = { readKey, localKey: await this.#resources.localKey() };
    signal?.throwIfAborted();
    if (this.#closed) throw new MosaikError("CLOSED", "the node is closed");
    const open = () => context.open(DiagnosticsProtocol, via ?? peer, signal ? { signal } : {});
    // Forwarded links are opened in turn, because each counts against `clientsPerPeerMax` until its hello.
    const opening = via === undefined ? open() : this.#opening.then(open, open);
    if (via !== undefined) this.#opening = opening;
    const link = await opening.catch((cause: unknown) => {
      if (via === undefined || !isMosaikError(cause, "UNSUPPORTED")) throw cause;
      // `UNSUPPORTED` would blame the peer, which may well have the service.
      const message = "the node that would forward the connection has no diagnostics service";
      throw new MosaikError("UNAVAILABLE", message, { detail: "unreachable", cause });
    });
    const client = await abortable(connectClient(link, context, keys, via && peer), signal, () =>
      link.close("cancelled"),
    );
    for (const other of this.#clients) if (other.closed) this.#clients.delete(other);
    this.#clients.add(client);
    return client;
  }

  /** @internal Ends all incoming and outgoing diagnostics connections. Calling it again does nothing. */
  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    this.#serving[Symbol.dispose]();
    for (const client of this.#clients) client.close();
    for (const links of [...this.#serverLinks.values(), this.#forwarded.keys()]) {
      for (const link of links) link.close("going-away");
    }
  }

  #accept(link: DiagnosticsLink): void {
    const links = this.#serverLinks.get(link.peer) ?? new Set();
    const { clientsMax, clientsPerPeerMax } = diagnosticsLimits;
    if (this.#serverCount >= clientsMax || links.size >= clientsPerPeerMax) {
      link.listen({ message: () => {}, closed: () => {} });
      return link.close("overloaded", "too many diagnostics clients");
    }
    this.#serverCount += 1;
    this.#serverLinks.set(link.peer, links.add(link));
    new DiagnosticsServer(link, this.#resources, () => {
      if (!this.#forwarded.delete(link)) this.#release(link);
    });
  }

  /** One client needs a link for each node that it reads, so forwarded links have limits of their own. */
  #countForwarded(link: DiagnosticsLink, to: string): boolean {
    const { forwardedMax, forwardedPerPeerMax, forwardedPerRouteMax } = diagnosticsLimits;
    this.#release(link);
    this.#forwarded.set(link, to);
    const ofPeer = [...this.#forwarded].filter(([{ peer }]) => peer === link.peer);
    return (
      this.#forwarded.size <= forwardedMax &&
      ofPeer.length <= forwardedPerPeerMax &&
      ofPeer.filter(([, other]) => other === to).length <= forwardedPerRouteMax
    );
  }

  #release(link: DiagnosticsLink): void {
    const links = this.#serverLinks.get(link.peer);
    this.#serverCount -= 1;
    links?.delete(link);
    if (links?.size === 0) this.#serverLinks.delete(link.peer);
  }
}
