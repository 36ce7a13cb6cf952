import { MosaikError } from "@mosaik/primitives";
import { formatAddress } from "../../failed-dials.ts";
import type { TransportContext } from "../../transport.ts";
import { type Libp2pSettings, type Libp2pTransportOptions, readOptions } from "../options.ts";
import { isLocalAddress } from "./addresses.ts";

/**
 * Decides who can reach a node. Anyone who reaches a node without a secret or an `admit` rule can
 * join, so such a node is confined to its machine, unless its network is declared to be open.
 *
 * @throws `INVALID_CONFIG` if the options would expose a confined node, or if a protected network
 * is declared to be open.
 */
export function settingsFor(
  options: Libp2pTransportOptions,
  {
    isProtected = true,
    isOpen = false,
    log,
  }: Pick<TransportContext, "isProtected" | "isOpen" | "log">,
): Libp2pSettings {
  // A forgotten `openNetwork` would let the node start on the day that its secret goes missing.
  if (isProtected && isOpen) {
    throw new MosaikError(
      "INVALID_CONFIG",
      "a network with a secret or an `admit` rule is not open: remove `openNetwork` (--open-network, MOSAIK_OPEN_NETWORK)",
    );
  }
  const isConfined = !isProtected && !isOpen;
  const settings = isConfined ? confined(options) : readOptions(options);
  if (isConfined && options.listen === undefined) {
    log.warn(
      "no `secret` is set, so only programs on this machine can connect: for other machines, pass the same `secret` to all nodes",
    );
  }
  const { listen } = settings;
  const isThisMachineOnly =
    listen.length > 0 ? listen.every(isLocalAddress) : isConfined && options.mdns === undefined;
  return { ...settings, isThisMachineOnly };
}

function confined(options: Libp2pTransportOptions): Libp2pSettings {
  const settings = readOptions(options, ["/ip4/127.0.0.1/tcp/0"]);
  const exposure = exposureOf(settings);
  if (exposure !== undefined) {
    throw new MosaikError(
      "INVALID_CONFIG",
      `this node would ${exposure} with neither a secret nor an \`admit\` rule, so anyone who reaches it could read and change all data: ` +
        "give all nodes a `secret` (--secret-file, MOSAIK_SECRET) from mosaik keygen --network-secret, " +
        "or set `openNetwork` (--open-network, MOSAIK_OPEN_NETWORK) if everyone may join",
    );
  }
  // Otherwise the first peer on another machine would find that it cannot dial the node, and become its relay.
  return { ...settings, viaRelays: false };
}

/** Describes a way in which these settings let others than the programs of this machine connect. */
function exposureOf({ listen, announce, viaRelays, origins }: Libp2pSettings): string | undefined {
  const listened = listen.find((address) => !isLocalAddress(address));
  if (listened !== undefined) return `listen on ${formatAddress(listened)}`;
  // A proxy at that address passes connections on to the loopback interface.
  const announced = announce.find(
    (address) => !isLocalAddress(address) && !isUnderLocalhost(address),
  );
  if (announced !== undefined) return `announce ${formatAddress(announced)}`;
  if (viaRelays) return "be reachable through relays";
  return origins?.includes("*") ? "accept web pages from every origin" : undefined;
}

/** True for a multiaddr with a name such as `app.localhost`, which RFC 6761 reserves for loopback. */
function isUnderLocalhost(address: string): boolean {
  return /^\/dns[46]?\/[^/]+\.localhost\.?\//i.test(address);
}
