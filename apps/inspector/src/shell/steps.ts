import type { DialAttempt } from "@mosaik/transport/advanced";

/** The steps of joining a network. */
export const stepNames = [
  "Read the invite",
  "Start a node in this page",
  "Connect to a node",
  "Authenticate",
  "Receive the catalog",
  "Inspect the nodes",
] as const;

/** The progress of joining: the current step, and its problem if it failed. */
export interface Progress {
  readonly step: number;
  /** Description of the problem, and what to do about it. */
  readonly trouble: string | undefined;
  /** True if there will be no retry. */
  readonly final: boolean;
}

/** Describes a failed attempt to connect, with its step. */
export function troubleOf({ detail, reason = "", tried = [] }: DialAttempt): Progress {
  const at = (step: number, trouble: string): Progress => ({ step, trouble, final: false });
  switch (detail) {
    case "different-network":
      return at(3, "The node belongs to another network. Ask for a new invite.");
    case "wrong-secret":
      return at(3, "The network requires a secret, which is missing or wrong in the invite.");
    case "not-admitted":
      return at(3, "The network requires a ticket, which this page does not have.");
    case "peer-version":
      return at(3, "The node uses another version of the protocol.");
    case "handshake-timeout":
      return at(3, "The node did not complete the handshake in time.");
    case "no-capacity":
      return at(3, "The node has reached its limit of connections.");
    default:
      return at(2, reachTrouble(reason, tried));
  }
}

/** The kinds of address that a browser can dial. */
const browserAddress = /\/(wss?|webrtc-direct)(\/|$)/;

function reachTrouble(reason: string, tried: DialAttempt["tried"] & object): string {
  const [first] = tried;
  if (first === undefined) return `No address of the invite answers: ${reason}`;
  if (!tried.some(({ address }) => browserAddress.test(address))) {
    return "The invite has no ws:// address, which browsers need. Let a node listen on ws://.";
  }
  return `No address answers. ${first.address}: ${first.reason}`;
}

/** The message for pages on https that cannot connect to any seed. */
export const mixedContent =
  "This page was loaded over https, but the invite only has ws:// addresses of other machines, which browsers block. Open the page over http on this machine, or let a node announce a wss:// address.";
