/**
 * Direct connections between browsers, and between other nodes that cannot be dialled. Pass {@link webrtc} as the
 * `webrtc` option of the transport, and install `@libp2p/webrtc`.
 *
 * @module
 */

import { start, stop, type Transport } from "@libp2p/interface";
import { checkOptions, type OptionNames } from "@mosaik/primitives/internal";
import {
  channelsMaxDefault,
  type WebRtc,
  type WebRtcTransports,
  webRtcBufferBytesMax,
} from "./options.ts";

export type { WebRtc, WebRtcTransports } from "./options.ts";

/** Options of {@link webrtc}. */
export interface WebRtcOptions {
  /**
   * The STUN and TURN servers to use. Default: none, so no outside server is contacted, and nodes
   * behind different NATs keep using the relay.
   */
  readonly iceServers?: readonly IceServer[];
  /**
   * The certificate of a node that listens on `/webrtc-direct`. Its hash is part of the node's
   * address. **Default: a new certificate at every start, so addresses and invites stop working
   * after a restart.**
   */
  readonly certificate?: WebRtcCertificate;
}

const optionNames: OptionNames<WebRtcOptions> = { iceServers: true, certificate: true };

/** A STUN or TURN server, in the format that browsers use. */
export interface IceServer {
  /** The URLs of the server, such as `stun:stun.example:3478`. */
  readonly urls: string | string[];
  readonly username?: string;
  readonly credential?: string;
}

const serverNames: OptionNames<IceServer> = { urls: true, username: true, credential: true };

/** A P-256 certificate for `webrtc-direct`. Create it with {@link createWebRtcCertificate}. */
export interface WebRtcCertificate {
  readonly pem: string;
  /** The private key, in PEM format. Keep it secret. */
  readonly privateKey: string;
  /** The hash of the certificate, as it appears in addresses. */
  readonly certhash: string;
}

/**
 * Lets nodes that cannot be dialled, such as browsers, connect directly to each other by WebRTC.
 * They then use a relay only for signalling. It also lets a browser reach a process that listens on
 * `/ip4/…/udp/…/webrtc-direct`, which needs no domain name or TLS certificate.
 *
 * You must install the package `@libp2p/webrtc`. It is loaded on first use.
 *
 * If WebRTC does not connect within four seconds, the traffic goes through the relay until it does.
 *
 * For WebRTC Direct, give the process a `secret`, `admit` or `openNetwork`, and let it listen on an address such as
 * `/ip4/0.0.0.0/udp/4100/webrtc-direct`, with a stored `certificate`. The process and the browsers both need this
 * option. node-datachannel 0.33 can keep the port after `close()`, and the process must then restart before another
 * node can listen there.
 *
 * @example
 * ```ts
 * // not run: needs a browser, and a relay
 * import { composeNode, diagnostics } from "@mosaik/transport";
 * import { libp2pTransport } from "@mosaik/transport/libp2p";
 * import { webrtc } from "@mosaik/transport/webrtc";
 *
 * const node = await composeNode({
 *   network: "weather",
 *   seeds: ["wss://relay.example"],
 *   transport: libp2pTransport({ webrtc: webrtc() }),
 *   services: {
 *     diagnostics: diagnostics(), // lets `mosaik status` and the inspector read this node
 *   },
 * });
 * console.log(node.peer);
 * ```
 */
export function webrtc(options: WebRtcOptions = {}): WebRtc {
  checkOptions("webrtc()", options, optionNames);
  for (const server of options.iceServers ?? []) checkOptions("an ICE server", server, serverNames);
  const iceServers = (options.iceServers ?? []).map((server) => ({ ...server }));
  return {
    load: async (): Promise<WebRtcTransports> => {
      const { webRTC, webRTCDirect } = await import("@libp2p/webrtc");
      const init = {
        rtcConfiguration: { iceServers },
        maxEarlyStreams: channelsMaxDefault,
        dataChannel: { maxBufferedAmount: webRtcBufferBytesMax },
      };
      const { certificate } = options;
      return {
        signalled: webRTC(init),
        direct: webRTCDirect({ ...init, ...(certificate && { certificate }) }),
      };
    },
  };
}

/**
 * Creates a certificate for `webrtc({ certificate })`. Store it as JSON, **in a file that no other
 * user can read**. It works only in Node.js, and needs the package `@libp2p/webrtc`.
 *
 * @example
 * ```ts
 * import { createWebRtcCertificate, webrtc } from "@mosaik/transport/webrtc";
 *
 * const certificate = await createWebRtcCertificate();
 * const withStableAddress = webrtc({ certificate });
 * ```
 */
export async function createWebRtcCertificate(): Promise<WebRtcCertificate> {
  const { webRTCDirect } = await import("@libp2p/webrtc");
  const { defaultLogger } = await import("@libp2p/logger");
  const make = webRTCDirect({ certificateLifespan: certificateMs });
  // The transport creates a certificate when it starts, and keeps it in a field that its types do
  // not show. It first looks for a stored certificate.
  const components = { logger: defaultLogger(), datastore: nothingKept };
  const maker: Transport & { certificate?: WebRtcCertificate } = make(components as never);
  await start(maker);
  const { certificate } = maker;
  await stop(maker);
  if (certificate === undefined) throw new Error("libp2p did not create a certificate");
  return certificate;
}

const certificateMs = 3_650 * 86_400_000;

const nothingKept = {
  get: () => Promise.reject(Object.assign(new Error("nothing is kept"), { name: "NotFoundError" })),
};
