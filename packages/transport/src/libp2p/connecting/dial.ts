import { isMosaikError, MosaikError } from "@mosaik/primitives";
import { type DialRace, raceDials } from "../../dial-race.ts";
import { type FailedDial, formatAddress, unreachable } from "../../failed-dials.ts";
import type { DialTarget } from "../../transport.ts";
import { circuitOf, parseAddress, withoutPeer } from "../addressing/addresses.ts";
import { toLibPeer } from "../peers.ts";

/**
 * Races the dials of libp2p, and explains their failures. Only the signal limits their time.
 *
 * @throws `UNAVAILABLE` if all dials fail, or the reason of the signal if it aborts.
 */
export async function dialFirst<Won>(race: DialRace<Won>): Promise<Won> {
  const failures: FailedDial[] = [];
  return await raceDials({
    ...race,
    attempt: (address, signal) =>
      race.attempt(address, signal).catch((error: unknown) => {
        failures.push({ address, reason: dialReason(error), outcome: dialOutcome(error) });
        throw unreachable(failures);
      }),
  });
}

/** libp2p copies the system's error code into a message, so the text is all that tells these outcomes apart. */
function dialOutcome(error: unknown): FailedDial["outcome"] {
  const text = textOf(error);
  if (noAnswer.test(text)) return "silent";
  if (ownAddress.test(text)) return "self";
  return noListener.test(text) || otherPeer.test(text) ? "refused" : "other";
}

const ownAddress = /dial self/;
const noListener = /ECONNREFUSED/;
const noAnswer = /ETIMEDOUT|TimeoutError|HandshakeTimeout/;
const otherPeer = /UnexpectedPeer|Unexpected [Pp]eer|identity key|match expected remote peer/;

/** Explains an error of libp2p in plain words. */
export function dialReason(error: unknown): string {
  if (isMosaikError(error)) return error.message;
  const text = textOf(error);
  for (const [pattern, reason] of dialReasons) if (pattern.test(text)) return reason;
  return text;
}

/**
 * libp2p reports many failures of a dial only as text: it gives different causes the same class, and
 * copies the system's error code into a message. These patterns choose nothing but the wording for
 * people. The code of the error is the same whether one matches or not.
 */
const dialReasons: readonly (readonly [RegExp, string])[] = [
  [/via relay with status NO_RESERVATION/, "the peer has no reservation at the relay"],
  [
    /via relay with status PERMISSION_DENIED/,
    "the relay refused: it does not admit this node, or has reached its limit of bytes",
  ],
  [/via relay with status CONNECTION_FAILED/, "the peer did not answer the relay"],
  [noListener, "nothing listens there"],
  [noAnswer, "no answer in time"],
  [/EHOSTUNREACH|ENETUNREACH|EADDRNOTAVAIL/, "no route to it"],
  [/ENOTFOUND|EAI_AGAIN|ENODATA/, "the name cannot be resolved"],
  [/EMFILE|ENFILE/, "this process has too many open files"],
  [ownAddress, "it is the address of this node"],
  [otherPeer, "another peer has this address"],
  [
    /Unexpected EOF|ECONNRESET|EPIPE|closed|reset/i,
    "refused: it has too many connections, or is not a mosaik node",
  ],
  [/UnsupportedProtocol|Protocol selection failed/, "not a mosaik node"],
];

/** Creates the error of a protocol that must not run through a relay with limits. */
function limitedFailure(protocol: string, cause: unknown): MosaikError {
  const message = `${protocol} needs a direct connection: this one runs through a relay with limits`;
  const data = { protocol };
  return new MosaikError("UNAVAILABLE", message, { detail: "limited-relay", cause, data });
}

/** Creates the error of a channel that could not be opened. */
export function openFailure(cause: unknown, protocol: string, connected: boolean): MosaikError {
  const name = cause instanceof Error ? cause.name : "";
  if (name === "LimitedConnectionError") return limitedFailure(protocol, cause);
  if (name === "UnsupportedProtocolError") {
    return new MosaikError("UNSUPPORTED", `the peer does not serve ${protocol}`, {
      detail: "protocol",
      cause,
      data: { protocol },
    });
  }
  const refused = name === "StreamResetError" && connected;
  if (refused || name === "TooManyOutboundProtocolStreamsError") {
    return new MosaikError(
      "OVERLOADED",
      `too many channels of ${protocol} are open: close one first`,
      { detail: "no-capacity", cause, data: { protocol } },
    );
  }
  return new MosaikError("UNAVAILABLE", "the connection was closed before the channel was open", {
    detail: "connection-lost",
    cause,
    data: { protocol, reason: textOf(cause) },
  });
}

