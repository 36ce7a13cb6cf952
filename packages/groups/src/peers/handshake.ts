import {
  type Digest,
  encodeId,
  type GroupId,
  type NetworkId,
  type PeerId,
} from "@mosaik/primitives";
import { equalBytes, proveKey } from "@mosaik/primitives/internal";
import type { BondMessage } from "../wire.ts";

/**
 * The handshake by which two ends of a link prove that they are members of the same group: `hello`,
 * `challenge`, `proof`, `proof`, `introduction`, `introduction`.
 *
 * 1. A side accepts the other only after a proof over both nonces, both authenticated peer ids, the
 * network, the group and the prover's role: a proof is valid for one side of one link.
 * 2. Before both proofs are verified, only public catalog data, nonces and proofs are sent.
 * 3. Any message out of order ends the handshake for good.
 * 4. Afterwards only `bonds` messages are accepted.
 */
export class PeerHandshake {
  readonly #init: PeerHandshakeInit;
  #state:
    | "idle"
    | "awaiting-challenge"
    | "awaiting-dialler"
    | "awaiting-acceptor"
    | "awaiting-introduction"
    | "established"
    | "over" = "idle";
  #remoteNonce: Uint8Array = new Uint8Array(0);

  constructor(init: PeerHandshakeInit) {
    this.#init = init;
  }

  /** True once the other end is authenticated and has introduced itself. */
  get established(): boolean {
    return this.#state === "established";
  }

  start(): BondStep {
    this.#state = "awaiting-challenge";
    const { announced, nonce } = this.#init;
    return { send: [{ kind: "hello", announced: encodeId(announced), nonce }] };
  }

  /** The first message on a priority link of this bond. */
  get priorityHello(): BondMessage {
    const announced = encodeId(this.#init.announced);
    return { kind: "hello", announced, nonce: this.#remoteNonce, isPriority: true };
  }

  /** True if a priority link with this nonce belongs to this bond, and not to another process of the same peer. */
  isOwnNonce(nonce: Uint8Array): boolean {
    return equalBytes(nonce, this.#init.nonce);
  }

  /** Handles a message of the other end. */
  receive(message: BondMessage): BondStep {
    const step = this.#step(message);
    if (step.refuse !== undefined) this.#state = "over";
    return step;
  }

  #step(message: BondMessage): BondStep {
    const { role, nonce, announced } = this.#init;
    switch (message.kind) {
      case "hello":
        if (role !== "acceptor" || this.#state !== "idle") return outOfOrder;
        if (!equalBytes(message.announced, encodeId(announced))) return { refuse: "not-found" };
        this.#remoteNonce = message.nonce;
        this.#state = "awaiting-dialler";
        return { send: [{ kind: "challenge", nonce }] };
      case "challenge":
        if (this.#state !== "awaiting-challenge") return outOfOrder;
        this.#remoteNonce = message.nonce;
        this.#state = "awaiting-acceptor";
        return { send: [{ kind: "proof", proof: this.#proof("dialler") }] };
      case "proof":
        return this.#proven(message.proof);
      case "introduction": {
        if (this.#state !== "awaiting-introduction") return outOfOrder;
        this.#state = "established";
        const { kind: _, ...established } = message;
        return role === "acceptor" ? { send: [this.#introduction], established } : { established };
      }
      case "bonds":
        return this.#state === "established" ? {} : outOfOrder;
      default:
        return message satisfies never;
    }
  }

  #proven(proof: Uint8Array): BondStep {
    if (this.#state !== "awaiting-dialler" && this.#state !== "awaiting-acceptor") {
      return outOfOrder;
    }
    const ofDialler = this.#state === "awaiting-dialler";
    const prover = ofDialler ? "dialler" : "acceptor";
    if (!this.#init.keys.some((key) => equalBytes(proof, this.#proof(prover, key)))) {
      return { refuse: "not-proven" };
    }
    this.#state = "awaiting-introduction";
    if (ofDialler) return { send: [{ kind: "proof", proof: this.#proof("acceptor") }] };
    return { send: [this.#introduction] };
  }

  get #introduction(): BondMessage {
    const { incarnation, memberKind, signature, outlines, holdsState, latestVersion } = this.#init;
    return {
      kind: "introduction",
      incarnation,
      memberKind,
      signature,
      outlines,
      holdsState,
      latestVersion,
      ...(this.#init.isReluctant && { isReluctant: true }),
    };
  }

  #proof(prover: BondRole, key: Uint8Array = this.#init.keys[0]): Uint8Array {
    const { role, network, group, local, remote, nonce } = this.#init;
    const isDialler = role === "dialler";
    return proveKey(key, prover === "dialler" ? 1 : 2, {
      scope: [network, group],
      dialler: isDialler ? local : remote,
      acceptor: isDialler ? remote : local,
      diallerNonce: isDialler ? nonce : this.#remoteNonce,
      acceptorNonce: isDialler ? this.#remoteNonce : nonce,
    });
  }
}

/** The side of a link. */
export type BondRole = "dialler" | "acceptor";

/** What each end says about itself, once the other end is authenticated. */
export type Introduction = Readonly<Omit<Extract<BondMessage, { kind: "introduction" }>, "kind">>;

export interface PeerHandshakeInit extends Introduction {
  readonly role: BondRole;
  readonly network: NetworkId;
  readonly group: GroupId;
  /** The group's id in the catalog. */
  readonly announced: Digest;
  /** Derived from the group's keys for this purpose: the first proves, all are accepted. */
  readonly keys: readonly [Uint8Array, ...Uint8Array[]];
  readonly local: PeerId;
  /** Authenticated by the secure channel. */
  readonly remote: PeerId;
  /** 32 fresh random bytes. */
  readonly nonce: Uint8Array;
}

/** The effects of a message: replies in order, and the decision if there is one. */
export interface BondStep {
  readonly send?: readonly BondMessage[];
  /** The other end's identity. */
  readonly established?: Introduction;
  readonly refuse?: "not-found" | "not-proven" | "protocol-violation";
}

const outOfOrder: BondStep = { refuse: "protocol-violation" };
