import { encodeId, type NetworkId, type PeerId } from "@mosaik/primitives";
import { equalBytes, proveKey } from "@mosaik/primitives/internal";
import type { ControlMessage } from "./control-protocol.ts";

/**
 * The admission handshake, which proves that both ends of a connection belong to the same network
 * before any other message is sent. Its messages are `hello`, `challenge`, `proof` and `welcome`.
 *
 * Invariants:
 * 1. A side admits the other only after a proof that covers both nonces, both authenticated peer
 *    ids, the network and the prover's role. So a proof is valid for only one side of one
 *    connection.
 * 2. The dialler proves first. So a stranger that connects to a node gets nothing that depends on
 *    the secret.
 * 3. Any message out of order ends the handshake.
 * 4. Each side proves its first secret and accepts any of its secrets, so that a secret can be
 *    rotated node by node.
 *
 * Without a secret, the key is derived from empty bytes, and the proof covers only the network id.
 */
export class Handshake {
  readonly #init: HandshakeInit;
  #state: "idle" | "awaiting-challenge" | "awaiting-proof" | "awaiting-welcome" | "over" = "idle";
  #remoteNonce: Uint8Array = new Uint8Array(0);

  constructor(init: HandshakeInit) {
    this.#init = init;
  }

  /** The dialler's first message. */
  start(): HandshakeStep {
    this.#state = "awaiting-challenge";
    const { network, nonce } = this.#init;
    return { send: { kind: "hello", network: encodeId(network), nonce } };
  }

  /** Takes a message of the other end. */
  receive(message: ControlMessage): HandshakeStep {
    const step = this.#step(message);
    if (step.refuse !== undefined) this.#state = "over";
    return step;
  }

  #step(message: ControlMessage): HandshakeStep {
    const { role, network, nonce } = this.#init;
    switch (message.kind) {
      case "hello": {
        if (role !== "acceptor" || this.#state !== "idle") return outOfOrder;
        if (!this.#sameNetwork(message.network)) return { refuse: "different-network" };
        this.#remoteNonce = message.nonce;
        this.#state = "awaiting-proof";
        // No proof yet: the dialler may be a stranger, who could test guesses of the secret against it.
        return { send: { kind: "challenge", network: encodeId(network), nonce } };
      }
      case "challenge": {
        if (this.#state !== "awaiting-challenge") return outOfOrder;
        if (!this.#sameNetwork(message.network)) return { refuse: "different-network" };
        this.#remoteNonce = message.nonce;
        this.#state = "awaiting-welcome";
        const proof = { proof: this.#proof("dialler"), ...this.#introduction() };
        return { send: { kind: "proof", ...proof, ...(this.#init.isTool && { tool: true }) } };
      }
      case "proof": {
        if (this.#state !== "awaiting-proof") return outOfOrder;
        if (!this.#isProven("dialler", message.proof)) return { refuse: "wrong-secret" };
        this.#state = "over";
        const welcome = { proof: this.#proof("acceptor"), ...this.#introduction() };
        return {
          send: { kind: "welcome", ...welcome },
          admitted: message.tickets ?? [],
          ...(message.tool && { isTool: true }),
        };
      }
      case "welcome":
        if (this.#state !== "awaiting-welcome") return outOfOrder;
        if (!this.#isProven("acceptor", message.proof)) return { refuse: "wrong-secret" };
        this.#state = "over";
        return { admitted: message.tickets ?? [] };
      default:
        return outOfOrder;
    }
  }

  #introduction(): { readonly tickets?: readonly string[]; readonly dialsOnly?: true } {
    const tickets = this.#init.tickets();
    return {
      ...(tickets.length > 0 && { tickets }),
      ...(this.#init.dialsOnly && { dialsOnly: true }),
    };
  }

  #sameNetwork(network: Uint8Array): boolean {
    return equalBytes(network, encodeId(this.#init.network));
  }

  /** True for a proof of any of the secrets. */
  #isProven(prover: HandshakeRole, proof: Uint8Array): boolean {
    return this.#init.keys.some((key) => equalBytes(proof, this.#proof(prover, key)));
  }

  #proof(prover: HandshakeRole, key: Uint8Array = this.#init.keys[0]): Uint8Array {
    const { role, network, local, remote, nonce } = this.#init;
    const isDialler = role === "dialler";
    return proveKey(key, prover === "dialler" ? 1 : 2, {
      scope: [network],
      dialler: isDialler ? local : remote,
      acceptor: isDialler ? remote : local,
      diallerNonce: isDialler ? nonce : this.#remoteNonce,
      acceptorNonce: isDialler ? this.#remoteNonce : nonce,
    });
  }
}

/** The side of a connection. */
export type HandshakeRole = "dialler" | "acceptor";

/** Options of a {@link Handshake}. */
export interface HandshakeInit {
  readonly role: HandshakeRole;
  readonly network: NetworkId;
  readonly local: PeerId;
  /** The peer that the secure channel authenticated. */
  readonly remote: PeerId;
  /** 32 fresh random bytes. */
  readonly nonce: Uint8Array;
  /**
   * The keys derived from the network's secrets. The first key makes the proof, and all keys are
   * accepted.
   */
  readonly keys: readonly [Uint8Array, ...Uint8Array[]];
  /** The tickets that this end shows. */
  readonly tickets: () => readonly string[];
  /** True if this end is a command or an inspector. */
  readonly isTool?: boolean;
  /** True if this end listens nowhere. */
  readonly dialsOnly?: boolean;
}

/** The result of handling a message: a message to send, and the decision if it has been made. */
export interface HandshakeStep {
  readonly send?: ControlMessage;
  /**
   * The tickets that the other end has shown. It is set once both ends are known to have the
   * secret.
   */
  readonly admitted?: readonly string[];
  /** Set with `admitted` if the dialler calls itself a tool. */
  readonly isTool?: true;
  readonly refuse?: "different-network" | "wrong-secret" | "protocol-violation";
}

const outOfOrder: HandshakeStep = { refuse: "protocol-violation" };
