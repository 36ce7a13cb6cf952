import { privateKeyFromRaw, publicKeyFromRaw } from "@libp2p/crypto/keys";
import type { PeerId as LibPeerId, PrivateKey } from "@libp2p/interface";
import { peerIdFromPublicKey } from "@libp2p/peer-id";
import { encodeId, type Identity, type PeerId, peerId } from "@mosaik/primitives";
import { concatBytes, invariant } from "@mosaik/primitives/internal";

/** The libp2p key of an identity, with the public half, which libp2p would otherwise compute again. */
export function privateKeyOf(identity: Identity): PrivateKey {
  return privateKeyFromRaw(concatBytes(identity.exportSecretKey(), encodeId(identity.peer)));
}

/** The libp2p id of a peer. */
export function toLibPeer(peer: PeerId): LibPeerId {
  return peerIdFromPublicKey(publicKeyFromRaw(encodeId(peer)));
}

/**
 * Returns the id of a libp2p peer. The peer always has an Ed25519 key, because peers with other
 * keys cannot connect.
 */
export function fromLibPeer(peer: LibPeerId): PeerId {
  invariant(peer.type === "Ed25519", "only peers with Ed25519 keys are connected");
  return peerId(peer.publicKey.raw);
}
