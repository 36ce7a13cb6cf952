import {
  type Challenge,
  deriveKey,
  encodeUtf8,
  equalBytes,
  proveKey,
} from "@mosaik/primitives/internal";
import type { Right } from "../access/gate.ts";
import { checkGenerated } from "../secrets.ts";
import type { EnterMessage } from "./wire.ts";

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

/**
 * The keys that open diagnostics. Neither makes a client an operator, because the node knows these keys itself and
 * could use them on every other node. The same user may run only what was added with `addSameUserAction`, and on a
 * node without any protection also what a secret alone allows.
 */
export interface DiagnosticsKeys {
  readonly readKey?: Uint8Array | undefined;
  /** The key that the programs of one user share on a machine. */
  readonly localKey?: Uint8Array | undefined;
}

/** The message that proves all keys of a client. It is valid for one link only. */
export function enterWith(
  { readKey, localKey }: DiagnosticsKeys,
  challenge: Challenge,
): EnterMessage {
  const [proof, secondProof] = [readKey, localKey].flatMap((key) =>
    key ? [proofOf(key, challenge)] : [],
  );
  return { kind: "enter", ...(proof && { proof }), ...(secondProof && { secondProof }) };
}

/** Those of a node's keys that a client has proved. */
export function provenKeys(
  { readKey, localKey }: DiagnosticsKeys,
  { proof, secondProof }: EnterMessage,
  challenge: Challenge,
): DiagnosticsKeys {
  const ifProven = (key: Uint8Array | undefined): Uint8Array | undefined => {
    if (key === undefined) return undefined;
    const expected = proofOf(key, challenge);
    return [proof, secondProof].some((given) => given && equalBytes(given, expected))
      ? key
      : undefined;
  };
  return { readKey: ifProven(readKey), localKey: ifProven(localKey) };
}

function proofOf(key: Uint8Array, challenge: Challenge): Uint8Array {
  return proveKey(key, 1, challenge);
}

/** The rules by which a node lets clients other than operators read its diagnostics. */
export interface AccessRules {
  /** The read key. Without it, no client can get access with a read key. */
  readonly readKey: Uint8Array | undefined;
  /** Whether clients with a local address may read without a key, or `undefined` if the program has not chosen. */
  readonly loopback: boolean | undefined;
}

/**
 * True for an address of this machine: a multiaddr of its own loopback, or of memory. What comes
 * through a relay, even one on this machine, may come from anywhere.
 */
export function isLoopback(address: string): boolean {
  if (address.includes("/p2p-circuit")) return false;
  return /^\/(ip4\/127\.\d+\.\d+\.\d+|ip6\/(::1|0:0:0:0:0:0:0:1)|memory)\//.test(`${address}/`);
}
