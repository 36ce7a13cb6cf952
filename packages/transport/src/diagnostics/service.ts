import {
  abortable,
  checkOptions,
  MosaikError,
  type OptionNames,
  type PeerId,
} from "@mosaik/primitives";
import { diagnosticsLimits } from "../config.ts";
import type { Service, ServiceContext, ServiceFactory } from "../service.ts";
import { version } from "../version.ts";
import { type DiagnosticsKeys, type Grant, keyFor, proofKey } from "./access.ts";
import { connectClient, type DiagnosticsClient } from "./client.ts";
import { DiagnosticsScope } from "./registry.ts";
import { DiagnosticsServer, RequestQueue, type ServerResources } from "./server.ts";
import { type DiagnosticsLink, DiagnosticsProtocol } from "./wire.ts";

/** Options of the diagnostics service: who has access to the diagnostics of this node. */
export interface DiagnosticsOptions {
  /** The key to read with, generated with `mosaik keygen --network-secret`. Default: none, other machines have no access. */
  readonly readKey?: string;
  /** The key to write with, generated as well. Default: none, no client can run actions. */
  readonly writeKey?: string;
  /**
   * Allows clients on this machine to read everything except application data without a key.
   * Default: `true`. **Set it to `false`
   * behind a reverse proxy on this machine: all clients that come through it seem to be local.**
   */
  readonly loopback?: boolean;
  /**
   * Finds a key that the programs of a user share on this machine. With it, they can read each other's
   * application data. Default: none; `createNode` of `mosaik` has the file `~/.config/mosaik/local-key`.
   */
  readonly localKey?: () => Promise<string | undefined>;
}

const optionNames: OptionNames<DiagnosticsOptions> = {
  readKey: true,
  writeKey: true,
  loopback: "boolean",
  localKey: true,
};

/** Options of {@link DiagnosticsService.inspect}. */
export interface InspectPeerOptions {
  /** Default: `read`. */
  readonly grant?: Grant;
  /**
   * The key that proves the grant. Default: that of an invite among the node's seeds, else the
   * node's own, else the local one.
   */
  readonly key?: string;
  readonly signal?: AbortSignal;
}

const inspectNames: OptionNames<InspectPeerOptions> = { grant: true, key: true, signal: true };

/**
 * The diagnostics service: serves what the parts of this node say of themselves, and connects to the
 * diagnostics of other nodes.
 *
 * @throws `RangeError` if a key was not generated.
 * @example
 * ```ts
 * import { composeNode, diagnostics } from "@mosaik/transport";
 * import { NodeSection } from "@mosaik/transport/advanced";
 * import { libp2pTransport } from "@mosaik/transport/libp2p";
 *
 * const node = await composeNode({
 *   network: "example",
 *   tags: ["station"],
 *   transport: libp2pTransport({ listen: ["127.0.0.1:0"] }),
 *   services: { diagnostics: diagnostics() },
 * });
 * const client = await node.diagnostics.inspect(node.peer);
 * console.log((await client.read(NodeSection)).tags); // [ 'station' ]
 * await node.close();
 * ```
 */
export function diagnostics(options: DiagnosticsOptions = {}): ServiceFactory<DiagnosticsService> {
  checkOptions("diagnostics", options, optionNames);
  const { readKey: read, writeKey: write, loopback = true } = options;
  const { localKey = async () => undefined } = options;
  const access = {
    rules: { keys: { read: proofKey(read), write: proofKey(write) }, loopback },
    localKey: async () => proofKey(await localKey()),
  };
  return {
    package: { name: "@mosaik/transport", version },
    dependencies: [],
    create: (context) => new DiagnosticsService(context, access, { read, write }),
  };
}

/** The diagnostics of a running node: see {@link diagnostics}. */
export class DiagnosticsService implements Service {
  readonly #resources: ServerResources;
  readonly #ownKeys: DiagnosticsKeys;
  readonly #serving: Disposable;
  readonly #serverLinks = new Map<PeerId, Set<DiagnosticsLink>>();
  readonly #clients = new Set<DiagnosticsClient>();
  #serverCount = 0;
  #closed = false;

  /** @internal Made by {@link diagnostics}. */
  constructor(
    context: ServiceContext,
    access: Pick<ServerResources, "rules" | "localKey">,
    ownKeys: DiagnosticsKeys,
  ) {
    const { diagnostics: scope, clock } = context;
    if (!(scope instanceof DiagnosticsScope)) {
      throw new TypeError("the diagnostics service takes the context that composeNode gives it");
    }
    this.#resources = {
      ...{ context, registry: scope.registry, queue: new RequestQueue(clock) },
      ...access,
    };
    this.#ownKeys = ownKeys;
    this.#serving = context.serve(DiagnosticsProtocol, (link) => this.#accept(link));
  }

  /**
   * Connects to the diagnostics of a peer, or of this node itself.
   *
   * @throws `NOT_ALLOWED` where the peer does not give the grant, and as
   * `ServiceContext.open` does.
   */
  async inspect(peer: PeerId, options: InspectPeerOptions = {}): Promise<DiagnosticsClient> {
    checkOptions("inspect()", options, inspectNames);
    const { grant = "read", signal } = options;
    const { context, registry } = this.#resources;
    const keys = keyFor(grant, registry.keys) ?? keyFor(grant, this.#ownKeys);
    const given = proofKey(options.key ?? keys);
    const key = given ?? (grant === "read" ? await this.#resources.localKey() : undefined);
    signal?.throwIfAborted();
    if (this.#closed) throw new MosaikError("CLOSED", "the node is closed");
    const link = await context.open(DiagnosticsProtocol, peer, signal ? { signal } : {});
    const client = await abortable(connectClient(link, context, { grant, key }), signal, () =>
      link.close("cancelled"),
    );
    for (const other of this.#clients) if (other.closed) this.#clients.delete(other);
    this.#clients.add(client);
    return client;
  }

  /** Ends all connections, those of clients and to other nodes. Idempotent. */
  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    this.#serving[Symbol.dispose]();
    for (const client of this.#clients) client.close();
    for (const links of this.#serverLinks.values()) {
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
      this.#serverCount -= 1;
      links.delete(link);
      if (links.size === 0) this.#serverLinks.delete(link.peer);
    });
  }
}