/** Creates the error of listen addresses that cannot be used. */
export function listenFailure(cause: unknown, addresses: readonly string[]): MosaikError {
  const text = textOf(cause);
  const known = listenReasons.find(([code]) => text.includes(code));
  const reason = known?.[1] ?? text.split("\n", 1)[0];
  return new MosaikError(
    "LISTEN_FAILED",
    `cannot listen on ${addresses.map(formatAddress).join(", ")}: ${reason}`,
    {
      cause,
      data: { addresses },
    },
  );
}

/**
 * node-datachannel 0.33.4 keeps the UDP port of a listener that has stopped, so a node with a fixed WebRTC Direct port
 * cannot start twice in one process. Its error is the same whoever holds the port.
 */
const webRtcPortTaken =
  "the WebRTC Direct port is not available. It can stay taken after close(), so restart this process if it has used the port before; otherwise check the address, or use another port";

/** libp2p joins the errors of its listeners into one message, so their system codes exist only as text. */
const listenReasons: readonly (readonly [string, string])[] = [
  [
    "uv_interface_addresses",
    "the network interfaces cannot be listed: listen on one IP address, set `announce`, or pass `listen: []` if the node only dials",
  ],
  ["EADDRINUSE", "the port is in use: stop the program that uses it, or use another port"],
  ["ICE UDP mux listener", webRtcPortTaken],
  ["already a listener for", webRtcPortTaken],
  ["EADDRNOTAVAIL", "this machine has no such address"],
  ["EACCES", "this user may not use the port: use one above 1023"],
];

/** The name and message of an error, and of the errors in it. */
function textOf(error: unknown): string {
  if (error instanceof AggregateError) return error.errors.map(textOf).join("; ");
  if (error instanceof Error) return `${error.name}: ${error.message}`;
  // A WebSocket fails with an event that hides the cause, so a refusal cannot be told from any other failure.
  if (error instanceof Event) return "the WebSocket could not be opened";
  return String(error);
}

/**
 * Returns the routes to a target, in the order in which they are tried. Direct addresses come
 * first. Then comes one route for each relay, by WebRTC if possible, with all addresses of that
 * relay.
 *
 * @throws `INVALID_CONFIG` if no address has a known form.
 */
export function routesTo(target: DialTarget): ReadonlyMap<string, readonly string[]> {
  const direct = new Map<string, readonly string[]>();
  const relays = new Map<string, { readonly address: string; readonly bases: Set<string> }>();
  for (const address of dialable(target)) {
    const circuit = circuitOf(address);
    if (circuit === undefined) direct.set(address, []);
    else if (target.isUpgrade === true && !circuit.webrtc) continue;
    else {
      const known = relays.get(circuit.relay);
      const bases = (known?.bases ?? new Set()).add(circuit.base);
      const isFirst = known === undefined || (circuit.webrtc && !circuitOf(known.address)?.webrtc);
      relays.set(circuit.relay, { address: isFirst ? address : known.address, bases });
    }
  }
  const relayed = [...relays.values()].map(({ address, bases }) => [address, [...bases]] as const);
  return new Map([...direct, ...relayed]);
}

/**
 * Returns a target's addresses with the id of the peer that must answer. Invalid addresses are
 * ignored.
 */
function dialable(target: DialTarget): string[] {
  const tail = target.peer === undefined ? "" : `/p2p/${toLibPeer(target.peer)}`;
  const addresses = new Set<string>();
  let bad: unknown;
  for (const text of target.addresses) {
    try {
      const address = parseAddress(text);
      addresses.add(tail ? withoutPeer(address) + tail : address);
    } catch (error) {
      bad ??= error;
    }
  }
  if (addresses.size === 0 && bad !== undefined) throw bad;
  return [...addresses];
}
