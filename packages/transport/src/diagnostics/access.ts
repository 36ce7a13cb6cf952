import {
  type Challenge,
  deriveKey,
  encodeUtf8,
  equalBytes,
  proveKey,
} from "@mosaik/primitives/internal";
import type { Right } from "../access/gate.ts";
import { checkGenerated } from "../secrets.ts";

/** The right to run the actions of a node and to read all its content. */
export const operating = { grant: "operate:node" } as const satisfies Right;

/**
 * The bytes that proofs are made with, derived from a key.
 *
 * @throws `RangeError` if the key was not generated.
 */
export function proofKey(text: string | undefined): Uint8Array | undefined {
  if (text === undefined) return undefined;
  const key = checkGenerated("a diagnostics key", text);
  return deriveKey(encodeUtf8(key), "mosaik/inspection/1");
}

/** The proof that a client knows a key. It is valid for one link only. */
export function proofOf(key: Uint8Array, challenge: Challenge): Uint8Array {
  return proveKey(key, 1, challenge);
}

/** The rules by which a node lets clients other than operators read its diagnostics. */
export interface AccessRules {
  /** The read key. Without it, no client can get access with a read key. */
  readonly readKey: Uint8Array | undefined;
  /** True if clients on this machine may read without a key. */
  readonly loopback: boolean;
}

/**
 * Why a client may read diagnostics: it runs as the same user on this machine, it knows the read key, or it only
 * connects from this machine. None of them makes it an operator, because the node knows these keys itself and could use
 * them on every other node. The same user may run only what was added with `addSameUserAction`.
 */
export type Entrance = "same-user" | "read-key" | "same-machine";

/**
 * Returns the way in which a client may get access, if any. `localKey` is the key of this machine's
 * user.
 */
export function entranceOf(
  rules: AccessRules,
  client: {
    readonly proof: Uint8Array | undefined;
    readonly isHere: boolean;
    readonly localKey: Uint8Array | undefined;
  },
  challenge: Challenge,
): Entrance | undefined {
  const { proof, isHere, localKey } = client;
  const knows = (key: Uint8Array | undefined): boolean =>
    key !== undefined && proof !== undefined && equalBytes(proof, proofOf(key, challenge));
  if (isHere && knows(localKey)) return "same-user";
  if (knows(rules.readKey)) return "read-key";
  return rules.loopback && isHere ? "same-machine" : undefined;
}

/**
 * True for an address of this machine: a multiaddr of its own loopback, or of memory. What comes
 * through a relay, even one on this machine, may come from anywhere.
 */
export function isLoopback(address: string): boolean {
  if (address.includes("/p2p-circuit")) return false;
  return /^\/(ip4\/127\.\d+\.\d+\.\d+|ip6\/(::1|0:0:0:0:0:0:0:1)|memory)\//.test(`${address}/`);
}
