import { checkType } from "@mosaik/primitives";
import {
  type CheckedServices,
  type ComposeNodeOptions,
  composeNode,
  type NodeHandle,
  type NodeWith,
  type ServiceFactories,
} from "@mosaik/transport";
import { checkSecrets } from "@mosaik/transport/advanced";
import { type Libp2pTransportOptions, libp2pTransport } from "@mosaik/transport/libp2p";
import { libp2pLog } from "@mosaik/transport/log";
import type { AllServices, AllServicesOptions, DataFolder } from "./all-services.ts";

/** Options of {@link createNode}. Everything but the network's name has a default. */
export type NodeOptions = Omit<ComposeNodeOptions, "services" | "transport" | "seeds"> &
  Partial<Pick<ComposeNodeOptions, "transport">> &
  AllServicesOptions &
  Pick<
    Libp2pTransportOptions,
    "listen" | "announce" | "origins" | "mdns" | "relay" | "viaRelays" | "webrtc"
  > & {
    /**
     * The addresses of running nodes, as for `composeNode`. `"dht"`: none; in Node.js, nodes find
     * each other through the public DHT of BitTorrent, in records that only those with the secret can find and read. It
     * needs a generated `secret`, the package `bittorrent-dht`, and one node that others can dial. Default: none.
     */
    readonly seeds?: readonly string[] | "dht";
    /**
     * A folder that belongs to this node alone, in Node.js. It keeps the node's identity, so that a
     * restarted node is the same one and finds its peers without a seed, and by default the logs of its groups and collections, the
     * history of streams and the checkpoints of views. With chosen `services` it keeps the identity
     * only, see `openDataFolder` of `mosaik/node`. Default: none, all of it ends with the process.
     *
     * **Never run a copy of the folder**: two nodes with one identity can lose the data of groups.
     */
    readonly dir?: string;
  };

/** A running node with all services. */
export type Node = NodeHandle & AllServices;

/**
 * Starts a node: over libp2p and with all services, unless `transport` or `services` say otherwise.
 *
 * @throws as `composeNode` does, and LockedError or IdentityError where `dir`
 * belongs to another running node, or to another node than `secretKey`; DirectoryError where it cannot
 * hold data.
 * @example
 * ```ts
 * import { createNode } from "mosaik";
 *
 * const node = await createNode({ network: "example", listen: ["127.0.0.1:0"], tags: ["station"] });
 * console.log(node.invite()); // what others put among their seeds
 * await node.close();
 * ```
 * @example
 * ```ts
 * import { createNode, discovery, streams } from "mosaik";
 *
 * const node = await createNode({
 *   network: "example",
 *   listen: ["127.0.0.1:0"],
 *   services: { discovery: discovery({ purgeMs: 60_000 }), streams: streams() },
 * });
 * await node.close();
 * ```
 * @example
 * ```ts
 * import { tmpdir } from "node:os";
 * import { join } from "node:path";
 * import { createNode } from "mosaik";
 *
 * const start = () => createNode({ network: "example", dir: join(tmpdir(), "station") });
 * const before = await start();
 * await before.close();
 * const after = await start();
 * console.log(after.peer === before.peer); // true
 * await after.close();
 * ```
 */
export function createNode(options: NodeOptions & { readonly services?: never }): Promise<Node>;
export function createNode<const M extends ServiceFactories>(
  options: Omit<NodeOptions, keyof AllServicesOptions> & {
    readonly services: M & CheckedServices<M, keyof NodeHandle & string>;
  },
): Promise<NodeWith<M>>;
export async function createNode(
  options: NodeOptions & { readonly services?: ServiceFactories | undefined },
): Promise<NodeHandle> {
  checkType(
    "the argument of createNode",
    "an object such as { network }",
    options,
    Object(options) === options,
  );
  checkNames(options);
  const { dir, secretKey, onClosed } = options;
  checkType("dir", "the path of a folder", dir, dir === undefined || typeof dir === "string");
  const { seeds, ...others } = options;
  const dhtSecret = seeds === "dht" ? secretForDht(options) : undefined;
  let rendezvous: { close(): Promise<void> } | undefined;
  const data = dir === undefined ? undefined : await openFolder(dir, secretKey);
  const log = options.log ?? libp2pLog();
  try {
    const node = await composeNode({
      ...others,
      ...(seeds !== undefined && seeds !== "dht" && { seeds }),
      log,
      ...(data && { identity: data }),
      transport: options.transport ?? libp2pTransport(options),
      services: options.services ?? (await allServices(data, options)),
      onClosed: async () => {
        await rendezvous?.close();
        await onClosed?.();
      },
    });
    if (dhtSecret !== undefined) {
      try {
        const { Rendezvous } = await import("mosaik/node");
        rendezvous = await Rendezvous.open({ node, secret: dhtSecret, log: log.child("dht") });
      } catch (error) {
        await node.close();
        throw error;
      }
    }
    return node;
  } catch (error) {
    await data?.close(); // also if it failed before there was anything to close
    throw error;
  }
}

/** The names of all options: one that is missing here does not compile. */
const optionNames: Readonly<Record<keyof NodeOptions | "services", true>> = {
  network: true,
  secret: true,
  seeds: true,
  listen: true,
  announce: true,
  dir: true,
  tags: true,
  admit: true,
  tickets: true,
  authorities: true,
  revocations: true,
  secretKey: true,
  identity: true,
  joinWithinMs: true,
  mdns: true,
  relay: true,
  viaRelays: true,
  webrtc: true,
  origins: true,
  connections: true,
  catalog: true,
  diagnostics: true,
  services: true,
  transport: true,
  signal: true,
  onClosed: true,
  log: true,
  meter: true,
  system: true,
};

/** Node runs TypeScript without checking types, and a misspelt `secret` would leave a network open. */
function checkNames(options: object): void {
  const unknown = Object.keys(options).find((name) => !Object.hasOwn(optionNames, name));
  if (unknown === undefined) return;
  const known = Object.keys(optionNames).join(", ");
  throw new TypeError(`createNode has no option "${unknown}": use one of ${known}`);
}

/** The secret for records in the DHT. */
function secretForDht({ secret }: NodeOptions): string {
  const [first] = checkSecrets(secret);
  if (first !== undefined) return first;
  throw new RangeError('seeds: "dht" needs a secret: run `mosaik keygen --network-secret`');
}

/** Loads the services when no others were chosen, so that a page loads only those that it names. */
async function allServices(
  data: DataFolder | undefined,
  options: AllServicesOptions,
): Promise<ServiceFactories> {
  const { createAllServices } = await import("./all-services.ts");
  return createAllServices(data, options);
}

/** Loads what only Node.js has when it is needed: in browsers it is another module. */
async function openFolder(dir: string, secretKey: Uint8Array | undefined): Promise<DataFolder> {
  const { openDataFolder } = await import("mosaik/node");
  return openDataFolder(dir, secretKey);
}
