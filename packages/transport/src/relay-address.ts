// Reports are also judged in pages that do not load libp2p, so this file decodes its ids without the library.
import type { PeerId } from "@mosaik/primitives";

const base58Digits = "123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz";

/** Returns the relay that an address leads through, or `undefined` if it names no relay. */
export function relayOf(address: string): PeerId | undefined {
  return decodeId(/\/p2p\/(12D3KooW[1-9A-HJ-NP-Za-km-z]{44})\/p2p-circuit/.exec(address)?.[1]);
}

/** Returns the peer that an address leads to, or `undefined` if it names no peer. */
export function peerOfAddress(address: string): PeerId | undefined {
  return decodeId(/\/p2p\/(12D3KooW[1-9A-HJ-NP-Za-km-z]{44})$/.exec(address)?.[1]);
}

function decodeId(id: string | undefined): PeerId | undefined {
  if (id === undefined) return undefined;
  let number = 0n;
  for (const digit of id) number = number * 58n + BigInt(base58Digits.indexOf(digit));
  return number.toString(16).slice(-64) as PeerId; // An id of libp2p ends with the public key, which is our id.
}
