import { type Challenge, deriveKey, encodeUtf8, equalBytes, proveKey } from "@mosaik/primitives";
import { checkGenerated } from "../secrets.ts";

/** A permission of a diagnostics client. The grant to write includes the one to read. */
export type Grant = "read" | "write";

/** Diagnostics keys as people have them, by their grant. */
export type DiagnosticsKeys = { readonly [G in Grant]?: string | undefined };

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

/** The key that gives a grant. */
export function keyFor(grant: Grant, keys: DiagnosticsKeys): string | undefined {
  return grant === "read" ? (keys.read ?? keys.write) : keys.write;
}

/** The grant that a client asks for, and the key that proves it. */
export interface Credentials {
  readonly grant: Grant;
  readonly key: Uint8Array | undefined;
}

/** The proof that a client knows the key of a grant: valid for one link only. */
export function proofOf(key: Uint8Array, grant: Grant, challenge: Challenge): Uint8Array {
  return proveKey(key, grant === "read" ? 1 : 2, challenge);
}

/** The rules by which a node gives clients access to its diagnostics. */
export interface AccessRules {
  /** The key of each grant. Without a key, no client can prove the grant. */
  readonly keys: {
    readonly read?: Uint8Array | undefined;
    readonly write?: Uint8Array | undefined;
  };
  /** True where clients on this machine may read without a proof. */
  readonly loopback: boolean;
}

/** What a client may use: all that its grant covers, only the sections without application data, or nothing. */
export type Access = "all" | "without-content" | "none";

/**
 * Decides whether a client gets the grant that it asks for. `localKey`: the shared key, for clients on this machine.
 *
 * 1. Writing takes a proof of the key to write; there is no other way.
 * 2. Reading takes a proof of any of the keys, or to be the node itself.
 * 3. On this machine, where that is allowed, it takes no proof to read what is not content.
 */
export function accessOf(
  rules: AccessRules,
  client: {
    readonly grant: Grant;
    readonly proof: Uint8Array | undefined;
    readonly isHere: boolean;
    readonly localKey: Uint8Array | undefined;
  },
  challenge: Challenge,
): Access {
  const { grant, proof, isHere, localKey } = client;
  const { read, write } = rules.keys;
  const keys = grant === "read" ? [read, write, isHere ? localKey : undefined] : [write];
  const isOwn = challenge.dialler === challenge.acceptor;
  if (grant === "read" && isOwn) return "all";
  if (keys.some((key) => key && proof && equalBytes(proof, proofOf(key, grant, challenge)))) {
    return "all";
  }
  return grant === "read" && rules.loopback && isHere ? "without-content" : "none";
}

/**
 * True for an address of this machine: a multiaddr of its own loopback, or of memory. What comes
 * through a relay, even one on this machine, may come from anywhere.
 */
export function isLoopback(address: string): boolean {
  if (address.includes("/p2p-circuit")) return false;
  return /^\/(ip4\/127\.\d+\.\d+\.\d+|ip6\/(::1|0:0:0:0:0:0:0:1)|memory)\//.test(`${address}/`);
}
